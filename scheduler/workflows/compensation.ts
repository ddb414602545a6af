import { plainEqual } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import { hasUndo, stepsIn } from '../model/workflow/sub-workflows.js';
import type { Step, TaskDefinition } from '../model/task.js';
import { keptEffectsNote, notUndone, remainingEffectsNote, succeeded, undone } from '../model/run/run.js';
import { undoId } from '../model/run/ids.js';
import type { RunRecord } from '../model/run/records.js';
import { nameOfElement } from './fan-out/elements.js';
import { scopesOfElements } from './fan-out/lists.js';
import { scopeOfRun, scopeOfStep, type Scope } from './scope.js';
import { runOf, type Turn } from './turn.js';
import {
  hasFailed,
  isDone,
  isOpen,
  shortened,
  succeededOrSkipped,
  type Branch,
  type StepRun,
} from '../model/workflow/steps.js';
import {
  anyKeepsEffects,
  branchesOf,
  definitionsBelow,
  isAnyToUndo,
  laterThan,
  mapBranches,
} from '../model/workflow/tree.js';

/*
 * Saga compensation. When a run does not succeed, it runs the `undo` of each completed step that has one. A step is
 * compensated after all steps that depend on it, and steps that ran concurrently are compensated concurrently. A
 * sub-workflow is compensated by compensating its steps in the same way.
 */

export function advanceCompensation(turn: Turn, given: RunRecord): RunRecord {
  // Open steps are being cancelled, but may still succeed and need compensation.
  if (given.steps?.some(isOpen) === true) return given;
  const run = afterLateCancellation(given, turn.nowMs);
  if (run.undo === undefined) return run;
  if (anyKeepsEffects(run.steps ?? [])) {
    const done = (run.steps ?? []).filter((step) => branchesOf([step]).some(isDone));
    return notUndone(run, turn.nowMs, keptEffectsNote(done.map(({ id }) => `step ${id}`)));
  }
  const { steps, isOver } = compensateNext(turn, scopeOfRun(run), stepsIn(run.task), run.steps ?? []);
  // A compensation's late request could reverse the work of a retry, or of any other run that follows this one.
  if (!isOver || branchesOf(steps).some(({ undo }) => turn.timeouts.awaitsRequest(undo?.cutOffMs)))
    return { ...run, steps };
  const labels = new Set(irreversibleSteps(stepsIn(run.task), steps, true).map(({ path }) => `step ${path}`));
  const problem = describeFailedCompensation(steps) ?? findStillRunning(steps);
  return undone({ ...run, steps }, turn.nowMs, problem, remainingEffectsNote([...labels]));
}

/**
 * A cancellation can come too late to stop a step that has no `undo`, such as a shipment. If no work is left, the run
 * succeeds, and so does not refund the order that it has shipped.
 */
function afterLateCancellation(run: RunRecord, nowMs: number): RunRecord {
  const { undo, ...rest } = run;
  const [definitions, before] = [stepsIn(run.task), run.steps ?? []];
  if (undo?.outcome !== 'cancelled') return run;
  // The cancellation has made the `onFailure` steps unreachable before their condition was known.
  const steps = before.map((step): StepRun => {
    const isUnneeded = definitions.some(({ id, when }) => id === step.id && when === 'failed');
    return isUnneeded && step.state === 'UNREACHED' ? { ...step, state: 'SKIPPED', reason: '' } : step;
  });
  // Neither a run that has started to compensate, nor one that only resumes a compensation, can turn back.
  const isComplete = steps.every((step) => succeededOrSkipped(step) && step.undo === undefined);
  if (!isComplete || !steps.some(({ startedMs }) => startedMs >= run.createdMs)) return run;
  const endsIrreversibly = irreversibleSteps(definitions, before).some(({ isLast }) => isLast);
  return endsIrreversibly ? succeeded({ ...rest, steps }, nowMs, null) : run;
}

interface Irreversible {
  /** Such as `parcel+ship`. All elements of a fan-out have the same path. */
  readonly path: string;
  /** No step that depends on it has succeeded. */
  readonly isLast: boolean;
}

/**
 * The steps without an `undo` that may have had their effect. Unless `takesAll` is set, only those that depend on a step
 * that is to be compensated.
 */
