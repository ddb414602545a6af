import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { serialize } from 'node:v8';
import { crc32 } from 'node:zlib';
import type { RecordedEvent } from '../../recording/events.js';

/**
 * A recording file covers one node from startup to shutdown. The file contains this line, a header frame, and two
 * frames per event (its input and its outcome). A frame has a three-word head: the body length, the CRC-32 of the body,
 * and the CRC-32 of those two words. The body is in V8's structured clone format. That format also preserves values
 * that are not plain data, such as an ill-formed string. A replay must receive exactly the same values as the node did.
 */
export const FIRST_LINE = 'orrery recording 1\n';
export const HEAD_BYTES = 12;

/** The folder for recordings, relative to the data directory. */
export const RECORDING_FOLDER = 'recording';

export type Outcome = readonly [
  atUs: number,
  readings: RecordedEvent['readings'],
  digests: RecordedEvent['digests'],
  observed: RecordedEvent['observed'],
  lamport: number,
];

/** Returns the head and body of a frame. Throws if the value cannot be cloned. */
export function frameOf(value: unknown): readonly Buffer[] {
  const body = serialize(value);
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  head.writeUInt32BE(body.length, 0);
  head.writeUInt32BE(crc32(body), 4);
  head.writeUInt32BE(crc32(head.subarray(0, 8)), 8);
  return [head, body];
}

/** Parses a frame head. Returns undefined if it is damaged. */
export function readHead(head: Buffer): { readonly length: number; readonly checksum: number } | undefined {
  if (head.readUInt32BE(8) !== crc32(head.subarray(0, 8))) return undefined;
  return { length: head.readUInt32BE(0), checksum: head.readUInt32BE(4) };
}

export function recordingFile(folder: string, number: number): string {
  return join(folder, `life-${String(number).padStart(6, '0')}.rec`);
}

export function recordedIncarnationsIn(folder: string): readonly number[] {
  const numbers = readdirSync(folder).flatMap((name) => /^life-(\d{6})\.rec$/.exec(name)?.[1] ?? []);
  return numbers.sort().map(Number);
}
