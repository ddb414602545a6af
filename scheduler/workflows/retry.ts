import { plainEqual } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import { stepsIn } from '../model/workflow/sub-workflows.js';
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
import { definitionsBelow } from '../model/workflow/tree.js';
import type { RunRecord } from '../model/run/records.js';
import { hasSameInput, type PlannedStep } from '../retries/index.js';
import { hasOwnKey } from './turn.js';

/**
 * Returns the initial step states for retrying a workflow run. `earlier` is the definition that the old run used. A
 * completed step at any depth stays completed, unless one of its dependencies must run again.
 */
export function stepsToRetry(task: TaskDefinition, before: readonly StepRun[], earlier = task): readonly StepRun[] {
  return keptSteps(stepsIn(task), stepsIn(earlier), before);
}

/** Marks the steps that `repeat` names as undone, so that they run again even if they have succeeded. */
function withUndoneSteps(before: readonly StepRun[], repeat: readonly string[]): readonly StepRun[] {
  const mark = <Part extends Branch & Pick<StepRun, 'elements'>>(part: Part, path: string): Part => {
    const holdsNamed = repeat.some((name) => name.startsWith(`${path}+`));
    if (!holdsNamed && !isNamed(path, repeat)) return part;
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
function keptBelow(definition: Step, was: Step, step: StepRun): Pick<StepRun, 'steps' | 'elements' | 'isUncertain'> {
  const keepsKey = !hasOwnKey(definition) && hasSameInput(was, definition);
  const stepsOf = ({ steps, isUncertain }: Branch): Pick<Branch, 'steps' | 'isUncertain'> =>
    steps === undefined
      ? { ...(keepsKey && isUncertain === true && { isUncertain }) }
      : { steps: keptSteps(definitionsBelow(definition, steps), definitionsBelow(was, steps), steps) };
  if (step.elements === undefined) return stepsOf(step);
  return {
    elements: step.elements.map((element): ElementRun => {
      const { node } = element;
      return isDone(element) ? element : { ...WAITING, ...stepsOf(element), ...(node !== undefined && { node }) };
    }),
  };
}

/*
 * The rest of this file decides whether a workflow can be retried, and with which idempotency keys. Unless a step
 * `hasOwnKey`, it uses its id in the run that `RunRecord.retryOf` names.
 */

/** A step or element that started in the old run, and runs again in the retry. */
interface RepeatedStep {
  /** The step's run id without the workflow's, such as `shops+2+load`. */
  readonly path: string;
  /** It depends on a step that runs again, or its list has changed. So it may get other data than before. */
  readonly isAfterCut: boolean;
  /** It may have had an effect, and was not undone. */
  readonly mayHaveEffect: boolean;
  /** It was undone, or has a new input. */
  readonly isNewWork: boolean;
  /** Its definition in the retry. */
  readonly definition: Step;
}

export interface WorkflowPlan {
  /** `functionStep` is set for an unnamed function that runs again. Only its own run says whether it is durable. */
  readonly steps: readonly (PlannedStep & { readonly functionStep?: Pick<RepeatedStep, 'path' | 'isNewWork'> })[];
  /** The fields that the new run starts with. */
  readonly start: Pick<RunRecord, 'steps' | 'retryOf'>;
}

/** Returns a reason if `repeat` is invalid. */
export function planWorkflow(
  { task: earlier, steps: before = [], executionId, retryOf = executionId }: RunRecord,
  task: TaskDefinition,
  repeat: readonly string[] = [],
): WorkflowPlan | string {
  const marked = withUndoneSteps(before, repeat);
  const level = { earlier: stepsIn(earlier), definitions: stepsIn(task), next: stepsToRetry(task, marked, earlier) };
  const repeated = repeatedAmong(marked, { ...level, prefix: '', isAfterCut: false });
  const unknown = repeat.find((name) => !repeated.some(({ path }) => isNamed(path, [name])));
  if (unknown !== undefined)
    return `repeat: ${unknown} is not a step that has run, or its fan-out no longer lists its elements`;
  const needsNewKey = ({ isAfterCut, isNewWork, definition, path }: RepeatedStep): boolean =>
    isAfterCut || isNewWork || hasOwnKey(definition) || isNamed(path, repeat);
  const changesKeys = repeated.some((step) => !hasOwnKey(step.definition) && needsNewKey(step));
  const effects = new Set(effectsIn({ steps: before }, repeat));
  const kept = [...effects.difference(new Set(repeated.map(({ path }) => path)))];
  const again = repeated.map((step): WorkflowPlan['steps'][number] => {
    const { path, mayHaveEffect, definition } = step;
    const planned = { path: [path], kind: 'step' as const, isReliedOn: effects.has(path) };
    if (isNamed(path, repeat)) return { ...planned, action: 'repeat-with-new-key' };
    const unnamed = { ...planned, ...(definition.executor.kind === 'function' && { functionStep: step }) };
    return needsNewKey(step)
      ? { ...unnamed, action: 'repeat-with-new-key', obstacle: mayHaveEffect ? 'repeatedEffect' : undefined }
      : { ...unnamed, action: 'repeat', obstacle: changesKeys ? 'sharedKey' : undefined };
  });
  return {
    steps: [
      ...kept.map((path): PlannedStep => ({ path: [path], kind: 'step', action: 'keep', isReliedOn: true })),
      ...again,
    ],
    start: { ...(!changesKeys && { retryOf }), steps: level.next },
  };
}

/** The name of a sub-workflow or a fan-out covers all its parts. */
function isNamed(path: string, names: readonly string[]): boolean {
  return names.some((name) => `${path}+`.startsWith(`${name}+`));
}

/** The paths of the steps and elements that may have had an effect, were not undone, and are not in `repeat`. */
function effectsIn(
  branch: Pick<StepRun, 'steps' | 'elements'> & Partial<Branch>,
  repeat: readonly string[],
  path = '',
): readonly string[] {
  const { steps, elements, state, undo, isUncertain } = branch;
  if (isNamed(path, repeat)) return [];
  const below = (part: Branch, name: string | number): readonly string[] =>
    effectsIn(part, repeat, path === '' ? `${name}` : `${path}+${name}`);
  const mayHaveEffect =
    (state === 'SUCCEEDED' || state === 'RUNNING' || isUncertain === true) && undo?.state !== 'SUCCEEDED';
  return (
    elements?.flatMap((element, index) => below(element, index + 1)) ??
    steps?.flatMap((step) => below(step, step.id)) ??
    (mayHaveEffect ? [path] : [])
  );
}

/** The steps of one workflow or sub-workflow: their old and new definitions, and their initial states in the retry. */
interface Level {
  readonly earlier: readonly Step[];
  readonly definitions: readonly Step[];
  readonly next: readonly StepRun[];
  readonly prefix: string;
  readonly isAfterCut: boolean;
}

function repeatedAmong(steps: readonly StepRun[], level: Level): readonly RepeatedStep[] {
  const isKept = (id: string): boolean => level.next.some((step) => step.id === id && !isOpen(step));
  const hasNewStep = level.definitions.some(({ id }) => !level.earlier.some((was) => was.id === id));
  return steps.flatMap((step) => {
    const [was, now] = [level.earlier, level.definitions].map((all) => all.find(({ id }) => id === step.id));
    // A new step may be a missing one under another name, and so with another key.
    const mayBeRenamed = now === undefined && hasNewStep;
    const definition = mayBeRenamed ? was : now;
    if (was === undefined || definition === undefined || isKept(step.id)) return [];
    const isAfterCut =
      level.isAfterCut || mayBeRenamed || !definition.after.every(isKept) || !hasSameShape(definition, was);
    const repeatedIn = (branch: Branch, next: Branch | undefined, path: string): readonly RepeatedStep[] => {
      const { steps: below } = branch;
      if (next !== undefined && !isOpen(next)) return [];
      if (below !== undefined && definition.executor.kind === 'workflow') {
        const [earlier, definitions] = [definitionsBelow(was, below), definitionsBelow(definition, below)];
        return repeatedAmong(below, { earlier, definitions, next: next?.steps ?? [], prefix: `${path}+`, isAfterCut });
      }
      const hasRun = branch.state === 'RUNNING' || branch.state === 'SUCCEEDED';
      if (!hasRun && !hasFailed(branch)) return [];
      const isUndone = branch.undo?.state === 'SUCCEEDED';
      const mayHaveEffect = !isUndone && (hasRun || branch.isUncertain === true || hasLostElements(was, branch));
      if (mayBeRenamed && !mayHaveEffect) return [];
      return [{ path, isAfterCut, mayHaveEffect, isNewWork: isUndone || !hasSameInput(was, definition), definition }];
    };
    const next = level.next.find(({ id }) => id === step.id);
    const path = level.prefix + step.id;
    return (
      step.elements?.flatMap((element, index) =>
        repeatedIn(element, next?.elements?.[index], `${path}+${index + 1}`),
      ) ?? repeatedIn(step, next, path)
    );
  });
}

/** A stored fan-out may lack its elements. Some of them may have succeeded. */
function hasLostElements({ forEach, shards, broadcast }: Step, branch: Branch): boolean {
  const hasStarted = branch.state === 'CANCELLED' || ('executionId' in branch && branch.executionId !== '');
  return (forEach ?? shards ?? broadcast) !== undefined && 'id' in branch && hasStarted;
}
