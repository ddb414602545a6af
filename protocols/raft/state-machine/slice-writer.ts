import { className, type Plain } from '../../../runtime/schema/data.js';
import { describePath } from '../../../runtime/schema/state-image.js';
import { contentsOf, encodePrimitive, kindOf, ownKeysOf, type Contents, type Head } from './contents.js';

/**
 * A part of a value that can be encoded and decoded in about a millisecond. Objects are numbered in the order in which
 * they are found, breadth first. Object 0 is an array that holds the value. `[n]` refers to object n.
 */
export type Slice = {
  /** The objects that this slice found: the kind of each, or the whole head of a Date or typed array. */
  readonly found: (string | Head)[];
  /** Entries to add, each list as `[...head, ...entries]`. A large object continues in the next slice. */
  readonly items: Head[];
  /** The number of the object to which each item belongs. */
  readonly owners: number[];
  /** The objects to lock after that, each as `[lock, [n]]`. */
  readonly locks: Head[];
};

/** The progress of reading a value in slices. It shows the value as it was at the start, if `preserve` precedes each change. */
export interface SliceWriter {
  /** The value's name in errors. */
  readonly root: string;
  readonly objects: object[];
  readonly numbers: Map<object, number>;
  /** For each object, the number of the object in which it was found, and its key there. */
  readonly parents: number[];
  readonly keys: unknown[];
  /** The typed arrays of each memory block. */
  readonly views: Map<ArrayBufferLike, ArrayBufferView[]>;
  /** The original contents of objects that changed before they were read. */
  readonly preserved: Map<object, Contents>;
  /** The object that is being written, its contents once they have been read, and how many entries are written. */
  current: number;
  contents: Contents | undefined;
  position: number;
  /** How much more the current slice can take. */
  room: number;
}

/** An object or a value counts as 1, and so does each `BYTES_PER_VALUE` of a string or typed array. */
const SLICE_VALUES = 4096;
const BYTES_PER_VALUE = 32;

export function startSlices(value: unknown, root: string): SliceWriter {
  return {
    root,
    objects: [[value]],
    numbers: new Map(),
    parents: [0],
    keys: [undefined],
    views: new Map(),
    preserved: new Map(),
    current: 0,
    contents: undefined,
    position: 0,
    room: 0,
  };
}

export function isComplete({ current, objects }: SliceWriter): boolean {
  return current === objects.length;
}

/** Call this before changing an object. It copies the object at most once, and only if a writer still needs it. */
export function preserve(writers: readonly (SliceWriter | undefined)[], object: object): void {
  let contents: Contents | undefined;
  for (const writer of writers) {
    if (writer === undefined || writer.preserved.has(object)) continue;
    const number = writer.numbers.get(object) ?? Infinity;
    const isRead = number < writer.current || (number === writer.current && writer.contents !== undefined);
    const kind = isRead ? undefined : kindOf(object);
    if (kind !== undefined) writer.preserved.set(object, (contents ??= contentsOf(object, kind)));
  }
}

/** Throws TypeError, with the path from `root`, if a part of the value would not come back as it is. */
export function nextSlice(writer: SliceWriter, room = SLICE_VALUES): Slice {
  const slice: Slice = { found: [], items: [], owners: [], locks: [] };
  writer.room = room;
  for (; writer.room > 0; writer.room--) {
    const object = writer.objects[writer.current];
    if (object === undefined) break;
    if (writer.contents === undefined) {
      const kind = storableKindOf(writer, writer.current, object);
      if (!isLeaf(object, kind)) writer.contents = read(writer, writer.current, object, kind);
    }
    if (writer.contents === undefined) writer.current++;
    else continueObject(writer, slice, object, writer.contents);
  }
  if (isComplete(writer)) refuseOverlaps(writer);
  return slice;
}

/** A Date or typed array is written where it is found, because a reader cannot create it empty. */
function isLeaf(object: object, kind: string): boolean {
  return kind === 'Date' || ArrayBuffer.isView(object);
}

