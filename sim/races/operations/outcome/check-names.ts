// A check of concurrent operations is named after them, as in `pay + refund`. Their order in the name means nothing.
import { uniqueBy } from '../../../../runtime/collections/lists.js';

const PLUS = ' + ';

/** The different orders of some operations. */
export function permutationsOf(names: readonly string[]): readonly (readonly string[])[] {
  if (names.length <= 1) return [names];
  const all = names.flatMap((name, index) => permutationsOf(names.toSpliced(index, 1)).map((rest) => [name, ...rest]));
  return uniqueBy(all, (order) => JSON.stringify(order));
}

/** Each choice of three items, which may repeat, in the order of the list. */
export function triplesOf<Item>(items: readonly Item[]): readonly (readonly [Item, Item, Item])[] {
  return items.flatMap((a, first) =>
    items.slice(first).flatMap((b, offset) => items.slice(first + offset).map((c) => [a, b, c] as const)),
  );
}

export function operationsIn(name: string): readonly string[] {
  return name.split(PLUS);
}

export function isTriple(name: string): boolean {
  return operationsIn(name).length === 3;
}

/** All ways to write a check's name. */
export function spellingsOf(name: string): readonly string[] {
  const operations = operationsIn(name);
  return operations.length > 3 ? [name] : permutationsOf(operations).map((order) => order.join(PLUS));
}

/** The names of the pairs within a triple, in all spellings. Any other check has none. */
export function pairsWithin(name: string): readonly string[] {
  return isTriple(name) ? permutationsOf(operationsIn(name)).map((order) => order.slice(0, 2).join(PLUS)) : [];
}
