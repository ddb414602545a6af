import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { RunRecord } from '../../scheduler/model/index.js';
import { findBrowser, launchChromium, reload } from '../debugger/chromium.fixture.js';
import { DashboardNode, logIn } from './dashboard-node.fixture.js';
import { locatorsFor } from './page-locators.fixture.js';
import { DAY_MS } from './page/format.js';
import { gate, HOSTILE, LATER, SHOWN, startWithSamples } from './samples.fixture.js';

const hasBrowser = findBrowser() !== undefined;
if (!hasBrowser)
  console.warn('skipped: the dashboard tests, because chromium is not installed; set CHROMIUM to use another browser');

const DESKTOP = { width: 1000, height: 600 };

describe.skipIf(!hasBrowser)('the dashboard', () => {
  const node = new DashboardNode();
  let browser: Browser;
  let page: Page;
  /** Exceptions, alerts, forbidden requests, and violations of the policy that blocks requests to other hosts. */
  const complaints: string[] = [];

  beforeAll(async () => {
    [browser] = await Promise.all([launchChromium(), startWithSamples(node)]);
    page = await node.newPage(browser, DESKTOP);
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => complaints.push(String(error)));
    page.on('dialog', (dialog) => complaints.push(dialog.message()));
    page.on(
      'console',
      (message) =>
        /Content Security Policy|403/.test(message.text()) &&
        complaints.push(`${message.text()} ${message.location().url}`),
    );
  });
  afterEach(async () => {
    expect(await page.locator('main img').count()).toBe(0);
    expect(await page.locator('body').innerText()).not.toMatch(/[\u0007\u001b\u202e]/);
    expect(complaints.splice(0)).toEqual([]);
  });
  afterAll(async () => {
    gate.dispatchEvent(new Event('open'));
    await browser.close();
    await node.stop();
  });

  const { open, text, card, note, heading, follow, press, confirm, listed } = locatorsFor(() => page);
  async function switchTo(token: Parameters<typeof logIn>[1]): Promise<void> {
    // Leave the page first, so that it does not poll the previous token's routes with the new token.
    await page.goto('about:blank');
    await logIn(page, token);
  }
  const currentRun = async () => node.api<RunRecord>(`tasks/${await page.locator('.run-id').innerText()}`);

  it("leads from the overview to last week's failure, and retries it", async () => {
    await open('');
    await text(card('Failing tasks')).toContain('broken');
    expect(await card('Failing tasks').innerText()).not.toContain('payroll');
    await follow('7d');
    await follow(`bank: ${SHOWN}`);
    await text(note('Why it failed')).toContain(`bank: ${SHOWN}`);
    await press('Retry');
    await confirm();
    await text(page.getByRole('status')).toMatch(/^Retried payroll/);
    await text(heading()).toMatch(/payroll\s+Pending/);
  });

  it('shows which task has become slower', async () => {
    await open('');
    await text(card('Slower than before')).toMatch(/export\s.*\s\d(\.\d)?× slower/s);
    await follow('All tasks');
    await listed().toSatisfy((names: string[]) => names[0]?.trim() === 'export');
    await page.getByLabel('Task name').fill('brok');
    await text(card('Results').locator('tbody')).toMatch(/^broken\s+0\s+1\s/);
    await follow(/^Failed after/);
    await text(heading()).toMatch(/broken\s+Failed/);
  });

  it('shows the values of a bar under the pointer, and lists its runs on a click', async () => {
    await open('tasks/bulk');
    const plot = card('Throughput').locator('.u-over');
    const { width, height } = (await plot.boundingBox())!;
    const { buckets } = await node.api<{ buckets: { succeeded: number }[] }>(
      `history/series?task=bulk&bucketMs=1800000&fromMs=${Date.now() - DAY_MS}`,
    );
    const index = buckets.findIndex(({ succeeded }) => succeeded > 0);
    const position = { x: (width * (index + 0.5)) / buckets.length, y: height / 2 };
    await plot.hover({ position });
    await text(card('Throughput').locator('.legend')).toContain(`Succeeded ${buckets[index]!.succeeded}`);
    await plot.click({ position });
    await listed().toEqual(Array(50).fill('bulk'));
    await follow('Next page');
    await listed().toEqual(Array(10).fill('bulk'));
  });

  it('searches runs, and keeps the filters in the URL', async () => {
    await open('runs');
    await follow('Failed');
    await page.getByRole('combobox', { name: 'Time' }).selectOption('Last 7 days');
    await page.getByLabel('Error', { exact: true }).fill('bank: <img');
    await listed().toEqual(['payroll']);
    await page.waitForURL(/bank/);
    await reload(page);
    await listed().toEqual(['payroll']);
    expect(await page.getByLabel('Error', { exact: true }).inputValue()).toBe('bank: <img');
    await page.getByLabel('Task name').fill('nothing');
    await text(card('Results')).toBe('No runs match these filters.');
    await open('runs/greet=s');
    await follow('customer=c17');
    await listed().toEqual(['greet']);
    await page.getByLabel('Exact task').fill('no such');
    await text(card('Results').getByRole('alert')).toMatch(/^task: /);
  });

  it("shows a run's attempts and progress", async () => {
    await open('runs/broken=s');
    await text(card('Timeline')).toMatch(/Queued.*Attempt 1.*Failed on n1.*Attempt 2/s);
    expect(await card('Timeline').innerText()).toContain(SHOWN);
    await note('Why it failed').locator('summary').click();
    await text(note('Why it failed')).toMatch(/ at .*samples\.fixture/);
    await text(card('Progress of attempt 2')).toContain('"page 7"');
    await open('runs/acme:pages=s');
    await text(card('Timeline')).toContain('Attempt 1 (v2)');
    for (const name of ['Input', 'Result']) await text(card(name)).toContain(`"note": "${SHOWN}"`);
  });

  it('follows the log of a running attempt', async () => {
    await open('runs/chatty=s');
    await text(card('Logs')).toContain(`red ${SHOWN}`);
    expect(await card('Logs').innerText()).toContain('Live');
    gate.dispatchEvent(new Event('open'));
    await text(page.getByRole('log')).toMatch(/^Attempt 1\s+\S+\s+info\s+red .*\s+\S+\s+error\s+the second line$/);
    await page.getByLabel('Find').fill('SECOND');
    await text(page.getByRole('log')).not.toContain('red');
    await text(heading()).toContain('Succeeded');
  });

  it('says why a run is waiting, until it is cancelled', async () => {
    await open('runs/later=s');
    await text(note('Why it is waiting')).toMatch(/It is due in 3 h/);
    await open('');
    await follow('render', card('Waiting runs'));
    await text(note('Why it is waiting')).toMatch(/no worker fits: .*n1 .*gpu/);
    await press('Cancel run');
    await confirm();
    await text(heading()).toContain('Cancelled');
    expect(await note('Why it is waiting').count()).toBe(0);
  });

  it('draws a workflow, and leads to the failure inside a sub-workflow', async () => {
    await open('runs/flow=s');
    await text(card('Step shop › element 1 › load')).toContain(SHOWN);
    const box = async (id: string) => (await page.locator(`.step[title^=${id}]`).boundingBox())!;
    const [first, shop, last] = [await box('first'), await box('shop'), await box('last')];
    expect([first.x + first.width < shop.x, shop.x + shop.width < last.x]).toEqual([true, true]);
    await follow('Attempts and logs');
    await text(heading()).toMatch(/flow › shop › 1 › load\s+Failed/);
    await follow('Workflow run');
    await page.locator('.step[title=first]').click();
    await text(card('Step first')).toContain(`"note": "${SHOWN}"`);
    await press('Retry failed steps');
    await confirm();
    await text(page.getByRole('status')).toMatch(/^Retried flow=s/);
    expect((await currentRun()).executionId).not.toBe('flow=s');
  });

  it("lists a durable run's steps, and sends it signals", async () => {
    await open('runs?task=approval');
    await text(card('Results')).toMatch(/waiting for signal "review".*no timeout/s);
    await open('runs/approval=a');
    await text(note('Why it is waiting')).toContain('waiting for signal "review"');
    await text(card('Timeline of 2 steps')).toMatch(/<b>draft<\/b>.*review.*Signal · Waiting/s);
    await page.locator('.timeline summary').click();
    await text(card('Timeline of 2 steps')).toContain(SHOWN);
    await press('Send signal');
    await page.getByLabel('Name').fill('other');
    await page.getByLabel('Payload').fill(JSON.stringify(HOSTILE));
    await confirm();
    await text(card('Buffered signals')).toContain(SHOWN);
    await press('Send signal');
    await page.getByLabel('Payload').fill('{ "approved": true }');
    await confirm();
    await text(card('Result')).toContain('"approved": true');
    await open('runs/approval=b');
    await press('Cancel run');
    await page.getByLabel('End it immediately').check();
    await confirm();
    await text(page.getByRole('status')).toBe('Cancelled approval=b.');
  });

  it('retries a durable run from its failed step', async () => {
    await node.submit('a', { id: 'delivery', run: { function: 'delivery' } });
    await open('runs/delivery=a');
    await press('Retry from failed step');
    await text(page.getByRole('dialog')).toMatch(/charge\s*kept\s*ship\s*runs again with the same key/);
    await confirm();
    await text(card('Result')).toContain('charge 1');
    await text(card('Timeline of 2 steps')).toMatch(/charge.*ship/s);
    await open('runs/delivery=a');
    await text(note('Already retried')).toContain('delivery=resumed-');
    expect(await page.getByRole('button', { name: /^Retry/ }).count()).toBe(0);
  });

  it('runs a task with another input, and reports invalid JSON', async () => {
    await open('tasks/greet');
    await press('Run now');
    const input = page.getByLabel('Input (JSON)');
    expect(JSON.parse(await input.inputValue())).toEqual({ note: HOSTILE });
    await input.fill('{ "note": ');
    await confirm();
    await text(page.locator('dialog').getByRole('alert')).toMatch(/^The input is not valid JSON/);
    await input.fill('{ "note": "edited" }');
    await confirm();
    await text(card('Input')).toContain('edited');
    expect((await currentRun()).task.executor).toMatchObject({ input: { note: 'edited' } });
  });

  it('cancels and retries the selected runs', async () => {
    for (const submission of ['a', 'b', 'c']) await node.submit(submission, { id: 'batch', ...LATER });
    await open('runs?task=batch');
    await listed().toHaveLength(3);
    await page.getByLabel('Select all').check();
    await page.getByLabel('Select batch=c').uncheck();
    await press('Cancel 2 runs');
    await confirm();
    await text(page.getByRole('status')).toBe('Cancelled 2 runs.');
    await follow('Cancelled');
    await listed().toHaveLength(2);
    await page.getByLabel('Select all').check();
    await press('Retry 2 runs');
    await confirm();
    await text(page.getByRole('status')).toBe('Retried 2 runs.');
    // The retries keep their due time.
    await open('runs?task=batch&state=pending');
    await listed().toHaveLength(3);
  });

  it('counts, cancels and retries all runs that match the filters', async () => {
    for (const submission of ['a', 'b']) await node.submit(submission, { id: 'flood', ...LATER });
    await open('runs?task=flood&limit=1');
    await press('Cancel all matching');
    await text(page.locator('dialog')).toContain('This will cancel 2 unfinished runs.');
    await confirm();
    await text(page.getByRole('status')).toBe('Cancelled 2 runs.');
    await follow('Cancelled');
    await press('Retry all matching');
    await confirm();
    await text(page.getByRole('status')).toBe('Retried 2 runs.');
  });

  it('runs, pauses, backfills and removes schedules, and shows their results', async () => {
    await open('schedules');
    await press('Run now: annual');
    await confirm();
    await text(page.getByRole('status')).toContain('Started annual.');
    await press('Pause: obsolete');
    await text(card('Results')).toMatch(/annual.*Failed.*<img.*Never.*obsolete.*Paused/s);
    await press('Resume: obsolete');
    await text(page.getByRole('status')).toBe('Resumed the schedule obsolete.');
    await follow('obsolete');
    await press('Backfill');
    await page.getByLabel('From').fill('2024-01-01T00:00');
    await page.getByLabel('To', { exact: true }).fill('2024-02-01T00:00');
    await confirm();
    await text(card('Schedule')).toMatch(/Recent ticks \(UTC\)\s+Mon, Jan 1, 03:00/);
    await press('Remove');
    await confirm();
    await expect.poll(() => card('Schedule').count()).toBe(0);
  });

  it('shows breakers and quotas, pauses a task, and rolls a version back', async () => {
    await open('tasks/later');
    await press('Pause task: later');
    await text(heading()).toContain('Paused');
    await open('');
    await follow('See the limits');
    await text(card('Open circuit breakers')).toMatch(/img.*Open/s);
    await text(card('Quotas')).toMatch(/acme\s+1 of 50\s+3\s+Unlimited/);
    await press('Resume: later');
    await text(card('Paused tasks')).toContain('No task is paused.');
    await press('Roll back: v2 of acme:pages');
    await confirm();
    await press('Resume: v2 of acme:pages');
    await confirm();
    await text(card('Rollouts')).toMatch(/v2\s+Active/);
  });

  it('lists members and workers', async () => {
    await open('cluster');
    await text(card('Members')).toMatch(/1 of 1.*n1\s+Up.*Leader/s);
    await text(card('Workers')).toMatch(/n1\s+Member\s+\d of 8.*@orders-7c9d.*through n1/s);
  });

  it('works with the keyboard alone', async () => {
    await open('cluster');
    await page.keyboard.type('gl');
    await text(heading()).toBe('Limits');
    await page.keyboard.press('/');
    await page.locator('[type=search]:focus').waitFor();
    await page.keyboard.type('later');
    await listed().toEqual(['acme:later', 'later'].map(() => expect.stringMatching(/later$/)));
    await page.getByLabel('Select all').focus();
    await page.keyboard.type('jjkx');
    await text(page.getByRole('group', { name: 'Selection' })).toContain('1 run selected');
    await page.keyboard.press('?');
    await text(page.locator('dialog')).toContain('Keyboard shortcuts');
    await page.keyboard.press('Escape');
    await page.keyboard.press('Enter');
    await text(note('Why it is waiting')).toContain('It is due');
    await page.keyboard.press('Tab');
    expect(await page.locator(':focus').innerText()).toBe('Runs');
  });

  it('fits a phone, and follows the dark mode', async () => {
    const brightness = () => page.evaluate('Number(/\\d+/.exec(getComputedStyle(document.body).backgroundColor))');
    expect(await brightness()).toBeGreaterThan(200);
    await page.setViewportSize({ width: 400, height: 800 });
    await page.emulateMedia({ colorScheme: 'dark' });
    expect(await brightness()).toBeLessThan(50);
    for (const view of ['', 'runs?name=a', 'tasks', 'tasks/annual', 'schedules', 'limits', 'cluster', 'runs/flow=s']) {
      await open(view);
      await page.waitForSelector('main:has(.card):not(:has(.skeleton))');
      const overflows =
        "[document.documentElement, ...document.querySelectorAll('.table')].some((box) => box.scrollWidth > box.clientWidth)";
      expect([view, await page.evaluate(overflows)]).toEqual([view, false]);
    }
    await page.setViewportSize(DESKTOP);
  });

  it('still names failures without an archive, and reports missing runs and log lines', async () => {
    const line = { executionId: 'greet=s', attempt: 1, atMs: 0, stream: 'stdout' };
    const lines = [
      { ...line, text: 'one ', isPartial: true, omittedBefore: 7 },
      { ...line, text: 'line' },
    ];
    const gaps = [{ fromMs: 0, toMs: Date.UTC(2030, 0), reason: 'the disk was full' }];
    await page.route('**/history/tasks?*', (route) => route.fulfill({ status: 503, body: 'no archive' }));
    await page.route('**/history/series?*', (route) =>
      route.fulfill({ json: { bucketMs: 60_000, buckets: [], gaps } }),
    );
    await page.route('**/logs?*', (route) =>
      route.fulfill({ json: { lines, next: '', hasMore: false, isFinished: true, unreachable: ['n2'] } }),
    );
    await open('?range=1h');
    await text(card('Failing tasks')).toMatch(/flow\s+flow=s\s+Failed/);
    await text(note('The history is incomplete')).toMatch(/before Jan 1, .* may be missing: the disk was full/);
    await open('runs/greet=s');
    await text(card('Logs')).toMatch(/n2 did not respond.*7 lines omitted.*one line/s);
    await page.unrouteAll();
  });

  it('explains an unknown run and an unknown view', async () => {
    await open(`runs/${encodeURIComponent(HOSTILE)}`);
    await text(page.getByRole('alert')).toContain(`there is no run ${SHOWN}`);
    await open('nowhere/%');
    await text(heading()).toBe('Page not found');
  });

  it('offers no action to a reader', async () => {
    await switchTo('support');
    for (const view of ['runs', 'runs/later=s', 'runs/broken=s', 'tasks/annual', 'schedules', 'limits']) {
      await open(view);
      await page.waitForSelector('main:has(.card):not(:has(.skeleton))');
      const controls = await page.locator('main :is(button:not([aria-expanded]), [type=checkbox])').count();
      expect([view, controls]).toEqual([view, 0]);
    }
  });

  it('shows only its namespace to a namespace token', async () => {
    await switchTo('acme');
    for (const view of ['', 'runs', 'tasks', 'limits', 'runs/acme:later=s']) {
      await open(view);
      await text(page.locator('main:not(:has(.skeleton))')).toContain('acme:');
      expect(await page.locator('body').innerText()).not.toMatch(/broken|payroll|Cluster|img.*Open/);
    }
    await page.getByRole('button', { name: 'Cancel run' }).waitFor();
  });

  it('keeps the last data, with a warning, when the node is down', async () => {
    await switchTo('on-call');
    await open('schedules');
    await listed().toContain('annual');
    await node.stop();
    await text(page.getByRole('alert')).toMatch(/is not responding\. Check that it is running/);
    await listed().toContain('annual');
  });
});