function continueObject(writer: SliceWriter, slice: Slice, object: object, contents: Contents): void {
  const { head, keys, values, lock } = contents;
  const hasFields = keys !== undefined && head[0] !== 'Map';
  const item: [string, ...Plain[]] = [...head];
  for (; writer.position < values.length && writer.room > 0; writer.position++) {
    const value = values[writer.position];
    let key = head[0] === 'Set' ? value : writer.position;
    if (keys !== undefined) {
      key = keys[writer.position];
      if (hasFields) checkField(writer, object, key as PropertyKey);
      item.push(refer(writer, slice, key, key));
    }
    item.push(refer(writer, slice, key, value));
  }
  slice.items.push(item);
  slice.owners.push(writer.current);
  if (writer.position < values.length) return;
  if (lock !== undefined) slice.locks.push([lock, [writer.current]]);
  writer.current++;
  writer.contents = undefined;
  writer.position = 0;
}

function read(writer: SliceWriter, number: number, object: object, kind: string): Contents {
  const field = kind === 'Map' || kind === 'Set' || kind === 'Date' ? ownKeysOf(object)[0] : undefined;
  if (field !== undefined) refuse(writer, number, `a field of a ${kind}`, [field]);
  return writer.preserved.get(object) ?? contentsOf(object, kind);
}

/** The kind that the object had at the start. */
function storableKindOf(writer: SliceWriter, number: number, object: object): string {
  const kind = writer.preserved.get(object)?.head[0] ?? kindOf(object);
  if (kind === undefined) refuse(writer, number, className((Object.getPrototypeOf(object) as object) ?? {}), []);
  return kind === 'Sparse' ? 'Array' : kind;
}

function refer(writer: SliceWriter, slice: Slice, key: unknown, value: unknown): Plain {
  writer.room -= typeof value === 'string' ? 1 + Math.floor(value.length / BYTES_PER_VALUE) : 1;
  if (typeof value === 'function' || typeof value === 'symbol')
    refuse(writer, writer.current, `a ${typeof value}`, [key]);
  if (typeof value !== 'object' || value === null) return encodePrimitive(value);
  return [writer.numbers.get(value) ?? addObject(writer, slice, key, value)];
}

function addObject(writer: SliceWriter, slice: Slice, key: unknown, object: object): number {
  const number = writer.objects.push(object) - 1;
  writer.numbers.set(object, number);
  writer.parents.push(writer.current);
  writer.keys.push(key);
  const kind = storableKindOf(writer, number, object);
  if (!isLeaf(object, kind)) {
    slice.found.push(kind);
    return number;
  }
  const { head, lock } = read(writer, number, object, kind);
  slice.found.push(head);
  if (lock !== undefined) slice.locks.push([lock, [number]]);
  if (ArrayBuffer.isView(object)) {
    const views = writer.views.get(object.buffer) ?? [];
    views.push(object);
    writer.views.set(object.buffer, views);
    writer.room -= Math.floor(object.byteLength / BYTES_PER_VALUE);
  }
  return number;
}

function checkField(writer: SliceWriter, object: object, name: PropertyKey): void {
  const field = Object.getOwnPropertyDescriptor(object, name);
  if (field === undefined) return;
  if (!('value' in field)) refuse(writer, writer.current, 'a getter or setter', [name]);
  const isOpen = field.writable === true && field.configurable === true;
  if (field.enumerable !== true || (!isOpen && Object.isExtensible(object)))
    refuse(writer, writer.current, 'a hidden or read-only field', [name]);
}

/** Typed arrays come back with their own memory, so a write to one would no longer change the other. */
function refuseOverlaps(writer: SliceWriter): void {
  const endOf = (view: ArrayBufferView | undefined): number => (view ? view.byteOffset + view.byteLength : 0);
  for (const views of writer.views.values()) {
    if (views.length === 1) continue;
    const sorted = views.filter(({ byteLength }) => byteLength > 0).sort((a, b) => a.byteOffset - b.byteOffset);
    const overlapping = sorted.find((view, place) => view.byteOffset < endOf(sorted[place - 1]));
    if (overlapping !== undefined)
      refuse(writer, writer.numbers.get(overlapping) ?? 0, 'a typed array that overlaps another', []);
  }
}

function refuse({ root, parents, keys }: SliceWriter, number: number, what: string, last: readonly unknown[]): never {
  const path = number === 0 ? [] : [...last];
  for (let at = number; (parents[at] ?? 0) > 0; at = parents[at] ?? 0) path.push(keys[at]);
  const remedy = 'use primitives, plain objects, arrays, Maps, Sets, Dates and typed arrays';
  throw new TypeError(`${describePath(root, path.reverse())}: ${what} cannot be stored; ${remedy}`);
}
