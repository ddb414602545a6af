// The store refuses some requests of one actor, and loses the responses to others. The outcomes must not change.
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { SchedulerUnavailable, Snooze, type Run, type Scheduler } from '../../../../../tasks/index.js';
import type { AimedFault } from '../../host/fault-points.js';
import { allSucceed, expect, Gate, REACTION_MS, resultsOf, upTo } from '../expect.js';
import { withFaults } from '../interruptions.js';
import { scriptOf } from './durable-cases.js';
import { endOf, Ledger, typed } from './ledger.js';
import { tickResults, Ticks } from './ticks.js';

const FAILURES_MAX = 8;

/** Fails one in five of the actor's store requests while `work` runs, up to `FAILURES_MAX` in each way. */
function withFailingStore<T>(actor: NonNullable<AimedFault['actor']>, work: () => Promise<T>): Promise<T> {
  const faults = (['store.lose-response', 'store.refuse-request'] as const).map((point) => {
    let failures = 0;
    return { point, actor, when: () => randomInt(5) === 0 && ++failures <= FAILURES_MAX };
  });
  return withFaults(faults, work);
}

/** A durable run reads three signals and calls three children. Then it fails, and compensates them. */
async function family(scheduler: Scheduler, name: string): Promise<void> {
  const ledger = new Ledger(name);
  const child = scheduler.handle(`${name}-child`, (call: string, context) => ledger.call(call, context));
  const parent = scheduler.durable(name, async (_input: null, run) => {
    for (const call of ['a', 'b', 'c']) {
      ledger.expectResult(call, await run.waitFor('item'));
      await run.call(call, child, call, scriptOf(run, ledger).undoing(call));
    }
    await scriptOf(run, ledger).step('d');
  });
  const submit = async () => {
    const run = await parent.submit(null);
    for (const call of ['a', 'b', 'c']) await sleep(REACTION_MS).then(() => run.signal('item', typed(call)));
    return run;
  };
  await ledger.play(submit, [{ broken: ['d'], calls: 'a b c d -c -b -a' }]);
}

/** A workflow is cancelled during a fan-out, and compensates its first step once. */
async function cancelledSteps(scheduler: Scheduler): Promise<void> {
  const ledger = new Ledger('cancelled-steps');
  const booked = new Gate();
  const run = await scheduler
    .workflow<null>(ledger.name)
    .step('a', [], (_input, _before, context) => ledger.call('a', context), {
      undo: (_input, result, context) => ledger.undo('a', result, context),
    })
    .step('list', ['a'], () => upTo(3))
    .each('each', 'list', () => {
      booked.open();
      return Promise.reject(new Snooze({ ms: 600_000 }));
    })
    .submit(null);
  await booked.opened;
  await run.cancel();
  expect('the end of a cancelled fan-out', await endOf(run), 'CANCELLED');
  ledger.expectCalls('a -a');
}

/** Each of five ticks runs once. */
async function everyTick(scheduler: Scheduler): Promise<void> {
  const ticks = new Ticks();
  const calls: number[] = [];
  const last = new Gate();
  const task = scheduler.handle('every-tick', (_input: null, { dueAt }) => {
    calls.push(ticks.numberOf(dueAt));
    if (calls.length === 5) last.open();
    return calls.at(-1);
  });
  await task.schedule(task.name, { ...ticks.first(5), overlap: 'allow', misfire: 'run-all' }, null);
  await last.opened;
  expect('the ticks despite failed requests', [await tickResults(scheduler, task.name), calls.length], [upTo(5), 5]);
}

export async function failingLeaders(scheduler: Scheduler): Promise<void> {
  await Promise.all([
    withFailingStore('conductor', () => Promise.all([family(scheduler, 'woken-family'), cancelledSteps(scheduler)])),
    withFailingStore('planner', () => everyTick(scheduler)),
  ]);
}

