// The body of every generated durable function. The run's input holds a *program*, which is a list of statements such
// as step, sleep and wait. `Interpreter` makes the matching call of the durable API for each statement.
//
// Each statement has a *path*, which is also the name of its step: `j3/2` is statement 2 of job `j3`, and `j3/2.1` is
// branch 1 of that statement. `compare` reports a wrong value immediately. `report` records an observation, which the
// properties check after the simulation.
import { AsyncLocalStorage } from 'node:async_hooks';
import {
  StepFailed,
  type DurableContext,
  type RunningStepContext,
  type Task,
  type UndoOptions,
} from '../../../../tasks/index.js';
import { MANY_ATTEMPTS, type Release, type Statement, type Work } from '../../application/application.js';
import { compare, report } from '../../application/observations.js';
import { describe, valueOf, type ValueSpec } from '../../application/values.js';
import { misuseDurableContext } from './invalid-calls.js';
import { inputOf, perform, readInput, type Input, type Owner } from './work.js';
import { detachedFrom, undoOf } from '../../application/path.js';

/** The payload of a signal. `value` is built from `spec`, so the receiver can check it. */
export interface Payload {
  readonly id: string;
  readonly spec: ValueSpec;
  readonly value: unknown;
}

type StatementOf<Kind> = Statement & { readonly kind: Kind };

/**
 * The options of a step that `lingers`, which hangs after it has had its effect. It times out and is not retried, so
 * the run must compensate a step that failed. The compensation gets the usual attempts and timeout.
 */
const ONE_SHORT_ATTEMPT = {
  retry: { maxAttempts: 1 },
  timeoutMs: 500,
  undoOptions: { retry: { maxAttempts: MANY_ATTEMPTS }, timeoutMs: 2_500 },
};
const HARMLESS = { undo: 'harmless' } as const;
/** Each step must see the async context of the code that called it. */
const tenant = new AsyncLocalStorage<string>();

/**
 * A fixed durable function that collects signals, like items in a shopping cart, until none has come for 500 ms. It
 * tests that `submitWithSignal` loses no signal, even one that arrives just as the run ends.
 */
export async function cart(_input: null, run: DurableContext): Promise<void> {
  const id = run.uuid();
  for (let count = 0; ; count++) {
    const path = `cart/${id}.${count}`;
    report({ type: 'wait-reached', path, ms: 500 });
    const signal = await run.waitFor<string>('add', { timeoutMs: 500 });
    if (signal === undefined) return;
    report({ type: 'signal-read', path, signal });
  }
}

/** Runs the statements of one durable run. `application/expected.ts` computes the result that it must have. */
export class Interpreter {
  /** The run's path and its parsed program. */
  readonly #owner: Owner;

  constructor(
    private readonly input: Input,
    private readonly run: DurableContext,
    private readonly release: Release,
    private readonly taskNamed: (name: string) => Task<Input, unknown>,
  ) {
    this.#owner = readInput(input, run.dueAt);
  }

  /**
   * Returns a description of the result of each statement. A `continue` statement calls `continueAsNew` with the
   * results so far as `earlier`, and the function then starts again after those statements.
   */
  async result(): Promise<readonly string[]> {
    const { generated, earlier = [], ...input } = this.input;
    const { path, program } = this.#owner;
    const results = [...earlier];
    this.run.allowUnread('unexpected');
    // `generated` has the random values that the task's schema added to the input. A replay must not draw them again.
    if (generated !== undefined) this.#reportValue(`${path}/input${earlier.length}`, generated, true);
    for (const statement of program.statements.slice(earlier.length)) {
      if (statement.kind === 'continue')
        return this.run.continueAsNew({ ...input, earlier: [...results, describe(undefined)] });
      results.push(describe(await this.#execute(statement, `${path}/${results.length}`)));
    }
    return results;
  }

  /** Returns the index of the winner. The steps and children are harmless, so a loser does not fail the run. */
  async #race(branches: readonly Statement[], path: string): Promise<unknown> {
    const slept = Symbol('slept');
    const entrants = branches.map((branch, index) => {
      const own = `${path}.${index}`;
      if (branch.kind === 'step') return this.#step(own, own, branch.work, undefined, HARMLESS);
      if (branch.kind === 'call')
        return this.run.call(own, this.taskNamed(branch.child.task), inputOf(branch.child, own), HARMLESS);
      return this.#execute(branch, own).then(() => slept);
    });
    const hasSlept = (await Promise.race(entrants)) === slept;
    // Every replay must see the same winner.
    return this.#reportValue(
      path,
      branches.findIndex(({ kind }) => (kind === 'sleep') === hasSlept),
    );
  }

