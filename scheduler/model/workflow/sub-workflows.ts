import type { Plain, PlainObject } from '../../../runtime/schema/data.js';
import { fingerprintOf, plainEqual } from '../../../runtime/schema/plain-value.js';
import type { Executor, Step, TaskDefinition, WorkExecutor } from '../task.js';
import { expandedValue, formOf, functionCall, inputOf } from '../values/opaque.js';
import type { StoredValue } from '../values/value-types.js';
import type { StrippedFields } from './steps.js';

/** The steps of a sub-workflow. Empty for any other step. */
export function stepsIn({ executor }: Pick<Step, 'executor'>): readonly Step[] {
  return executor.kind === 'workflow' ? executor.steps : [];
}

export function allSteps(steps: readonly Step[]): readonly Step[] {
  return steps.flatMap((step) => [step, ...allSteps(stepsIn(step))]);
}

export function isFannedOut({ forEach, shards, broadcast }: Step): boolean {
  return (forEach ?? shards ?? broadcast) !== undefined;
}

export function hasUndo(step: Step): boolean {
  return step.undo !== undefined || stepsIn(step).some(hasUndo);
}

/** Whether the step is a point of no return, or contains one. */
export function hasFinalStep(step: Step): boolean {
  return step.isFinal === true || stepsIn(step).some(hasFinalStep);
}

/** Whether any of these steps has a compensation, or is a point of no return. */
export function isSaga(steps: readonly Step[]): boolean {
  return steps.some((step) => hasUndo(step) || hasFinalStep(step));
}

/**
 * Identifies which steps a workflow has, when each runs, and which have an `undo`. Inputs, limits and the order of
 * declaration do not count. Applications name these ids in `acceptedGraphs`, so they must never change.
 */
export function graphIdOf(steps: readonly Step[]): string {
  return fingerprintOf(graphOf(steps));
}

function graphOf(steps: readonly Step[]): Plain {
  return steps
    .toSorted((left, right) => (left.id < right.id ? -1 : 1))
    .map((step) => [
      step.id,
      step.after.toSorted(),
      step.when,
      step.if?.needs ?? null,
      step.if?.of.map((one) => [one.step, one.path, one.operator, one.value]) ?? null,
      [step.forEach, step.shards, step.broadcast, step.plannedBy, step.undo].map((part) => part !== undefined),
      graphOf(stepsIn(step)),
      ...(step.isFinal === true ? ['final'] : []),
    ]);
}

/** The context that a sub-workflow inherits from its enclosing workflows. */
export interface Enclosing {
  /** The ids of the outer steps whose results are visible inside the sub-workflow. */
  readonly visible: readonly string[];
  /** Whether the steps are templates, which are instantiated at run time from an earlier step's result. */
  readonly isPlanned: boolean;
}

/**
 * Returns the context for the steps nested in `step`. They see the same results as `step`, plus its `forEach` element.
 */
export function enclosingOf(
  step: Pick<Step, 'id' | 'after' | 'forEach' | 'plannedBy'>,
  outer: Enclosing | undefined,
): Enclosing {
  const { id, after, forEach, plannedBy } = step;
  const hasElement = forEach !== undefined || outer?.isPlanned === true;
  return {
    visible: [...(outer?.visible ?? []), ...after, ...(hasElement ? [id] : [])],
    isPlanned: plannedBy !== undefined,
  };
}

export function hasChildren({ executor, shards, broadcast }: Step): boolean {
  return executor.kind === 'workflow' || (shards ?? broadcast) !== undefined;
}

/** A task, step or compensation, with any work that is nested in it. */
export type WorkTree = Pick<TaskDefinition, 'executor' | 'rollout'> & { readonly undo?: WorkTree };

/** Whether `test` holds for the work's own executor, or for that of any step, compensation or version in it. */
export function someExecutor(work: WorkTree, test: (executor: WorkExecutor) => boolean): boolean {
  const { executor, undo, rollout } = work;
  return (
    (executor.kind === 'workflow' ? executor.steps.some((step) => someExecutor(step, test)) : test(executor)) ||
    (undo !== undefined && someExecutor(undo, test)) ||
    rollout?.versions.some((version) => test(version.executor)) === true
  );
}

/** Replaces the work's own executor, and that of every step, compensation and version in it. */
export function mapExecutors<Work extends WorkTree>(work: Work, map: (executor: WorkExecutor) => WorkExecutor): Work {
  const { executor: own, undo, rollout } = work;
  const executor: Executor =
    own.kind === 'workflow' ? { ...own, steps: own.steps.map((step) => mapExecutors(step, map)) } : map(own);
  return {
    ...work,
    executor,
    ...(undo && { undo: mapExecutors(undo, map) }),
    ...(rollout && { rollout: { ...rollout, versions: rollout.versions.map((one) => mapExecutors(one, map)) } }),
  };
}

