import { findSubjects, stemsOf, type Subjects } from '../../properties/subjects.js';

/**
 * Scores how well a state path and its values match the ids, numbers, nodes and words of a violation. 0 means no match.
 */
export function relevanceOf({ named, nodes, stems = [] }: Subjects, path: string, values: readonly unknown[]): number {
  const parts = path.split('.');
  const name = parts.at(-1)!;
  const subjects = findSubjects([path, { [name]: values }], named).size;
  const isOfNode = parts.some((part) => nodes.has(part));
  const words = stemsOf(path).filter((stem) => stems.includes(stem)).length;
  return 2 * Math.min(2, subjects) + (isOfNode ? 1 : 0) + Math.min(2, words);
}

/** The `count` highest-scoring items, in their original order. Each additional item of the same kind scores less. */
export function topItems<T>(
  items: readonly T[],
  count: number,
  worthOf: (item: T) => number,
  kindOf: (item: T) => string,
): readonly T[] {
  const byWorth = (a: { worth: number }, b: { worth: number }): number => b.worth - a.worth;
  const ranked = items.map((item, place) => ({ item, place, worth: worthOf(item) })).sort(byWorth);
  const seen = new Map<string, number>();
  for (const one of ranked) {
    const earlier = seen.get(kindOf(one.item)) ?? 0;
    seen.set(kindOf(one.item), earlier + 1);
    one.worth -= earlier;
  }
  const chosen = ranked.sort(byWorth).slice(0, count);
  return chosen.sort((a, b) => a.place - b.place).map(({ item }) => item);
}

/**
 * Maps state paths that belong to the same list or table to one string, by dropping numeric indexes and ids. For
 * example, `log.entries.7.term` and `log.entries.8.term` both become `log.entries`.
 */
export function kindOfPlace({ path }: { readonly path: string }): string {
  return path.replace(/\.\d+(\..*)?$/, '').replace(/\d+/g, '0');
}
