import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { RunRecord } from '../../scheduler/model/index.js';
import type { DurableContext, Run, Scheduler } from '../../tasks/index.js';
import { findBrowser, launchChromium } from '../debugger/chromium.fixture.js';
import { DashboardNode } from './dashboard-node.fixture.js';
import { locatorsFor } from './page-locators.fixture.js';

const ONCE = { retry: { maxAttempts: 1 } };
const forever = (): Promise<void> => new Promise(() => undefined);

/** Each input's effects, as `name` and a number that counts the distinct idempotency keys of that name. */
const effects: Record<string, string[]> = {};
const keys = new Map<string, string[]>();

function act(id: string, name: string, { idempotencyKey }: { readonly idempotencyKey: string }): void {
  const used = [...new Set(keys.get(`${id} ${name}`)).add(idempotencyKey)];
  keys.set(`${id} ${name}`, used);
  (effects[id] ??= []).push(`${name} ${used.indexOf(idempotencyKey) + 1}`);
}

function failsOnce(id: string, name: string, context: { readonly idempotencyKey: string }): void {
  const isFirst = !keys.has(`${id} ${name}`);
  act(id, name, context);
  if (isFirst) throw new Error('the service is down');
}

function defineTasks(worker: Scheduler) {
  const stuck = { ...ONCE, timeoutMs: 100 };
  worker.handle('alert', () => null);
  return {
    saga: worker.durable('saga', (id: string, run) =>
      run.step('charge', forever, { ...stuck, undo: (_result, context) => act(id, 'refund', context) }),
    ),
    flow: worker
      .workflow<string>('flow')
      .step('charge', [], forever, { ...stuck, undo: (id, _result, context) => act(id, 'refund', context) }),
    pay: worker.handle('pay', (id: string, context) => failsOnce(id, 'pay', context), {
      ...ONCE,
      onFailure: { task: 'alert' },
    }),
    sync: worker.handle('sync', () => Promise.reject(new Error('the CRM is down')), { ...ONCE, dedupeWhileOpen: true }),
    order: worker.durable('order', async (id: string, run: DurableContext) => {
      await run.step('charge', (context) => act(id, 'charge', context));
      await run
        .step('ship', (context) => failsOnce(id, 'ship', context), ONCE)
        .catch(async (error: unknown) => {
          if (id !== 'plain') await run.step('refund', (context) => act(id, 'refund', context));
          throw error;
        });
    }),
  };
}

