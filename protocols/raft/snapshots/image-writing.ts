import { assert } from '../../../runtime/assert.js';
import type { Plain, PlainObject } from '../../../runtime/data.js';
import { listHead, objectHead } from '../../../runtime/message-pack-heads.js';
import { RecordCodec } from '../../../runtime/storage/record-codec.js';
import type { AnyStateMachine, ImageInParts } from '../machine.js';

/** What is still to be encoded, in order. `read`: items that the machine gives when they are due. */
type ImagePart =
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  | { readonly kind: 'value'; readonly value: Plain }
  | { readonly kind: 'items'; readonly items: readonly Plain[]; next: number }
  | { readonly kind: 'read'; left: number };

/**
 * An image on its way to bytes, as plain data: part by part, with other turns in between. What comes out is byte for byte what `RecordCodec`
 * makes of the whole.
 */
export interface ImageWriting {
  /** The next one last. */
  readonly parts: ImagePart[];
  /** Those of each step. They may be bytes that the machine holds anyway, so they are not copied yet. */
  readonly pieces: (readonly Uint8Array[])[];
  /** Bytes of all pieces. */
  size: number;
}

/** Fields of the image, and of its fields, whose values are taken apart: deeper down all is small, or in a long list. */
const DEPTH_MAX = 4;

/** A shorter list is encoded at once. */
const LONG_LIST_MIN = 16;

/** Begins an image of `machine`, whose `list` the machine gives item by item, and of `others`, in which nothing changes any more. */
export function beginImage(
  machine: PlainObject,
  list: { readonly name: string; readonly length: number },
  others: PlainObject,
): ImageWriting {
  const parts: ImagePart[] = [];
  addObjectHead(parts, { machine, ...others });
  parts.push({ kind: 'value', value: 'machine' });
  addMachine(parts, machine, list);
  for (const [name, value] of Object.entries(others)) {
    parts.push({ kind: 'value', value: name });
    addParts(parts, value, DEPTH_MAX);
  }
  return { parts: parts.reverse(), pieces: [], size: 0 };
}

function addMachine(
  parts: ImagePart[],
  machine: PlainObject,
  list: { readonly name: string; readonly length: number },
): void {
  addObjectHead(parts, machine);
  for (const [name, value] of Object.entries(machine)) {
    parts.push({ kind: 'value', value: name });
    if (name !== list.name) addParts(parts, value, DEPTH_MAX - 1);
    else parts.push({ kind: 'bytes', bytes: listHead(list.length) }, { kind: 'read', left: list.length });
  }
}

function addParts(parts: ImagePart[], value: Plain, depthLeft: number): void {
  const isComposite = typeof value === 'object' && value !== null && !(value instanceof Uint8Array);
  if (!isComposite || depthLeft === 0) {
    parts.push({ kind: 'value', value });
  } else if (Array.isArray(value)) {
    const items = value as readonly Plain[];
    if (items.length < LONG_LIST_MIN) parts.push({ kind: 'value', value });
    else parts.push({ kind: 'bytes', bytes: listHead(items.length) }, { kind: 'items', items, next: 0 });
  } else {
    addObjectHead(parts, value as PlainObject);
    for (const [name, field] of Object.entries(value)) {
      parts.push({ kind: 'value', value: name });
      addParts(parts, field as Plain, depthLeft - 1);
    }
  }
}

function addObjectHead(parts: ImagePart[], object: PlainObject): void {
  parts.push({ kind: 'bytes', bytes: objectHead(Object.keys(object).length) });
}

/** Items that are encoded together at most; more where they are small, so that a step does not go far beyond its bytes. */
const ITEMS_MAX = 64;

/** Encodes about `stepBytes` more, or less where the time is over before. Answers whether all is done. */
export function continueImage(
  writing: ImageWriting,
  machine: AnyStateMachine,
  state: unknown,
  stepBytes: number,
  isTimeOver: () => boolean = () => false,
): boolean {
  const codec = new RecordCodec();
  const encoded: Uint8Array[] = [];
  let bytes = 0;
  let most = 1;
  while (bytes === 0 || (bytes < stepBytes && !isTimeOver())) {
    const part = writing.parts.at(-1);
    if (part === undefined) break;
    const next = encodeNext(codec, part, machine, state, most);
    if (next.isWhole) writing.parts.pop();
    encoded.push(next.bytes);
    bytes += next.bytes.length;
    // The items of one list say nothing of those of the next.
    const fitting = next.isWhole ? 1 : Math.floor(((stepBytes - bytes) * next.items) / next.bytes.length);
    most = Math.max(1, Math.min(fitting, 2 * most, ITEMS_MAX));
  }
  writing.pieces.push(encoded);
  writing.size += bytes;
  return writing.parts.length === 0;
}

function encodeNext(
  codec: RecordCodec,
  part: ImagePart,
  machine: AnyStateMachine,
  state: unknown,
  most: number,
): { readonly bytes: Uint8Array; readonly items: number; readonly isWhole: boolean } {
  switch (part.kind) {
    case 'bytes':
      return { bytes: part.bytes, items: 0, isWhole: true };
    case 'value':
      return { bytes: codec.encodePlain(part.value), items: 1, isWhole: true };
    case 'items': {
      const items = part.items.slice(part.next, part.next + most);
      part.next += items.length;
      return { bytes: encodeItems(codec, items), items: items.length, isWhole: part.next === part.items.length };
    }
    case 'read': {
      const items = part.left === 0 ? [] : (machine.inParts?.next(state, most) ?? []);
      part.left -= items.length;
      assert(part.left >= 0 && (part.left === 0 || items.length > 0), 'a machine gives as many items as it said');
      return { bytes: encodeItems(codec, items), items: items.length, isWhole: part.left === 0 };
    }
  }
}

/** Items as they stand in a list, without its head. */
function encodeItems(codec: RecordCodec, items: ReturnType<ImageInParts<unknown>['next']>): Uint8Array {
  const list = 'encoded' in items ? items.encoded : codec.encodePlain(items);
  return list.subarray(listHead(items.length).length);
}
