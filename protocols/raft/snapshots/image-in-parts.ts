import { listHead } from '../../../runtime/codec/message-pack-writer.js';
import { MessagePackReader } from '../../../runtime/codec/message-pack-reader.js';
import { concatenated } from '../../../runtime/codec/concat-bytes.js';
import { countLeading } from '../../../runtime/collections/binary-search.js';
import type { Image, WholeImage } from './types.js';

/**
 * Returns all bytes of a snapshot as an ordered list of slices, without copying. The list items in `parts` are stripped
 * of their MessagePack headers and inserted into `image` at offset `partsAt`.
 */
export function wholeOf({ image, parts = [], partsAt = 0 }: Image): WholeImage {
  const items = parts.map((part) => part.subarray(listHead(lengthOf(part)).length));
  const pieces = [image.subarray(0, partsAt), ...items, image.subarray(partsAt)];
  let size = 0;
  return { pieces, ends: pieces.map(({ length }) => (size += length)), size };
}

export function sliceOf({ pieces, ends, size }: WholeImage, offset: number, length: number): Uint8Array {
  const slice = new Uint8Array(Math.min(length, size - offset));
  for (let at = 0, index = countLeading(ends, (end) => end <= offset); at < slice.length; index++) {
    const piece = pieces[index]!;
    const from = piece.length - (ends[index]! - offset - at);
    const taken = piece.subarray(from, from + slice.length - at);
    slice.set(taken, at);
    at += taken.length;
  }
  return slice;
}

/**
 * Returns the snapshot's bytes with the state machine's large list replaced by an empty list. The rest of the state can
 * then be decoded without decoding the list's items, which are in `parts`.
 */
export function withoutParts({ image, parts, partsAt }: Required<Image>): Uint8Array {
  const head = listHead(parts.reduce((sum, part) => sum + lengthOf(part), 0));
  return concatenated([image.subarray(0, partsAt - head.length), listHead(0), image.subarray(partsAt)]);
}

function lengthOf(list: Uint8Array): number {
  return new MessagePackReader(list).enter();
}
