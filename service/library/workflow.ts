import type { Plain } from '../../runtime/data.js';
import type { Schedule, TaskDefinition } from '../../scheduler/index.js';
import { DEFAULT_ELEMENTS_AT_ONCE, DEFAULT_WORKFLOW_TIMEOUT_MS, type Step } from '../../scheduler/definitions/task.js';
import type { TaskFunction } from '../scheduler/executors/function-executor.js';
import type { SchedulerClient } from '../scheduler/scheduler-client.js';
import { taskContextOf, type TaskContext } from './handler.js';
import type { Run, Runs } from './runs.js';
import { plainOf, submitTask } from './submitting.js';
import {
  cronOf,
  definitionOf,
  requireTaskOptions,
  routedAs,
  scheduleOfSubmission,
  type ScheduleOptions,
  type SubmitOptions,
  type TaskOptions,
} from './task-options.js';

/** Does the work of a step: with the input of the workflow, and what the steps that it comes after have answered. */
export type StepHandler<Input, Before, Answer> = (
  input: Input,
  before: Before,
  context: TaskContext,
) => Answer | Promise<Answer>;

/** The steps whose answers are lists. */
type ListsIn<Answers> = {
  [Id in keyof Answers & string]: Answers[Id] extends readonly unknown[] ? Id : never;
}[keyof Answers & string];
type ElementOf<List> = List extends readonly (infer Element)[] ? Element : never;

/** How a step runs for each element of a list. */
export interface EachOptions extends Omit<TaskOptions, 'priority'> {
  /** So many elements at once, 1 to 100. Default 10. */
  readonly atOnce?: number;
}

/** How a step is done, and what undoes it. */
export interface StepOptions<Input, Answer> extends Omit<TaskOptions, 'priority'> {
  /**
   * Undoes the step where its run does not succeed, after all that came after it was undone. `answer` is that of the
   * step, or undefined where nobody knows whether it had its effect, or that was too long to be kept. Tried again as the step is, it must bear being
   * called twice.
   */
  readonly undo?: (input: Input, answer: Answer | undefined, context: TaskContext) => unknown;
}

/**
 * A task of several steps, each a function of the program. Made by `Scheduler.workflow`. `Answers` has the type of what
 * each step answers, by its id.
 */