/** At a workflow's deadline, the conductor's first requests to cancel its step fail. */
export async function failingCancellations(scheduler: Scheduler): Promise<void> {
  for (const options of [{}, { undo: () => undefined }]) {
    const run = await scheduler
      .workflow<null>('undo' in options ? 'overdue-saga' : 'overdue-workflow', { timeoutMs: 1_000 })
      .step('first', [], () => 1, options)
      .step('second', ['first'], () => 2, { route: { queue: 'nobody' } })
      .submit(null);
    const fault = { point: 'store.refuse-request', actor: 'scheduler', when: (visit: number) => visit <= 2 } as const;
    await withFaults([fault], () => sleep(1_000 + REACTION_MS));
    expect('an overdue workflow and its step', await resultsOf([run, scheduler.run(`${run.id}+second`)]), [
      'FAILED',
      'CANCELLED',
    ]);
  }
}

export function failingAppends(scheduler: Scheduler): Promise<void> {
  return withFailingStore('runner', () => family(scheduler, 'appending-family'));
}

const REQUESTS_MAX = 8;

/** Makes a call once for each of its store requests, and loses the response to that request. Returns the results. */
async function losingEachResponse<T>(call: () => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  // The number of requests that the latest call has made.
  let requests = 1;
  // `lost` is the number of the request whose response is lost. The loop ends after a call that made fewer requests.
  for (let lost = 1; lost <= Math.min(requests + 1, REQUESTS_MAX); lost++) {
    const when = (visit: number): boolean => {
      requests = visit;
      return visit === lost;
    };
    try {
      results.push(await withFaults([{ point: 'store.lose-response', actor: 'scheduler', when }], call));
    } catch (error) {
      // The library resends a call that may have taken effect.
      if (!(error instanceof SchedulerUnavailable) || error.mayHaveHappened) throw error;
    }
  }
  expect('whether any call resolved despite lost responses', results.length > 0, true);
  return results;
}

/** A call that resolves takes effect once, and a call that rejects has no effect. */
export async function resentCalls(scheduler: Scheduler): Promise<void> {
  let starts = 0;
  let keys = 0;
  const task = scheduler.handle('resent', (_input: null) => ++starts);
  const runs: Run<unknown>[] = await losingEachResponse(() => task.submit(null));
  expect('the duplicates among resent submissions', runs.filter(({ isDuplicate }) => isDuplicate).length, 0);
  await allSucceed(runs);
  await losingEachResponse(() => task.schedule('resent-schedule', { cron: '@manual' }, null));
  // A run has at most one retry.
  const unretried = [...(await task.submitMany(Array(REQUESTS_MAX).fill(null)))];
  await allSucceed(unretried);
  runs.push(...unretried);
  const keyed = [{ dedupeWhileOpen: true }, { dedupeForMs: 1 }, { debounceMs: 1 }, { orderKey: 'resent' }].map(
    (options) => () => scheduler.task(task.name, options).submit(null, { key: `k${keys++}` }),
  );
  for (const call of [
    () => unretried.pop()!.retry({ input: keys++, fresh: true }),
    () => scheduler.schedules.run('resent-schedule'),
    ...keyed,
  ])
    runs.push(...(await losingEachResponse<Run<unknown>>(call)));
  await allSucceed(runs);
  await resentSignals(scheduler);
  // Repeating a retry returns the same run.
  expect('the starts after resent calls', starts, new Set(runs.map(({ id }) => id)).size);
}

/** Each signal whose call resolved is read once, in order. The payload 0 ends the run. */
async function resentSignals(scheduler: Scheduler): Promise<void> {
  const task = scheduler.durable(
    'resent-signals',
    async (_input: null, run) => {
      const read: unknown[] = [];
      while (read.at(-1) !== 0) read.push(await run.waitFor('item'));
      return read;
    },
    { dedupeWhileOpen: true },
  );
  await task.pause();
  const run = await task.submit(null, { key: 'one' });
  const senders: ((payload: number) => Promise<unknown>)[] = [
    (payload) => run.signal('item', payload),
    (payload) => task.signal('one', 'item', payload),
    (payload) => task.submitWithSignal(null, { name: 'item', payload }, { key: 'one' }),
  ];
  const sent: number[] = [];
  let count = 0;
  for (const send of senders) sent.push(...(await losingEachResponse(() => send(++count).then(() => count))));
  await run.signal('item', 0);
  await task.resume();
  expect('the resent signals', await run.result(), [...sent, 0]);
}
