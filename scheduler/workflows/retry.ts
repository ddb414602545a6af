import { plainEqual } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import { isFannedOut, stepsIn } from '../model/workflow/sub-workflows.js';
import type { Step, TaskDefinition } from '../model/task.js';
import {
  hasFailed,
  isOpen,
  notStarted,
  WAITING,
  type Branch,
  type ElementRun,
  type StepRun,
} from '../model/workflow/steps.js';
import { anyKeepsEffects, definitionsBelow, mapBranches } from '../model/workflow/tree.js';
import type { RunRecord } from '../model/run/records.js';
import { hasSameInput, isWithin, type PlannedStep, type RetryRequest } from '../retries/index.js';
import { hasOwnKey } from './turn.js';

/**
 * Returns the initial step states for retrying a workflow run. `earlier` is the definition that the old run used. A
 * completed step at any depth stays completed, unless one of its dependencies must run again.
 */
export function stepsToRetry(task: TaskDefinition, before: readonly StepRun[], earlier = task): readonly StepRun[] {
  return keptSteps(stepsIn(task), stepsIn(earlier), before);
}

/** A run that has kept its effects has not compensated a step that failed in doubt, so that step needs its key again. */
function withUncompensatedKeys(before: readonly StepRun[]): readonly StepRun[] {
  if (!anyKeepsEffects(before)) return before;
  return mapBranches('', before, (branch) =>
    'executionId' in branch && branch.isUncertain === true && branch.undo === undefined
      ? { usedKey: branch.executionId, ...branch }
      : branch,
  );
}

/** Marks the steps that `repeat` names as undone, so that they run again even if they have succeeded. */
function withUndoneSteps(before: readonly StepRun[], repeat: readonly string[]): readonly StepRun[] {
  const mark = <Part extends Branch & Pick<StepRun, 'elements'>>(part: Part, path: string): Part => {
    const holdsNamed = repeat.some((name) => name.startsWith(`${path}+`));
    if (!holdsNamed && !isWithin(path, repeat)) return part;
    const { steps, elements } = part;
    return {
      ...part,
      ...(part.state === 'SUCCEEDED' && { undo: { executionId: '', state: 'SUCCEEDED', reason: '' } }),
      ...(steps && { steps: steps.map((step) => mark(step, `${path}+${step.id}`)) }),
      ...(elements && { elements: elements.map((element, index) => mark(element, `${path}+${index + 1}`)) }),
    };
  };
  return before.map((step) => mark(step, step.id));
}

function keptSteps(
  definitions: readonly Step[],
  earlier: readonly Step[],
  before: readonly StepRun[],
): readonly StepRun[] {
  const done = new Map(before.filter(isDone).map((step) => [step.id, step]));
  const earlierOf = new Map(earlier.map((step) => [step.id, step]));
  for (const { id, if: condition = null } of definitions) {
    if (done.get(id)?.state === 'SKIPPED' && !plainEqual(condition, earlierOf.get(id)?.if ?? null)) done.delete(id);
  }
  const restsOnDone = ({ after }: Step): boolean => after.every((other) => done.has(other));
  for (let isLess = true; isLess;) {
    const again = definitions.filter((step) => done.has(step.id) && !restsOnDone(step));
    for (const step of again) done.delete(step.id);
    isLess = again.length > 0;
  }
  return definitions.map((definition) => {
    const { id } = definition;
    const [step, was] = [before.find((other) => other.id === id), earlierOf.get(id)];
    if (step === undefined || done.has(id)) return step ?? notStarted(id);
    const isResumed = was !== undefined && restsOnDone(definition) && hasSameShape(definition, was);
    return {
      ...notStarted(id),
      ...(step.planned === undefined ? {} : { planned: step.planned }),
      ...(isResumed ? keptBelow(definition, was, step) : {}),
    };
  });
}

function isDone({ state, undo }: Branch): boolean {
  return (state === 'SUCCEEDED' && undo === undefined) || state === 'SKIPPED';
}

/** Whether two definitions of a step have the same children. If not, the old children cannot be reused. */
function hasSameShape(left: Step, right: Step): boolean {
  return plainEqual(shapeOf(left), shapeOf(right));
}

function shapeOf(step: Step): Plain {
  const { executor, forEach, shards, broadcast, plannedBy } = step;
  return [
    executor.kind === 'workflow',
    forEach === undefined ? null : [forEach.step, forEach.path ?? '', forEach.list],
    shards?.count ?? null,
    broadcast !== undefined,
    plannedBy === undefined ? null : [plannedBy, ...stepsIn(step).map(({ id }) => id)],
  ];
}

