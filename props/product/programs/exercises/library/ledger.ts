// Records the calls that steps make, so that an exercise can state them as one string:
//   a     a call of `a`. If it is repeated with the same idempotency key, it is `a` again.
//   a2    a call of `a` with a second idempotency key, and so on
//   -a    the compensation of `a`
//   -a?   the same, but it got no result, because the outcome of `a` is unknown
// For example, `a b -a` means that `a` ran, `b` ran and failed, and `a` was compensated.
import { PermanentFailure, type RetryRunOptions, type Run } from '../../../../../tasks/index.js';
import { valueOf } from '../../../application/values.js';
import { expect, outcomeOf } from '../expect.js';

export interface Keyed {
  readonly idempotencyKey: string;
}

/** A value with dates, maps and other types that JSON would lose. It differs for each owner. */
export function typed(owner: string | number): unknown {
  return valueOf({ kind: 'typed', size: 2 }, String(owner));
}

/** Waits for a run, and returns its final state. */
export function endOf(run: Run<unknown>): Promise<string> {
  return outcomeOf(run.result().then(() => 'SUCCEEDED'));
}

/** One round of a case: the first run, or a retry of the previous round's run from its failed step. */
export interface Round {
  /** The calls that fail. */
  readonly broken?: readonly string[];
  /** The expected calls, as `Ledger` prints them. */
  readonly calls: string;
  /**
   * Default: `FAILED` if a call is broken, and otherwise `SUCCEEDED`. `refused` means that the retry is rejected.
   */
  readonly end?: 'FAILED' | 'refused';
  /** Retries without `fromFailedStep`. */
  readonly isPlainRetry?: true;
  /** Further options of the retry. */
  readonly options?: RetryRunOptions;
}

/** A fake service that steps call. It records the calls, and fails those that are listed in `broken`. */
export class Ledger {
  /** The number of the current round. `play` counts from 1. */
  round = 0;
  broken: readonly string[] = [];
  readonly #calls: string[] = [];
  readonly #namesByKey = new Map<string, string>();
  readonly #constants = new Map<string, unknown>();

  constructor(readonly name: string) {}

  /**
   * Records a call, and checks that no other name has used its idempotency key. Returns `typed(name)` unless the call
   * is broken.
   */
  call(name: string, { idempotencyKey }: Keyed): unknown {
    expect(`${this.name}: the owner of ${idempotencyKey}`, this.#namesByKey.get(idempotencyKey) ?? name, name);
    this.#namesByKey.set(idempotencyKey, name);
    const keys = [...this.#namesByKey].filter(([, owner]) => owner === name);
    const number = keys.findIndex(([key]) => key === idempotencyKey) + 1;
    this.#calls.push(number === 1 ? name : `${name}${number}`);
    if (this.broken.includes(name)) throw new PermanentFailure(`${name} is broken`);
    return typed(name);
  }

  /** Records the compensation of `name`, and checks the result that it was given. */
  undo(name: string, result: unknown, context: Keyed): void {
    if (result !== undefined) this.expectResult(name, result);
    this.call(result === undefined ? `-${name}?` : `-${name}`, context);
  }

  expectResult(name: string, result: unknown): void {
    expect(`${this.name}: the result of ${name}`, result, typed(name));
  }

  /** Checks that a subject has the same value each time. */
  expectConstant(subject: string, value: unknown): void {
    if (this.#constants.has(subject)) expect(`${this.name}: ${subject}`, value, this.#constants.get(subject));
    else this.#constants.set(subject, value);
  }

  /** Checks the calls since the last check. */
  expectCalls(calls: string): void {
    expect(`${this.name}: the calls of round ${this.round}`, this.#calls.splice(0).join(' '), calls);
  }

  /** Submits a run for the first round, retries it for each later one, and checks each round's calls and end. */
  async play(submit: () => Promise<Run<unknown>>, rounds: readonly Round[]): Promise<void> {
    let run: Run<unknown> | undefined;
    for (const { broken = [], calls, end = broken.length > 0 ? 'FAILED' : 'SUCCEEDED', ...how } of rounds) {
      this.round++;
      const subject = `${this.name}: the end of round ${this.round}`;
      this.broken = broken;
      const starting = run?.retry({ fromFailedStep: !how.isPlainRetry, ...how.options }) ?? submit();
      if (end === 'refused') expect(subject, await outcomeOf(starting.then(endOf)), 'TaskRejected');
      else {
        run = await starting;
        expect(subject, await endOf(run), end);
      }
      this.expectCalls(calls);
    }
  }
}
