import type { Plain } from '../../../runtime/schema/data.js';
import { comparePlain } from '../../../runtime/schema/plain-value.js';
import type { Graph } from './graph.js';

/** Rewrites a graph so that it does not depend on the order of its objects' fields, or on which objects are locked. */
export function canonicalGraph(graph: Graph): Graph {
  const places = new Map<number, number>();
  const renumber = (content: Plain): Plain => {
    const index: unknown = Array.isArray(content) ? content[0] : undefined;
    if (typeof index !== 'number') return content;
    if (!places.has(index)) places.set(index, places.size + 1);
    return [places.get(index) ?? 0];
  };
  const items = [renumber(graph[0] ?? null)];
  // The loop also visits the items that it adds to the Map.
  for (const index of places.keys()) items.push(withSortedFields(graph[index]).map(renumber));
  return items;
}

function withSortedFields(item: Plain | undefined): readonly Plain[] {
  if (!Array.isArray(item)) return [];
  const [kind, ...contents] = item as readonly Plain[];
  if (kind !== 'Object' && kind !== 'Bare') return item as readonly Plain[];
  const fields = contents.flatMap((name, at) => (at % 2 === 0 ? [[name, contents[at + 1] ?? null] as const] : []));
  return [kind, ...fields.sort(([left], [right]) => comparePlain(left, right)).flat(1)];
}