/** Returns the nested steps and elements to reuse in a retry. Work that may have used its key stays `isUncertain`. */
function keptBelow(
  definition: Step,
  was: Step,
  step: StepRun,
): Pick<StepRun, 'steps' | 'elements' | 'isUncertain' | 'isCutOff' | 'usedKey'> {
  const { usedKey, undo } = step;
  if (
    usedKey &&
    undo === undefined &&
    definition.undo !== undefined &&
    was.undo !== undefined &&
    hasSameInput(was, definition)
  )
    return { usedKey, ...doubtOf(step) };
  const keepsKey = !hasOwnKey(definition) && hasSameInput(was, definition);
  const stepsOf = (branch: Branch): Pick<Branch, 'steps' | 'isUncertain' | 'isCutOff'> => {
    const { steps, isUncertain } = branch;
    if (steps === undefined) return keepsKey && isUncertain === true ? doubtOf(branch) : {};
    return { steps: keptSteps(definitionsBelow(definition, steps), definitionsBelow(was, steps), steps) };
  };
  if (step.elements === undefined) return stepsOf(step);
  return {
    elements: step.elements.map((element): ElementRun => {
      const { node } = element;
      return isDone(element) ? element : { ...WAITING, ...stepsOf(element), ...(node !== undefined && { node }) };
    }),
  };
}

/** The earlier request may still be on its way, so a compensation must wait for it. */
function doubtOf({ isCutOff }: Branch): Pick<Branch, 'isUncertain' | 'isCutOff'> {
  return { isUncertain: true, ...(isCutOff === true && { isCutOff }) };
}

/*
 * The rest of this file decides whether a workflow can be retried, and with which idempotency keys. Unless a step
 * `hasOwnKey`, it uses its id in the run that `RunRecord.retryOf` names.
 */

/** A step or element that started in the old run. */
interface OldStep {
  /** The step's run id without the workflow's, such as `shops+2+load`. */
  readonly path: string;
  /** Its definition in the retry. Absent if it does not run again. */
  readonly definition?: Step;
  /** It may have had an effect, and was not undone. */
  readonly mayHaveEffect: boolean;
  /** It depends on a step that runs again, so it may get other data than before. */
  readonly isAfterCut?: boolean;
  /** It was undone, or has a new input. */
  readonly isNewWork?: boolean;
  /** Not even `keepOthers` can keep its key. */
  readonly losesKey?: boolean;
  /** It has an `undo`, and runs again with its `usedKey`. */
  readonly hasUsedKey?: boolean;
}

export interface WorkflowPlan {
  /** `functionStep` is set for an unnamed function that runs again. Only its own run says whether it is durable. */
  readonly steps: readonly (PlannedStep & { readonly functionStep?: OldStep })[];
  /** The fields that the new run starts with. */
  readonly start: Pick<RunRecord, 'steps' | 'retryOf'>;
}

export function planWorkflow(
  { task: earlier, steps: before = [], executionId, retryOf = executionId }: RunRecord,
  task: TaskDefinition,
  { repeat = [], keepOthers }: Pick<RetryRequest, 'repeat' | 'keepOthers'> = {},
): WorkflowPlan {
  const marked = withUndoneSteps(withUncompensatedKeys(before), repeat);
  const level = { earlier: stepsIn(earlier), definitions: stepsIn(task), next: stepsToRetry(task, marked, earlier) };
  const old = oldStepsAmong(marked, { ...level, prefix: '', isAfterCut: false }).map((step) =>
    step.definition && isWithin(step.path, repeat)
      ? { ...step, isNewWork: true, mayHaveEffect: false, hasUsedKey: false }
      : step,
  );
  // These steps keep their keys or get new ones together. A step after the cut gets one unless another needs its own.
  const sharing = old.filter(({ definition }) => definition !== undefined && !hasOwnKey(definition));
  const needsKeys = sharing.some(({ mayHaveEffect }) => mayHaveEffect);
  const changesKeys = sharing.some(({ isNewWork, isAfterCut }) => isNewWork === true || (isAfterCut && !needsKeys));
  const confirmed = sharing.filter((step) => step.mayHaveEffect && step.isAfterCut).map(({ path }) => path);
  const steps = old.flatMap((step): WorkflowPlan['steps'] => {
    const { path, definition, mayHaveEffect, isAfterCut, losesKey } = step;
    const planned = { path: [path], kind: 'step' as const, isReliedOn: mayHaveEffect };
    if (definition === undefined) return mayHaveEffect ? [{ ...planned, action: 'keep' }] : [];
    const isFunction = definition.executor.kind === 'function' && !isWithin(path, repeat);
    const again = { ...planned, ...(isFunction && { functionStep: step }) };
    if (step.hasUsedKey) return [{ ...again, action: 'repeat' }];
    if (changesKeys || hasOwnKey(definition) || (losesKey && mayHaveEffect))
      return [{ ...again, action: 'repeat-with-new-key', obstacle: mayHaveEffect ? 'newKey' : undefined }];
    return [
      { ...again, action: 'repeat', obstacle: isAfterCut && mayHaveEffect && !keepOthers ? 'effect' : undefined },
    ];
  });
  const next = withPassedPoints(withUsedKeys(level.next, confirmed, repeat), before, repeat);
  return { steps, start: { ...(!changesKeys && { retryOf }), steps: next } };
}

