// Work that is in flight when its scheduler closes or crashes. `ledger.round` is 0 before the restart, and 1 after it.
// `ledger.ts` explains calls such as `a b -b? -a`.
import { setTimeout as sleep } from 'node:timers/promises';
import {
  batched,
  type HandlerContext,
  type Run,
  type RunFailure,
  type ScheduleOptions,
  type Scheduler,
} from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import { expect, expectMs, expectSoon, fail, Gate, ONCE, outcomeOf, untilAborted } from '../expect.js';
import { OwnScheduler } from '../interruptions.js';
import { scriptOf } from './durable-cases.js';
import { endOf, Ledger, typed, type Keyed } from './ledger.js';
import { tickResults, Ticks } from './ticks.js';

type Stop = 'close' | 'crash';

interface Work {
  /** Registers a task, which is submitted before the restart. `stopping` opens just before the scheduler stops. */
  register(scheduler: Scheduler, ledger: Ledger, stopping: Gate): { submit(input: null): Promise<Run<unknown>> };
  /** Whether the run is cancelled before it resumes. */
  readonly isCancelled?: true;
  /** The run's final state. Default: `SUCCEEDED`. */
  readonly end?: string;
  /** The expected calls. They may depend on how the scheduler stops. */
  readonly calls: string | Record<Stop, string>;
}

/** Calls the ledger. Before the restart, it then hangs. */
function hang(ledger: Ledger, name: string, context: Keyed & { readonly signal: AbortSignal }): unknown {
  const result = ledger.call(name, context);
  return ledger.round === 0 ? untilAborted(context.signal) : result;
}

const WORK: Record<string, Work> = {
  // The attempt reports `early` before its abort, and `late` after it. Only a close stores `late`. Each later attempt
  // calls the ledger with its checkpoint, and fails.
  checkpoint: {
    register: (scheduler, ledger) =>
      scheduler.handle(
        ledger.name,
        async (_input: null, context: HandlerContext<Set<string>>) => {
          if (context.checkpoint) {
            ledger.call([...context.checkpoint.keys()].join(), context);
            fail();
          }
          context.progress(new Set(['early']));
          await outcomeOf(untilAborted(context.signal));
          context.progress(new Set(['late']));
        },
        { retry: { maxAttempts: 2, initialMs: 10 } },
      ),
    end: 'FAILED',
    // Only the crash uses up an attempt.
    calls: { close: 'late late', crash: 'early' },
  },
  // The run has one attempt, so the restart fails it. The notification calls the ledger with the attempt's outcome.
  once: {
    register(scheduler, ledger) {
      scheduler.handle('alert', ({ outcome }: RunFailure, context) => ledger.call(outcome, context));
      const options = { ...ONCE, onFailure: { task: 'alert' } };
      return scheduler.handle(ledger.name, (_input: null, context) => hang(ledger, 'a', context), options);
    },
    end: 'FAILED',
    calls: { close: 'a handed-over', crash: 'a lost' },
  },
  // The batch is still waiting to fill up. A close runs it immediately, and a crash leaves it for the next start.
  batch: {
    register(scheduler, ledger) {
      const options = { maxSize: 2, maxWaitMs: ledger.round === 0 ? 30_000 : 0 };
      return scheduler.handle(
        ledger.name,
        batched(
          (_inputs: null[], { runs }) => [ledger.round > 0 && ledger.call('restarted', itemAt(runs, 0))],
          options,
        ),
      );
    },
    calls: { close: '', crash: 'restarted' },
  },
  // The step has one attempt, so it is not repeated. Its interrupted call may have had an effect.
  step: {
    register: (scheduler, ledger) =>
      scheduler.durable(
        ledger.name,
        async (_input: null, run) => {
          const { book, undoing } = scriptOf(run, ledger);
          await book('a');
          ledger.expectConstant('the values before a step', [run.uuid(), run.now()]);
          await run.step('b', (context) => hang(ledger, 'b', context), undoing('b'));
        },
        ONCE,
      ),
    end: 'FAILED',
    calls: 'a b -b? -a',
  },
  // Closing lets the running step finish, and starts no other.
  nextStep: {
    register: (scheduler, ledger, stopping) =>
      scheduler.durable(ledger.name, async (_input: null, run) => {
        await run.step('a', (context) => {
          ledger.call('a', context);
          return stopping.opened.then(() => sleep(100));
        });
        await run.step('b', (context) => ledger.call(ledger.round === 0 ? 'early' : 'b', context));
      }),
    calls: { close: 'a b', crash: 'a a b' },
  },
  // The step's second attempt is interrupted, so a cancellation must compensate it although the first one threw.
  secondAttempt: {
    register: (scheduler, ledger) =>
      scheduler.durable(ledger.name, (_input: null, run) =>
        run.step('a', (context) => (context.attempt === 1 ? fail() : hang(ledger, 'a', context)), {
          retry: { initialMs: 10 },
          ...scriptOf(run, ledger).undoing('a'),
        }),
      ),
    isCancelled: true,
    end: 'CANCELLED',
    calls: 'a -a?',
  },
  // The compensation of `b` is interrupted. It is repeated, and the finished one of `c` is not.
  undo: {
    register: (scheduler, ledger) =>
      scheduler.durable(ledger.name, async (_input: null, run) => {
        const { book } = scriptOf(run, ledger);
        await book('a');
        await run.step('b', () => 1, { undo: (_result, context) => hang(ledger, '-b', context) });
        await book('c');
        fail();
      }),
    end: 'FAILED',
    calls: 'a c -c -b -b -a',
  },
  sleep: {
    register: (scheduler, ledger) =>
      scheduler.durable(ledger.name, async (_input: null, run) => {
        const startMs = Number(run.now());
        await run.sleep('rest', { ms: 5_000 });
        expectMs('a sleep across a restart', Date.now() - startMs, 5_000, 900);
      }),
    calls: '',
  },
  // Like `step`, for a workflow.
  saga: {
    register: (scheduler, ledger) =>
      scheduler.workflow<null>(ledger.name).step('a', [], (_input, _before, context) => hang(ledger, 'a', context), {
        ...ONCE,
        leaseMs: 1_500,
        undo: (_input, result, context) => ledger.undo('a', result, context),
      }),
    end: 'FAILED',
    calls: 'a -a?',
  },
};

