import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import { readSlice, valueOf } from './graph.js';
import { isComplete, nextSlice, type Slice, type SliceWriter } from './slice-writer.js';

/** A new codec would measure each slice before it encodes it. */
const CODEC = new RecordCodec();

/** Encoded slices, and the objects that the first `readCount` of them describe. */
export interface SliceReader {
  readonly slices: Uint8Array[];
  readCount: number;
  readonly objects: object[];
}

export function startReading(slices: readonly Uint8Array[] = []): SliceReader {
  return { slices: [...slices], readCount: 0, objects: [] };
}

/** Reads at most `most` more slices. Returns true if none is left. */
export function continueReading(reader: SliceReader, most: number): boolean {
  for (const bytes of reader.slices.slice(reader.readCount, reader.readCount + most)) {
    readSlice(reader.objects, CODEC.decodePlain(bytes) as Slice);
    reader.readCount++;
  }
  return reader.readCount === reader.slices.length;
}

export function finishReading(reader: SliceReader): unknown {
  continueReading(reader, Infinity);
  return valueOf(reader.objects);
}

/** Encodes at most `most` more slices. */
export function encodeSlices(writer: SliceWriter, most: number): Uint8Array[] {
  const slices: Uint8Array[] = [];
  while (slices.length < most && !isComplete(writer)) slices.push(CODEC.encodePlain(nextSlice(writer)));
  return slices;
}
