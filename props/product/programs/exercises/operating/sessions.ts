// A remote worker that keeps its lease loses nothing and repeats nothing, whatever happens to its requests.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scheduler, SchedulerSettings } from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import { remoteScheduler } from '../api.js';
import {
  expect,
  expectMs,
  expectSoon,
  fail,
  Gate,
  ONCE,
  REACTION_MS,
  recordingTask,
  resultsOf,
  upTo,
  HOLD,
} from '../expect.js';
import { withFaults } from '../interruptions.js';
import { linesOf, QUICK_RETRY } from './parts.js';
import { ScriptedProxy, type Fate } from './scripted-proxy.js';

/** Runs a script with a new worker that reaches the members only through a proxy. The script starts the worker. */
async function behindProxy(
  settings: Partial<SchedulerSettings>,
  script: (worker: Scheduler, proxy: ScriptedProxy) => Promise<void>,
): Promise<void> {
  const proxy = await new ScriptedProxy().start();
  const worker = remoteScheduler({ url: proxy.url, ...settings });
  await script(worker, proxy);
  proxy.rule = () => 'pass';
  await worker.close();
  proxy.stop();
}

/** Uses every kind of request that a worker sends. */
async function everyRequest(scheduler: Scheduler, worker: Scheduler, name: string): Promise<void> {
  const value = new Map([[1n, new Date(7)]]);
  const calls: unknown[] = [];
  const steps: unknown[] = [];
  const events: string[] = [];
  worker.handle(
    name,
    async (input: typeof value, { checkpoint, log, progress }) => {
      calls.push(checkpoint ?? 'none');
      const call = calls.length;
      log.info(`start ${call}`);
      if (call === 1) progress(input);
      await sleep(700);
      log.info(`end ${call}`);
      return call === 1 ? fail() : input;
    },
    { retry: QUICK_RETRY },
  );
  worker.on('completed', ({ runId }) => events.push(runId));
  await worker.start();
  const run = await scheduler.task(name, { retry: QUICK_RETRY }).submit(value);
  const durable = worker.durable(`${name}-steps`, async (_input: null, context) => {
    await context.step('first', () => steps.push('first'));
    const item = await context.waitFor('item');
    return context.step('second', () => steps.push(item));
  });
  const durableRun = await durable.submit(null);
  await durableRun.signal('item', value);
  expect(`the results after ${name}`, await resultsOf([run, scheduler.run(durableRun.id)]), [value, 2]);
  await expectSoon(`the log after ${name}`, () => linesOf(run), ['start 1', 'end 1', 'start 2', 'end 2']);
  expect(
    `the calls after ${name}`,
    [calls, steps],
    [
      ['none', value],
      ['first', value],
    ],
  );
  await expectSoon(`the events after ${name}`, () => events.toSorted(), [run.id, durableRun.id].sort());
}

/** The proxy applies `fate` to the first and third request of each kind. */
function disturbRequests(scheduler: Scheduler, fate: Fate & string): Promise<void> {
  return behindProxy({}, (worker, proxy) => {
    const counts = new Map<string, number>();
    proxy.rule = (kind) => {
      const count = (counts.get(kind) ?? 0) + 1;
      counts.set(kind, count);
      return count === 1 || count === 3 ? fate : 'pass';
    };
    return everyRequest(scheduler, worker, fate);
  });
}

export async function lostRequests(scheduler: Scheduler): Promise<void> {
  await Promise.all(
    (['lose-request', 'lose-response', 'repeat'] as const).map((fate) => disturbRequests(scheduler, fate)),
  );
}

export function failingSessions(scheduler: Scheduler): Promise<void> {
  // One in five of the first 40 store requests of the sessions actor fails.
  const when = (visit: number): boolean => visit < 40 && Math.random() < 0.2;
  const points = ['store.refuse-request', 'store.lose-response'] as const;
  return withFaults(
    points.map((point) => ({ point, actor: 'sessions', when })),
    () => behindProxy({}, (worker) => everyRequest(scheduler, worker, 'store-failures')),
  );
}

