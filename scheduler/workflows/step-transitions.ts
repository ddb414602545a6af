import type { Step } from '../model/task.js';
import { isFannedOut } from '../model/workflow/sub-workflows.js';
import { evaluateCondition } from './conditions.js';
import { startElements, moveElements } from './fan-out/elements.js';
import { scopeOfStep, type Scope } from './scope.js';
import { runOfStep, type Turn } from './turn.js';
import { ENDED_BEFORE, isOpen, shortened, type StepRun, type StepState } from '../model/workflow/steps.js';
import { startSubRun, moveSubRun } from './sub-runs.js';

type StepsById = ReadonlyMap<string, StepRun>;

/**
 * Starts the steps that are ready and marks those that will never run. Repeats while steps end, because each end can
 * affect other steps.
 */
export function moveSteps(
  turn: Turn,
  scope: Scope,
  definitions: readonly Step[],
  before: readonly StepRun[],
): readonly StepRun[] {
  const steps = new Map<string, StepRun>();
  for (const step of before) steps.set(step.id, step);
  for (let undecided = definitions, hasEnded = true; hasEnded;) {
    hasEnded = false;
    undecided = undecided.filter((definition) => {
      const step = steps.get(definition.id);
      if (step === undefined || !isOpen(step)) return false;
      const outer = scope.isDoomed && handlesFailure(definition, definitions) ? { ...scope, isDoomed: false } : scope;
      const moved = moveStep(turn, outer, definition, step, steps);
      if (moved !== step) steps.set(step.id, moved);
      hasEnded ||= !isOpen(moved);
      // Once a step is running, changes to its siblings no longer affect it.
      return moved.state === 'PENDING';
    });
  }
  return [...steps.values()];
}

/** Whether it is an `onFailure` or `always` step, or can run only after an `onFailure` step. */
function handlesFailure(definition: Step, definitions: readonly Step[]): boolean {
  if (definition.when === 'failed' || definition.when === 'always') return true;
  const onFailure = new Set(definitions.filter(({ when }) => when === 'failed').map(({ id }) => id));
  for (let size = 0; size < onFailure.size;) {
    size = onFailure.size;
    for (const { id, when, after } of definitions)
      if (when === 'succeeded' && after.some((earlier) => onFailure.has(earlier))) onFailure.add(id);
  }
  return onFailure.has(definition.id);
}

function moveStep(turn: Turn, outer: Scope, definition: Step, before: StepRun, steps: StepsById): StepRun {
  let step = before.state === 'PENDING' ? decide(turn, outer, definition, before, steps) : before;
  if (step.state === 'RUNNING' && (step.elements ?? step.steps) !== undefined) {
    const moveBelow = step.elements === undefined ? moveSubRun : moveElements;
    step = moveBelow(turn, scopeOfStep(outer, definition, steps), definition, step);
  }
  return isOpen(step) ? step : { ...step, endedMs: turn.nowMs };
}

function decide(turn: Turn, outer: Scope, definition: Step, step: StepRun, steps: StepsById): StepRun {
  if (outer.isStopping) return { ...step, state: 'UNREACHED', reason: ENDED_BEFORE };
  const next = nextStateOf(definition, steps);
  if (next === undefined) return step;
  if (next !== 'RUNNING') return { ...step, state: next, reason: whyNot(definition, steps) };
  const scope = scopeOfStep(outer, definition, steps);
  const holds = definition.if === undefined || evaluateCondition(definition.if, scope.outcomes);
  if (holds === false) return { ...step, state: 'SKIPPED', reason: 'its condition is false' };
  if (holds !== true)
    return { ...step, state: 'FAILED', reason: shortened(`its condition cannot be evaluated: ${holds}`) };
  // A step that follows a failure could be a refund.
  const isHandler = definition.when === 'failed' || definition.when === 'always';
  const mayRefund = isHandler && (outer.willFail || hasFailedDependency(definition, steps));
  if (mayRefund && outer.effects === 'undecided') return step;
  if (mayRefund && outer.effects === 'kept')
    return {
      ...step,
      state: 'UNREACHED',
      reason: 'another step has kept its effects, which this step could reverse',
    };
  if (outer.isDoomed) return { ...step, state: 'UNREACHED', reason: 'another step of the saga has failed' };
  const started = startStep(turn, scope, definition, step);
  return started.state === 'PENDING' ? started : { ...started, startedMs: turn.nowMs };
}

function startStep(turn: Turn, scope: Scope, definition: Step, step: StepRun): StepRun {
  if (isFannedOut(definition)) return startElements(turn, scope, definition, step);
  if (turn.started.isFull) return step;
  if (definition.executor.kind === 'workflow') return startSubRun(turn, scope, definition, step);
  turn.started.add(runOfStep(scope, definition, step, turn.nowMs));
  return { ...step, state: 'RUNNING', executionId: scope.id };
}

const HAS_FAILED: readonly StepState[] = Object.freeze(['FAILED', 'CANCELLED', 'UNREACHED']);

function hasFailedDependency({ after }: Step, steps: StepsById): boolean {
  return after.some((id) => HAS_FAILED.includes(steps.get(id)?.state ?? 'PENDING'));
}

/** The next state of a pending step, or undefined while one of its dependencies is still open. */
function nextStateOf(definition: Step, steps: StepsById): StepState | undefined {
  const { after, when } = definition;
  for (const id of after) {
    const earlier = steps.get(id);
    if (earlier !== undefined && isOpen(earlier)) return undefined;
  }
  const isBroken = hasFailedDependency(definition, steps);
  if (when === 'always') return 'RUNNING';
  if (when === 'failed') return isBroken ? 'RUNNING' : 'SKIPPED';
  if (isBroken) return 'UNREACHED';
  return when === 'not-failed' || after.every((id) => steps.get(id)?.state === 'SUCCEEDED') ? 'RUNNING' : 'SKIPPED';
}

/** Explains why the step cannot run. Follows its dependencies back to the step that originally failed. */
function whyNot({ after }: Step, steps: StepsById): string {
  for (const id of after) {
    const step = steps.get(id);
    if (step?.state === 'UNREACHED') return step.reason;
    if (step !== undefined && HAS_FAILED.includes(step.state)) return `${id}: ${step.reason}`;
  }
  return '';
}