/*
 * If the producer had no schema, the stored input has fields that the schema strips. They stay while the run is open,
 * because a later attempt or step may have a newer schema. A run that succeeds then loses them. Any other run keeps a
 * placeholder for each, so that a retry notices if it needs one.
 *
 * Each step of a workflow has its own copy of the input. A step reports the fields, and the workflow changes its copies.
 */

export const PLACEHOLDER = '[removed: not in the schema]';

type Path = readonly string[];

/** The functions of one workflow are named `workflow+step`. They share its schema, so equal inputs get one id. */
function inputIdOf({ name }: { readonly name: string }, input: StoredValue): string {
  return fingerprintOf([name.split('+', 1), input]);
}

/** Compares a step's input with its `stripped` form. The result is empty if no field is gone. */
export function strippedFieldsOf({ executor }: WorkTree, stripped: StoredValue): readonly StrippedFields[] {
  if (executor.kind !== 'function' || formOf(executor.inputTypes) === 'detached') return [];
  const input = expandedValue(inputOf({ executor })!);
  const paths = pathsMissingIn(withoutPlaceholders(stripped), input, []);
  return paths.length === 0 ? [] : [{ inputId: inputIdOf(executor, input), paths }];
}

export function withoutFields<Work extends WorkTree>(
  work: Work,
  stripped: readonly StrippedFields[],
  hasSucceeded: boolean,
): Work {
  return mapExecutors(work, (executor) => {
    if (executor.kind !== 'function') return executor;
    const input = expandedValue(inputOf({ executor })!);
    const id = inputIdOf(executor, input);
    const paths = stripped.find(({ inputId }) => inputId === id)?.paths;
    if (paths === undefined) return executor;
    const kept = withoutPaths(input, paths) as StoredValue;
    return functionCall(executor.name, hasSucceeded ? kept : withPlaceholders(kept, input));
  });
}

/** Adds a placeholder to `stripped` for each field that only `whole` has. */
export function withPlaceholders(stripped: StoredValue, whole: StoredValue): StoredValue {
  const filled = (part: Plain, all: Plain): Plain => {
    if (!hasParts(part) || !hasParts(all) || Array.isArray(part) !== Array.isArray(all)) return part;
    if (Array.isArray(part)) return part.map((element: Plain, index) => filled(element, all[index] ?? null));
    const fields = Object.entries(all).map(([name, value]) => [
      name,
      Object.hasOwn(part, name) ? filled(part[name] ?? null, value ?? null) : PLACEHOLDER,
    ]);
    return { ...part, ...(Object.fromEntries(fields) as PlainObject) };
  };
  return { ...stripped, value: filled(stripped.value, expandedValue(whole).value) };
}

export function withoutPlaceholders(input: StoredValue): StoredValue {
  return { ...input, value: withoutPaths(input.value, placeholdersIn(input.value)) };
}

/** Returns the path of each placeholder. */
export function placeholdersIn(value: Plain | undefined): readonly Path[] {
  if (value === PLACEHOLDER) return [[]];
  if (value === undefined || !hasParts(value)) return [];
  return Object.entries(value).flatMap(([name, part]) => placeholdersIn(part).map((path) => [name, ...path]));
}

/** Compares the input of a finished run with another one, in which the removed fields may have any value or none. */
export function isSameExceptRemoved(finished: Plain, other: Plain): boolean {
  const paths = placeholdersIn(finished);
  return plainEqual(withoutPaths(finished, paths), withoutPaths(other, paths));
}

function pathsMissingIn(part: Plain | undefined, whole: Plain, path: Path): readonly Path[] {
  if (part === undefined) return [path];
  if (!hasParts(part) || !hasParts(whole)) return [];
  return Object.entries(whole).flatMap(([name, value]) =>
    pathsMissingIn(Object.hasOwn(part, name) ? part[name] : undefined, value as Plain, [...path, name]),
  );
}

function withoutPaths(value: Plain, paths: readonly Path[]): Plain {
  if (paths.length === 0 || !hasParts(value)) return value;
  const byName = Map.groupBy(paths, ([name]) => name);
  const kept = Object.entries(value).flatMap(([name, part]): [string, Plain][] => {
    const rests = byName.get(name)?.map((path) => path.slice(1)) ?? [];
    return rests.some((rest) => rest.length === 0) ? [] : [[name, withoutPaths(part as Plain, rests)]];
  });
  return Array.isArray(value) ? kept.map(([, part]) => part) : Object.fromEntries(kept);
}

function hasParts(value: Plain): value is PlainObject {
  return typeof value === 'object' && value !== null && !(value instanceof Uint8Array);
}
