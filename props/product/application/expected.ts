// Computes what a program does without faults. It mirrors `work.ts`, `durable.ts` and `workflow.ts` of
// `programs/host/`, which run the program, and shares no code with the scheduler.
import { itemAt } from '../../required.js';
import {
  taskOf,
  type Application,
  type Job,
  type Program,
  type Statement,
  type TaskSpec,
  type Work,
  type WorkflowStep,
} from './application.js';
import { describe, isStorable, NOT_KEPT, valueOf } from './values.js';
import { detachedFrom } from './path.js';

/** The result of every workflow's first step. `each` steps iterate over it, and `planned` steps run it as a plan. */
export const LIST = ['a', 'b'].map((id) => ({ id, use: 'inner' as const, element: id }));

export interface Expected {
  /** The description of the result. Undefined if the run fails. */
  readonly result: string | undefined;
  /** The paths of the work that has had its effect when the run succeeds. */
  readonly effects: readonly string[];
}

/** The model's value for a result that cannot be stored. `describe` prints it as `NOT_KEPT`. */
const PLACEHOLDER = { notKept: '' };

/** A failure in the model. Its `message` is the result of a `try` statement that catches it. */
class Failure extends Error {}

/** Interprets a job's program as the run `path`. With `isRepaired`, its `broken` work succeeds. */
export function expectedOf(
  application: Application,
  { program, story }: Job,
  path: string,
  isRepaired: boolean,
): Expected {
  const model = new Model(application, isRepaired);
  try {
    const result =
      story.kind === 'shards'
        ? Array.from({ length: story.count }, (_, index) => model.run(program, `${path}/${index}`))
        : model.run(program, path);
    return { result: describe(result), effects: model.effects };
  } catch (error) {
    if (error instanceof Failure) return { result: undefined, effects: [] };
    throw error;
  }
}

class Model {
  readonly effects: string[] = [];

  constructor(
    private readonly application: Application,
    private readonly isRepaired: boolean,
  ) {}

  run(program: Program, path: string): unknown {
    const task = taskOf(this.application, program);
    if (task.kind === 'workflow') return this.#workflow(task, program, path);
    if (task.kind === 'durable')
      return program.statements.map((statement, index) => describe(this.#statement(statement, `${path}/${index}`)));
    const work = itemAt(program.work, 0);
    const needsRetry = ['flaky', 'postpones', 'hangs'].includes(work.behaviour);
    if (needsRetry && task.options.retry?.maxAttempts === 1) throw new Failure();
    return this.#work(work, path);
  }

  #work({ behaviour, result }: Work, path: string): unknown {
    // Both fail in every attempt: `throws` with an error, and `lingers` with a timeout.
    if (behaviour === 'throws' || behaviour === 'lingers') throw new Failure('exhausted');
    if (behaviour === 'rejects' || (behaviour === 'broken' && !this.isRepaired)) throw new Failure(`Rejection ${path}`);
    this.effects.push(path);
    return isStorable(result) ? valueOf(result, path) : PLACEHOLDER;
  }

  #statement(statement: Statement, path: string): unknown {
    switch (statement.kind) {
      case 'step':
      case 'patch':
        return requireKept(this.#work(statement.work, path));
      case 'call':
        return requireKept(this.#child(statement.child, path));
      case 'submit':
        this.run(statement.child, detachedFrom(path));
        return undefined;
      case 'all':
        return statement.branches.map((branch, index) => this.#statement(branch, `${path}.${index}`));
      case 'try':
        return this.#try(statement.body, path);
      case 'loop':
        return Array.from({ length: statement.count }, (_, index) => index);
      case 'overdue':
        throw new Failure('TimeoutError');
      case 'throw':
      case 'continue-oversized':
        throw new Failure();
      default:
        return undefined;
    }
  }

  /** Whatever makes a child fail, its parent sees `TaskFailed`. */
  #child(program: Program, path: string): unknown {
    try {
      return this.run(program, path);
    } catch (error) {
      throw error instanceof Failure ? new Failure('TaskFailed') : error;
    }
  }

  /**
   * Returns the body's result, or the message of its failure. A failed body may or may not have had its effects, so
   * they are not expected.
   */
  #try(body: Statement, path: string): unknown {
    const { length } = this.effects;
    try {
      return this.#statement(body, path);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      this.effects.length = length;
      return error.message;
    }
  }

  #workflow({ steps = [] }: TaskSpec, { work }: Program, path: string): unknown {
    const results: Record<string, unknown> = { list: LIST };
    steps.forEach((step, index) => {
      const perform = (suffix = ''): unknown => this.#work(itemAt(work, index), `${path}/${step.id}${suffix}`);
      results[step.id] = resultOfStep(step, results[step.after], perform);
    });
    return results;
  }
}

/**
 * Returns what `addStep` in `programs/host/workflow.ts` makes a step of this kind return. `before` is the result of the
 * step that it follows, and `perform` does its work. Only a skipped step has the result null.
 */
function resultOfStep({ kind }: WorkflowStep, before: unknown, perform: (suffix?: string) => unknown): unknown {
  if (kind === 'always') return [perform(), before === null ? 'SKIPPED' : 'SUCCEEDED'];
  // No step has failed here, so `on-failure` is skipped. A skip spreads to later steps, except to a join.
  if (kind === 'skipped' || kind === 'on-failure' || (before === null && kind !== 'join')) return null;
  if (kind === 'each' || kind === 'sharded') return LIST.map(({ id }) => perform(`.${id}`));
  // A nested workflow returns its results by step. Its only step is called `inner`, or `echo` if it returns its input.
  if (kind === 'nested') return { inner: perform() };
  if (kind === 'each-nested') return LIST.map((echo) => ({ echo }));
  if (kind === 'planned') return Object.fromEntries(LIST.map(({ id }) => [id, { echo: id }]));
  return [perform(), describe(before)];
}

/** A step or child whose result cannot be stored throws a `TypeError` in the durable function. */
function requireKept(value: unknown): unknown {
  if (describe(value) === NOT_KEPT) throw new Failure('TypeError');
  return value;
}
