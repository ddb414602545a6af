import { AsyncLocalStorage } from 'node:async_hooks';
import { ignoreFakeTimers } from '../../runtime/node/real-time.js';
import { describeJournal } from '../../service/durable/describe-journal.js';
import type { Append } from '../../service/durable/port.js';
import { labelOf, type JournalRecord } from '../../service/durable/records.js';
import { storedInput } from '../../service/tasks/input.js';
import { decodeValue } from '../../service/values/decode.js';
import { HandlerScope } from '../clock/handler-scope.js';
import { RunningHandlers } from '../clock/running-handlers.js';
import { DEFAULT_WAIT_LIMITS, timeMsOf } from '../clock/settings.js';
import { TimeDriver } from '../clock/time-driver.js';
import { VirtualClock } from '../clock/virtual-clock.js';
import { withDeployment, type Deployment } from './definitions.js';
import type { MemoryRun } from './memory-run.js';
import { MemoryWorker, type Definition, type WorkerHooks } from './memory-worker.js';
import type { CrashPoint, DefineDurable, DurableTest, Effect, TrialOutcome } from './options.js';

/** How one trial differs from the others. */
export interface TrialPlan<Input> extends Partial<
  Pick<WorkerHooks, 'neverSuspends' | 'seed' | 'delayMs' | 'resumingWorkers'>
> {
  readonly crashes?: readonly CrashPoint[];
  /** The code that runs after the first crash. */
  readonly next?: DefineDurable<Input, unknown>;
}

export interface Trial<Result = unknown> {
  readonly outcome: TrialOutcome<Result>;
  /** Why the trial fails, whatever the test's check says. */
  readonly problem: string | undefined;
  /** The first mistake in the function that the engine has reported. */
  readonly warning: string | undefined;
  /** What each journal write recorded, such as `the result of step "charge"`. */
  readonly writes: readonly string[];
  /** Every record that was written, and the run that wrote it. */
  readonly records: readonly (JournalRecord & { readonly writer: Pick<MemoryRun, 'id' | 'taskId'> })[];
  readonly startMs: number;
}

/** These limits end a trial of a function that never ends. */
const WORK_MAX = 100_000;
const TIMERS_MAX = 200_000;

/** In a step, the signal that is aborted when the step's worker crashes. */
const workerOfStep = new AsyncLocalStorage<AbortSignal>();

/** Runs the test once, on a new virtual clock and with new fakes. */
export function runTrial<Input, Result>(
  define: DefineDurable<Input, Result>,
  test: DurableTest<Input, Result>,
  plan: TrialPlan<Input> = {},
): Promise<Trial<Result>> {
  ignoreFakeTimers();
  const runner = new TrialRunner(test as DurableTest<unknown, unknown>, plan);
  const { next } = plan;
  return withDeployment(define, runner.effect, (first) =>
    next === undefined
      ? runner.run(first, first)
      : withDeployment(next, runner.effect, (then) => runner.run(first, then)),
  ) as Promise<Trial<Result>>;
}

class TrialRunner {
  readonly #startMs: number;
  readonly #clock: VirtualClock;
  readonly #handlers = new RunningHandlers(DEFAULT_WAIT_LIMITS, () => undefined);
  readonly #effects: string[] = [];
  readonly #keys = new Set<string>();
  readonly #writes: string[] = [];
  readonly #records: Trial['records'][number][] = [];
  /** The inbox id of each signal that has been sent, by its index in the test. */
  readonly #signalIds = new Map<number, string>();
  #workLeft = WORK_MAX;
  #hasCrashed = false;
  #problem: string | undefined;
  #warning: string | undefined;
  #finish!: () => void;
  #fail!: (error: unknown) => void;

  constructor(
    private readonly test: DurableTest<unknown, unknown>,
    private readonly plan: Omit<TrialPlan<never>, 'next'>,
  ) {
    this.#startMs = timeMsOf('now', test.now ?? '2026-01-01T00:00Z');
    this.#clock = new VirtualClock(this.#startMs);
  }