function irreversibleSteps(
  definitions: readonly Step[],
  steps: readonly StepRun[],
  takesAll = false,
): readonly Irreversible[] {
  const stepOf = ({ id }: Step): StepRun | undefined => steps.find((step) => step.id === id);
  const toCompensate = definitions.filter((one) => isAnyToUndo([one], steps, isDone));
  const dependents = new Set(toCompensate.flatMap(({ id }) => laterThan(id, definitions)));
  return definitions.flatMap((definition) => {
    const [step, follows] = [stepOf(definition), takesAll || dependents.has(definition)];
    if (step === undefined || definition.undo !== undefined) return [];
    const isLast = !laterThan(step.id, definitions).some((one) => stepOf(one)?.state === 'SUCCEEDED');
    if (!hasUndo(definition)) return follows && branchesOf([step]).some(isDone) ? [{ path: step.id, isLast }] : [];
    return (step.elements ?? [step])
      .flatMap(({ steps: below = [] }) => irreversibleSteps(definitionsBelow(definition, below), below, follows))
      .map((inner) => ({ path: `${step.id}+${inner.path}`, isLast: isLast && inner.isLast }));
  });
}

function isEnded(undo: StepRun['undo']): boolean {
  return undo !== undefined && undo.state !== 'RUNNING';
}

/** Starts the compensations that are ready. If a step's compensation failed, its dependencies are not compensated. */
function compensateNext(
  turn: Turn,
  outer: Scope,
  definitions: readonly Step[],
  before: readonly StepRun[],
): { readonly steps: readonly StepRun[]; readonly isOver: boolean } {
  const { started } = turn;
  const steps = new Map(before.map((step) => [step.id, step]));
  const toCompensate = latestFirst(definitions).filter((definition) => isAnyToUndo([definition], before, isDone));
  for (const definition of toCompensate) {
    const { id, undo } = definition;
    const step = steps.get(id);
    if (step === undefined || isEnded(step.undo) || (undo !== undefined && step.undo !== undefined)) continue;
    const later = laterThan(id, definitions).filter((other) => toCompensate.includes(other));
    const undos = later.map((other) => ({ id: other.id, undo: steps.get(other.id)?.undo }));
    const broken = undos.find((other) => isEnded(other.undo) && other.undo?.state !== 'SUCCEEDED');
    if (broken !== undefined) {
      const reason = `the later step ${broken.id} was not compensated`;
      steps.set(id, { ...step, undo: { executionId: '', state: 'UNREACHED', reason } });
      continue;
    }
    if (started.isFull || !undos.every((other) => isEnded(other.undo))) continue;
    steps.set(id, compensateStep(turn, scopeOfStep(outer, definition, steps), definition, step));
  }
  return { steps: [...steps.values()], isOver: toCompensate.every(({ id }) => isEnded(steps.get(id)?.undo)) };
}

function compensateStep(turn: Turn, scope: Scope, definition: Step, step: StepRun): StepRun {
  const { undo, leaseMs } = definition;
  if (undo === undefined)
    return (step.elements === undefined ? compensateSubRun : compensateElements)(turn, scope, definition, step);
  const { nowMs, started, timeouts } = turn;
  const executionId = undoId(scope.id);
  // A step generated from a plan has its own id, but its `undo` refers to the result by the template's name (`use`).
  const outcomes = new Map([...scope.outcomes, [step.planned?.use ?? step.id, step]]);
  // If the step's outcome is unknown, its handler may still be running on a lost worker. Wait for that lease to expire.
  // The request of an attempt that was cut off can take longer still.
  const waitMs = Math.max(step.isUncertain === true ? leaseMs : 0, step.isCutOff === true ? timeouts.finishingMs : 0);
  const notBeforeMs = nowMs + waitMs;
  // Based on the step's own run id, so that the key stays the same when the workflow is retried under a new id.
  const reversedId = step.executionId || (step.usedKey ?? '');
  const idempotencyKey = undoId(reversedId);
  const record = runOf({ ...scope, id: executionId, outcomes }, undo, nowMs, reversedId);
  started.add({ ...record, notBeforeMs, ...(idempotencyKey === executionId ? {} : { idempotencyKey }) });
  return { ...step, undo: { executionId, state: 'RUNNING', reason: '' } };
}

function compensateSubRun<B extends Branch>(turn: Turn, scope: Scope, definition: Step, branch: B): B {
  const { steps: before = [] } = branch;
  const { steps, isOver } = compensateNext(turn, scope, definitionsBelow(definition, before), before);
  return { ...branch, steps, undo: summedUp(isOver, describeFailedCompensation(steps)) };
}

/**
 * Compensates elements in reverse order, with the step's own concurrency limit. Elements are independent, so one
 * failure does not stop the others.
 */
