import { plainEqual } from '../../protocols/store/index.js';
import type { Random } from '../../runtime/ports.js';
import { stepsIn } from '../model/workflow/sub-workflows.js';
import { attemptFailed, claimed, isTerminal, succeeded, startCompensation } from '../model/run/run.js';
import type { RunRecord } from '../model/run/records.js';
import { moveSteps } from './step-transitions.js';
import { Room } from './record-space.js';
import { deadlineMsOf, scopeOfRun } from './scope.js';
import { Started, Timeouts, type LiveWorkers, type Progress, type Turn } from './turn.js';
import {
  findFailure,
  succeededOrSkipped,
  isOpen,
  notStarted,
  openRunsOf,
  shortened,
  type StepEnd,
  type StepRun,
} from '../model/workflow/steps.js';
import { branchesOf, mapBranches, withFinalSteps } from '../model/workflow/tree.js';
import { advanceCompensation } from './compensation.js';
import { typedResult } from '../model/values/value-types.js';

export interface EndedStep {
  readonly end: StepEnd;
  /** See `workflowEventType`. */
  readonly lateEnd?: StepEnd;
  readonly endedMs: number;
  /** The size of a result that stays in the store until the workflow ends. */
  readonly keptBytes?: number;
}

/** Nested `forEach` lists run at most this many steps concurrently, so that all can be cancelled together. */
const NESTED_OPEN_MAX = 500;
const NO_ROOM = 'it has more steps and elements than one run can hold; use shorter lists, or several runs';

/** Starts a workflow run that is due, along with all its steps that have no dependencies. */
export function startWorkflowRun(
  waiting: RunRecord,
  nowMs: number,
  random: Random,
  isNarrow = false,
  timeouts = new Timeouts(nowMs),
): Progress {
  const run = claimed(waiting, { worker: '', session: '', leaseId: '', claimedMs: nowMs });
  const definitions = stepsIn(run.task);
  const steps = withFinalSteps(definitions, run.steps ?? definitions.map(({ id }) => notStarted(id)));
  const startedRun = { ...run, steps };
  if (startedRun.undo === undefined && new Room(startedRun).isExceeded) {
    return { run: notSucceeded(startedRun, 'failed', nowMs, NO_ROOM, random), started: [] };
  }
  return (
    moveRun(startedRun, new Map(), nowMs, random, undefined, timeouts, Infinity, isNarrow) ?? {
      run: startedRun,
      started: [],
    }
  );
}

export function nextDeadlineMsOf(run: RunRecord): number {
  let nextMs = deadlineMsOf(run);
  for (const branch of branchesOf(run.steps ?? [])) {
    if (!isOpen(branch) || branch.stopping !== undefined) continue;
    const awaitedUntilMs = 'awaitedUntilMs' in branch ? branch.awaitedUntilMs : Infinity;
    nextMs = Math.min(nextMs, branch.deadlineMs ?? Infinity, awaitedUntilMs);
  }
  return nextMs;
}

export function isOverdue(run: RunRecord, timeouts: Timeouts): boolean {
  return run.undo === undefined && timeouts.isOver(deadlineMsOf(run), run.task.timeoutMs);
}

/**
 * Advances a workflow run. The inputs are the finished steps (by run id), the time and the live workers. Returns
 * undefined if nothing changes. This is a pure function.
 * @param isNarrow The store lacks room, so the run may have only one open step, unless it is compensating.
 */
export function moveRun(
  before: RunRecord,
  ends: ReadonlyMap<string, EndedStep>,
  nowMs: number,
  random: Random,
  liveWorkers: LiveWorkers = () => undefined,
  timeouts = new Timeouts(nowMs),
  startsMax = Infinity,
  isNarrow = false,
): Progress | undefined {
  const room = new Room(before);
  const known = withEnds(before, ends, room);
  if (isOverdue(before, timeouts)) {
    const detail = `took longer than ${before.task.timeoutMs} ms; its steps were cancelled${describeSkippedHandlers(before.task, known)}`;
    const timedOut = notSucceeded({ ...before, steps: known }, 'timed-out', nowMs, detail, random);
    return { run: timedOut, started: [] };
  }
  const open = openRunsOf(before.executionId, known).length;
  const openMax = isNarrow && before.undo === undefined ? 1 : room.canGrow ? NESTED_OPEN_MAX : Infinity;
  const started = new Started(Math.min(startsMax, openMax - open));
  const turn: Turn = { nowMs, timeouts, started, room, liveWorkers, moveSteps, awaitsWorkers: false };
  const moved = {
    ...before,
    steps: moveSteps(turn, scopeOfRun({ ...before, steps: known }), stepsIn(before.task), known),
  };
  const run = before.undo === undefined ? endedIfOver(moved, nowMs, random) : advanceCompensation(turn, moved);
  // Elements, sub-workflows and compensations can need several updates in a row.
  const isAtRest = started.runs.length > 0 && !started.isFull && !room.canGrow && run.undo === undefined;
  if (!plainEqual(run, before)) return { run, started: started.runs, ...(isAtRest && { isAtRest }) };
  // A step is waiting for space in the run's record, and no running step can free any. The run is stuck, so it fails.
  return room.isShort && open === 0 && !turn.awaitsWorkers
    ? { run: notSucceeded(run, 'failed', nowMs, NO_ROOM, random), started: [] }
    : undefined;
}

