import { assert } from '../../../runtime/assert.js';
import type { Plain, PlainObject } from '../../../runtime/schema/data.js';
import { listHead, objectHead } from '../../../runtime/codec/message-pack-writer.js';
import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import type { AnyStateMachine } from '../machine.js';
import { imagePartsOf } from '../machine-calls.js';

/**
 * A section of the snapshot that has not been encoded yet. A `read` section stands for items that the state machine
 * supplies on demand. An `open` section does too, but their number is counted in the list's `head` as they come.
 */
type ImageSection =
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  | { readonly kind: 'value'; readonly value: Plain }
  | { readonly kind: 'items'; readonly items: readonly Plain[]; next: number }
  | { readonly kind: 'read'; readonly length: number; left: number }
  | { readonly kind: 'open'; readonly head: Uint8Array };

/**
 * The state of an incremental snapshot encoder, as plain data. The encoder works section by section over many handler
 * calls. If the list's length is known, its output is byte-identical to encoding the whole snapshot with `RecordCodec`.
 */
export interface ImageWriting {
  /** The remaining sections, in reverse order. */
  readonly sections: ImageSection[];
  /** The output of each step. */
  readonly pieces: (readonly Uint8Array[])[];
  size: number;
  /**
   * Set if the state machine supplies its list items already encoded. Those bytes are referenced in `parts` instead of
   * being copied into `pieces`. `partsAt` is the output offset at which they belong, and `size` is their total size.
   */
  shared: { readonly parts: Uint8Array[]; readonly partsAt: number; size: number } | undefined;
}

/**
 * Objects nested up to this depth are encoded field by field, so that the work can be spread over several steps. Deeper
 * values are encoded in one piece.
 */
const DEPTH_MAX = 4;

/** MessagePack's tag of a list whose length follows in four bytes. */
const LIST_32 = 0xdd;

/** A list with fewer items than this is encoded in one piece. */
const LONG_LIST_MIN = 16;

/**
 * Starts encoding a snapshot image that consists of `machine` and the fields of `others`. The items of the machine's
 * `list` are read incrementally. `others` must not change while the image is being encoded.
 */
export function startImage(
  machine: PlainObject,
  list: { readonly name: string; readonly length: number | undefined },
  others: PlainObject,
): ImageWriting {
  const sections: ImageSection[] = [];
  addObjectHead(sections, { machine, ...others });
  sections.push({ kind: 'value', value: 'machine' });
  addMachine(sections, machine, list);
  for (const [name, value] of Object.entries(others)) {
    sections.push({ kind: 'value', value: name });
    addSections(sections, value, DEPTH_MAX);
  }
  return { sections: sections.reverse(), pieces: [], size: 0, shared: undefined };
}

function addMachine(
  sections: ImageSection[],
  machine: PlainObject,
  list: { readonly name: string; readonly length: number | undefined },
): void {
  addObjectHead(sections, machine);
  for (const [name, value] of Object.entries(machine)) {
    sections.push({ kind: 'value', value: name });
    if (name !== list.name) addSections(sections, value, DEPTH_MAX - 1);
    else if (list.length === undefined) {
      const head = Uint8Array.of(LIST_32, 0, 0, 0, 0);
      sections.push({ kind: 'bytes', bytes: head }, { kind: 'open', head });
    } else
      sections.push(
        { kind: 'bytes', bytes: listHead(list.length) },
        { kind: 'read', length: list.length, left: list.length },
      );
  }
}

function addSections(sections: ImageSection[], value: Plain, depthLeft: number): void {
  const isComposite = typeof value === 'object' && value !== null && !(value instanceof Uint8Array);
  if (!isComposite || depthLeft === 0) {
    sections.push({ kind: 'value', value });
  } else if (Array.isArray(value)) {
    const items = value as readonly Plain[];
    if (items.length < LONG_LIST_MIN) sections.push({ kind: 'value', value });
    else sections.push({ kind: 'bytes', bytes: listHead(items.length) }, { kind: 'items', items, next: 0 });
  } else {
    addObjectHead(sections, value as PlainObject);
    for (const [name, field] of Object.entries(value)) {
      sections.push({ kind: 'value', value: name });
      addSections(sections, field as Plain, depthLeft - 1);
    }
  }
}

function addObjectHead(sections: ImageSection[], object: PlainObject): void {
  sections.push({ kind: 'bytes', bytes: objectHead(Object.keys(object).length) });
}

