import type { HandlerContext, TaskContext } from '../handler.js';
import type { TaskOptions } from '../task-options.js';
import type { FIELDS } from '../../scheduler/model/index.js';

/** A workflow's options. Priority, limit and route apply to all steps, unless a submission overrides them. */
export interface WorkflowOptions extends Pick<
  TaskOptions,
  keyof typeof FIELDS.task | 'fairnessKey' | 'orderKey' | 'limit' | 'route' | 'onFailure'
> {
  /** The timeout of a whole run, in milliseconds. Default 24 hours. */
  readonly timeoutMs?: number;
  /**
   * A run pauses on a worker whose workflow has other steps, dependencies, conditions or compensations, and its
   * `run-paused` warning has the id of its graph. List the id here if the handlers still do all that such a run needs.
   */
  readonly acceptedGraphs?: readonly string[];
}

/** The outcome of each step: its result, or the reason why it has none. */
export type Ends<StepResults> = {
  readonly [Id in keyof StepResults]:
    | { readonly state: 'SUCCEEDED'; readonly result: StepResults[Id] }
    | { readonly state: 'FAILED' | 'CANCELLED' | 'SKIPPED' | 'UNREACHED'; readonly reason: string };
};

/** A step's function. It receives the workflow's input, and the results of the steps in its `after` list. */
export type StepHandler<Input, Before, Returned> = (
  input: Input,
  before: Before,
  context: TaskContext,
) => Returned | Promise<Returned>;

/** A `StepHandler` that may also use `log`. */
export type LoggingStepHandler<Input, Before, Returned> = (
  input: Input,
  before: Before,
  context: HandlerContext,
) => Returned | Promise<Returned>;

/** The ids of the steps that return arrays. */
export type ListsIn<StepResults> = {
  [Id in keyof StepResults & string]: StepResults[Id] extends readonly unknown[] ? Id : never;
}[keyof StepResults & string];
export type ElementOf<List> = List extends readonly (infer Element)[] ? Element : never;

/** The task options that do not apply to a step. */
export type RunLevelOption =
  | keyof typeof FIELDS.task
  | 'fairnessKey'
  | 'orderKey'
  | 'limit'
  | 'attributes'
  | 'rollout'
  | 'onFailure';

/** Options of a step that runs once per array element. */
export interface EachOptions extends Omit<TaskOptions, RunLevelOption> {
  /** How many elements run concurrently, 1 to 100. Default 10. */
  readonly concurrency?: number;
  /** An older name for `concurrency`. */
  readonly atOnce?: number;
}

/** Options of a step, including its compensation. */
export interface StepOptions<Input, Returned> extends Omit<TaskOptions, RunLevelOption> {
  /**
   * Reverses the step's effect if the workflow run does not succeed. This compensation runs after all later steps have
   * been compensated. `returned` is the step's result, or undefined if the step's outcome is unknown. If the result
   * was not kept, a function with that parameter is not called, and the compensation fails.
   * A compensation is retried, so it must be idempotent, and it must succeed when the step had no effect.
   *
   * `'impossible'` declares a point of no return, such as a shipment. Once the step may have had its effect, neither a
   * failure nor a cancellation compensates any step of the run.
   */
  readonly undo?: ((input: Input, returned: Returned | undefined, context: HandlerContext) => unknown) | 'impossible';
  /**
   * Options for `undo`. Omitted options, and omitted fields of `retry`, are inherited from the step. `heartbeatMs` is
   * never inherited.
   */
  readonly undoOptions?: Pick<TaskOptions, 'retry' | 'timeoutMs' | 'heartbeatMs' | 'leaseMs'>;
}

/** A step chosen at run time (see `Workflow.planned`). It runs the template named in `use` with `element` as input. */
export type PlannedStep<Inputs> = {
  [Use in keyof Inputs]: {
    readonly id: string;
    readonly use: Use;
    /** The ids of planned steps that must succeed first. */
    readonly after?: readonly string[];
    readonly element: Inputs[Use];
  };
}[keyof Inputs];

/** The result of each step. The result of a skipped step is null. */
export type Results<StepResults, Skippable> = [Skippable] extends [never]
  ? StepResults
  : { readonly [Id in keyof StepResults]: Id extends Skippable ? StepResults[Id] | null : StepResults[Id] };
