import type { StandardSchemaV1 } from '@standard-schema/spec';
import {
  requireKept,
  DEFAULT_ELEMENTS_AT_ONCE,
  DEFAULT_WORKFLOW_TIMEOUT_MS,
  FIELDS,
  graphIdOf,
  inNamespace,
  type Shard,
  type StoredValue,
} from '../../scheduler/model/index.js';
import type { Route, Schedule, TaskDefinition } from '../../scheduler/index.js';
import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import { WORK } from '../../service/executors/function/context-keys.js';
import { amending } from '../../service/executors/function/function-result.js';
import { TaskRejected } from '../errors.js';
import { broadcastOf, shardsOf, type BroadcastOptions, type Shards } from './fan-out.js';
import { requireHandler, taskContextOf, type HandlerContext } from '../handler.js';
import { submitTask } from '../requests.js';
import type { Run } from '../runs.js';
import { conditionOf, type StepCondition } from './step-conditions.js';
import { Submittable, type Submitter } from '../submittable.js';
import {
  checkedOptions,
  cronOf,
  definitionOf,
  optionsOfSubmission,
  routedAs,
  scheduleOfSubmission,
  withConcurrency,
  type ScheduleOptions,
  type SubmitOptions,
  type TaskOptions,
} from '../task-options.js';
import {
  resultsOf,
  endsOf,
  functionPart,
  withSchema,
  workflowPart,
  type Part,
  type Position,
} from './workflow-parts.js';
import type {
  EachOptions,
  ElementOf,
  Ends,
  ListsIn,
  RunLevelOption,
  PlannedStep,
  Results,
  LoggingStepHandler,
  StepOptions,
  WorkflowOptions,
} from './workflow-types.js';
import type { Stored } from '../../service/values/stored.js';
import { requireSameForAllSteps, validInput } from '../input.js';
import { submitOneInTransaction } from '../transactions.js';

/** The workflow's type after adding step `Id`. If a step in `Before` can be skipped, then so can `Id`. */
type With<Input, Parsed, StepResults, Skippable, Id extends string, Before, Returned> = Workflow<
  Input,
  StepResults & Readonly<Record<Id, Returned>>,
  Skippable | (Before extends Skippable ? Id : never),
  Parsed
>;

/** A step's return value, as later steps and `Run.result` receive it. */
type Kept<Returned> = Stored<Awaited<Returned>>;

/** The part of a workflow's type that matters to a parent workflow. */
interface Child<Input, Result> {
  readonly submit: (input: Input) => Promise<Run<Result>>;
  readonly step: unknown;
}
type InputsOf<Children> = {
  [Name in keyof Children]: Children[Name] extends Child<infer Input, unknown> ? Input : never;
};
type ResultOf<One> = One extends Child<never, infer Result> ? Result : never;
/** The ids of the steps whose result has the type `Returned`. */
type StepsReturning<StepResults, Returned> = {
  [Id in keyof StepResults & string]: StepResults[Id] extends Returned ? Id : never;
}[keyof StepResults & string];

/**
 * A task made of steps, each a function or another workflow. Created by `Scheduler.workflow`.
 *
 * `StepResults` maps step ids to their result types, `Skippable` is the ids of steps that a condition may skip, and
 * `Parsed` is the input as the steps receive it.
 *
 * @example
 * ```ts
 * const order = scheduler
 *   .workflow<Order>('order')
 *   .step('charge', [], (input) => charge(input), { undo: (input) => refund(input) })
 *   .step('ship', ['charge'], (input, { charge }) => ship(input, charge.id), { undo: 'impossible' });
 * const { ship: tracking } = await (await order.submit(input)).result();
 * ```
 */
export class Workflow<Input, StepResults extends object, Skippable = never, Parsed = Input> extends Submittable {
  readonly #parts: Part[] = [];
  #graphId: string | undefined;

  /** @internal */
  constructor(
    name: string,
    private readonly options: WorkflowOptions,
    private readonly register: (name: string, work: TaskFunction) => void,
    submitter: Submitter,
    schema?: StandardSchemaV1,
  ) {
    super(name, submitter, schema);
    const { acceptedGraphs = [] } = options;
    if (!Array.isArray(acceptedGraphs) || acceptedGraphs.some((id) => typeof id !== 'string'))
      throw new TaskRejected('acceptedGraphs: must be an array of strings');
  }