describe.skipIf(findBrowser() === undefined)('retries in the dashboard', () => {
  const node = new DashboardNode();
  let browser: Browser;
  let page: Page;
  let tasks: ReturnType<typeof defineTasks>;

  beforeAll(async () => {
    [browser] = await Promise.all([launchChromium(), node.start({})]);
    page = await node.newPage(browser, { width: 1280, height: 800 });
    await node.startWorker((worker) => void (tasks = defineTasks(worker)), { abortGraceMs: 200 });
  });
  afterEach(() => page.goto('about:blank'));
  afterAll(async () => {
    await browser.close();
    await node.stop();
  });

  const { open, text, card, note, heading, follow, press, confirm } = locatorsFor(() => page);
  const dialog = () => page.getByRole('dialog');
  const toast = () => page.getByRole('status');
  const refusal = () => note('This retry would be refused');
  const isBlocked = () => page.locator('dialog [type=submit]').isDisabled();
  const linkTo = (runId: string, within: Locator) =>
    expect.poll(() => within.getByRole('link', { name: runId, exact: true }).first().getAttribute('href'));

  async function failed(submitted: Promise<Run<unknown>>): Promise<string> {
    const run = await submitted;
    await expect(run.result()).rejects.toThrow();
    return run.id;
  }

  it.each(['saga', 'flow'] as const)('resumes the compensation of a %s whose step outlasted it', async (kind) => {
    await open(`runs/${await failed(tasks[kind].submit(kind))}`);
    await press('Resume compensation');
    await text(refusal()).toContain('"charge" was still running after its compensation');
    expect([await isBlocked(), effects[kind]]).toEqual([true, ['refund 1']]);
    await page.getByLabel('keepOthers').check();
    await text(note('You are overriding this refusal')).toContain('Check that the effect is reversed');
    await confirm();
    await expect.poll(() => effects[kind]).toEqual(['refund 1', 'refund 1']);
  });

  it.each([
    ['keepOthers', 'pay 1'],
    ['fresh', 'pay 2'],
  ])('retries a plain run with %s after its onFailure task', async (option, effect) => {
    await open(`runs/${await failed(tasks.pay.submit(option))}`);
    await press('Retry');
    await text(refusal()).toContain('its onFailure task may have reversed an effect');
    expect([await isBlocked(), await page.getByLabel('repeat:').count()]).toEqual([true, 0]);
    await page.getByLabel(`${option}:`).check();
    if (option === 'fresh') await note('Effects repeat').waitFor();
    await confirm();
    await expect.poll(() => effects[option]).toEqual(['pay 1', effect]);
  });

  it('repeats a charge and its refund, and sends only the options that it has previewed', async () => {
    await open(`runs/${await failed(tasks.order.submit('refunded'))}`);
    await press('Retry from failed step');
    await text(refusal()).toContain('name both in `repeat`');
    await page.getByLabel('repeat:').fill('charge\nrefnud');
    await text(refusal()).toContain('repeat names "refnud"');
    await page.getByLabel('repeat:').fill('charge\n refund \n');
    await text(refusal()).toContain('"ship" came after');
    await page.getByLabel('keepOthers').check();
    await text(dialog()).toMatch(/charge\s+runs again with a new key/);
    await page.getByLabel('repeat:').fill('charge\nrefund\nship');
    expect(await isBlocked()).toBe(true);
    await confirm();
    await expect.poll(() => effects['refunded']).toEqual(['charge 1', 'ship 1', 'refund 1', 'charge 2', 'ship 2']);
  });

  it('takes repeat without a refusal', async () => {
    await open(`runs/${await failed(tasks.order.submit('plain'))}`);
    await press('Retry from failed step');
    await text(dialog()).toMatch(/charge\s+kept/);
    expect(await dialog().getByRole('checkbox').count()).toBe(0);
    await press('More options');
    await page.getByLabel('repeat:').fill('charge\nship');
    await confirm();
    await expect.poll(() => effects['plain']).toEqual(['charge 1', 'ship 1', 'charge 2', 'ship 2']);
  });

  it('offers the option for a refusal that came after the preview, and links to the run that it names', async () => {
    const submit = () => tasks.sync.submit(null, { key: 'k' });
    const first = await failed(submit());
    await open(`runs/${first}`);
    await press('Retry');
    await expect.poll(isBlocked).toBe(false);
    const later = await failed(submit());
    await confirm();
    await linkTo(later, refusal()).toBe(`#/runs/${later}`);
    await page.getByLabel('keepOthers').check();
    await confirm();
    await text(toast()).toBe(`Retried ${first} as this run.`);
  });

  it('gives the reason and a link for each run that a bulk retry refuses', async () => {
    const ids = [await failed(tasks.pay.submit('bulk-a')), await failed(tasks.pay.submit('bulk-b'))];
    await open('runs?task=pay&state=failed');
    for (const id of ids) await page.getByLabel(`Select ${id}`).check();
    await press('Retry 2 runs');
    for (const id of ids) await linkTo(id, dialog()).toBe(`#/runs/${id}`);
    await confirm();
    await text(toast()).toMatch(/It failed for 2 runs\. .*open a run.*`keepOthers`.*`keepOthers`/s);
    await follow(ids[1]!, toast());
    await text(page.locator('.run-id')).toBe(ids[1]);
  });

  it('links a retry to the run that it retries', async () => {
    const id = await failed(tasks.sync.submit(null, { key: 'other' }));
    await open(`runs/${id}`);
    await press('Retry');
    await confirm();
    await linkTo(id, toast()).toBe(`#/runs/${id}`);
    await linkTo(id, card('Summary')).toBe(`#/runs/${id}`);
  });

  it("links the id of a run that a schedule's Run now has started", async () => {
    await node.submit('s', { id: 'yearly', schedule: { cron: '0 3 1 1 *' }, run: { function: 'alert' } });
    await open('schedules');
    await press('Run now: yearly');
    await confirm();
    await follow('View run', toast());
    await text(heading()).toContain('Succeeded');
    const { executionId } = await node.api<RunRecord>(`tasks/${await page.locator('.run-id').innerText()}`);
    await open('tasks/yearly');
    await linkTo(executionId, card('Latest runs')).toBe(`#/runs/${executionId}`);
  });
});