/** Starts all of `WORK`, stops the scheduler in the middle, starts it again, and checks each run's end and calls. */
async function restartedWork(stop: Stop): Promise<void> {
  const stopping = new Gate();
  const all = Object.entries(WORK).map(([name, work]) => ({ ...work, ledger: new Ledger(`${stop}-${name}`) }));
  const register = (scheduler: Scheduler) => all.map((work) => work.register(scheduler, work.ledger, stopping));
  const own = await new OwnScheduler(register, { concurrency: 16 }).start();
  const runs = await Promise.all(own.tasks.map((task) => task.submit(null)));
  await sleep(1_500);
  for (const { ledger, isCancelled } of all) if (isCancelled) await own.scheduler.task(ledger.name).pause();
  stopping.open();
  await (stop === 'close' ? own.close(600) : own.crash());
  for (const { ledger } of all) ledger.round++;
  const { scheduler } = await own.start();
  await Promise.all(
    all.map(async ({ ledger, isCancelled, end = 'SUCCEEDED' }, index) => {
      const run = scheduler.run(itemAt(runs, index).id);
      if (isCancelled) await run.cancel().then(() => scheduler.task(ledger.name).resume());
      expect(`the end of ${ledger.name}`, await endOf(run), end);
    }),
  );
  for (const { ledger, calls } of all) ledger.expectCalls(typeof calls === 'string' ? calls : calls[stop]);
  await own.close();
}

export const closedWork = (): Promise<void> => restartedWork('close');
export const crashedWork = (): Promise<void> => restartedWork('crash');

/**
 * The scheduler is down during ticks 0 to 2, and returns at tick 4. Each row has a schedule's options, and the expected
 * outcome of each tick. A number is a tick that ran.
 */
const MISFIRES: readonly [options: ScheduleOptions, results: unknown[]][] = [
  [{}, ['coalesced', 'coalesced', 2]],
  [{ misfire: 'run-all' }, [0, 1, 2]],
  [{ misfire: 'skip' }, Array(3).fill('skipped-misfire')],
  [{ misfire: 'skip', misfireGraceMs: 60_000, overlap: 'allow' }, [0, 1, 2]],
  [{ misfire: 'run-all', misfireWindowMs: 1_500 }, Array(3).fill('skipped-misfire')],
  [{ misfire: 'run-all', misfireWindowMs: 60_000, overlap: 'replace' }, ['coalesced', 'coalesced', 2]],
];

/** Plays each row of `MISFIRES`. The schedules are declared again after the restart, as an application would. */
export async function missedTicks(): Promise<void> {
  const own = await new OwnScheduler((scheduler) =>
    scheduler.handle('tick', (input: unknown, { dueAt }): number => {
      expect('the input of a missed tick', input, typed('tick'));
      return ticks.numberOf(dueAt);
    }),
  ).start();
  const ticks = new Ticks();
  const declare = () =>
    Promise.all(
      MISFIRES.map(([options], index) =>
        own.tasks.schedule(`missed${index}`, { ...ticks.first(3), misfireGraceMs: 1_000, ...options }, typed('tick')),
      ),
    );
  await declare();
  await own.close();
  await ticks.until(4);
  await own.start();
  await declare();
  await ticks.until(6);
  for (const [index, [options, results]] of MISFIRES.entries())
    await expectSoon(
      `the missed ticks with ${JSON.stringify(options)}`,
      () => tickResults(own.scheduler, `missed${index}`),
      results,
    );
  await own.close();
}