  /**
   * Adds a step that starts when the steps in `after` have succeeded, and registers its handler as `Scheduler.handle`
   * does. A result is passed on to later steps only if it has at most 32,768 characters of JSON.
   */
  step<const Id extends string, Returned, Before extends keyof StepResults & string = never>(
    id: Id,
    after: readonly Before[],
    handler: LoggingStepHandler<Parsed, Pick<StepResults, Before>, Returned>,
    options: StepOptions<Parsed, Kept<NoInfer<Returned>>> = {},
  ): With<Input, Parsed, StepResults, Skippable, Id, Before, Kept<Returned>> {
    return this.#addFunction({ id, after }, handler, options);
  }

  /**
   * Like `step`, but the step runs only if the results of the steps in `after` meet the condition. Otherwise the step
   * and the steps that depend on it are skipped.
   */
  stepIf<const Id extends string, Returned, Before extends keyof StepResults & string>(
    id: Id,
    after: readonly Before[],
    condition: NoInfer<StepCondition<Pick<StepResults, Before>>>,
    handler: LoggingStepHandler<Parsed, Pick<StepResults, Before>, Returned>,
    options: StepOptions<Parsed, Kept<NoInfer<Returned>>> = {},
  ): With<Input, Parsed, StepResults, Skippable | Id, Id, never, Kept<Returned>> {
    return this.#addFunction({ id, after, if: conditionOf(condition) }, handler, options);
  }

  /** Like `step`, but also runs if some steps in `after` were skipped. Their results are null. */
  join<const Id extends string, Returned, Before extends keyof StepResults & string>(
    id: Id,
    after: readonly Before[],
    handler: LoggingStepHandler<Parsed, Results<Pick<StepResults, Before>, Skippable>, Returned>,
    options: StepOptions<Parsed, Kept<NoInfer<Returned>>> = {},
  ): With<Input, Parsed, StepResults, Skippable, Id, never, Kept<Returned>> {
    return this.#addFunction({ id, after, when: 'not-failed' }, handler, options);
  }

  /**
   * Adds a step that handles failures. It waits until all steps in `after` have ended. It runs if any of them failed or
   * was cancelled, or if an earlier failure or cancellation prevented one from running. The handler receives the
   * outcome of each step in `after`. Reading a result that was not kept throws. The workflow run still fails
   * afterwards. The step does not run once the run is cancelled or past its deadline, so put a refund in `undo`.
   */
  onFailure<const Id extends string, Returned, Before extends keyof StepResults & string>(
    id: Id,
    after: readonly Before[],
    handler: LoggingStepHandler<Parsed, Ends<Pick<StepResults, Before>>, Returned>,
    options: StepOptions<Parsed, Kept<NoInfer<Returned>>> = {},
  ): With<Input, Parsed, StepResults, Skippable | Id, Id, never, Kept<Returned>> {
    return this.#addFunction({ id, after, when: 'failed' }, handler, options, endsOf);
  }

  /** Like `onFailure`, but runs whatever the outcomes of the steps in `after`. */
  always<const Id extends string, Returned, Before extends keyof StepResults & string>(
    id: Id,
    after: readonly Before[],
    handler: LoggingStepHandler<Parsed, Ends<Pick<StepResults, Before>>, Returned>,
    options: StepOptions<Parsed, Kept<NoInfer<Returned>>> = {},
  ): With<Input, Parsed, StepResults, Skippable, Id, never, Kept<Returned>> {
    return this.#addFunction({ id, after, when: 'always' }, handler, options, endsOf);
  }

  /**
   * Adds a step that runs once per array element. The step named in `over` must return the array, with at most 1,000
   * elements. The new step's result is an array of the handler's results, in the same order.
   */
  each<const Id extends string, const Over extends ListsIn<StepResults>, Returned>(
    id: Id,
    over: Over,
    handler: (
      element: ElementOf<StepResults[Over]>,
      input: Parsed,
      context: HandlerContext,
    ) => Returned | Promise<Returned>,
    options: EachOptions = {},
  ): With<Input, Parsed, StepResults, Skippable, Id, Over, Kept<Returned>[]> {
    requireHandler(id, handler);
    const { atOnce = DEFAULT_ELEMENTS_AT_ONCE, ...taskOptions } = withConcurrency(options, FIELDS.forEach.atOnce);
    const work: TaskFunction = (input, context) =>
      handler(
        requireKept(over, context.element ?? null) as ElementOf<StepResults[Over]>,
        input as Parsed,
        taskContextOf(context, handler),
      );
    return this.#add(functionPart({ id, after: [over], forEach: { step: over, list: [], atOnce } }, work, taskOptions));
  }

