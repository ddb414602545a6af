import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { StepList } from '../../service/http/api/durable-routes.js';
import type { ScheduleRow, TaskList } from '../../service/http/api/response-schemas.js';
import type { DurableContext } from '../../tasks/index.js';
import { freePort } from '../../test-support/free-port.js';
import { findBrowser, launchChromium } from '../debugger/chromium.fixture.js';
import { DashboardNode } from './dashboard-node.fixture.js';
import { locatorsFor } from './page-locators.fixture.js';

const ERROR = 'the payment provider declined the card ending in 4242: insufficient funds';
const IDS = ['customer-northwind-invoice-0001-reminder', 'customer-northwind-invoice-0002-reminder'];
const large = (label: string): string => `${'word '.repeat(20_000)}end of ${label}`;
const ONCE = { retry: { maxAttempts: 1 } };
const ECHO = { run: { function: 'echo', input: 1 } };
const LATER = { schedule: { delay: '3h' }, ...ECHO };
const NEW_YEAR = { schedule: { cron: '0 3 1 1 *' }, ...ECHO };

describe.skipIf(findBrowser() === undefined)('the dashboard with large values, hasty users and lost responses', () => {
  const node = new DashboardNode();
  let browser: Browser;
  let page: Page;
  /** The effects of the durable function `order`, by its input. */
  const effects: Record<string, string[]> = {};

  beforeAll(async () => {
    [browser] = await Promise.all([launchChromium(), node.start({ echo: (input) => input })]);
    page = await node.newPage(browser, { width: 1280, height: 700 });
    await page.clock.install();
    await node.startWorker((worker) => {
      worker.handle('charge', () => Promise.reject(new Error(ERROR)));
      const deliver = (id: string) => {
        if (effects[id]!.push('ship') === 2) throw new Error('the carrier is down');
      };
      const ship = worker.handle('ship', deliver, ONCE);
      const order = async (id: string, run: DurableContext) => {
        await run.step('charge', () => (effects[id] ??= []).push('charge'));
        await run.call('ship', ship, id).catch(async (error: unknown) => {
          if (id === 'refused') await run.step('apologise', () => effects[id]!.push('apologise'));
          throw error;
        });
      };
      worker.durable('order', order, ONCE);
      worker.durable('inbox', (_input: unknown, run) => run.waitFor('never'));
      worker.durable('convert', async (_input: string, run) => {
        for (const name of ['first', 'second']) await run.step(name, () => large(name));
        await run.waitFor('review');
      });
    });
    const charge = { id: 'charge-customer', run: { function: 'charge' }, retry: { maxAttempts: 1 } };
    for (const id of IDS) await node.submit(id, charge);
    await node.submit('s', { id: 'convert', run: { function: 'convert', input: large('input') } });
    await vi.waitUntil(async () => (await node.api<{ total: number }>('tasks/convert=s/steps')).total === 3, 60_000);
    await node.api('tasks/convert=s/signal', { name: 'other', payload: large('signal') });
  });
  afterEach(async () => {
    await page.goto('about:blank');
    await page.unrouteAll({ behavior: 'ignoreErrors' });
  });
  afterAll(async () => {
    await browser.close();
    await node.stop();
  });

  const { open, text, card, note, heading, button, follow, press, confirm, listed } = locatorsFor(() => page);
  const dialog = () => page.getByRole('dialog');
  const toast = () => page.getByRole('status');
  const runsOf = async (query: string) => (await node.api<TaskList>(`tasks?limit=200&${query}`)).tasks;
  const idsOf = (query: string) => expect.poll(async () => (await runsOf(query)).map((run) => run.executionId).sort());
  /** Lets the next request reach the node, and drops its response. */
  const loseResponse = (url: RegExp) =>
    page.route(url, (route) => route.fetch().then(() => route.abort()), { times: 1 });
  /** Returns the paths of the changes that two clicks on one spot send. */
  async function clickTwice(name: string): Promise<string[]> {
    const changes: string[] = [];
    await page.route(/\/(pause|resume)$/, (route) => {
      changes.push(route.request().url().split('/v1/')[1]!);
      return route.continue();
    });
    // The second click comes as soon as another button is in the place of the first.
    await button(name).evaluate(async (first: HTMLElement) => {
      const { x, y } = first.getBoundingClientRect();
      const label = first.ariaLabel;
      const current = () => document.elementFromPoint(x + 20, y + 10)?.closest('button');
      first.click();
      await new Promise<void>((resolve) => {
        const observer = new MutationObserver(() => current()?.ariaLabel !== label && resolve());
        observer.observe(document.body, { subtree: true, childList: true, attributes: true });
      });
      current()?.click();
    });
    await page.waitForResponse(/caller/);
    return changes;
  }

  it('lists whole ids and errors on a laptop', async () => {
    await page.goto('/#/runs?state=failed');
    await expect.poll(() => page.getByText(ERROR).count()).toBe(2);
    expect(await page.locator('td .id').allInnerTexts()).toContain(`charge-customer=${IDS[0]}`);
    for (const shown of [page.locator('.table'), ...[...IDS, ERROR].map((text) => page.getByText(text).first())]) {
      const hidden = await shown.evaluate((box) => [
        box.scrollWidth - box.clientWidth,
        box.scrollHeight - box.clientHeight,
      ]);
      expect(hidden, String(shown)).toEqual([0, 0]);
    }
  });

  it('polls a run without its large values, and still shows them', async () => {
    await page.goto('/#/runs/convert=s');
    const input = () => page.getByRole('region', { name: 'Input' }).innerText();
    await expect.poll(input).toContain('end of input');
    for (const end of ['%3Ds', '/steps', '%3Ds']) {
      const response = await page.waitForResponse((one) => new URL(one.url()).pathname.endsWith(end));
      expect((await response.body()).length).toBeLessThan(5_000);
    }
    expect(await input()).toContain('end of input');
    await page.locator('summary', { hasText: 'Result' }).nth(1).click();
    await expect.poll(() => page.locator('details[open]').innerText()).toContain('end of second');
  });

  async function failOrder(id: string): Promise<void> {
    await node.submit(id, { id: 'order', run: { function: 'order', input: id }, attributes: { id }, ...ONCE });
    await idsOf('task=order&state=failed').toContain(`order=${id}`);
  }

  it('skips a ticked run that was already retried, and links to its retry', async () => {
    await failOrder('retried');
    await open('runs/order=retried');
    await press('Retry from failed step');
    await confirm();
    await text(heading()).toContain('Succeeded');
    await open('runs?task=order&state=failed');
    await page.getByLabel('Select order=retried').check();
    await press('Retry 1 run');
    await confirm();
    await text(toast()).toBe('Retried 0 runs. Skipped 1 run that had already been retried.');
    await open('runs/order=retried');
    await follow(/^order=/, note('Already retried'));
    await text(heading()).toContain('Succeeded');
    expect(effects['retried']).toEqual(['charge', 'ship', 'ship']);
  });

  it('retries a ticked child only with its ticked parent', async () => {
    await failOrder('family');
    const [child] = await runsOf('task=ship&state=failed');
    await open('runs?state=failed');
    for (const id of [child!.executionId, 'order=family']) await page.getByLabel(`Select ${id}`).check();
    await press('Retry 2 runs');
    await confirm();
    await text(toast()).toBe('Retried 1 run. Skipped 1 run that is retried only with its parent.');
    await idsOf('task=order&attributes=id=family&state=succeeded').toHaveLength(1);
    expect(effects['family']).toEqual(['charge', 'ship', 'ship']);
  });

  it('does not repeat a run that has succeeded under the id of a ticked run', async () => {
    await node.submit('s', { id: 'reused', dedupeKey: 'k', ...ECHO });
    await idsOf('task=reused&state=succeeded').toHaveLength(1);
    // The archive lists an older run with the same id, whose key has expired.
    const tasks = (await runsOf('task=reused')).map((run) => ({ ...run, state: 'FAILED' }));
    await page.route(/v1\/tasks\?/, (route) => route.fulfill({ json: { tasks, next: null } }));
    await open('runs?task=reused');
    await page.getByLabel('Select all').check();
    await press('Retry 1 run');
    await confirm();
    await text(toast()).toMatch(/^Retried 0 runs\. .*it has succeeded/s);
  });

  it('asks before it repeats finished steps', async () => {
    await failOrder('fresh');
    await open('runs/order=fresh');
    await press('Retry from the start');
    await text(dialog()).toContain('Steps that have finished run again');
    expect(await runsOf('task=order&attributes=id=fresh')).toHaveLength(1);
    await confirm();
    await expect.poll(() => effects['fresh']).toEqual(['charge', 'ship', 'charge', 'ship']);
  });

  it('shows why a retry is refused, until the operator confirms the effects', async () => {
    await failOrder('refused');
    await open('runs/order=refused');
    await press('Retry from failed step');
    await text(note('This retry would be refused')).toContain('"apologise"');
    expect(await page.locator('dialog [type=submit]').isDisabled()).toBe(true);
    await page.getByLabel('keepOthers').check();
    await text(dialog()).toMatch(/apologise\s+runs again with the same key/);
    await confirm();
    await expect.poll(() => effects['refused']).toEqual(['charge', 'ship', 'apologise', 'ship']);
  });

  it('cancels exactly the runs that a time range lists', async () => {
    for (const submission of ['early', 'inside', 'late']) await node.submit(submission, { id: 'ranged', ...LATER });
    const [, fromMs, toMs] = (await runsOf('task=ranged')).map(({ createdMs }) => createdMs).sort();
    const shown = () => expect.poll(() => page.locator('td .id').allInnerTexts());
    await open(`runs?task=ranged&range=custom&fromMs=${fromMs}`);
    await shown().toEqual(['ranged=inside', 'ranged=late']);
    await open(`runs?task=ranged&range=custom&fromMs=${fromMs}&toMs=${toMs}`);
    await shown().toEqual(['ranged=inside']);
    await press('Cancel all matching');
    await text(dialog()).toMatch(
      /Exact task\s+ranged\s+Created\s+from .* until .*cancel 1 unfinished run.*ranged=inside/s,
    );
    await confirm();
    await idsOf('task=ranged&state=cancelled').toEqual(['ranged=inside']);
  });

  it('applies a filter that was just typed, and spares runs that it has not counted', async () => {
    for (const id of ['typed-a', 'typed-b']) await node.submit('s', { id, ...LATER });
    await open('runs?name=typed');
    await listed().toHaveLength(2);
    await page.getByLabel('Task name').fill('typed-b');
    await button('Cancel all matching').dispatchEvent('click');
    await text(dialog()).toMatch(/contains\s+typed-b.*cancel 1 unfinished run/s);
    await node.submit('uncounted', { id: 'typed-b', ...LATER });
    await confirm();
    await text(toast()).toBe('Cancelled 1 run.');
    await idsOf('name=typed&state=cancelled').toEqual(['typed-b=s']);
  });

  it('makes one change for a double click', async () => {
    await node.submit('s', { id: 'toggled', ...NEW_YEAR });
    await open('schedules');
    expect(await clickTwice('Pause: toggled')).toEqual(['schedules/toggled/pause']);
    for (const name of ['held-a', 'held-b']) await node.api(`tasks/${name}/pause`, '');
    await open('limits');
    expect(await clickTwice('Resume: held-a')).toEqual(['tasks/held-a/resume']);
  });

  it('sends another signal after a lost response, and the same signal only once', async () => {
    await node.submit('s', { id: 'inbox', run: { function: 'inbox' } });
    const send = async (payload: string) => {
      await page.getByLabel('Name').fill('note');
      await page.getByLabel('Payload').fill(payload);
      await confirm();
    };
    await open('runs/inbox=s');
    await loseResponse(/signal\?/);
    await press('Send signal');
    await send('1');
    await dialog().getByRole('alert').waitFor();
    await send('2');
    await text(toast()).toBe('Sent the signal note.');
    const payloads = async () => (await node.api<StepList>('tasks/inbox=s/steps')).signals.map((one) => one.payload);
    await expect.poll(payloads).toEqual([1, 2]);
    await press('Send signal');
    await send('1');
    await text(toast()).toMatch(/had already arrived/);
    await press('Send signal');
    await send('1');
    await expect.poll(payloads).toEqual([1, 2, 1]);
  });

  it('runs again with another input after a lost response', async () => {
    await node.submit('s', { id: 'again', ...ECHO });
    await open('runs/again=s');
    await loseResponse(/run\?/);
    await press('Run again');
    await confirm();
    await dialog().getByRole('alert').waitFor();
    await page.getByLabel('Input (JSON)').fill('"other"');
    await confirm();
    await text(card('Input')).toContain('other');
    await idsOf('task=again').toHaveLength(3);
  });

  it('counts "Run now" in the results of a schedule', async () => {
    await node.submit('s', { id: 'counted', ...NEW_YEAR });
    await open('tasks/counted');
    await press('Run now');
    await confirm();
    await expect.poll(async () => (await node.api<ScheduleRow>('schedules/counted')).lastSuccess).not.toBeNull();
  });

  it('says how many runs were left when a bulk retry is stopped or fails', async () => {
    const tasks = Array.from({ length: 220 }, (_, n) => ({ id: `many-${n}`, ...LATER, route: { labels: ['none'] } }));
    await node.submit('s', ...tasks);
    await open('runs?name=many-');
    let requests = 0;
    await page.route(/bulk\/cancel(?!.*dryRun=true)/, (route) => (++requests === 2 ? route.abort() : route.continue()));
    await press('Cancel all matching');
    await confirm();
    await text(toast()).toMatch(/^Cancelled 200 runs\. .*20 .*did not respond/);
    await press('Cancel all matching');
    await confirm();
    await text(toast()).toBe('Cancelled 20 runs.');
    await open('runs?name=many-&state=cancelled');
    await page.route(/bulk\/retry(?!.*dryRun=true)/, (route) => press('Close').then(() => route.continue()));
    await press('Retry all matching');
    await text(dialog()).toContain('220 cancelled runs');
    await confirm();
    await text(toast()).toBe('Retried 200 runs. 20 were left, because the dialog was closed.');
  });

  it('says that it does not know while the node is frozen', async () => {
    await open('cluster');
    await text(card('Members')).toContain('1 of 1');
    const thaw = new EventTarget();
    await page.route(/api/, (route) => thaw.addEventListener('thaw', () => void route.continue()));
    await page.waitForRequest(/caller/);
    await page.clock.fastForward(5_000);
    await text(page.locator('main')).toMatch(/is not responding.*members and workers are unknown/s);
    expect(await page.locator('main').innerText()).not.toContain('1 of 1');
    thaw.dispatchEvent(new Event('thaw'));
    await page.unrouteAll();
    await text(card('Members')).toContain('1 of 1');
  });

  it('does not take unknown workers for none, on a node that has just started', async () => {
    const starting = new DashboardNode();
    onTestFinished(() => starting.stop());
    await starting.start({}, { n2: { host: '127.0.0.1', port: await freePort() } });
    // A node reports an outage only after 5 s, which a busy machine can need to load the page.
    await page.route(/status$/, async (route) =>
      route.fulfill({ json: { ...(await (await route.fetch()).json()), serves: true } }),
    );
    await page.goto(`${starting.origin}/#/cluster`);
    expect(await card('Workers').innerText()).toContain('The workers are unknown');
  });

  it('marks data as old while only its own request hangs', async () => {
    await open('');
    const tile = page.getByRole('link', { name: /^Running now/ });
    await text(tile).toMatch(/\d/);
    await page.route(/queue-depth/, () => undefined);
    await page.waitForRequest(/queue-depth/);
    await page.clock.fastForward(6_000);
    await text(card('Queue depth')).toContain('This may be out of date');
    await text(tile).not.toMatch(/\d/);
  });

  it('refuses a number that it would round', async () => {
    await node.submit('s', { id: 'exact', ...ECHO });
    for (const [view, action, field] of [
      ['runs/convert=s', 'Send signal', 'Payload'],
      ['runs/exact=s', 'Run again', 'Input (JSON)'],
    ] as const) {
      await open(view);
      await press(action);
      if (field === 'Payload') await page.getByLabel('Name').fill('id');
      await page.getByLabel(field).fill('{ "id": 12345678901234567890 }');
      await confirm();
      await text(dialog().getByRole('alert')).toMatch(/12345678901234567890 would become .* put it in quotes/);
    }
  });

  it('refuses a URL that it cannot follow exactly', async () => {
    for (const [view, message] of [
      ['runs?range=2h', /range=2h.* 1h, 24h, 7d, 30d/],
      ['?range=custom', /range=custom/],
      ['tasks/exact?range=2h', /range=2h/],
      ['tasks?offset=1e1', /offset=1e1/],
      ['runs?stat=failed&name=a', /no field "stat"/],
      ['runs?state=failed&state=pending', /"state" twice/],
      ['runs?range=1h&fromMs=5', /range=1h.*fromMs/],
      ['runs?toMs=12345678901234567890', /toMs=12345678901234567890/],
    ] as const) {
      await open(view);
      await text(page.getByRole('alert')).toMatch(message);
      expect(await page.locator('main :is(.card, button)').count()).toBe(0);
    }
    await open('runs?fromMs=60000&limit=7');
    expect(await page.getByLabel('From').inputValue()).toBe('1970-01-01T00:01');
    expect(await page.getByLabel('Page size').inputValue()).toBe('7');
  });
});