/** A sub-workflow or fan-out that starts empty must still show that the old run has passed a point of no return in it. */
function withPassedPoints(
  steps: readonly StepRun[],
  before: readonly StepRun[],
  repeat: readonly string[],
): readonly StepRun[] {
  const passed: string[] = [];
  mapBranches('', before, (branch, id) => {
    if (branch.keepsEffects === true && hasNoParts(branch) && !isWithin(id.slice(1), repeat)) passed.push(id);
    return branch;
  });
  return mapBranches('', steps, (branch, id) =>
    branch.isUncertain === true && hasNoParts(branch) && passed.some((path) => isWithin(path, [id]))
      ? { ...branch, keepsEffects: true }
      : branch,
  );
}

function hasNoParts(branch: Branch): boolean {
  return branch.steps === undefined && !('elements' in branch);
}

/**
 * Marks the steps whose keys the old run may have used. A sub-workflow or fan-out after the cut starts empty, so it gets
 * the mark, and later passes it to its parts. A step in `repeat` counts as undone, so it loses the mark.
 */
function withUsedKeys(
  steps: readonly StepRun[],
  paths: readonly string[],
  repeat: readonly string[],
): readonly StepRun[] {
  return mapBranches('', steps, (branch, id) => {
    const { isUncertain: _isUncertain, usedKey: _usedKey, ...unused }: Branch & Pick<StepRun, 'usedKey'> = branch;
    if (isWithin(id.slice(1), repeat)) return unused as typeof branch;
    const isUsed = hasNoParts(branch) && paths.some((path) => isWithin(`+${path}`, [id]));
    return isUsed ? { ...branch, isUncertain: true } : branch;
  });
}

/** The steps of one workflow or sub-workflow: their old and new definitions, and their initial states in the retry. */
interface Level {
  readonly earlier: readonly Step[];
  readonly definitions: readonly Step[];
  readonly next: readonly StepRun[];
  readonly prefix: string;
  readonly isAfterCut: boolean;
  readonly losesKey?: boolean;
}

function oldStepsAmong(steps: readonly StepRun[], level: Level): readonly OldStep[] {
  const isKept = (id: string): boolean => level.next.some((step) => step.id === id && !isOpen(step));
  const hasNewStep = level.definitions.some(({ id }) => !level.earlier.some((was) => was.id === id));
  return steps.flatMap((step) => {
    const [was, now] = [level.earlier, level.definitions].map((all) => all.find(({ id }) => id === step.id));
    // A new step may be a missing one under another name, and so with another key.
    const mayBeRenamed = now === undefined && hasNewStep;
    const definition = mayBeRenamed ? was : now;
    const path = level.prefix + step.id;
    if (was === undefined || definition === undefined || isKept(step.id))
      return { path, mayHaveEffect: isDone(step) && step.state !== 'SKIPPED' };
    const isChanged = mayBeRenamed || !hasSameShape(definition, was);
    const isAfterCut = level.isAfterCut || isChanged || !definition.after.every(isKept);
    // The keys of a broadcast are numbered, and other workers may have those numbers now.
    const losesKey = level.losesKey === true || isChanged || (isAfterCut && was.broadcast !== undefined);
    const oldStepsIn = (branch: Branch, next: Branch | undefined, own: string): readonly OldStep[] => {
      const { steps: below } = branch;
      const hasRun = branch.state === 'RUNNING' || branch.state === 'SUCCEEDED';
      if (next !== undefined && !isOpen(next)) return [{ path: own, mayHaveEffect: hasRun }];
      if (below !== undefined && definition.executor.kind === 'workflow') {
        const [earlier, definitions] = [definitionsBelow(was, below), definitionsBelow(definition, below)];
        const place = { prefix: `${own}+`, isAfterCut, losesKey };
        return oldStepsAmong(below, { earlier, definitions, next: next?.steps ?? [], ...place });
      }
      if (!hasRun && !hasFailed(branch) && branch.isUncertain !== true) return [];
      const isUndone = branch.undo?.state === 'SUCCEEDED';
      const mayHaveEffect = !isUndone && (hasRun || branch.isUncertain === true || hasLostElements(was, branch));
      if (mayBeRenamed && !mayHaveEffect) return [];
      const isNewWork = isUndone || !hasSameInput(was, definition);
      const hasUsedKey = next !== undefined && 'usedKey' in next;
      return [{ path: own, definition, mayHaveEffect, isAfterCut, isNewWork, losesKey, hasUsedKey }];
    };
    const next = level.next.find(({ id }) => id === step.id);
    return (
      step.elements?.flatMap((element, index) =>
        oldStepsIn(element, next?.elements?.[index], `${path}+${index + 1}`),
      ) ?? oldStepsIn(step, next, path)
    );
  });
}

/** A stored fan-out may lack its elements. Some of them may have succeeded. */
function hasLostElements(definition: Step, branch: Branch): boolean {
  const hasStarted = branch.state === 'CANCELLED' || ('executionId' in branch && branch.executionId !== '');
  return isFannedOut(definition) && 'id' in branch && hasStarted;
}