  /** Adds a step that runs once per shard, on the worker that owns the shard. Its result is an array in shard order. */
  sharded<const Id extends string, Returned, Before extends keyof StepResults & string = never>(
    id: Id,
    after: readonly Before[],
    shards: Shards,
    handler: (
      input: Parsed,
      before: Pick<StepResults, Before>,
      context: HandlerContext & { readonly shard: Shard },
    ) => Returned | Promise<Returned>,
    options: Omit<TaskOptions, RunLevelOption> = {},
  ): With<Input, Parsed, StepResults, Skippable, Id, Before, Kept<Returned>[]> {
    return this.#addFunction({ id, after, ...shardsOf(shards) }, handler, options);
  }

  /** Adds a step that runs once on every matching live worker. Its result maps node names to their results. */
  broadcast<const Id extends string, Returned, Before extends keyof StepResults & string = never>(
    id: Id,
    after: readonly Before[],
    handler: LoggingStepHandler<Parsed, Pick<StepResults, Before>, Returned>,
    options: BroadcastOptions & Omit<TaskOptions, RunLevelOption> = {},
  ): With<Input, Parsed, StepResults, Skippable, Id, Before, Readonly<Record<string, Kept<Returned>>>> {
    const [fanOut, taskOptions] = broadcastOf(options);
    return this.#addFunction({ id, after, ...fanOut }, handler, taskOptions);
  }

  /**
   * Adds another workflow as a step. Later changes to the child's steps or timeout do not apply. The child's input is
   * the result of the step named in `from`. The new step's result holds the results of the child's steps. Workflows
   * nest up to four levels deep.
   */
  workflow<const Id extends string, From extends keyof StepResults & string, Result>(
    id: Id,
    from: From,
    child: Child<NoInfer<StepResults[From]>, Result>,
    options?: { readonly route?: Route },
  ): With<Input, Parsed, StepResults, Skippable, Id, From, Result>;
  /** Adds another workflow as a step that runs after the steps in `after`, with this workflow's input. */
  workflow<const Id extends string, Result, Before extends keyof StepResults & string = never>(
    id: Id,
    after: readonly Before[],
    child: Child<Parsed, Result>,
    options?: { readonly route?: Route },
  ): With<Input, Parsed, StepResults, Skippable, Id, Before, Result>;
  workflow(id: string, from: string | readonly string[], child: unknown, options = {}): unknown {
    const routed = checkedOptions(options, { route: true });
    const inputFrom = typeof from === 'string' ? from : undefined;
    return this.#add(Workflow.#asPart(child, { id, after: [from].flat(), ...routed }, inputFrom));
  }

  /** Like `each`, but runs a workflow for each element, with the element as its input. */
  eachWorkflow<const Id extends string, const Over extends ListsIn<StepResults>, Result>(
    id: Id,
    over: Over,
    child: Child<NoInfer<ElementOf<StepResults[Over]>>, Result>,
    options: Pick<EachOptions, 'concurrency' | 'atOnce' | 'route'> = {},
  ): With<Input, Parsed, StepResults, Skippable, Id, Over, Result[]> {
    const given = checkedOptions(options, { concurrency: true, atOnce: true, route: true });
    const { atOnce = DEFAULT_ELEMENTS_AT_ONCE, ...routed } = withConcurrency(given, FIELDS.forEach.atOnce);
    const forEach = { step: over, list: [], atOnce };
    return this.#add(Workflow.#asPart(child, { id, after: [over], forEach, ...routed }, id));
  }

