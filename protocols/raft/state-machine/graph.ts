import type { Plain } from '../../../runtime/schema/data.js';
import { setField } from '../../../runtime/schema/set-field.js';
import { decodePrimitive, emptyObjectOf, LOCKS, type Head, type Lock } from './contents.js';
import { nextSlice, startSlices, type Slice } from './slice-writer.js';

/**
 * A value as a flat table of its objects, so that shared objects, cycles and any depth survive. The first item is the
 * value itself, and each other item is `[kind, ...contents]`. In the contents, `[n]` refers to item n, and a primitive
 * that is not plain data is `[type, text]`. Items of the kinds in `LOCKS` come last, and refer to objects to lock.
 */
export type Graph = readonly Plain[];

/** Throws TypeError, with the path from `root`, if a part of the value would not come back as it is. */
export function toGraph(value: unknown, root: string): Graph {
  const { found, items, owners, locks } = nextSlice(startSlices(value, root), Infinity);
  const graph: Plain[] = [null, ...found];
  for (const [place, item] of items.entries()) graph[owners[place] ?? 0] = place === 0 ? (item[1] ?? null) : item;
  return graph.concat(locks);
}

/** Rebuilds a value. The result shares nothing with `graph`. */
export function fromGraph(graph: Graph): unknown {
  const items = graph as readonly Head[];
  const objects = items.map((item, number) => (number === 0 ? [] : emptyObjectOf(item[0], item[1])));
  for (const [number, item] of items.entries()) if (number > 0) fill(objects, number, item);
  return resolve(objects, graph[0]);
}

/** Adds a slice to the objects of the slices before it. After the last slice, the value is `valueOf(objects)`. */
export function readSlice(objects: object[], { found, items, owners, locks }: Slice): void {
  if (objects.length === 0) objects.push([]);
  for (const head of found)
    objects.push(typeof head === 'string' ? emptyObjectOf(head) : emptyObjectOf(head[0], head[1]));
  for (const [place, item] of items.entries()) fill(objects, owners[place] ?? 0, item);
  for (const lock of locks) fill(objects, 0, lock);
}

export function valueOf(objects: readonly object[]): unknown {
  return (objects[0] as readonly unknown[])[0];
}

function resolve(objects: readonly object[], reference: Plain | undefined): unknown {
  if (!Array.isArray(reference)) return reference;
  const [head, text] = reference as [number | string, string];
  return typeof head === 'number' ? objects[head] : decodePrimitive(head, text);
}

function fill(objects: readonly object[], number: number, item: Head): void {
  const [kind] = item;
  const object = objects[number] as object;
  const at = (place: number): unknown => resolve(objects, item[place]);
  if (kind === 'Sparse') (object as unknown[]).length = item[1] as number;
  if (kind === 'Array') for (let i = 1; i < item.length; i++) (object as unknown[]).push(at(i));
  else if (kind === 'Set') for (let i = 1; i < item.length; i++) (object as Set<unknown>).add(at(i));
  else if (kind === 'Map')
    for (let i = 1; i < item.length; i += 2) (object as Map<unknown, unknown>).set(at(i), at(i + 1));
  else if (kind === 'Object' || kind === 'Bare' || kind === 'Sparse')
    for (let i = kind === 'Sparse' ? 2 : 1; i < item.length; i += 2) setField(object, at(i) as string, at(i + 1));
  else if (Object.hasOwn(LOCKS, kind)) (LOCKS[kind as Lock] as (locked: unknown) => unknown)(at(1));
}
