import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { hasDatabases } from '../../sim/database/database.fixture.js';
import { writeProject } from '../../sim/process/simulate.fixture.js';
import { findBrowser, launchChromium, newPage, openFile } from '../../web/debugger/chromium.fixture.js';

const read = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');
const hasBrowser = findBrowser() !== undefined;
const HARNESS = /trial-ended|database-changes|log in as|setTimeout|socket end/;

describe.skipIf(!hasDatabases)('cart.spec.ts', () => {
  const cwd = writeProject(
    Object.fromEntries(['server.ts', 'bank.ts', 'cart.spec.ts'].map((name) => [name, read(name)])),
  );
  const run = (program: string, ...args: string[]): string =>
    spawnSync(process.execPath, [resolve(program), ...args], { cwd, encoding: 'utf8', timeout: 300_000 }).stdout;
  const textsOf = (selector: string): Promise<string[]> => page.locator(selector).allTextContents();
  let report: string;
  let artifact: string;
  let browser: Browser;
  let page: Page;

  async function open(): Promise<void> {
    run('dist/cli/main.js', 'ui', artifact, '--html', 'run.html');
    await openFile(page, join(cwd, 'run.html'));
  }

  beforeAll(async () => {
    run('node_modules/vitest/vitest.mjs', 'run', '--reporter=json', '--outputFile=report.json');
    const { testResults } = JSON.parse(readFileSync(join(cwd, 'report.json'), 'utf8'));
    [report] = testResults[0].assertionResults[0].failureMessages;
    artifact = /orrery-out\S+addItem-checkOut.json/.exec(report)![0];
    if (!hasBrowser) return;
    browser = await launchChromium();
    page = await newPage(browser);
  });
  afterAll(() => browser?.close());

  test('prints the report of the guide, and its artifact replays', () => {
    const shown = /```text\n([^]*?)\n```/.exec(read('../../docs/simulation/races.md'))![1]!;
    for (const part of shown.split(/\n *…\n/)) expect(report).toContain(part);
    expect(run('dist/cli/main.js', 'replay', artifact)).toContain('addItem + checkOut: no serial order');
  });

  test('its artifact is refused as a regression', () => {
    const args = ['regressions', 'kept', '--keep', artifact, '--name', 'cart', '--broke', 'a race'];
    const { stderr } = spawnSync(process.execPath, [resolve('dist/cli/main.js'), ...args], { cwd, encoding: 'utf8' });
    expect(stderr).toContain('Keep those operations in the test');
  });

  test.skipIf(!hasBrowser)(
    'the debugger opens with the columns and the cause of the report, and explain agrees',
    async () => {
      await open();
      const titles = await textsOf('.conflict > .title');
      expect(titles).toEqual([expect.stringMatching(/checkout/), expect.stringMatching(/items/)]);
      expect(await textsOf('.conflict .entry')).toEqual(
        ['SELECT cents', 'SET cents', 'SET paid'].map((text) => expect.stringContaining(text)),
      );
      const cause = await textsOf('[aria-label=Cause] > :is(.headline, .fact)');
      // The report's heading is shared by both findings, and lists the places of both.
      for (const part of cause.flatMap((line) => line.split(/, at | and /))) expect(report).toContain(part);
      expect((await textsOf('.code .ran')).join()).toContain('SELECT cents');
      await page.click('[role=tab]:text("Story")');
      const story = (await textsOf('.entry')).join('\n');
      const explained = run('dist/cli/main.js', 'explain', artifact);
      for (const text of [...titles, ...cause]) expect(explained).toContain(text);
      for (const text of [story, explained.slice(explained.indexOf('what led to it'))]) {
        expect(text).toMatch(/SELECT cents[^]*POST \/charges[^]*SET cents[^]*SET paid/);
        expect(text).not.toMatch(HARNESS);
      }

      await page.click('[role=tab]:text("Database")');
      expect(await textsOf('.conflict > b:first-child')).toEqual(['Ran at']);
      for (const time of await textsOf('[aria-label^=Session] .when > :first-child')) expect(time).toMatch(/^sent at /);
      await page.setViewportSize({ width: 400, height: 800 });
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(400);
      await page.fill('[type=search]', 'update carts set paid');
      await page.keyboard.press('Enter');
      await page.waitForSelector('[role=search] :text(" of ")');
    },
  );

  test.skipIf(!hasBrowser)(
    'after a fix, the debugger says that the result is inconclusive, and that the test must run again',
    async () => {
      const fixed = 'UPDATE carts SET paid = true WHERE id = $1 AND NOT paid RETURNING cents';
      writeFileSync(join(cwd, 'server.ts'), read('server.ts').replace(/SELECT cents[^']*/, fixed));
      try {
        await open();
      } finally {
        writeFileSync(join(cwd, 'server.ts'), read('server.ts'));
      }
      expect((await textsOf('.difference')).join()).toMatch(/inconclusive/);
      expect((await textsOf('.summary')).join()).toContain('run the test again');
    },
  );
});
