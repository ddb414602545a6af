import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { Plain } from '../../runtime/schema/data.js';
import {
  DEFAULT_RETRY,
  functionCall,
  heartbeatOf,
  LIMITS,
  undoId,
  workflowOf,
  type Step,
  type StoredValue,
} from '../../scheduler/model/index.js';
import type { FunctionContext, TaskFunction } from '../../service/executors/function/function-executor.js';
import { PermanentFailure, TaskRejected } from '../errors.js';
import { parsingInput, taskContextOf } from '../handler.js';
import { checkedOptions, definitionOf, requireKnown, retryOver, type TaskOptions } from '../task-options.js';
import type { RunLevelOption, StepOptions } from './workflow-types.js';

/** A step's id, its dependencies, and how it fans out into parallel runs. */
export type Position = Pick<Step, 'id' | 'after'> &
  Partial<Pick<Step, 'when' | 'if' | 'forEach' | 'shards' | 'broadcast' | 'plannedBy' | 'route'>>;

/**
 * A workflow step, before it is converted to a stored definition. Both methods take `owner`, the path from the root
 * workflow, because a workflow can be nested in several parents. `owner` prefixes the step's function names.
 */
export interface Part {
  functions(owner: string): readonly StepFunction[];
  definition(owner: string, input: StoredValue): Step;
}

/** A function that a worker calls for a step or a compensation. */
interface StepFunction {
  /** Such as `order+charge`. */
  readonly name: string;
  readonly work: TaskFunction;
  /** Whether its input is a step's result, and not the workflow's input. */
  readonly hasOwnInput: boolean;
  readonly isUndo?: true;
}

const RUN_LEVEL_OPTION = 'applies to the whole run, not to a step; pass it to Scheduler.workflow or to submit';
const MISPLACED_OPTIONS = {
  priority: RUN_LEVEL_OPTION,
  limit: RUN_LEVEL_OPTION,
  fairnessKey: RUN_LEVEL_OPTION,
  fairnessWeight: RUN_LEVEL_OPTION,
  orderKey: RUN_LEVEL_OPTION,
  debounceMs: 'a step has no key of its own',
  debounceMaxWaitMs: 'a step has no key of its own',
  onFailure: 'applies to the whole run, not to a step; pass it to Scheduler.workflow',
  dedupeForMs: 'a step has no key of its own',
  dedupeWhileOpen: 'a step has no key of its own',
  attributes: 'they select a version, and a step has no versions',
  rollout: 'a step has no versions; make it a task of its own',
} satisfies Partial<Record<RunLevelOption, string>>;

const WORK_OPTIONS = { retry: true, timeoutMs: true, heartbeatMs: true, leaseMs: true };

/** Rejects options that do not apply to a step, which would otherwise be silently ignored. */
function checkedStepOptions(given: StepOptions<never, never>): StepOptions<never, never> {
  const misplaced = Object.entries(MISPLACED_OPTIONS).find(
    ([name]) => (given as TaskOptions | null)?.[name as RunLevelOption] !== undefined,
  );
  if (misplaced !== undefined) throw new TaskRejected(misplaced.join(': '));
  const options = checkedOptions(given, { ...WORK_OPTIONS, route: true, undo: true, undoOptions: true });
  const { undo, undoOptions } = options;
  if (undo !== undefined && undo !== 'impossible' && typeof undo !== 'function')
    throw new TaskRejected("undo: must be a function or 'impossible'");
  if (undoOptions === undefined) return options;
  if (typeof undo !== 'function')
    throw new TaskRejected('undoOptions: has no effect without undo; add an undo function, or remove undoOptions');
  requireKnown(undoOptions, WORK_OPTIONS, 'undoOptions');
  return { ...options, undoOptions: checkedOptions(undoOptions) };
}

/** A compensation inherits its step's options except `heartbeatMs`, because it might not send heartbeats. */
function optionsOfUndo({ heartbeatMs: _heartbeatMs, ...ofStep }: TaskOptions, own: TaskOptions): TaskOptions {
  return { ...ofStep, ...own, retry: retryOver(retryOver(DEFAULT_RETRY, ofStep.retry), own.retry) };
}

/**
 * Calls an `undo` whose step's result was not kept, unless it declares a parameter for that. A default or rest parameter
 * does not count in `length`, so it gets a stand-in whose use fails the compensation, even if `undo` catches the error.
 */
async function undoWithoutResult(length: number, call: (standIn: never) => unknown, reason: string): Promise<unknown> {
  let isNeeded = length > 1;
  const refuse = (): never => {
    isNeeded = true;
    throw new PermanentFailure(reason);
  };
  if (isNeeded) refuse();
  const returned = await call(new Proxy({}, { get: refuse, has: refuse, ownKeys: refuse }) as never);
  return isNeeded ? refuse() : returned;
}

/**
 * Wraps `work` so that it fails if the step's dependencies have not ended as `when` requires, or if a fan-out has no
 * element. A run with an accepted graph may lack a step that a deploy has put before `work`.
 */
function afterDependencies({ id, after, when = 'succeeded', forEach }: Position, work: TaskFunction): TaskFunction {
  const isMet = (state: string | undefined): boolean => {
    if (when === 'failed' || when === 'always') return state !== undefined;
    return state === 'SUCCEEDED' || (state === 'SKIPPED' && when === 'not-failed');
  };
  return (input, context) => {
    const unmet = after.find((earlier) => !isMet(context.steps[earlier]?.state));
    const lacksElement = forEach !== undefined && !('element' in context);
    if (unmet === undefined && !lacksElement) return work(input, context);
    const change = unmet === undefined ? 'is now a fan-out' : `now comes after step ${unmet}`;
    throw new PermanentFailure(
      `not started: step ${id} ${change}, but this run was submitted with other steps; check its effects, and submit it again`,
    );
  };
}