/** Such a step may be a refund, so the operator must learn that it did not run. */
function describeSkippedHandlers(task: RunRecord['task'], steps: readonly StepRun[]): string {
  const skipped = stepsIn(task).filter(
    ({ id, when }) =>
      (when === 'failed' || when === 'always') && steps.some((step) => step.id === id && step.state === 'PENDING'),
  );
  if (skipped.length === 0) return '';
  return shortened(`, and a deadline skips onFailure and always steps: ${skipped.map(({ id }) => id).join(', ')}`, 200);
}

/**
 * Handles a workflow run that is past its deadline, but may have finished in time. The conductor can see the last
 * results late, for example after a failover. No step runs past the deadline, so the workflow succeeds if every step
 * succeeded or was skipped. Otherwise returns undefined.
 */
export function succeededInTime(
  before: RunRecord,
  ends: ReadonlyMap<string, EndedStep>,
  nowMs: number,
): Progress | undefined {
  const room = new Room(before);
  const [timeouts, started] = [new Timeouts(nowMs), new Started(0)];
  const turn: Turn = { nowMs, timeouts, started, room, liveWorkers: () => undefined, moveSteps, awaitsWorkers: false };
  const steps = moveSteps(turn, scopeOfRun(before), stepsIn(before.task), withEnds(before, ends, room));
  if (!steps.every(succeededOrSkipped)) return undefined;
  return { run: succeeded({ ...before, steps }, nowMs, null), started: [] };
}

/** Counts the results that are kept for compensations. Once they alone fill the store, the run starts no other step. */
export function withinCapacity(
  before: RunRecord,
  ends: ReadonlyMap<string, EndedStep>,
  progress: Progress,
  capacity: number,
  nowMs: number,
  random: Random,
): Progress {
  let bytes = before.room?.bytes ?? 0;
  for (const { keptBytes = 0 } of ends.values()) bytes += keptBytes;
  if (bytes === 0) return progress;
  const { started } = progress;
  const { room: _counted, ...run } = progress.run;
  if (isTerminal(run.state)) return { run, started };
  if (bytes < capacity || started.length === 0 || run.undo !== undefined)
    return { run: { ...run, room: { bytes } }, started };
  const detail = `the run can never fit in the store: its compensations need ${bytes} bytes of results, and the capacity is ${capacity}; return references to large data, or raise the heap limit or maxStateBytes`;
  const steps = withEnds(before, ends, new Room(before));
  return { run: notSucceeded({ ...before, steps }, 'failed', nowMs, detail, random), started: [] };
}

/** Applies the results of finished steps and compensations, and returns the updated steps. */
function withEnds(
  { executionId, task, steps = [], undo: ofRun }: RunRecord,
  ends: ReadonlyMap<string, EndedStep>,
  room: Room,
): readonly StepRun[] {
  if (ends.size === 0) return steps;
  const after = mapBranches(executionId, steps, (branch, id) => {
    const { state, undo } = branch;
    const ended = state === 'RUNNING' ? ends.get(id) : undefined;
    if (ended !== undefined) {
      const { endedMs } = ended;
      const { result, resultTypes, ...end } = (ofRun && ended.lateEnd) ?? ended.end;
      const kept = room.keep(typedResult(result, resultTypes));
      return { ...branch, ...end, ...kept, ...('endedMs' in branch ? { endedMs } : {}) };
    }
    const undone = undo?.state === 'RUNNING' ? ends.get(undo.executionId) : undefined;
    if (undo === undefined || undone === undefined) return branch;
    const { end, endedMs } = undone;
    const cutOff = end.isCutOff === true && { cutOffMs: endedMs };
    return { ...branch, undo: { ...undo, state: end.state, reason: end.reason, ...cutOff } };
  });
  return withFinalSteps(stepsIn(task), after);
}

function endedIfOver(run: RunRecord, nowMs: number, random: Random): RunRecord {
  const { steps = [] } = run;
  if (steps.some(isOpen)) return run;
  const failure = findFailure(steps);
  return failure === undefined ? succeeded(run, nowMs, null) : notSucceeded(run, 'failed', nowMs, failure, random);
}

/** Fails the run, or starts compensating if there is anything to compensate. */
function notSucceeded(
  run: RunRecord,
  outcome: 'failed' | 'timed-out',
  nowMs: number,
  detail: string,
  random: Random,
): RunRecord {
  return startCompensation(run, outcome, detail) ?? attemptFailed(run, outcome, nowMs, detail, random);
}