  async #execute(statement: Statement, path: string): Promise<unknown> {
    const { run } = this;
    switch (statement.kind) {
      case 'step':
        return this.#step(path, path, statement.work, statement.undo);
      case 'patch': {
        // The patched release gives the step another name, as new code would.
        const isPatched = this.release === 'patched' && run.patched(path);
        return this.#step(isPatched ? `${path} new` : path, path, statement.work);
      }
      case 'call': {
        const { child, undo, isOrdered } = statement;
        // Ordered children share an order key, so they must run one after the other.
        const options = { ...this.#undo(path, undo), ...(isOrdered && { orderKey: this.#owner.path, priority: 3 }) };
        return run.call(path, this.taskNamed(child.task), inputOf(child, path), options);
      }
      case 'submit': {
        const { child } = statement;
        // The new run is independent of this one. The step's idempotency key stops a repeated step from submitting
        // twice.
        const submitted = await run.step(path, ({ idempotencyKey: key }) =>
          this.taskNamed(child.task).submit(inputOf(child, detachedFrom(path)), { key }),
        );
        return this.#reportValue(path, submitted.id);
      }
      case 'sleep':
        return this.#sleep(statement, path);
      case 'wait':
        return this.#wait(statement, path);
      case 'all':
        return Promise.all(statement.branches.map((branch, index) => this.#execute(branch, `${path}.${index}`)));
      case 'race':
        return this.#race(statement.branches, path);
      case 'try':
        return this.#try(statement, path);
      case 'loop':
        // These steps all have one name, and must still get their own results.
        return Promise.all(Array.from({ length: statement.count }, (_, index) => run.step('item', () => index)));
      case 'values': {
        // Each of these must be the same in every replay. `now()` is left out if it may differ after a retry.
        const values = [
          this.#isRetriedLater ? null : run.now(),
          run.random(),
          run.random(),
          run.uuid(),
          run.id,
          run.shouldContinueAsNew,
        ];
        compare(`whether ${path} drew the same number twice`, values[1] === values[2], false);
        // No release has this patch, so the call must not disturb a replay.
        run.deprecatePatch('removed');
        // The step stores the values, and a replay compares its own with the stored ones. They are reported inside the
        // step, because the journal is certain to have them only once a step has started.
        return compare(
          `the values of ${path} in a replay`,
          values,
          await run.step(path, () => {
            this.#reportValue(path, values);
            return values;
          }),
        );
      }
      case 'overdue':
        // The timeout has already passed, so the step must fail with a `TimeoutError`.
        return run.step(path, () => 'started', { timeoutMs: -1 });
      case 'misuse':
        return misuseDurableContext(run);
      case 'continue-oversized':
        // This input exceeds the size limit, so the call must be refused.
        return run.continueAsNew('x'.repeat(470_000));
      default:
        // A `throw` statement fails the run. `result` has already handled `continue`.
        throw new Error(`"${path}" gave up`);
    }
  }

  /**
   * Whether the user will repair and retry this run. A retry from the failed step runs some steps again, and
   * `run.now()` then returns their new times, so the checks on it do not apply.
   */
  get #isRetriedLater(): boolean {
    return this.#owner.program.repairs > 0;
  }

  /** Reports a value that must be the same in every replay. */
  #reportValue(path: string, value: unknown, isInput = false): void {
    report({ type: 'value-seen', path, value: describe(value), isInput });
  }

  /** Runs `work` as the step `name`, with `undo` as its compensation. */
  #step(name: string, path: string, work: Work, undo?: Work, more?: typeof HARMLESS): Promise<unknown> {
    const body = (context: RunningStepContext): Promise<unknown> => {
      compare(`the async context of ${path}`, tenant.getStore(), path);
      return perform(this.#owner, path, work, context, undo !== undefined);
    };
    const options = {
      ...this.#undo(path, undo, work),
      ...more,
      ...(work.behaviour === 'throws' && { retry: { maxAttempts: 2 } }),
      ...(work.behaviour === 'lingers' && ONE_SHORT_ATTEMPT),
    };
    return tenant.run(path, () => this.run.step(name, body, options));
  }

  /**
   * The options that give a step or a child the compensation `undo`. With `work`, it also checks the result that it
   * gets.
   */
  #undo(path: string, undo: Work | undefined, work?: Work): UndoOptions<unknown> {
    if (undo === undefined) return {};
    return {
      undo: (result, context) => {
        if (result !== undefined && work !== undefined)
          compare(`the result that the undo of ${path} gets`, result, valueOf(work.result, path));
        return perform(this.#owner, undoOf(path), undo, context);
      },
    };
  }

  async #sleep({ ms, isAbsolute }: StatementOf<'sleep'>, path: string): Promise<void> {
    const until = new Date(this.run.now().getTime() + ms);
    report({ type: 'wait-reached', path, ms });
    await this.run.sleep(path, isAbsolute ? { until } : { ms });
    // A property checks the length of a relative sleep. A sleep until a date is checked here.
    if (!isAbsolute) report({ type: 'wait-elapsed', path, ms });
    else if (!this.#isRetriedLater)
      // Clocks are rounded, so 5 ms early is allowed.
      compare(`whether ${path} slept until its date`, Date.now() + 5 >= until.getTime(), true);
  }

  async #wait({ signal, timeoutMs }: StatementOf<'wait'>, path: string): Promise<void> {
    const ms = timeoutMs ?? Number.MAX_SAFE_INTEGER;
    report({ type: 'wait-reached', path, ms });
    const payload = await this.run.waitFor<Payload>(signal, timeoutMs === undefined ? {} : { timeoutMs });
    this.#reportValue(path, payload?.id);
    if (payload === undefined) return report({ type: 'wait-elapsed', path, ms, signal });
    compare(`the payload of ${payload.id}`, payload.value, valueOf(payload.spec, payload.id));
    report({ type: 'signal-read', path, signal: payload.id });
  }

  /** Returns the body's result, or a description of its failure that the model can predict. */
  async #try({ body, isLate }: StatementOf<'try'>, path: string): Promise<unknown> {
    const running = this.#execute(body, path);
    // The body may fail during this sleep, while nothing awaits it. That must not fail the run.
    if (isLate) await this.run.sleep(`${path} first`, { ms: 400 });
    try {
      return await running;
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error;
      // A step that always throws can end with its own error, or with a timeout if a fault hits its last attempt. The
      // model cannot know which, so both get one description.
      if (body.kind === 'step' && body.work.behaviour === 'throws') return 'exhausted';
      // The error of work that `rejects` has a `path` field, which must survive being stored.
      return 'path' in error ? `${error.name} ${String(error.path)}` : error.name;
    }
  }
}
