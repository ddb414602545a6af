// Chooses the checks that one search runs, so that a hunt can share them among shards and threads, or repeat one.
import { EFFECT_KINDS } from './checks.js';
import { operationsIn, spellingsOf, triplesOf } from './outcome/check-names.js';

export interface Selection {
  /** The name of a finding, such as `pay + refund` or `pay interrupted`. An operation's name selects all of its checks. */
  readonly only?: string | undefined;
  /** Each takes every `of`th of the remaining checks, starting with the `index`th. */
  readonly shares?: readonly { readonly index: number; readonly of: number }[];
}

export function select(checks: readonly string[], { only, shares = [] }: Selection): readonly string[] {
  const named = only === undefined ? checks : checks.filter(isNamed(only));
  return shares.reduce((left, { index, of }) => left.filter((_, at) => at % of === index - 1), named);
}

function isNamed(name: string): (check: string) => boolean {
  const names = new Set([...spellingsOf(name), ...EFFECT_KINDS.map((kind) => `${name} ${kind}`)]);
  return (check) => names.has(check) || operationsIn(check).includes(name);
}

/** The names that the checks of these operations can have. */
export function possibleChecks(operations: readonly string[]): readonly string[] {
  const usual = operations.flatMap((a, index) => [
    ...operations.slice(index).map((b) => `${a} + ${b}`),
    ...EFFECT_KINDS.map((kind) => `${a} ${kind}`),
  ]);
  return [...usual, ...triplesOf(operations).map((triple) => triple.join(' + '))];
}
