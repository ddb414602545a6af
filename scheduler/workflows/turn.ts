import { heartbeatOf, type Step } from '../model/task.js';
import type { Demand } from '../model/routing/offer.js';
import type { Room } from './record-space.js';
import type { Scope } from './scope.js';
import { defaultsFor, type StepEnd, type StepRun } from '../model/workflow/steps.js';
import { isSurelyAfter } from '../clock/cluster-time-user.js';
import { plainSizeBytes } from '../../protocols/store/index.js';
import { newRun } from '../model/run/run.js';
import { stepTaskId } from '../model/run/ids.js';
import type { RunRecord } from '../model/run/records.js';
import { typedResult } from '../model/values/value-types.js';
import { assert } from '../../runtime/assert.js';

/**
 * Returns the sorted ids of the nodes that have a live worker matching all `demands`. Returns undefined if the workers
 * are not known yet.
 */
export type LiveWorkers = (demands: readonly Demand[]) => readonly string[] | undefined;

/** The state shared by all steps during one update of a workflow run. */
export interface Turn {
  readonly nowMs: number;
  readonly timeouts: Timeouts;
  readonly started: Started;
  readonly room: Room;
  readonly liveWorkers: LiveWorkers;
  /** True if a broadcast has not started because there are no workers. */
  awaitsWorkers: boolean;
  /** Advances a sub-workflow's steps in the same way as the run's own steps. */
  readonly moveSteps: (
    turn: Turn,
    scope: Scope,
    definitions: readonly Step[],
    steps: readonly StepRun[],
  ) => readonly StepRun[];
}

/**
 * Checks timeouts, even if the cluster time has been set back. A timeout's stored start time may then be in the future.
 * Such a timeout restarts from the clock change or from this conductor's election. So a timeout can expire late, but
 * never early.
 */
export class Timeouts {
  /** The earliest expiry of a timeout that `isOver` has restarted or of a wait for a request, or Infinity. */
  nextEndMs = Infinity;

  /**
   * @param steadyForMs The time since the clocks last went back or this conductor was elected.
   * @param finishingMs How long a compensation waits for the request of an attempt that was cut off.
   */
  constructor(
    private readonly nowMs: number,
    private readonly steadyForMs = 0,
    readonly finishingMs = 0,
  ) {}

  isOver(notedEndMs: number, lengthMs: number): boolean {
    if (!isSurelyAfter(notedEndMs - lengthMs, this.nowMs)) return this.nowMs >= notedEndMs;
    const leftMs = lengthMs - this.steadyForMs;
    if (leftMs > 0) this.nextEndMs = Math.min(this.nextEndMs, this.nowMs + leftMs);
    return leftMs <= 0;
  }

  /** Whether a request that was cut off at this time may still arrive. */
  awaitsRequest(cutOffMs: number | undefined): boolean {
    if (cutOffMs === undefined || this.isOver(cutOffMs + this.finishingMs, this.finishingMs)) return false;
    this.nextEndMs = Math.min(this.nextEndMs, cutOffMs + this.finishingMs);
    return true;
  }
}

/** The new state of a workflow run, plus a run for each newly started step. One transaction writes them all. */
export interface Progress {
  readonly run: RunRecord;
  readonly started: readonly RunRecord[];
  /** True if nothing else can happen until a step ends or a deadline passes. */
  readonly isAtRest?: boolean;
}

/**
 * One transaction starts at most this many steps, so that it stays small enough to batch. The rest start in the next
 * one.
 */
const STARTS_PER_UPDATE = 16;
const STARTED_BYTES = 256 * 1024;

/** Collects the newly started steps during one update of a workflow run. They must all fit in one transaction. */
export class Started {
  readonly runs: RunRecord[] = [];
  #bytes = 0;

  /** @param allowed How many more steps the workflow may run concurrently. */
  constructor(private readonly allowed: number) {}

  get isFull(): boolean {
    return this.runs.length >= Math.min(STARTS_PER_UPDATE, this.allowed) || this.#bytes > STARTED_BYTES;
  }

  add(record: RunRecord): void {
    assert(!this.isFull, 'an update must not start more steps than its transaction can hold');
    this.#bytes += plainSizeBytes(record);
    this.runs.push(record);
  }
}

/** Whether a step is new work in each retry: a failed run has undone it, or it reacts to how other steps have ended. */
export function hasOwnKey({ undo, when }: Step): boolean {
  return undo !== undefined || when === 'failed' || when === 'always';
}

/** Creates the run of a step or of one of its fan-out elements. */
export function runOfStep(
  scope: Scope,
  definition: Step,
  { isUncertain, usedKey }: StepEnd & Pick<StepRun, 'usedKey'>,
  nowMs: number,
): RunRecord {
  const { executionId, retryOf, familyId } = scope.run;
  // See `planWorkflow`.
  const key = retryOf === undefined || hasOwnKey(definition) ? usedKey : retryOf + scope.id.slice(executionId.length);
  // The step's own `retryOf` says that an earlier run may have had an effect under this key.
  const earlierKey = key !== undefined && { idempotencyKey: key, ...(isUncertain === true && { retryOf: key }) };
  return {
    ...runOf(scope, definition, nowMs),
    ...earlierKey,
    ...(familyId !== undefined && { familyId: familyId + scope.id.slice(executionId.length) }),
    ...(definition.undo !== undefined && { canBeUndone: true }),
    deadlineMs: scope.deadlineMs,
  };
}

/** `reversedId` is set for a compensation, and is the run id of its step. */
export function runOf(
  { run, id, outcomes, route, element, elementTypes, shard }: Scope,
  work: Pick<Step, 'executor' | 'retry' | 'timeoutMs' | 'heartbeatMs' | 'leaseMs' | 'simulate'>,
  nowMs: number,
  reversedId?: string,
): RunRecord {
  const { executor, retry, timeoutMs, leaseMs, simulate } = work;
  const { executionId, task, generation, nominalMs } = run;
  const name = id.slice(executionId.length + 1);
  const record = newRun({
    executionId: id,
    task: {
      id: stepTaskId(task.id, name),
      description: '',
      schedule: { kind: 'now' },
      executor,
      retry,
      timeoutMs,
      ...heartbeatOf(work),
      leaseMs,
      dedupeKey: '',
      simulate,
      // Steps inherit these settings from the workflow.
      ...(task.priority === undefined ? {} : { priority: task.priority }),
      ...(task.fairnessKey === undefined ? {} : { fairnessKey: task.fairnessKey }),
      ...(task.fairnessWeight === undefined ? {} : { fairnessWeight: task.fairnessWeight }),
      ...(task.limit === undefined ? {} : { limit: task.limit }),
      ...(task.outerLimit === undefined ? {} : { outerLimit: task.outerLimit }),
      ...(route === undefined ? {} : { route }),
    },
    generation,
    nominalMs,
    createdMs: nowMs,
    notBeforeMs: nowMs,
  });
  const ends = [...outcomes].map(([step, { state, result, resultTypes, reason }]): [string, StepEnd] => [
    step,
    { state, ...typedResult(result, resultTypes), reason },
  ]);
  return {
    ...record,
    stepsBefore: Object.fromEntries(ends),
    ...(run.trace === undefined ? {} : { trace: run.trace }),
    ...(element === undefined ? {} : { element }),
    ...(elementTypes === undefined ? {} : { elementTypes }),
    ...(shard === undefined ? {} : { shard }),
    ...(run.defaults === undefined ? {} : { defaults: defaultsFor(run.defaults, reversedId) }),
  };
}