  /**
   * Adds up to 100 steps that are chosen at run time. The step named in `by` returns an array of `PlannedStep`, and
   * each entry runs one of the workflows in `templates`. The result maps the entries' ids to their results.
   */
  planned<
    const Id extends string,
    Templates extends Readonly<Record<string, Child<never, unknown>>>,
    By extends StepsReturning<StepResults, readonly PlannedStep<InputsOf<Templates>>[]>,
  >(
    id: Id,
    by: By,
    templates: Templates,
  ): With<
    Input,
    Parsed,
    StepResults,
    Skippable,
    Id,
    By,
    Readonly<Record<string, ResultOf<Templates[keyof Templates]>>>
  > {
    const parts = Object.entries(templates).map(([use, child]) => Workflow.#asPart(child, { id: use, after: [] }, use));
    return this.#add(workflowPart({ id, after: [by], plannedBy: by }, parts, undefined));
  }

  /** Like `Task.submit`. Priority, limit and route apply to all steps. The result maps step ids to their results. */
  async submit(input: Input, options: SubmitOptions = {}): Promise<Run<Results<StepResults, Skippable>>> {
    const schedule = scheduleOfSubmission(options, this.submitter.clock.wallMs());
    const stored = await validInput(this.name, this.schema, input, { defaults: 'now', mustBeStable: true });
    const task = this.#definition(this.name, stored, schedule, options);
    const routed = routedAs(task, options);
    if (options.transaction !== undefined)
      return submitOneInTransaction<never>(this.submitter, options.transaction, routed);
    const accepted = await submitTask(this.submitter.client, routed);
    return this.submitter.runs.of(accepted.executionId, accepted.isDuplicate);
  }

  /** Creates or replaces a recurring schedule of this workflow. See `Task.schedule`. */
  async schedule(id: string, when: ScheduleOptions, input: Input): Promise<void> {
    const stored = await validInput(this.name, this.schema, input, { defaults: 'for-each-run', mustBeStable: true });
    await requireSameForAllSteps(this.schema, stored);
    await submitTask(this.submitter.client, inNamespace(this.#definition(id, stored, cronOf(when))));
  }

  /** Turns the workflow `child` into a step. `inputFrom` names the step whose result is its input. */
  static #asPart(child: unknown, position: Position, inputFrom: string | undefined): Part {
    if (!(child instanceof Workflow))
      throw new TaskRejected(`${position.id}: must be a workflow created by Scheduler.workflow`);
    const { timeoutMs, route, priority, limit } = child.options;
    if ((priority ?? limit) !== undefined)
      throw new TaskRejected(
        `${position.id}: a sub-workflow uses the priority and limit of its parent run; remove them from ${child.name}`,
      );
    const routed = route === undefined ? position : { ...position, route: { ...route, ...position.route } };
    return workflowPart(routed, [...child.#parts], timeoutMs, inputFrom);
  }

  /** Adds a step that calls `handler`. `argumentOf` builds its second argument from the steps in `position.after`. */
  #addFunction(
    position: Position,
    handler: (...args: never[]) => unknown,
    options: StepOptions<never, never>,
    argumentOf = resultsOf,
  ): never {
    requireHandler(position.id, handler);
    const call = handler as LoggingStepHandler<unknown, unknown, unknown>;
    const work: TaskFunction = (input, context) =>
      call(input, argumentOf(position.after, context), taskContextOf(context, handler));
    return this.#add(functionPart(position, work, options));
  }

  /** Returns `this`, typed as `never` so that it fits the caller's return type. */
  #add(given: Part): never {
    const part = withSchema(given, this.name, this.schema);
    for (const { name, work, isUndo } of part.functions(this.name))
      this.register(name, isUndo ? work : this.#pausingOtherGraphs(work));
    this.#parts.push(part);
    this.#graphId = undefined;
    return this as never;
  }

  /** @internal The graphs whose runs these handlers continue. */
  get graphIds(): readonly string[] {
    this.#graphId ??= graphIdOf(this.#parts.map((part) => part.definition(this.name, { value: null })));
    return [this.#graphId, ...(this.options.acceptedGraphs ?? [])];
  }

  /** A handler is correct only in its own graph: a deploy may have moved half of its work, or a check, elsewhere. */
  #pausingOtherGraphs(work: TaskFunction): TaskFunction {
    return (input, context) => {
      const graphId = context[WORK]?.graphId;
      if (graphId === undefined || this.graphIds.includes(graphId)) return work(input, context);
      throw amending({
        pause: `the run was submitted with other steps, conditions or compensations than workflow ${this.name} has in this worker; run the matching code, or add "${graphId}" to acceptedGraphs if these handlers do all that the run needs`,
      });
    };
  }

  #definition(id: string, input: StoredValue, schedule: Schedule, options: SubmitOptions = {}): TaskDefinition {
    const steps = this.#parts.map((part) => part.definition(this.name, input));
    const { timeoutMs = DEFAULT_WORKFLOW_TIMEOUT_MS, acceptedGraphs: _ofWorker, ...ofRun } = this.options;
    const own = { ...optionsOfSubmission(ofRun, options), timeoutMs, retry: { maxAttempts: 1 } };
    return {
      ...definitionOf(id, this.name, { value: null }, schedule, own, options.key),
      executor: { kind: 'workflow', steps },
    };
  }
}
