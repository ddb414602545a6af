// A typed program of the release. It is compiled, never run.
import { Client, defineTask, OUTBOX_TABLES, type Queryable, type RunState } from 'orrery/client';
import { observe } from 'orrery/process';
import { clientsFinish } from 'orrery/props';
import { nodeProcess, scenario } from 'orrery/sim';
import {
  batched,
  PermanentFailure,
  Scheduler,
  Snooze,
  StepFailed,
  type HandlerContext,
  type RunFailure,
  type Stored,
} from 'orrery/tasks';
import { checkCrashes, checkDeploy, handlerScenario, searchRaces, TestScheduler, type Effect } from 'orrery/testing';

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
/** Compiles only for a value of exactly this type, so not for `any`. */
declare function is<Wanted>(): <Found>(value: Found, ...wrong: Same<Wanted, Found> extends true ? [] : [never]) => void;
declare const database: Queryable;
declare const length: {
  '~standard': {
    version: 1;
    vendor: string;
    validate(value: unknown): { value: number };
    types?: { input: string; output: number };
  };
};
declare class Money {
  cents: number;
  format(): string;
}

new Scheduler({
  folder: 'data',
  concurrency: 4,
  abortGraceMs: 1,
  history: { hours: 1, dedupeKeyDays: 1 },
  archive: { successDays: 1, failureDays: 1, megabytes: 1, url: '' },
});
const scheduler = new Scheduler({
  url: ['https://example.org'],
  token: process.env['TOKEN'],
  ca: Buffer.alloc(0),
  name: 'web',
  leaseMs: 1,
  requestTimeoutMs: 1,
});

const price = scheduler.handle(
  'price',
  (at: Date, { log }: HandlerContext) => (log.info('%s', at), { at, big: 1n, money: new Money() }),
  {
    limit: { concurrency: 1 },
    retry: { immediately: ['ECONNRESET'] },
    dedupeWhileOpen: true,
    onFailure: { task: 'tell' },
  },
);
scheduler.handle('tell', ({ runId }: RunFailure) => Promise.reject(new Snooze({ ms: runId.length })), {
  debounceMs: 1,
  debounceMaxWaitMs: 2,
});
scheduler.handle('pay', (money: Stored<Money>) => money.cents);
const priced = await price.submit(new Date(), {
  fairnessKey: 'a',
  fairnessWeight: 2,
  orderKey: 'b',
  transaction: database,
});
const { at, big, money } = await priced.result();
is<Date>()(at);
is<bigint>()(big);
is<number>()(money.cents);
is<boolean>()(priced.isDuplicate);
is<boolean>()(await price.isPaused());
is<RunState | undefined>()(await priced.state());
// @ts-expect-error Methods are not stored.
money.format();
for await (const line of priced.logs({ follow: true, tail: 1, attempt: 1 })) is<string>()(line.text);
for await (const run of scheduler.runs({ error: 'x', name: 'y', key: 'k', since: new Date(), attributes: { a: 'b' } }))
  await run.cancel({ force: true });
await scheduler.setQuota('acme', { weight: 5 });
await scheduler.relay(database, { pollMs: OUTBOX_TABLES.length }).close();

const measure = defineTask('measure', { schema: length }).returns<boolean>();
scheduler.handle(measure, (n) => (is<number>()(n), n > 1));
const client = new Client({ url: new URL('https://example.org'), token: '', requestTimeoutMs: 1, fetch });
is<boolean>()(await (await client.task(measure).submit('abc')).result());
// @ts-expect-error The schema takes a string.
await client.task(measure).submit(3);
// @ts-expect-error The definition returns a string.
scheduler.handle(defineTask<number, string>('name'), (n: number) => n);
const lookUp = scheduler.handle(
  'look-up',
  batched((ids: number[]) => ids.map((id) => (id < 0 ? new PermanentFailure('none') : String(id))), {
    maxSize: 2,
    maxWaitMs: 1,
  }),
);

const define = (on: Scheduler, effect: Effect) =>
  on.durable('order', async (cents: number, run): Promise<string> => {
    const paid = await run.step('charge', ({ idempotencyKey }) => (effect('charged', idempotencyKey), new Date()), {
      retry: { maxAttempts: 2 },
      timeoutMs: 1,
      undo: (date) => is<Date | undefined>()(date),
      undoOptions: { timeoutMs: 1 },
    });
    await run.sleep('rest', { until: paid });
    is<boolean | undefined>()(await run.waitFor<boolean>('review', { timeoutMs: 1 }));
    is<string>()(await run.call('name', lookUp, cents, { priority: 9 }));
    // @ts-expect-error The child takes a number.
    await run.call('wrong', lookUp, 'one').catch((error) => error instanceof StepFailed);
    is<boolean>()(run.patched('new'));
    is<number>()(run.random());
    return run.shouldContinueAsNew ? run.continueAsNew(cents) : run.uuid();
  });
declare const effect: Effect;
const test = new TestScheduler({ now: new Date(), seed: 1 });
const order = define(test.reopen(), effect);
is<string>()(await (await order.submitWithSignal(1, { name: 'review', payload: true }, { key: 'k' })).result());
await order.signal('k', 'review', true, { key: 'once' });
await test.advance('2h');
await checkCrashes({ define, input: 1, compare: (one, other) => one.state === other.state });
await searchRaces({ define, input: 1, seeds: 2, cancelAtMs: 1, check: ({ effects }) => effects.length < 2 });
await checkDeploy({ from: define, to: define, input: 1, signals: [{ name: 'review', payload: true, atMs: 1 }] });

observe({ type: 'sold', cents: 1 });
const program = new URL('./app.js', import.meta.url);
handlerScenario(program, {
  submit: [{ task: 'order', input: 1 }],
  faults: ['crash', 'pause', 'partition', 'reset'],
  check: ({ observed }) => observed('sold').length === 1,
});
scenario({
  name: 'shop',
  programs: { api: () => [nodeProcess(program, { env: { PORT: 80 }, args: [], restart: true })] },
  setup: () => ({ nodes: [{ id: 'api' }] }),
  properties: { eventually: { clientsFinish } },
});
