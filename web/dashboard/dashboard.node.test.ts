import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { singleNodeConfig } from '../../service/config/config.js';
import { startConfiguredNode, type ConfiguredNode } from '../../service/node/configured-node.js';
import { freePort } from '../../service/node/free-port.fixture.js';
import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import { Browser, findBrowser } from './browser.fixture.js';

const program = findBrowser();
if (program === undefined)
  console.warn('skipping the dashboard tests: chromium is not installed; set CHROMIUM to use another browser');

const BAD = 'tasks: [{ id: bad, schedule: now, run: { function: failing }, retry: { maxAttempts: 1 } }]';
const DEFINITIONS = `
tasks:
  - { id: worse, schedule: now, run: { function: failing }, retry: { maxAttempts: 1 } }
  - { id: later, schedule: { delay: 3h }, run: { function: failing } }
  - { id: report, schedule: { cron: '0 3 * * *' }, run: { function: failing } }
`;

describe.skipIf(program === undefined)('the dashboard', () => {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-dashboard-'));
  let node: ConfiguredNode;
  let browser: Browser;
  let origin: string;
  let release: (result: null) => void;
  const held = new Promise<null>((resolve) => (release = resolve));

  beforeAll(async () => {
    const port = await freePort();
    origin = `http://127.0.0.1:${port}`;
    const config = { ...singleNodeConfig(folder, 4), http: { listen: { host: '127.0.0.1', port }, changes: true } };
    const failing = (): Promise<never> => Promise.reject(new Error('<img src=x onerror=alert(1)>'));
    const functions = new Map<string, TaskFunction>([
      ['failing', failing],
      ['held', () => held],
      [
        'stuck',
        (_input, { progress }) => {
          progress('page 7');
          return failing();
        },
      ],
    ]);
    node = await startConfiguredNode(config, { log: () => undefined, halted: () => undefined, functions });
    await submit(DEFINITIONS);
    await submit(BAD);
    await submit(BAD);
    browser = await Browser.open(program ?? '');
    await browser.show(400, 'dark');
    await browser.ask('Page.navigate', { url: origin });
  }, 60_000);

  async function submit(body: string): Promise<void> {
    const headers = { 'content-type': 'application/yaml' };
    expect((await fetch(`${origin}/api/v1/tasks`, { method: 'POST', headers, body })).status).toBe(200);
  }

  afterAll(async () => {
    await browser.close();
    await node.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  const textOf = (selector: string): Promise<unknown> =>
    browser.value(`document.querySelector(${JSON.stringify(selector)})?.innerText`);
  const shown = (selector: string) => expect.poll(() => textOf(selector), { timeout: 20_000 });
  const type = (text: string): Promise<unknown> =>
    browser.value(
      `{ const field = document.querySelector('input'); field.value = ${JSON.stringify(text)}; field.dispatchEvent(new Event('input', { bubbles: true })); }`,
    );

  it('shows failures first, and escapes user input', async () => {
    await shown('main > section:first-child').toMatch(/bad[^]*<img src=x onerror=alert\(1\)>[^]*failed 2 times/);
    await expect.poll(() => browser.value("document.querySelectorAll('#failed > li').length")).toBe(2);
    expect(await browser.value('document.images.length')).toBe(0);
    await shown('#tasks').toMatch(/later/);
    await shown('#schedules').toMatch(/report[^]*0 3 \* \* \* \(UTC\)/);
    await shown('#nodes').toMatch(/this node\s+n1\s+member, leader/);
  });

  it('lists remote workers', async () => {
    const open = { type: 'open', name: 'mailer-with-a-long-name.example.org-12345', slots: 0, offer: {} };
    const headers = { 'content-type': 'application/json' };
    await fetch(`${origin}/api/v1/worker`, { method: 'POST', headers, body: JSON.stringify(open) });
    await shown('#remote-workers').toMatch(/@mailer-with-a-long-name[^]*through n1/);
  });

  it('fits a phone screen', async () => {
    expect(await browser.value('document.documentElement.scrollWidth')).toBe(400);
  });

  it('opens a run with the keyboard, and keeps it open across refreshes', async () => {
    await browser.press('Tab');
    expect(await browser.value('document.activeElement.localName')).toBe('summary');
    await browser.press('Enter');
    await shown('#failed .inside').toMatch(/Attempt 1 on n1: failed after/);
    await submit(BAD);
    await submit(BAD.replace('bad', 'worse'));
    await shown('#failed').toMatch(/failed 3 times[^]*failed 2 times|failed 2 times[^]*failed 3 times/);
    expect(await browser.value('document.activeElement.parentElement.open')).toBe(true);
  });

  it('pauses a schedule', async () => {
    await browser.value("document.querySelector('#schedules button').click()");
    await shown('#schedules').toMatch(/paused[^]*Resume/);
    await shown('#outcome').toBe('paused report');
  });

  it('never shows a negative duration when the clocks of two nodes disagree', async () => {
    const took = "import('/dashboard/times.js').then(({ duration }) => [duration(5, 0), duration(0, 1500)].join())";
    expect(await browser.value(took)).toBe('0 ms,1.5 s');
  });

  it('filters tasks by name', async () => {
    await type('later');
    await shown('#tasks').toMatch(/^pending\s+later\s+in 3 hr\.$/);
    await type('no such');
    expect(await browser.value("document.querySelector('input').validity.patternMismatch")).toBe(true);
    await type('nothing');
    await shown('#tasks-none').toBe('No matching runs.');
  });

  it('shows why a run is waiting, until it stops waiting', async () => {
    await submit('tasks: [{ id: render, schedule: now, route: { labels: [gpu] }, run: { function: held } }]');
    await type('render');
    await shown('#tasks').toMatch(/^pending\s+render/);
    await browser.value("document.querySelector('#tasks summary').click()");
    await shown('#tasks .inside').toMatch(/Why it is waiting\s+no worker fits: n1 .*gpu/);
    const executionId = String(await textOf('#tasks .inside .said'));
    await fetch(`${origin}/api/v1/tasks/${executionId}/cancel`, { method: 'POST' });
    await shown('#tasks .inside').toBe(executionId);
  });

  it("shows the outcomes of a schedule's ticks", async () => {
    await submit("tasks: [{ id: annual, schedule: { cron: '0 3 1 1 *' }, run: { function: held } }]");
    const span = `fromMs=${Date.UTC(2024, 0)}&toMs=${Date.UTC(2024, 1)}`;
    expect((await fetch(`${origin}/api/v1/schedules/annual/backfill?${span}`, { method: 'POST' })).status).toBe(200);
    await shown('#schedules').toMatch(/annual/);
    await browser.value("document.querySelector('#schedules [aria-expanded]').click()");
    await shown('.ledger').toMatch(/1 Jan, 03:00 +ran/);
  });

  it('draws a workflow as a graph that updates live', async () => {
    await shown('#live').toBe('· live');
    await submit(`tasks: [{ id: flow, schedule: now, steps: [
      { id: last, after: [first, second], run: { function: held } },
      { id: first, run: { function: held } },
      { id: second, after: first, run: { function: failing }, retry: { maxAttempts: 1 } }] }]`);
    await shown('#workflows').toMatch(/running\s+flow\s+0 of 3 steps/);
    await browser.value("document.querySelector('#workflows summary').click()");
    await shown('.graph').toMatch(/first\s+running\s+second\s+pending\s+last\s+pending/);
    const boxes = "[...document.querySelectorAll('.step')].map((step) => step.getBoundingClientRect())";
    expect(await browser.value(`${boxes}.every(({ top }, n, all) => n === 0 || top > all[n - 1].bottom)`)).toBe(true);
    await browser.value("document.querySelector('.step').focus()");
    release(null);
    await shown('.chosen-step').toMatch(/Step second[^]*<img src=x/);
    await browser.press('Enter');
    await shown('.chosen-step').toMatch(/Step first[^]*succeeded/);
    expect(await browser.value('document.documentElement.scrollWidth')).toBe(400);
  });

  it('shows the failed attempt inside a sub-workflow', async () => {
    await submit(`tasks: [{ id: nest, schedule: now, steps: [{ id: shop, forEach: [Wien], steps: [
      { id: load, run: { function: failing }, retry: { maxAttempts: 1 } },
      { id: check, after: load, run: { function: failing } }] }] }]`);
    await shown('#workflows').toMatch(/^failed\s+nest/);
    await browser.value("document.querySelector('#workflows summary').click()");
    await shown('.chosen-step').toMatch(/load failed · check unreached[^]*element 1 › load\s+Attempt 1 on n1/);
  });

  it('finds a task in a namespace, and shows its progress and version', async () => {
    await submit(`{ namespace: acme, tasks: [{ id: pages, schedule: now, run: { function: failing }, retry: { maxAttempts: 1 },
      rollout: { versions: [{ name: v2, run: { function: stuck }, weight: 100 }] } }] }`);
    await type('acme:pages');
    await shown('#tasks').toMatch(/^failed\s+acme:pages/);
    await browser.value("document.querySelector('#tasks summary').click()");
    await shown('#tasks .inside').toMatch(/"page 7"\s+Attempt 1 \(v2\)/);
  });

  it('causes no exceptions or policy violations', () => {
    expect(browser.complaints).toEqual([]);
  });

  it('shows a warning when the node is down', async () => {
    await node.stop();
    await shown('#advice').toMatch(/is not responding\. Check that it is running/);
  });
});