export class Workflow<Input, Answers extends object> {
  readonly #steps: {
    readonly id: string;
    readonly after: readonly string[];
    readonly options: TaskOptions;
    readonly canBeUndone: boolean;
    readonly forEach?: Step['forEach'];
  }[] = [];

  /** @internal */
  constructor(
    readonly name: string,
    private readonly timeoutMs: number | undefined,
    private readonly register: (name: string, work: TaskFunction) => void,
    private readonly client: () => SchedulerClient,
    private readonly runs: Runs,
  ) {}

  /**
   * Adds a step, which begins when those under `after` have succeeded. To be said before the scheduler starts, as
   * `Scheduler.handle`. What a step answers is handed on up to 32,768 characters of JSON.
   */
  step<const Id extends string, Answer, Before extends keyof Answers & string = never>(
    id: Id,
    after: readonly Before[],
    handler: StepHandler<Input, Pick<Answers, Before>, Answer>,
    options: StepOptions<Input, Awaited<NoInfer<Answer>>> = {},
  ): Workflow<Input, Answers & Readonly<Record<Id, Awaited<Answer>>>> {
    const { undo, ...taskOptions } = options;
    requireTaskOptions(taskOptions);
    this.register(this.#functionOf(id), (input, context) =>
      handler(input as Input, answersIn(context.steps) as Pick<Answers, Before>, taskContextOf(context)),
    );
    if (undo !== undefined) {
      this.register(this.#undoOf(id), (input, context) => {
        const { [id]: own } = context.steps;
        const answer = own?.state === 'SUCCEEDED' && findNotKept(own.result) === undefined ? own.result : undefined;
        return undo(input as Input, answer as Awaited<NoInfer<Answer>> | undefined, taskContextOf(context));
      });
    }
    this.#steps.push({ id, after, options: taskOptions, canBeUndone: undo !== undefined });
    return this as unknown as Workflow<Input, Answers & Readonly<Record<Id, Awaited<Answer>>>>;
  }

  /**
   * Adds a step that runs once for each element of what the step `over` has answered, which are up to 1,000. Its answer is
   * the list of what the handler has answered, in the same order.
   */
  each<const Id extends string, const Over extends ListsIn<Answers>, Answer>(
    id: Id,
    over: Over,
    handler: (element: ElementOf<Answers[Over]>, input: Input, context: TaskContext) => Answer | Promise<Answer>,
    options: EachOptions = {},
  ): Workflow<Input, Answers & Readonly<Record<Id, Awaited<Answer>[]>>> {
    const { atOnce = DEFAULT_ELEMENTS_AT_ONCE, ...taskOptions } = options;
    requireTaskOptions(taskOptions);
    this.register(this.#functionOf(id), (input, context) => {
      const end = { state: 'SUCCEEDED', result: context.element ?? null, reason: '' } as const;
      const element = answersIn({ [over]: end })[over];
      return handler(element as ElementOf<Answers[Over]>, input as Input, taskContextOf(context));
    });
    this.#steps.push({
      id,
      after: [over],
      options: taskOptions,
      canBeUndone: false,
      forEach: { step: over, list: [], atOnce },
    });
    return this as unknown as Workflow<Input, Answers & Readonly<Record<Id, Awaited<Answer>[]>>>;
  }

  /** As `Task.submit`. The result of the run is what each step has answered. */
  async submit(input: Input, options: SubmitOptions = {}): Promise<Run<Answers>> {
    const { key = '', priority } = options;
    const schedule = scheduleOfSubmission(options, Date.now());
    const task = this.#definition(this.name, plainOf(input), schedule, priority, key);
    return this.runs.of(await submitTask(this.client, routedAs(task, options)));
  }

  /** As `Task.schedule`. */
  async schedule(id: string, when: ScheduleOptions, input: Input): Promise<void> {
    await submitTask(this.client, this.#definition(id, plainOf(input), cronOf(when)));
  }

  #functionOf(stepId: string): string {
    return `${this.name}+${stepId}`;
  }

  #undoOf(stepId: string): string {
    return `${this.#functionOf(stepId)}+undo`;
  }

  #definition(id: string, input: Plain, schedule: Schedule, priority?: number, key?: string): TaskDefinition {
    const steps = this.#steps.map(({ id: stepId, after, options, canBeUndone, forEach }): Step => {
      const name = this.#functionOf(stepId);
      const { retry, timeoutMs, leaseMs, simulate } = definitionOf(stepId, name, null, { kind: 'now' }, options);
      const executor = { kind: 'function', name, input } as const;
      const work = { retry, timeoutMs, leaseMs, simulate };
      const undo = { executor: { ...executor, name: this.#undoOf(stepId) }, ...work };
      const step = { id: stepId, after, when: 'succeeded', executor, ...work } as const;
      return { ...step, ...(canBeUndone ? { undo } : {}), ...(forEach === undefined ? {} : { forEach }) };
    });
    const { timeoutMs = DEFAULT_WORKFLOW_TIMEOUT_MS } = this;
    const own = { timeoutMs, retry: { maxAttempts: 1 }, ...(priority === undefined ? {} : { priority }) };
    return { ...definitionOf(id, '', null, schedule, own, key), executor: { kind: 'workflow', steps } };
  }
}

/** Throws where an answer was too long to be handed on: the handler expects another type. */
function answersIn(steps: Parameters<TaskFunction>[1]['steps']): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    Object.entries(steps).map(([id, { result }]) => {
      const notKept = findNotKept(result);
      if (notKept === undefined) return [id, result];
      throw new Error(`step ${id}: ${notKept}; answer where it is kept instead`);
    }),
  );
}

/** Why a result, or one of a list of them, is not there. */
function findNotKept(result: Plain): string | undefined {
  const results = Array.isArray(result) ? (result as readonly Plain[]) : [result];
  for (const one of results) {
    const notKept = typeof one === 'object' && one !== null && 'notKept' in one ? one.notKept : undefined;
    if (typeof notKept === 'string') return notKept;
  }
  return undefined;
}
