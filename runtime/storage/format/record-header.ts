import { AssertionFailure } from '../../assert.js';
import { crc32c } from './crc32c.js';

/**
 * The header of a record, 16 bytes, little-endian:
 *
 * 0 u16 stamp · 2 u32 payload length · 6 u48 LSN · 12 u32 CRC-32C of 0..11
 *
 * The stamp holds the information that distinguishes a torn write from damage:
 *
 * - Bits 0 and 1 are always set, so a record never starts with zero, even after one bit flip.
 * - Bits 2 and 3 count the record's all-zero sectors. 3 means unknown.
 * - Bits 4 to 15 count the records between this one and the last one that was durable when it was written.
 */
export const RECORD_HEADER_BYTES = 16;

/** The most records in one batch. Each record header stores its distance from the last durable record in 12 bits. */
export const RECORDS_PER_BATCH_MAX = 4096;

/** The stamp's value when the number of all-zero sectors is unknown. */
export const ZERO_SECTORS_UNKNOWN = 3;

const LSN_MAX = 0xffff_ffff_ffff;
const ALWAYS_SET = 3;

export interface RecordHeader {
  readonly length: number;
  readonly lsn: number;
  /** All records up to this LSN were durable when this record was written. */
  readonly durableLsn: number;
  readonly zeroSectors: number;
}

export function putUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

export function getUint32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}

function getUint16(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8);
}

/** Returns the checksum of the header. */
export function putRecordHeader(bytes: Uint8Array, at: number, header: RecordHeader): number {
  const { lsn, durableLsn, zeroSectors, length } = header;
  const distance = lsn - 1 - durableLsn;
  if (!(distance >= 0 && distance < RECORDS_PER_BATCH_MAX))
    throw new AssertionFailure(`record ${lsn} is too far from ${durableLsn}`);
  if (!(lsn <= LSN_MAX)) throw new AssertionFailure(`LSN ${lsn} exceeds the maximum that a log can hold`);
  const stamp = ALWAYS_SET | (zeroSectors << 2) | (distance << 4);
  bytes[at] = stamp;
  bytes[at + 1] = stamp >>> 8;
  putUint32(bytes, at + 2, length);
  putUint32(bytes, at + 6, lsn >>> 0);
  const high = Math.floor(lsn / 0x1_0000_0000);
  bytes[at + 10] = high;
  bytes[at + 11] = high >>> 8;
  const checksum = crc32c(bytes, at, at + 12);
  putUint32(bytes, at + 12, checksum);
  return checksum;
}

export function isRecordHeader(bytes: Uint8Array, at: number): boolean {
  return (bytes[at]! & ALWAYS_SET) === ALWAYS_SET && getUint32(bytes, at + 12) === crc32c(bytes, at, at + 12);
}

/**
 * Combines the two 32-bit words of an LSN. Multiplying a zero high word would give a floating-point result. V8 would
 * then store every LSN in the node as a boxed number, and recompile all code that uses one.
 */
export function lsnOfWords(low: number, high: number): number {
  return high === 0 ? low : low + high * 0x1_0000_0000;
}

export function readLsn(bytes: Uint8Array, at: number): number {
  return lsnOfWords(getUint32(bytes, at + 6), getUint16(bytes, at + 10));
}

/** The bytes must have passed `isRecordHeader`. */
export function readRecordHeader(bytes: Uint8Array, at: number): RecordHeader {
  const stamp = getUint16(bytes, at);
  const lsn = readLsn(bytes, at);
  return { length: getUint32(bytes, at + 2), lsn, durableLsn: lsn - 1 - (stamp >>> 4), zeroSectors: (stamp >>> 2) & 3 };
}
