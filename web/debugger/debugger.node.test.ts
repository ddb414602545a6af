import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { runHere } from '../../cli/command-line.fixture.js';
import { UserProject } from '../../cli/user-project.fixture.js';
import { readArtifact } from '../../sim/artifact/artifact.js';
import { findBrowser, launchChromium, newPage, openFile, reload, settled } from './chromium.fixture.js';
import { writeTransfersPage } from '../../cli/transfers-page.fixture.js';

const program = findBrowser();
if (program === undefined)
  console.warn('skipped: the debugger tests, because chromium is not installed; set CHROMIUM to use another browser');

describe.skipIf(program === undefined)('the debugger, opened from disk', () => {
  const project = new UserProject();
  const errors: string[] = [];
  let browser: Browser;
  let page: Page;
  let failure: Awaited<ReturnType<typeof writeTransfersPage>>;

  beforeAll(async () => {
    // The tests move a crash, so they need a seed that has only one.
    failure = await writeTransfersPage(project.folder, '61..61');
    browser = await launchChromium();
    page = await newPage(browser);
    page.on('pageerror', ({ message }) => errors.push(message));
    page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
  });
  afterEach(() => expect(errors.splice(0)).toEqual([]));
  afterAll(async () => {
    await browser?.close();
    project.remove();
  });

  async function textOf(selector: string): Promise<string> {
    await settled(page);
    return (await page.locator(selector).allTextContents()).join('\n');
  }

  async function openRun(...args: string[]): Promise<string> {
    const { code, stderr } = await runHere(project.folder, 'ui', ...args, '--html', 'run.html');
    expect(code, stderr).toBe(0);
    await openFile(page, join(project.folder, 'run.html'));
    return stderr;
  }

  /**
   * Exports the fault plan and runs the replay command shown in the debugger. The command must produce the same
   * fingerprint and verdict as the debugger.
   */
  async function replayExported() {
    await settled(page);
    await page.click('[role=tab]:text("Compare")');
    const [download] = await Promise.all([page.waitForEvent('download'), page.keyboard.press('e')]);
    await download.saveAs(join(project.folder, download.suggestedFilename()));
    const { stdout } = await runHere(project.folder, ...(await textOf('#command')).split(' ').slice(2), '--json', '-');
    const replayed = JSON.parse(stdout);
    expect(replayed.fingerprint).toBe(await textOf('#fingerprint'));
    expect(await page.getAttribute('.changed .pill', 'class')).toContain(replayed.verdict);
    return replayed;
  }

  it("reproduces the artifact's fingerprint, and steps back from the violation with state and source", async () => {
    await openFile(page, failure.file);
    expect(statSync(failure.file).size).toBeLessThan(2_000_000);
    expect(await textOf('#status code')).toBe(readArtifact(failure.artifact).fingerprint);
    expect(await textOf('#status .good')).toContain('Reproduced in this browser');
    expect(await textOf('[aria-label=Changes]')).toMatch(/decided\.t\d+: nothing → done/);
    expect(await textOf('[aria-label=Effects]')).toContain('storage.put balance');
    expect(await textOf('.ran')).toContain("context.observe({ type: 'moved'");
    await page.click('[aria-label=State] summary');
    expect(await textOf('[aria-label=State] .parts')).toMatch(/t\d+: "done"/);
    const atViolation = await textOf('[aria-label=Step]');
    await page.keyboard.press('ArrowLeft');
    expect(await textOf('[aria-label=Step]')).not.toBe(atViolation);
    await page.keyboard.press('ArrowRight');
    expect(await textOf('[aria-label=Step]')).toBe(atViolation);
    await page.fill('[type=search]', 'node-started after node-crashed of the same node');
    await page.keyboard.press('Enter');
    await page.waitForSelector('[role=search] :text("1 of 1")');
    expect(await textOf('[aria-label^="What the restart"]')).toMatch(/decided\.t\d+: done → nothing/);
    await page.setViewportSize({ width: 400, height: 800 });
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(400);
    await page.setViewportSize({ width: 1400, height: 900 });
  });

  it('exports an edited fault as a plan that replays identically, and links to that run', async () => {
    await openFile(page, failure.file);
    await page.keyboard.press('4');
    const crash = page.locator('form[aria-label^=crash]');
    await crash.getByLabel('loss').fill('memory');
    await page.keyboard.press('Enter');
    expect(await textOf('.notice')).toMatch(/params\.loss/);
    await crash.getByLabel('loss').fill('power');
    await crash.getByLabel('at (ms)').fill('10');
    await page.keyboard.press('Enter');
    const { verdict, fingerprint } = await replayExported();
    expect(verdict).toBe('passed');
    expect(await textOf('.changed')).toContain('Diverges at 10 ms');
    await page.waitForURL(/plan=/);
    await openFile(page, failure.file, new URL(page.url()).hash);
    await page.keyboard.press('5');
    expect(await textOf('#fingerprint')).toBe(fingerprint);
  });

  it('drops a message, undoes the drop, and moves a dragged fault', async () => {
    await openFile(page, failure.file, '#step=bob:1');
    await page.click('text=Drop it');
    expect((await replayExported()).trace.filter(({ kind }: { kind: string }) => kind === 'lost')).toHaveLength(1);
    await page.keyboard.press('u');
    const { x, y } = (await page.locator('.chart').boundingBox())!;
    await page.mouse.move(x + 200, y + 9);
    await page.mouse.down();
    await page.mouse.move(x + 260, y + 9);
    const [, name, ms = ''] = /(\S+) at (\S+) ms/.exec(await textOf('.tooltip'))!;
    await page.mouse.up();
    const moved = readArtifact(failure.artifact).plan.faults.map((fault) =>
      fault.name === name ? { ...fault, at: { ms: Number(ms.replace(',', '')) } } : fault,
    );
    expect((await replayExported()).plan.faults).toEqual(moved);
  });

  it('escapes markup, and skips filtered events', async () => {
    const name = '</script></title></pre><i>slanted</i>';
    await openRun(project.scenario('markup', `context.observe({ type: '${name}' });`, { name }), '--seed', '1');
    await page.keyboard.press('3');
    await page.getByLabel(/^go/).uncheck();
    await page.keyboard.press('ArrowRight');
    expect(await textOf('.headline')).toBe(`n1/a observes ${name}`);
    expect(await page.locator('i').count()).toBe(0);
  });

  it.each([
    ["import { platform } from 'node:os'; const host = platform();", /Not reproduced.*node:os is not available/],
    ['const host = await typeof process;', /Not reproduced.*its fingerprint is/],
  ])('shows events but no states if the browser cannot reproduce the run: %s', async (top, status) => {
    await openRun(project.scenario('bound', "context.observe({ type: 'ran', host });", { top }), '--seed', '1');
    await page.keyboard.press('End');
    expect(await textOf('#status')).toMatch(status);
    expect(await textOf('.headline')).toBe('n1/a observes ran');
    expect(await textOf('[aria-label=State]')).toBe('');
    expect(await find('ran')).toMatch(/of 3/);
  });

  async function find(query: string): Promise<string> {
    await page.fill('[type=search]', query);
    await page.keyboard.press('Enter');
    await page.waitForSelector('[role=search] .note:not(:empty):not(:text("searching"))');
    return textOf('[role=search] .note');
  }

  const heading = (step: string) => page.waitForSelector(`[aria-label=Step] h2:text-is("Step ${step}")`);

  it('finds the words of the story, the effects, the changes and the faults, in any case', async () => {
    await openFile(page, failure.file);
    const [fault] = readArtifact(failure.artifact).plan.faults;
    for (const query of ['askTimedOut', 'WITHDRAW', 'storage.put', 'decided', 'amount:', 'questionId', fault.name])
      expect(await find(query), query).toMatch(/\d of \d/);
    expect(await find('withdrawn')).toBe('no matches');
  });

  it('goes back and forward through the selections, and through a changed plan', async () => {
    await openFile(page, failure.file, '#step=teller:1');
    await find('bob:1');
    await page.click('text=Drop it');
    await page.waitForSelector('.changed');
    await page.goBack();
    await page.waitForSelector('.changed', { state: 'detached' });
    await heading('bob:1');
    await page.goBack();
    await heading('teller:1');
    await page.goForward();
    await heading('bob:1');
    await page.goForward();
    await page.waitForSelector('.changed');
  });

  it('keeps the filters, the tab and the search on a reload, and the filters on Back', async () => {
    await openFile(page, failure.file);
    const count = await find('withdraw');
    await page.click('[role=tab]:text("Filters")');
    await page.getByLabel(/^alice/).uncheck();
    await page.getByLabel(/^moved/).uncheck();
    const unchecked = () => textOf('.choices label:has(input:not(:checked))');
    const hidden = await unchecked();
    await reload(page);
    expect(await unchecked()).toBe(hidden);
    expect(await page.inputValue('[type=search]')).toBe('withdraw');
    await page.waitForSelector(`[role=search] :text("${count}")`);
    const step = await textOf('[aria-label=Step] h2');
    await page.goBack();
    // `goBack()` resolves before the page has handled it.
    await expect.poll(() => textOf('[aria-label=Step] h2')).not.toBe(step);
    await reload(page);
    expect(await unchecked()).toBe(hidden);
  });

  it('says what is wrong with a link, as text, and follows the rest of it', async () => {
    await openFile(page, failure.file, '#step=teller:1&hideNode=<i>x</i>');
    await heading('teller:1');
    for (const [link, message] of [
      ['', 'no node "<i>x</i>"'],
      ['step=carol:999', 'no step "carol:999"'],
      ['event=1.5', 'no event "1.5"'],
      ['hide=%E0%A4%A', 'no event type'],
      ['tab=constructor', 'no tab "constructor"'],
      ['stpe=carol:1', 'no parameter "stpe"'],
      ['plan={"faults', 'not valid JSON'],
      ['plan=null', 'plan'],
    ]) {
      if (link !== '') await page.evaluate(`location.hash = ${JSON.stringify(link)}`);
      await page.locator('.notice .bad', { hasText: message }).waitFor();
    }
    expect(await page.locator('i').count()).toBe(0);
  });

  it('shows recover at a restart, with the stored data that it got', async () => {
    await openFile(page, failure.file);
    await find('node-started after node-crashed of the same node');
    expect(await textOf('[aria-label^="Restart of"]')).toMatch(/recover.*cells: .*balance/);
    expect(await textOf('.ran')).toMatch(/recover[^]*decided: new Map/);
  });

  it('says that an artifact no longer reproduces, and how', async () => {
    const write = (handler: string, check: string): string =>
      project.scenario('saved', `${handler} context.observe({ type: 'went', n });`, {
        more: `properties: { always: { ${check} } },`,
      });
    const failsAt = (name: string, n: number): string =>
      `${name}: () => ({ observe: ({ observation }) => (observation.n === ${n} ? 'too far' : undefined) })`;
    await runHere(project.folder, 'hunt', write('', failsAt('near', 2)), '--seeds', '1..1', '--workers', '1');
    for (const [handler, check, difference] of [
      ['', failsAt('near', 9), /no longer fails/],
      ['', failsAt('other', 2), /other failed first/],
      ["context.observe({ type: 'new' });", failsAt('near', 2), /after different events/],
    ] as const) {
      write(handler, check);
      // Another process, because this one has loaded the scenario.
      const { err } = project.orrery('ui', 'orrery-out/saved-1.json', '--html', 'run.html');
      expect(err).toMatch(difference);
      expect(/<pre id="preview">[^]*?<.pre>/.exec(readFileSync(join(project.folder, 'run.html'), 'utf8'))![0]).toMatch(
        difference,
      );
      await openFile(page, join(project.folder, 'run.html'));
      expect(await textOf('.difference')).toMatch(difference);
      expect(await textOf('#status')).toContain('Not the saved run');
      expect(await page.locator('#status .good').count()).toBe(0);
    }
  });

  it('opens a history at the operation that is not linearizable', async () => {
    const events = [
      '0 :type :invoke :f :write :value 1',
      '0 :type :ok :f :write :value 1',
      '1 :type :invoke :f :read :value nil',
      '1 :type :ok :f :read :value 2',
    ];
    await openRun(
      project.write('history.edn', events.map((event) => `{:process ${event}}\n`).join('')),
      '--model',
      'cas-register',
    );
    expect(await textOf('.summary')).toBe('The history is not linearizable.');
    expect(await textOf('[aria-label=Step]')).toMatch(/process 1: read.*result: 2/);
  });
});