  readonly effect: Effect = (description, key) => {
    // The promises of a crashed worker still run in this process, but a real worker could have no further effects.
    if (workerOfStep.getStore()?.aborted === true || (key !== undefined && this.#keys.has(key))) return false;
    if (key !== undefined) this.#keys.add(key);
    this.#effects.push(description);
    return true;
  };

  async run(first: Deployment, then: Deployment): Promise<Trial> {
    const { main } = first;
    if (!then.definitions.has(main))
      throw new TypeError(
        `the new code has no function "${main}", so its unfinished runs would wait forever; keep that name registered`,
      );
    const input = await definitionIn(first, main).store(this.test.input);
    const finished = new Promise<void>((resolve, reject) => ([this.#finish, this.#fail] = [resolve, reject]));
    const worker = this.#newWorker(() => (this.#hasCrashed ? then : first));
    const scope = new HandlerScope(this.#clock, this.#handlers);
    scope.open();
    try {
      const run = worker.submit({ runId: `${main}=test`, taskId: main, input });
      this.#sendMessages(worker, run);
      const { durationMs = Infinity } = this.test;
      if (await new TimeDriver(scope).advanceUntil(finished, durationMs, TIMERS_MAX)) await finished;
      else if (durationMs === Infinity)
        this.#problem ??= `the run does not end: it is ${waitOf(run)}; send the signal that it needs, or set durationMs`;
      const [writes, records, startMs] = [this.#writes, this.#records, this.#startMs];
      return {
        outcome: this.#outcomeOf(run),
        problem: this.#problem,
        warning: this.#warning,
        writes,
        records,
        startMs,
      };
    } finally {
      worker.close();
      scope.close();
    }
  }

  #newWorker(deployed: () => Deployment): MemoryWorker {
    const { seed = 0, delayMs = () => 0, neverSuspends = false, resumingWorkers = 0 } = this.plan;
    const worker: MemoryWorker = new MemoryWorker(this.#clock, {
      seed,
      delayMs,
      neverSuspends,
      resumingWorkers,
      definitionOf: (taskId) => (this.#countWork(), definitionIn(deployed(), taskId)),
      crashesAt: (side, run, append) => this.#crashesAt(side, run, append),
      aroundStep: (attempt, lost) => workerOfStep.run(lost, () => this.#handlers.track(attempt)),
      warn: (reason) => (this.#warning ??= reason),
      settled: ({ wait, taskId }) => {
        if (wait !== undefined) this.#problem ??= `the run of ${taskId} pauses: ${wait.reason}`;
        if (wait !== undefined || [...worker.runs.values()].every(({ end }) => end !== undefined)) this.#finish();
      },
      failed: (error) => this.#fail(error),
    });
    return worker;
  }

  #sendMessages(worker: MemoryWorker, run: MemoryRun): void {
    const { signals = [], cancelAtMs } = this.test;
    signals.forEach(({ name, payload, atMs = 0 }, index) => {
      const body = { kind: 'signal', name, ...storedInput(payload, `signals[${index}].payload`) } as const;
      this.#clock.setTimeout(() => {
        if (run.end !== undefined) return;
        worker.send(run, body);
        this.#signalIds.set(index, String(run.lastSequence));
      }, atMs);
    });
    if (cancelAtMs === undefined) return;
    this.#clock.setTimeout(() => worker.send(run, { kind: 'cancel', reason: 'cancelled by the test' }), cancelAtMs);
  }

  #crashesAt(side: 'before' | 'after', writer: MemoryRun, { records }: Append): boolean {
    if (side === 'before') this.#writes.push(describeWrite(records) + (writer.parent ? ` in ${writer.taskId}` : ''));
    else this.#records.push(...records.map((record) => ({ ...record, writer })));
    if (side === 'before') this.#countWork();
    const crashes = this.plan.crashes?.includes(`${side} write ${this.#writes.length}`) === true;
    this.#hasCrashed ||= crashes;
    return crashes;
  }

  /** A loop can write or continue as new forever without moving the clock. */
  #countWork(): void {
    if (this.#workLeft-- > 0) return;
    this.#problem ??= `the run has not ended after ${WORK_MAX} writes and executions; let it sleep, and set a short durationMs`;
    this.#finish();
  }

  #outcomeOf(run: MemoryRun): TrialOutcome {
    const { end, records, inbox } = run;
    const failure = end?.type === 'succeeded' ? undefined : end;
    return {
      state: end === undefined ? 'PENDING' : (end.type.toUpperCase() as TrialOutcome['state']),
      result: end?.type === 'succeeded' ? decodeValue(end.result.value, end.result.types) : undefined,
      reason: end === undefined ? waitOf(run) : failure?.reason.split('\n', 1)[0],
      undo: failure?.undo?.state,
      effects: [...this.#effects],
      steps: describeJournal(records),
      signals: (this.test.signals ?? []).map((signal, index) => {
        const id = this.#signalIds.get(index);
        return { ...signal, atMs: signal.atMs ?? 0, isDelivered: id !== undefined && !inbox.has(id) };
      }),
    };
  }
}

/** A run that is never suspended has no reason of its own. */
function waitOf({ wait, records }: MemoryRun): string {
  const open = describeJournal(records).findLast(({ endedMs }) => endedMs === undefined);
  return wait?.reason ?? (open === undefined ? 'running' : `at ${labelOf({ kind: open.kind, step: open.name })}`);
}

function definitionIn({ definitions }: Deployment, taskId: string): Definition {
  const definition = definitions.get(taskId);
  if (definition !== undefined) return definition;
  throw new TypeError(`the task "${taskId}" has no handler in this test; register one with handle() or durable()`);
}

function describeWrite(records: readonly JournalRecord[]): string {
  const record = records.find((one) => 'step' in one) ?? records[0]!;
  const more = records.length > 1 ? ` and ${records.length - 1} more` : '';
  return describeRecord(record) + more;
}

export function describeRecord(record: JournalRecord): string {
  switch (record.type) {
    case 'started':
      return `the start of ${labelOf(record)}`;
    case 'retrying':
      return `failed attempt ${record.attempts} of ${labelOf(record)}`;
    case 'ended':
      return `the outcome of ${labelOf(record)}`;
    case 'stopped':
      return record.cause === 'cancelled' ? 'the cancellation' : 'the end of the function';
    case 'child-cancelled':
      return `the cancellation of child "${record.child}"`;
    case 'undo-resumed':
      return 'the retry of the compensation';
    case 'patch':
      return `patch "${record.name}"`;
    default:
      return `the value of run.${record.key.split(' ', 1)[0]}()`;
  }
}
