import { PermanentFailure, type Run } from '../../../../../tasks/index.js';
import { valueOf } from '../../../application/values.js';
import { expect, expectMention, outcomeOf } from '../expect.js';

export interface Keyed {
  readonly idempotencyKey: string;
}

/** A value that needs every kind of type information. */
export function typed(owner: string | number): unknown {
  return valueOf({ kind: 'typed', size: 2 }, String(owner));
}

export function endOf(run: Run<unknown>): Promise<string> {
  return outcomeOf(run.result().then(() => 'SUCCEEDED'));
}

/** A run, or its retry from the failed step. */
export interface Round {
  /** The calls that fail. */
  readonly broken?: readonly string[];
  /** The expected calls, as `Ledger` prints them. */
  readonly calls: string;
  /** By default, a run fails if a call is broken. */
  readonly end?: 'FAILED' | 'stopped' | 'refused';
  readonly isPlainRetry?: true;
}

/**
 * Stands for a service that steps call. It prints a call of `a` as `a`, or as `a2` if it has a second idempotency key.
 * The compensation is `-a`, or `-a?` if it gets no result.
 */
export class Ledger {
  round = 0;
  broken: readonly string[] = [];
  readonly #calls: string[] = [];
  readonly #namesByKey = new Map<string, string>();
  readonly #constants = new Map<string, unknown>();

  constructor(readonly name: string) {}

  call(name: string, { idempotencyKey }: Keyed): unknown {
    expect(`${this.name}: the owner of ${idempotencyKey}`, this.#namesByKey.get(idempotencyKey) ?? name, name);
    const keys = [...this.#namesByKey.set(idempotencyKey, name)].filter(([, owner]) => owner === name);
    const number = keys.findIndex(([key]) => key === idempotencyKey) + 1;
    this.#calls.push(number === 1 ? name : `${name}${number}`);
    if (this.broken.includes(name)) throw new PermanentFailure(`${name} is broken`);
    return typed(name);
  }

  undo(name: string, result: unknown, context: Keyed): void {
    if (result !== undefined) this.expectResult(name, result);
    this.call(result === undefined ? `-${name}?` : `-${name}`, context);
  }

  expectResult(name: string, result: unknown): void {
    expect(`${this.name}: the result of ${name}`, result, typed(name));
  }

  expectConstant(subject: string, value: unknown): void {
    if (this.#constants.has(subject)) expect(`${this.name}: ${subject}`, value, this.#constants.get(subject));
    else this.#constants.set(subject, value);
  }

  /** Checks the calls since the last check. */
  expectCalls(calls: string): void {
    expect(`${this.name}: the calls of round ${this.round}`, this.#calls.splice(0).join(' '), calls);
  }

  async play(submit: () => Promise<Run<unknown>>, rounds: readonly Round[]): Promise<void> {
    let run: Run<unknown> | undefined;
    for (const { broken = [], calls, end = broken.length > 0 ? 'FAILED' : 'SUCCEEDED', isPlainRetry } of rounds) {
      const subject = `${this.name}: the end of round ${++this.round}`;
      this.broken = broken;
      const starting = run?.retry({ fromFailedStep: !isPlainRetry }) ?? submit();
      if (end === 'refused') expect(subject, await outcomeOf(starting.then(endOf)), 'TaskRejected');
      else {
        run = await starting;
        if (end === 'stopped') expectMention(subject, await run.result().then(String, String), 'the retry stopped');
        else expect(subject, await endOf(run), end);
      }
      this.expectCalls(calls);
    }
  }
}
