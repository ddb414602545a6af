import { getOrInsert } from '../../runtime/collections/lists.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { schedulerObservation, type Attempt, type TickRecorded } from '../../scheduler/index.js';
import { rootRunIdOf, tickRunId } from '../../scheduler/model/index.js';
import type { Observer } from '../../sim/properties/property.js';
import { taskObservation, type ExecutionEnded } from './observations.js';

/** The result of a task or step in a simulation. */
export interface SimulatedExecution {
  /** `SKIPPED` means a tick that did not run, or a step that never started. */
  readonly state: 'SUCCEEDED' | 'FAILED' | 'CANCELLED' | 'SKIPPED';
  /**
   * Why the task or step did not succeed, or ''. For a skipped tick it is the tick's outcome, such as
   * `skipped-overlap`.
   */
  readonly reason: string;
  /** The attempts that the scheduler recorded. Empty for a workflow, because only its steps have attempts. */
  readonly attempts: readonly Attempt[];
  /**
   * The times at which the task's side effect actually happened, in milliseconds since the simulation started. This
   * includes side effects that the scheduler does not know about.
   */
  readonly effects: readonly number[];
}

/** A finished run of a submission or a schedule tick. */
export interface SimulatedRun extends SimulatedExecution {
  readonly id: string;
  readonly task: string;
  /**
   * When the run was due, in milliseconds since the Unix epoch. For a scheduled run, this is the time of the tick.
   * Otherwise it is the submission time plus the task's delay.
   */
  readonly dueMs: number;
  /** Milliseconds from `dueMs` to the end of the run. */
  readonly tookMs: number;
  /** The outcome of a saga's compensation, or null if nothing had to be compensated. */
  readonly undo: 'UNDONE' | 'UNDO_FAILED' | null;
  /**
   * The workflow steps that started, in the order in which they ended. Example keys: `pay` for a step, `pay+undo` for
   * its compensation, and `count+1` for a list element.
   */
  readonly steps: ReadonlyMap<string, SimulatedExecution>;
}

export const NEVER_STARTED: SimulatedExecution = Object.freeze({
  state: 'SKIPPED',
  reason: '',
  attempts: [],
  effects: [],
});

/** The tracked state of one run. The set and the maps are keyed by the ids of the run and of its steps. */
interface Entry {
  /**
   * True if the simulation waits for this run to end. Schedules keep ticking forever, so the simulation does not wait
   * for ticks that fire after the cluster has recovered.
   */
  isAwaited: boolean;
  readonly open: Set<string>;
  readonly ended: Map<string, ExecutionEnded>;
  readonly effects: Map<string, readonly number[]>;
}

const OF_SCHEDULER = ['execution-changed', 'attempt-started', 'attempt-preempted', 'tick-recorded'] as const;
const OF_OUTSIDE = ['execution-ended', 'work-ended', 'definition-accepted', 'calm-second'] as const;
/** The observation types that can set `RunTracker.changed`. */
export const OF_RUNS = Object.freeze(['execution-ended', 'work-ended', 'tick-recorded']);

/**
 * Collects the observations of a seed into `SimulatedRun`s, and knows which runs the simulation must still wait for.
 */
export class RunTracker implements Observer {
  readonly watches = [...OF_SCHEDULER, ...OF_OUTSIDE];
  /**
   * The run affected by the last observation. Either the run has just ended, or a side effect has arrived after its
   * end.
   */
  changed: SimulatedRun | undefined;
  /** How many of the submissions and schedules the cluster has accepted. */
  accepted = 0;
  /** True once the cluster has recovered from its faults, which the first `calm-second` observation reports. */
  #isCalm = false;
  readonly #entries = new Map<string, Entry>();
  /** The ids of the skipped ticks that were already reported. */
  readonly #skipped = new Set<string>();
  /** The attempts whose simulated work has started and not ended, by `attemptKey`. */
  readonly #working = new Map<string, { readonly executionId: string; readonly sinceMs: number }>();

  observe(record: ObservedRecord): void {
    this.changed = this.#takeFromScheduler(record) ?? this.#takeFromOutside(record);
  }

