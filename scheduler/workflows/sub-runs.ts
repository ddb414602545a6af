import { hasFinalStep, hasUndo, stepsIn } from '../model/workflow/sub-workflows.js';
import type { Step } from '../model/task.js';
import { withinLength } from '../store/workflow-events.js';
import { plannedSteps } from './plans.js';
import { bytesOfSteps } from './record-space.js';
import type { Scope } from './scope.js';
import { hasOwnKey, Started, type Turn } from './turn.js';
import {
  ENDED_BEFORE,
  findFailure,
  succeededOrSkipped,
  isOpen,
  notStarted,
  shortened,
  type Branch,
  type StepRun,
} from '../model/workflow/steps.js';
import { anyKeepsEffects, branchesOf, definitionsBelow } from '../model/workflow/tree.js';
import { objectOfResults, type TypedResult } from '../model/values/value-types.js';

/*
 * A sub-workflow is a step or fan-out element that is itself a workflow. It has no run record of its own. Its steps are
 * stored in the record of the top-level workflow run.
 */

/** Starts a sub-workflow. Returns it unchanged if the run's record has no space for its steps yet. */
export function startSubRun<B extends Branch>(
  turn: Turn,
  scope: Scope,
  definition: Step,
  branch: B,
  isConcurrent = false,
): B {
  const { plannedBy, timeoutMs } = definition;
  const fresh =
    plannedBy === undefined
      ? stepsIn(definition).map(({ id }) => notStarted(id))
      : plannedSteps(plannedBy, stepsIn(definition), scope.outcomes);
  if (typeof fresh === 'string') return { ...branch, state: 'FAILED', reason: shortened(fresh) };
  // When a workflow is retried, the reused steps are already in the record and need no more space.
  if (branch.steps === undefined && !turn.room.reserve(bytesOfSteps(scope.id, fresh), isConcurrent)) return branch;
  const deadlineMs = Math.min(scope.deadlineMs, turn.nowMs + timeoutMs);
  return { ...branch, state: 'RUNNING', steps: branch.steps ?? withDoubtOf(branch, definition, fresh), deadlineMs };
}

/**
 * If an earlier run may have used the keys of a sub-workflow, that is true for each step that shares them. A point of no
 * return is in doubt only if that run has passed one. Otherwise the retry would keep a charge without a shipment.
 */
function withDoubtOf(branch: Branch, definition: Step, steps: readonly StepRun[]): readonly StepRun[] {
  if (branch.isUncertain !== true) return steps;
  const sharing = definitionsBelow(definition, steps).filter((one) => !hasOwnKey(one));
  return steps.map((step) => {
    const own = sharing.find(({ id }) => id === step.id);
    if (own === undefined) return step;
    if (hasFinalStep(own) && branch.keepsEffects === true) return { ...step, isUncertain: true, keepsEffects: true };
    return own.isFinal === true ? step : { ...step, isUncertain: true };
  });
}

/**
 * Advances a sub-workflow's steps. Even at its deadline, the sub-workflow ends only when none of its steps is running,
 * so it never overlaps the steps that follow it.
 */
export function moveSubRun<B extends Branch>(turn: Turn, outer: Scope, definition: Step, branch: B): B {
  const { steps: before = [], deadlineMs = outer.deadlineMs } = branch;
  const move = (inTurn: Turn, isStopping: boolean): readonly StepRun[] =>
    turn.moveSteps(inTurn, { ...outer, deadlineMs, isStopping }, definitionsBelow(definition, before), before);
  const isLate =
    !outer.isStopping && branch.stopping === undefined && turn.timeouts.isOver(deadlineMs, definition.timeoutMs);
  // Past the deadline, the sub-workflow still succeeds if it can finish without starting another step.
  const unaided = isLate ? move({ ...turn, started: new Started(0) }, false) : [];
  const isInTime = isLate && unaided.every(succeededOrSkipped);
  const stopping = branch.stopping ?? (isLate && !isInTime ? 'deadline' : undefined);
  const isStopping = outer.isStopping || stopping !== undefined;
  const steps = isInTime ? unaided : move(turn, isStopping);
  const moved: B = { ...branch, steps, ...(stopping === undefined ? {} : { stopping }) };
  if (steps.some(isOpen)) return moved;
  const failure = findFailure(steps);
  if (failure === undefined && steps.every(({ state }) => state !== 'UNREACHED'))
    return succeeded(turn, definition, moved);
  if (stopping === 'deadline') {
    const reason = `took longer than ${definition.timeoutMs} ms; its steps were cancelled`;
    return { ...moved, state: 'FAILED', reason };
  }
  if (failure === undefined || isStopping) return { ...moved, state: 'CANCELLED', reason: ENDED_BEFORE };
  return { ...moved, state: 'FAILED', reason: shortened(failure) };
}

/**
 * Marks a sub-workflow as succeeded. A fan-out element without an `undo` drops its steps, to save space in the record.
 */
function succeeded<B extends Branch>({ room }: Turn, definition: Step, branch: B): B {
  const { steps = [], ...rest } = branch;
  const isKept = 'id' in branch || hasUndo(definition);
  const kept = room.keep(resultOf(steps), isKept ? [] : branchesOf(steps));
  return {
    ...(isKept ? branch : (rest as B)),
    state: 'SUCCEEDED',
    ...kept,
    ...(anyKeepsEffects(steps) && { keepsEffects: true }),
  };
}

function resultOf(steps: readonly StepRun[]): TypedResult {
  return withinLength(objectOfResults(steps.map((step) => [step.id, step])));
}
