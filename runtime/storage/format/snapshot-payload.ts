import type { Plain, PlainObject } from '../../schema/data.js';
import { largeBytesHead, listHead, objectHead } from '../../codec/message-pack-writer.js';
import type { RecordCodec } from './record-codec.js';

/** `payloadInPieces` avoids copying byte arrays of at least this size. */
export const LARGE_BYTES = 4_096;

/**
 * Returns the same bytes as `codec.encodePlain([actor, value])`, as a list of buffers. Large byte arrays are included
 * in the list without being copied. This applies to the fields of `value` and to the elements of its array fields.
 */
export function payloadInPieces(codec: RecordCodec, actor: string, value: Plain): readonly Uint8Array[] {
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value) && !isBytes(value);
  if (!isObject) return [codec.encodePlain([actor, value])];
  const fields = Object.entries(value as PlainObject);
  if (!fields.some(([, field]) => holdsLarge(field)) || fields.length > 0xffff)
    return [codec.encodePlain([actor, value])];
  const pieces: Uint8Array[] = [listHead(2), codec.encodePlain(actor), objectHead(fields.length)];
  const add = (part: Plain): void => {
    if (isLarge(part)) pieces.push(largeBytesHead(part.length), part);
    else if (Array.isArray(part) && holdsLarge(part)) {
      pieces.push(listHead(part.length));
      part.forEach(add);
    } else pieces.push(codec.encodePlain(part));
  };
  for (const field of fields) field.forEach(add);
  return pieces;
}

function holdsLarge(field: Plain): boolean {
  return isLarge(field) || (Array.isArray(field) && field.some(isLarge));
}

function isBytes(value: Plain): value is Uint8Array {
  return value instanceof Uint8Array;
}

function isLarge(value: Plain): value is Uint8Array {
  return isBytes(value) && value.length >= LARGE_BYTES;
}

/**
 * Splits a list of buffers into groups of exactly `partBytes` bytes, one group per disk write. The last group may be
 * smaller. A buffer that crosses a group boundary is split into views. All other buffers are yielded unchanged.
 */
export function* inPartsOf(partBytes: number, pieces: readonly Uint8Array[]): Generator<readonly Uint8Array[]> {
  let gathered: Uint8Array[] = [];
  let room = partBytes;
  for (const piece of pieces) {
    for (let from = 0; from < piece.length;) {
      const taken = from === 0 && piece.length <= room ? piece : piece.subarray(from, from + room);
      gathered.push(taken);
      from += taken.length;
      room -= taken.length;
      if (room > 0) continue;
      yield gathered;
      [gathered, room] = [[], partBytes];
    }
  }
  if (gathered.length > 0) yield gathered;
}