  /**
   * Returns the ids of the runs that keep the simulation going. These include all unfinished runs. They also include a
   * run whose attempt outlived its worker and may still cause a side effect.
   */
  awaited(nowMs: number): readonly string[] {
    const open = [...this.#entries.values()].flatMap((entry) => (entry.isAwaited ? [...entry.open] : []));
    const orphaned = [...this.#working.values()].filter(({ executionId, sinceMs }) => {
      const { isAwaited, ended } = this.#entryOf(executionId);
      return isAwaited && nowMs < sinceMs + (ended.get(executionId)?.timeoutMs ?? 0);
    });
    return [...open, ...orphaned.map(({ executionId }) => executionId)];
  }

  /** Notes the runs and attempts that start. Returns a run only for a tick that was skipped. */
  #takeFromScheduler(record: ObservedRecord): SimulatedRun | undefined {
    const fact = schedulerObservation(record, ...OF_SCHEDULER);
    if (fact?.type === 'execution-changed') this.#open(fact.executionId);
    if (fact?.type === 'attempt-preempted') this.#working.delete(attemptKey(fact));
    if (fact?.type === 'attempt-started') {
      this.#working.set(attemptKey(fact), { executionId: fact.executionId, sinceMs: record.atUs / 1000 });
    }
    return fact?.type === 'tick-recorded' && fact.outcome !== 'ran' ? this.#skip(fact) : undefined;
  }

  /**
   * Notes submissions, side effects and the ends of runs. Returns the run if it has ended and this record changes it.
   */
  #takeFromOutside(record: ObservedRecord): SimulatedRun | undefined {
    const fact = taskObservation(record, ...OF_OUTSIDE);
    if (fact?.type === 'calm-second') this.#isCalm = true;
    if (fact?.type === 'definition-accepted') {
      this.accepted++;
      if (fact.executionId !== '') this.#open(fact.executionId).isAwaited = true;
    }
    if (fact?.type !== 'work-ended' && fact?.type !== 'execution-ended') return undefined;
    const { executionId } = fact;
    const entry = this.#entryOf(executionId);
    if (fact.type === 'work-ended') {
      this.#working.delete(attemptKey(fact));
      if (!fact.hadEffect) return undefined;
      entry.effects.set(executionId, [...(entry.effects.get(executionId) ?? []), Math.round(record.atUs / 1000)]);
    } else {
      if (entry.ended.has(executionId)) return undefined;
      entry.ended.set(executionId, fact);
      entry.open.delete(executionId);
    }
    return runOf(rootRunIdOf(executionId), entry);
  }

  #open(runId: string): Entry {
    const entry = this.#entryOf(runId);
    if (!entry.ended.has(runId)) entry.open.add(runId);
    return entry;
  }

  #skip({ taskId: task, nominalMs, generation, outcome }: TickRecorded): SimulatedRun | undefined {
    const id = tickRunId(task, nominalMs, generation);
    if (this.#skipped.has(id)) return undefined;
    this.#skipped.add(id);
    return { ...NEVER_STARTED, reason: outcome, id, task, dueMs: nominalMs, tookMs: 0, undo: null, steps: new Map() };
  }

  #entryOf(runId: string): Entry {
    const id = rootRunIdOf(runId);
    return getOrInsert(this.#entries, id, () => ({
      isAwaited: !this.#isCalm,
      open: new Set(),
      ended: new Map(),
      effects: new Map(),
    }));
  }
}

function attemptKey({ executionId, attempt }: { readonly executionId: string; readonly attempt: number }): string {
  return `${executionId} ${attempt}`;
}

/** Returns undefined while the run or any of its steps is unfinished. */
function runOf(id: string, { open, ended, effects }: Entry): SimulatedRun | undefined {
  const whole = ended.get(id);
  if (whole === undefined || open.size > 0) return undefined;
  const shown = ({ executionId, state, attempts, isWorkflow }: ExecutionEnded): SimulatedExecution => ({
    state: state as SimulatedExecution['state'],
    reason: attempts.at(-1)?.detail ?? '',
    attempts: isWorkflow ? [] : attempts,
    effects: effects.get(executionId) ?? [],
  });
  const parts = [...ended.values()].filter((part) => part !== whole).sort((a, b) => a.endedMs - b.endedMs);
  const steps = new Map(parts.map((part) => [part.executionId.slice(id.length + 1), shown(part)]));
  const { taskId: task, dueMs, endedMs, undo } = whole;
  return { ...shown(whole), id, task, dueMs, tookMs: endedMs - dueMs, undo, steps };
}
