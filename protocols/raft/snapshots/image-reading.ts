import { listHead } from '../../../runtime/codec/message-pack-writer.js';
import { MessagePackReader } from '../../../runtime/codec/message-pack-reader.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import { concatenated } from '../../../runtime/codec/concat-bytes.js';

/** A large list is split into pieces. Each piece has at most this many items and bytes. */
const PART_ITEMS = 128;
const PART_BYTES = 64 * 1024;

/**
 * Extracts one of the state machine's lists from encoded snapshot data, as a series of small lists that are still
 * encoded. Decoding millions of items into objects would dominate startup time. Returns undefined if the snapshot has
 * no such list.
 */
export function splitImage(
  image: Uint8Array,
  list: string,
): { readonly rest: Uint8Array; readonly parts: readonly Uint8Array[] } | undefined {
  const reader = new MessagePackReader(image);
  try {
    if (!seekField(reader, 'machine') || !seekField(reader, list)) return undefined;
    const before = image.subarray(0, reader.at);
    const parts: Uint8Array[] = [];
    for (let left = reader.enter(); left > 0;) {
      const from = reader.at;
      let count = 0;
      for (; count < Math.min(left, PART_ITEMS) && reader.at - from < PART_BYTES; count++) reader.pass(1);
      parts.push(concatenated([listHead(count), image.subarray(from, reader.at)]));
      left -= count;
    }
    return { rest: concatenated([before, listHead(0), image.subarray(reader.at)]), parts };
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Enters an object and advances to the value of one field. */
function seekField(reader: MessagePackReader, name: string): boolean {
  const codec = new RecordCodec();
  for (let left = reader.enter(); left > 0; left -= 2) {
    if (codec.decodePlain(reader.skip()) === name) return true;
    reader.pass(1);
  }
  return false;
}