/**
 * The maximum number of items encoded together. Groups are smaller for large items, so that a step stays near its byte
 * budget.
 */
const ITEMS_MAX = 64;
/**
 * The maximum size of a group of items that are encoded together. The item count is estimated from earlier items, so
 * this cap is needed in case later items are larger.
 */
const GROUP_BYTES_MAX = 1024 * 1024;

/** Encodes about `stepBytes` more, or less if time runs out. Returns true when the image is complete. */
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
    const section = writing.sections.at(-1);
    if (section === undefined) break;
    const next = encodeNext(codec, section, machine, state, most);
    if (next.isWhole) writing.sections.pop();
    if (next.list !== undefined && (writing.shared !== undefined || next.list.isShared)) {
      writing.shared ??= { parts: [], partsAt: writing.size, size: 0 };
      writing.shared.parts.push(next.list.bytes);
      writing.shared.size += next.bytes.length;
    } else {
      encoded.push(next.bytes);
      writing.size += next.bytes.length;
    }
    bytes += next.bytes.length;
    // Choose how many items to encode next: as many as should fit into the rest of `stepBytes`, based on the last
    // group, but at most twice the previous limit. A new section starts with one item, because its item size is
    // unknown.
    const fitting = next.isWhole ? 1 : Math.floor(((stepBytes - bytes) * next.items) / next.bytes.length);
    most = Math.max(1, Math.min(fitting, 2 * most, ITEMS_MAX));
  }
  writing.pieces.push(encoded);
  return writing.sections.length === 0;
}

interface Encoded {
  readonly bytes: Uint8Array;
  readonly items: number;
  /** Whether the section is finished. */
  readonly isWhole: boolean;
  /**
   * Set if the items came from the state machine. `bytes` holds them as a complete MessagePack list. If `isShared` is
   * true, the snapshot can reference those bytes instead of copying them.
   */
  readonly list?: { readonly bytes: Uint8Array; readonly isShared: boolean };
}

function encodeNext(
  codec: RecordCodec,
  section: ImageSection,
  machine: AnyStateMachine,
  state: unknown,
  most: number,
): Encoded {
  switch (section.kind) {
    case 'bytes':
      return { bytes: section.bytes, items: 0, isWhole: true };
    case 'value':
      return { bytes: codec.encodePlain(section.value), items: 1, isWhole: true };
    case 'items': {
      const items = firstWithin(GROUP_BYTES_MAX, section.items.slice(section.next, section.next + most));
      section.next += items.length;
      const bytes = withoutHead(codec.encodePlain(items), items.length);
      return { bytes, items: items.length, isWhole: section.next === section.items.length };
    }
    case 'open': {
      const items = imagePartsOf(machine)?.next(state, most) ?? [];
      const head = new DataView(section.head.buffer);
      head.setUint32(1, head.getUint32(1) + items.length);
      const list = 'encoded' in items ? items.encoded : codec.encodePlain(items);
      return { bytes: withoutHead(list, items.length), items: items.length, isWhole: items.length === 0 };
    }
    case 'read': {
      // A snapshot can reference the state machine's encoded items instead of copying them, but only for the whole
      // list. So decide at the first items.
      const mayShare = section.left === section.length && machine.inParts?.restoring !== undefined;
      const items = section.left === 0 ? [] : (imagePartsOf(machine)?.next(state, most) ?? []);
      section.left -= items.length;
      assert(
        section.left >= 0 && (section.left === 0 || items.length > 0),
        'the state machine must supply as many items as it announced',
      );
      const list =
        'encoded' in items
          ? { bytes: items.encoded, isShared: mayShare }
          : { bytes: codec.encodePlain(items), isShared: false };
      return { bytes: withoutHead(list.bytes, items.length), items: items.length, isWhole: section.left === 0, list };
    }
  }
}

/** Returns the leading items that fit into `maxBytes`, but at least one. */
function firstWithin(maxBytes: number, items: readonly Plain[]): readonly Plain[] {
  let bytes = 0;
  const beyond = items.findIndex((item) => (bytes += estimatedBytes(item)) > maxBytes);
  return beyond < 0 ? items : items.slice(0, Math.max(1, beyond));
}

function withoutHead(list: Uint8Array, length: number): Uint8Array {
  return list.subarray(listHead(length).length);
}