/** A step that calls `work`, and the compensation in `options.undo` if there is one. */
export function functionPart(position: Position, work: TaskFunction, options: StepOptions<never, never>): Part {
  const { id } = position;
  const { undo: given, undoOptions = {}, ...taskOptions } = checkedStepOptions(options);
  const undo = given === 'impossible' ? undefined : given;
  // Calls `undo` with the step's result. If the result was not kept, only an `undo` that ignores it can run.
  const undoWork: TaskFunction = (input, context) => {
    const stepEnd = context.steps[id];
    const call = (result: unknown): unknown => undo?.(input as never, result as never, taskContextOf(context, undo));
    if (stepEnd?.notKept === undefined) return call(stepEnd?.state === 'SUCCEEDED' ? stepEnd.result : undefined);
    const reason = `undo needs the result of step ${id}, which was not kept: ${stepEnd.notKept}`;
    return undoWithoutResult(undo?.length ?? 0, call, reason);
  };
  return {
    functions: (owner) => [
      { name: `${owner}+${id}`, work: afterDependencies(position, work), hasOwnInput: false },
      ...(undo === undefined
        ? []
        : [{ name: undoId(`${owner}+${id}`), work: undoWork, hasOwnInput: false, isUndo: true as const }]),
    ],
    definition(owner, input) {
      const name = `${owner}+${id}`;
      const { route, ...own } = workOf(id, name, input, taskOptions);
      const { route: _route, ...undoing } = workOf(id, undoId(name), input, optionsOfUndo(taskOptions, undoOptions));
      return {
        when: 'succeeded',
        ...position,
        ...own,
        ...(route === undefined ? {} : { route }),
        ...(undo === undefined ? {} : { undo: undoing }),
        ...(given === 'impossible' && { isFinal: true }),
      };
    },
  };
}

/** The fields that a step and its compensation each store: the function to call, its limits and its route. */
function workOf(
  id: string,
  name: string,
  input: StoredValue,
  options: TaskOptions,
): NonNullable<Step['undo']> & { readonly route: Step['route'] } {
  const { retry, timeoutMs, leaseMs, simulate, route } = definitionOf(id, name, input, { kind: 'now' }, options);
  const executor = functionCall(name, input);
  return { executor, retry, timeoutMs, leaseMs, simulate, ...heartbeatOf(options), route };
}

/**
 * Wraps a step so that its functions receive the output of its workflow's schema. The schema has accepted the input of
 * a submitted run and of a step that is compensated. It has not seen that of a sub-workflow before its first step.
 */
export function withSchema(part: Part, name: string, schema: StandardSchemaV1 | undefined): Part {
  const functions: Part['functions'] = (owner) =>
    part.functions(owner).map((one) => {
      const wasAccepted = owner === name || one.isUndo === true;
      return one.hasOwnInput ? one : { ...one, work: parsingInput(name, schema, one.work, wasAccepted) };
    });
  return { ...part, functions };
}

/** A sub-workflow step. Its input is the result of the step named in `inputFrom`, or else the parent's input. */
export function workflowPart(
  position: Position,
  parts: readonly Part[],
  timeoutMs: number | undefined,
  inputFrom?: string,
): Part {
  const withInput = (work: TaskFunction): TaskFunction =>
    inputFrom === undefined ? work : (_input, context) => work(resultOf(inputFrom, context), context);
  return {
    functions: (owner) =>
      parts
        .flatMap((part) => part.functions(`${owner}+${position.id}`))
        .map((one) => ({
          ...one,
          // An inner step can hide the outcome of an outer one with the same id, so any state is accepted.
          work: one.isUndo
            ? withInput(one.work)
            : afterDependencies({ ...position, when: 'always' }, withInput(one.work)),
          hasOwnInput: one.hasOwnInput || inputFrom !== undefined,
        })),
    definition(owner, input) {
      const steps = parts.map((part) =>
        part.definition(`${owner}+${position.id}`, inputFrom === undefined ? input : { value: null }),
      );
      return { when: 'succeeded', ...position, ...workflowOf(steps, timeoutMs ?? LIMITS.workflowTimeoutMs) };
    },
  };
}

/** The results of these steps, by id. */
export function resultsOf(ids: readonly string[], context: FunctionContext): unknown {
  return Object.fromEntries(ids.map((id) => [id, resultOf(id, context)]));
}

/**
 * Returns the outcomes of these steps, by id. If a result was not kept, only reading it throws, so an `onFailure` step
 * can still run.
 */
export function endsOf(ids: readonly string[], { steps }: FunctionContext): unknown {
  const endOf = (end: FunctionContext['steps'][string]): unknown => {
    const { state, reason, notKept } = end;
    if (state !== 'SUCCEEDED') return { state, reason };
    if (notKept === undefined) return { state, result: end.result };
    return Object.defineProperty({ state }, 'result', { get: () => end.result });
  };
  return Object.fromEntries(Object.entries(steps).flatMap(([id, end]) => (ids.includes(id) ? [[id, endOf(end)]] : [])));
}

function resultOf(id: string, { steps }: FunctionContext): Plain {
  return steps[id]?.result ?? null;
}