/** Runs are cancelled, finished, signalled and submitted while their worker cannot connect. */
export function missedCommands(scheduler: Scheduler): Promise<void> {
  return behindProxy({}, async (worker, proxy) => {
    const define = (name: string) => recordingTask(worker, `missed-${name}`, { ...ONCE, limit: { concurrency: 1 } });
    const cancelled = define('cancelled');
    const finished = define('finished');
    const fresh = define('fresh');
    const down = new Gate();
    const up = new Gate();
    const chatty = worker.handle('missed-reports', async (_input: null, { log, progress }) => {
      progress('before');
      await down.opened;
      log.info('meanwhile');
      progress(new Date(7));
      await up.opened;
    });
    const waiting = worker.durable('missed-signal', (_input: null, run) =>
      Promise.all([run.waitFor('go').then(up.open), run.step('busy', () => up.opened)]).then(() => 'woken'),
    );
    await worker.start();
    // Four runs are in flight at the outage: one gets cancelled, one finishes, one reports, and one gets a signal
    // later.
    proxy.script('report', 'lose-request');
    const [toCancel, toFinish, reporting, toSignal] = await Promise.all([
      cancelled.task.submit(HOLD),
      finished.task.submit(HOLD),
      chatty.submit(null),
      waiting.submit(null),
    ]);
    // These handles do not depend on the worker's connection.
    const direct = ({ id }: { id: string }) => scheduler.run(id);
    const progress = async (): Promise<unknown> => (await direct(reporting).progress())?.value;
    await sleep(1_000);
    await expectSoon('progress whose report was lost', progress, 'before');
    proxy.stop();
    down.open();
    finished.gate.open();
    // Two more are assigned during the outage. The withdrawn one must never start.
    const unstarted = scheduler.task(fresh.task.name, ONCE);
    const kept = await unstarted.submit('kept');
    const withdrawn = await unstarted.submit('withdrawn');
    await Promise.all([direct(toCancel).cancel(), withdrawn.cancel()]);
    await sleep(1_000);
    await proxy.start();
    await expectSoon('the attempts after a missed cancellation', () => cancelled.seen.running, 0);
    await expectSoon('the reports after an outage', async () => [await progress(), await linesOf(direct(reporting))], [
      new Date(7),
      ['meanwhile'],
    ]);
    proxy.stop();
    await direct(toSignal).signal('go');
    await proxy.start();
    const restoredMs = performance.now();
    const next = await cancelled.task.submit('next');
    const runs = [...[toCancel, toFinish, reporting, toSignal].map(direct), kept, withdrawn, next];
    expect('the results after an outage', await resultsOf(runs), [
      'CANCELLED',
      HOLD,
      null,
      'woken',
      'kept',
      'CANCELLED',
      'next',
    ]);
    expectMs('the recovery from an outage', performance.now() - restoredMs, 0, 4_000);
    expect('the starts around an outage', [finished.seen.inputs, fresh.seen.inputs], [[HOLD], ['kept']]);
  });
}

/** An attempt outlasts its worker's lease of three seconds, although the proxy disturbs the heartbeats. */
function keepsLease(scheduler: Scheduler, name: string, disturb: (proxy: ScriptedProxy) => unknown): Promise<void> {
  return behindProxy({ leaseMs: 3_000 }, async (worker, proxy) => {
    const { task, started } = recordingTask(worker, name, ONCE, 4_500);
    await worker.start();
    const { id } = await task.submit('kept');
    await started(1);
    disturb(proxy);
    expect(`the attempt behind a ${name}`, await resultsOf([scheduler.run(id)]), ['kept']);
  });
}

/** The worker's requests arrive, but their responses are lost. The member must still reclaim the attempt. */
function deafWorker(scheduler: Scheduler): Promise<void> {
  return behindProxy({ leaseMs: 1_500 }, async (worker, proxy) => {
    const { task, seen, started } = recordingTask(worker, 'deaf', ONCE);
    await worker.start();
    const { id } = await task.submit(HOLD);
    await started(1);
    const deafMs = performance.now();
    proxy.rule = () => (performance.now() < deafMs + 9_000 ? 'lose-response' : 'pass');
    expect('the attempt of a deaf worker', [await resultsOf([scheduler.run(id)]), seen.running], [['FAILED'], 0]);
    expectMs('the time to reclaim that attempt', performance.now() - deafMs, 1_000, 5_000);
  });
}

/** The proxy refuses large requests. The worker splits its logs and reports, and loses only an oversized result. */
function smallProxy(scheduler: Scheduler): Promise<void> {
  return behindProxy({}, async (worker, proxy) => {
    const lines = upTo(5).map((index) => String(index).repeat(2_000));
    let starts = 0;
    worker.handle('sized', (size: number, { log }) => {
      starts++;
      if (size === 0) for (const line of lines) log.info(line);
      return sleep(REACTION_MS, 'x'.repeat(size));
    });
    await worker.start();
    proxy.rule = (_kind, body) => (body.length > 5_000 ? { status: 413 } : 'pass');
    const runs = await scheduler.task('sized').submitMany([0, 3_000, 3_000, 6_000]);
    expect(
      'the results behind a small proxy',
      [await resultsOf(runs), starts],
      [['', 'x'.repeat(3_000), 'x'.repeat(3_000), 'ResultNotKept'], 4],
    );
    expect('the log behind a small proxy', await linesOf(itemAt(runs, 0)), lines);
    worker.handle('last-words', (_input: null, { log }) => log.info('done'));
    const run = await scheduler.task('last-words').submit(null);
    expect('the log at the end of a run', await run.result().then(() => linesOf(run)), ['done']);
  });
}

export async function awkwardProxies(scheduler: Scheduler): Promise<void> {
  await Promise.all([
    keepsLease(scheduler, 'busy-proxy', (proxy) =>
      proxy.script('heartbeat', { status: 503, headers: { 'retry-after': '60' } }),
    ),
    keepsLease(scheduler, 'refusing-proxy', (proxy) => proxy.script('heartbeat', { status: 401 }, 'ignore')),
    keepsLease(scheduler, 'slow-proxy', (proxy) => (proxy.rule = () => ({ lateMs: 700 }))),
    deafWorker(scheduler),
    smallProxy(scheduler),
  ]);
}