function compensateElements(turn: Turn, scope: Scope, definition: Step, step: StepRun): StepRun {
  const atOnce = (definition.forEach ?? definition.shards)?.atOnce ?? 1;
  const scopeOf = scopesOfElements(scope, definition, step);
  const elements = [...(step.elements ?? [])];
  let running = 0;
  for (const [index, element] of [...elements.entries()].reverse()) {
    if (running >= atOnce) break;
    const { undo, steps = [] } = element;
    if (isEnded(undo) || !isAnyToUndo(definitionsBelow(definition, steps), steps, isDone)) continue;
    const moved = compensateSubRun(turn, scopeOf(index), definition, element);
    elements[index] = moved;
    if (!isEnded(moved.undo)) running++;
  }
  const broken = elements.findIndex(({ undo }) => undo !== undefined && hasFailed(undo));
  const error =
    broken < 0 ? undefined : `${nameOfElement(definition, elements, broken)}: ${elements[broken]?.undo?.reason ?? ''}`;
  return { ...step, elements, undo: summedUp(running === 0, error) };
}

function summedUp(isOver: boolean, error: string | undefined): NonNullable<Branch['undo']> {
  if (!isOver) return { executionId: '', state: 'RUNNING', reason: '' };
  return { executionId: '', state: error === undefined ? 'SUCCEEDED' : 'FAILED', reason: shortened(error ?? '') };
}

/** Sorts the steps so that each comes after all steps that depend on it. */
function latestFirst(definitions: readonly Step[]): readonly Step[] {
  const countOf = new Map(definitions.map(({ id }) => [id, laterThan(id, definitions).length]));
  return definitions.toSorted((left, right) => (countOf.get(left.id) ?? 0) - (countOf.get(right.id) ?? 0));
}

function describeFailedCompensation(steps: readonly StepRun[]): string | undefined {
  const broken = steps.find(({ undo }) => undo?.state === 'FAILED' || undo?.state === 'CANCELLED');
  return broken === undefined ? undefined : `undo of ${broken.id} failed: ${broken.undo?.reason ?? ''}`;
}

/** Looks for a step whose handler may have outlived its compensation, and describes it. */
function findStillRunning(steps: readonly StepRun[]): string | undefined {
  const [id] = outlastingSteps(steps);
  return (
    id && `the compensations ran, but step ${id} had not stopped within \`abortGraceMs\`, so its effect may remain`
  );
}

/** The ids of the steps whose handlers were still running after their compensations. */
export function outlastingSteps(steps: readonly StepRun[]): string[] {
  return branchesOf(steps).flatMap((step) => (outlastedCompensation(step) && 'id' in step ? String(step.id) : []));
}

function outlastedCompensation({ isStillRunning, undo }: Branch): boolean {
  return isStillRunning === true && undo !== undefined;
}

/** Builds the initial step states for a new run, which resumes the failed compensation of an earlier run. */
export function stepsToUndo(before: readonly StepRun[]): readonly StepRun[] {
  // A successful compensation is normally not repeated. It is repeated if a handler of the step, or of a nested step,
  // was still running afterwards.
  const again: string[] = [];
  return mapBranches('', before, (branch, id) => {
    if (outlastedCompensation(branch)) again.push(id);
    const { undo, isStillRunning: _isStillRunning, ...rest } = branch;
    const isComplete = undo?.state === 'SUCCEEDED' && !again.some((late) => `${late}+`.startsWith(`${id}+`));
    return isComplete ? branch : (rest as typeof branch);
  });
}

/**
 * Checks whether a failed compensation can be resumed with an updated workflow definition. Returns a step that prevents
 * this. Such a step still needs its `undo`, but the update removes the `undo` or changes its `forEach` element or
 * shard.
 */
export function findForgottenStep(run: RunRecord, updated: TaskDefinition): string | undefined {
  const leftBy = (task: TaskDefinition): readonly Left[] =>
    leftToCompensate(scopeOfRun(run), stepsIn(task), run.steps ?? []);
  const known = new Map(leftBy(updated));
  const [id] = leftBy(run.task).find(([step, given]) => !plainEqual(given, known.get(step) ?? null)) ?? [];
  return id?.slice(run.executionId.length + 1);
}

type Left = readonly [id: string, given: Plain];

function leftToCompensate(outer: Scope, definitions: readonly Step[], before: readonly StepRun[]): readonly Left[] {
  const steps = new Map(before.map((step) => [step.id, step]));
  return definitions.flatMap((definition): readonly Left[] => {
    const step = steps.get(definition.id);
    if (step === undefined || step.undo?.state === 'SUCCEEDED') return [];
    const scope = scopeOfStep(outer, definition, steps);
    if (definition.undo !== undefined)
      return isDone(step) ? [[scope.id, [scope.element ?? null, scope.shard ?? null]]] : [];
    const scopeOf = step.elements === undefined ? () => scope : scopesOfElements(scope, definition, step);
    return (step.elements ?? [step]).flatMap(({ steps: below = [] }, index) =>
      leftToCompensate(scopeOf(index), definitionsBelow(definition, below), below),
    );
  });
}
