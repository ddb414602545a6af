import { assert } from '../../assert.js';
import { crc32c } from './crc32c.js';
import { hasLostHeader, hasLostSector, isKnownDurable, zeroSectorsOf } from './lost-sectors.js';
import {
  getUint32,
  isRecordHeader,
  lsnOfWords,
  putRecordHeader,
  putUint32,
  readRecordHeader,
  RECORD_HEADER_BYTES,
  ZERO_SECTORS_UNKNOWN,
} from './record-header.js';

/**
 * The format of all storage files: a header, followed by records. All integers are little-endian.
 *
 *     header  0 magic `ORRERY`, kind, line feed · 8 u32 format version · 12 u32 number · 16 u64 first LSN
 *             · 24 u32 CRC-32C of 0..23
 *     record  16-byte header (see record-header.ts) · payload, which does not start with zero
 *             · u32 CRC-32C of header and payload
 *
 * A record's header has its own checksum, so its length can be trusted before the payload is read. That makes it
 * possible to distinguish a torn tail from damage. A crash can leave two kinds of torn tail:
 *
 * - A prefix of the appended data, possibly followed by zeros if the file's length reached the disk before its data.
 *   The last record is then cut short or runs into zeros.
 * - Only some sectors, with zeros in place of the others. A record in the last batch then has more all-zero sectors
 *   than it was written with, and no later record shows that it was durable.
 *
 * A complete record with a wrong checksum was damaged after it was written, even if it is the last one.
 */
export const FORMAT_VERSION = 2;
export const FILE_HEADER_BYTES = 28;
export const RECORD_OVERHEAD_BYTES = 20;

/**
 * A crash can leave zeros at the end of a file, if the new length reached the disk but the data did not. Recovery
 * assumes this only if the file ends in at least this many zeros (one sector).
 */
const ZERO_TAIL_BYTES_MIN = 512;

export type FileKind = 'log' | 'checkpoint' | 'snapshot';

const KIND_LETTERS: Readonly<Record<FileKind, string>> = Object.freeze({ log: 'L', checkpoint: 'C', snapshot: 'S' });

export interface FileHeader {
  readonly kind: FileKind;
  /** The number of a log segment; 0 for other files. */
  readonly number: number;
  /**
   * For a log segment, the LSN of its first record. For a checkpoint or snapshot file, the LSN at which it was taken.
   */
  readonly firstLsn: number;
}

function putLsn(bytes: Uint8Array, at: number, lsn: number): void {
  putUint32(bytes, at, lsn >>> 0);
  putUint32(bytes, at + 4, Math.floor(lsn / 0x1_0000_0000));
}

function getLsn(bytes: Uint8Array, at: number): number {
  return lsnOfWords(getUint32(bytes, at), getUint32(bytes, at + 4));
}

/** Writes a file header at `at`; returns where it ends. */
export function putFileHeader(bytes: Uint8Array, at: number, header: FileHeader): number {
  const magic = `ORRERY${KIND_LETTERS[header.kind]}\n`;
  for (let i = 0; i < 8; i++) bytes[at + i] = magic.charCodeAt(i);
  putUint32(bytes, at + 8, FORMAT_VERSION);
  putUint32(bytes, at + 12, header.number);
  putLsn(bytes, at + 16, header.firstLsn);
  putUint32(bytes, at + 24, crc32c(bytes, at, at + 24));
  return at + FILE_HEADER_BYTES;
}

/**
 * Where a record is being written. By default, the byte array starts at the start of the file, and all earlier records
 * are durable.
 */
export interface RecordPlace {
  readonly arrayOffset: number;
  readonly durableLsn: number;
}

/** Writes a record at `at`; returns where it ends. */
export function putRecord(
  bytes: Uint8Array,
  at: number,
  lsn: number,
  payload: Uint8Array,
  { arrayOffset, durableLsn }: RecordPlace = { arrayOffset: 0, durableLsn: lsn - 1 },
): number {
  const start = at + RECORD_HEADER_BYTES;
  bytes.set(payload, start);
  const payloadEnd = start + payload.length;
  const end = payloadEnd + 4;
  const close = (zeroSectors: number): void => {
    const headerCrc = putRecordHeader(bytes, at, { lsn, durableLsn, zeroSectors, length: payload.length });
    putUint32(bytes, payloadEnd, crc32c(bytes, start, payloadEnd, headerCrc));
  };
  // The header stores the number of all-zero disk sectors in the record. Recovery uses this number to detect sectors
  // that were lost in a crash. First encode the record with a count of 0, which is almost always right. If it is wrong,
  // encode again with the real count. The new checksum can change the count once more. In that case, store "unknown".
  close(0);
  const zeroSectors = zeroSectorsOf(bytes, at, end, arrayOffset);
  if (zeroSectors === 0) return end;
  close(zeroSectors);
  if (zeroSectorsOf(bytes, at, end, arrayOffset) !== zeroSectors) close(ZERO_SECTORS_UNKNOWN);
  return end;
}

/**
 * Describes unusable bytes. `torn` means that a crash could have caused the problem, and `damaged` means that a crash
 * could not.
 */
export interface FormatError {
  readonly kind: 'torn' | 'damaged';
  readonly offset: number;
  readonly what: string;
}

/** The offset of the file's trailing zeros, or the file's length if there are too few to matter. */
function zeroTailStart(bytes: Uint8Array): number {
  let start = bytes.length;
  while (start > 0 && bytes[start - 1] === 0) start--;
  return bytes.length - start >= ZERO_TAIL_BYTES_MIN ? start : bytes.length;
}

function torn(offset: number, what: string): FormatError {
  return { kind: 'torn', offset, what };
}

function damaged(offset: number, what: string): FormatError {
  return { kind: 'damaged', offset, what };
}

/** Parses a file header and checks it against the kind and number expected from the file's name. */
export function readFileHeader(bytes: Uint8Array, kind: FileKind, number: number): FileHeader | FormatError {
  const written = zeroTailStart(bytes);
  if (written < FILE_HEADER_BYTES) return torn(0, 'the file header is cut short');
  if (getUint32(bytes, 24) !== crc32c(bytes, 0, 24)) {
    if (hasLostHeader(bytes, 0)) return torn(0, 'the sector of the file header was never written');
    return damaged(0, 'wrong checksum of the file header');
  }
  const magic = `ORRERY${KIND_LETTERS[kind]}\n`;
  for (let i = 0; i < 8; i++) if (bytes[i] !== magic.charCodeAt(i)) return damaged(i, `not a ${kind} file of Orrery`);
  const version = getUint32(bytes, 8);
  if (version !== FORMAT_VERSION) {
    return damaged(8, `written in format version ${version}, and this build reads ${FORMAT_VERSION} only`);
  }
  const found = getUint32(bytes, 12);
  if (found !== number) return damaged(12, `the header has number ${found}, so the file is stored under a wrong name`);
  return { kind, number, firstLsn: getLsn(bytes, 16) };
}

export function isFormatError(value: FileHeader | FormatError): value is FormatError {
  return 'offset' in value;
}

export interface RecordScan {
  /** Where the last usable record ends. */
  readonly end: number;
  readonly nextLsn: number;
  readonly fault: FormatError | undefined;
}

/**
 * Calls `visit` for each record after the file header. Stops at the first record that is incomplete, invalid or out of
 * sequence. `payload` is a view, not a copy. If `visit` returns an error message, the record counts as damaged.
 */
export function scanRecords(
  bytes: Uint8Array,
  firstLsn: number,
  maxRecordBytes: number,
  visit: (lsn: number, payload: Uint8Array) => string | undefined,
): RecordScan {
  let end = FILE_HEADER_BYTES;
  let nextLsn = firstLsn;
  assert(bytes.length >= end, 'the header was read');
  while (end < bytes.length) {
    const fault = validateRecord(bytes, end, nextLsn, maxRecordBytes);
    if (fault !== undefined) return { end, nextLsn, fault };
    const start = end + RECORD_HEADER_BYTES;
    const { length } = readRecordHeader(bytes, end);
    const problem = visit(nextLsn, bytes.subarray(start, start + length));
    if (problem !== undefined) return { end, nextLsn, fault: damaged(end, problem) };
    end = start + length + 4;
    nextLsn++;
  }
  return { end, nextLsn, fault: undefined };
}

function validateRecord(bytes: Uint8Array, at: number, lsn: number, maxRecordBytes: number): FormatError | undefined {
  const start = at + RECORD_HEADER_BYTES;
  if (start > bytes.length) return torn(at, 'the record header is cut short');
  if (!isRecordHeader(bytes, at)) {
    if (zeroTailStart(bytes) < start) return torn(at, 'the record header runs into zeros');
    if (isLostWrite(bytes, at, lsn, hasLostHeader(bytes, at)))
      return torn(at, 'a sector of the record header was never written');
    return damaged(at, 'wrong checksum of a record header');
  }
  const { length, lsn: found } = readRecordHeader(bytes, at);
  if (length > maxRecordBytes) {
    return damaged(at, `a record of ${length} bytes, above maxRecordBytes (${maxRecordBytes})`);
  }
  if (found !== lsn) return damaged(at, `found LSN ${found}, expected ${lsn}`);
  const end = start + length;
  if (end + 4 > bytes.length) return torn(at, 'the record is cut short');
  if (getUint32(bytes, end) !== crc32c(bytes, start, end, getUint32(bytes, at + 12))) {
    if (zeroTailStart(bytes) < end + 4) return torn(at, 'the record runs into zeros');
    if (isLostWrite(bytes, at, lsn, hasLostSector(bytes, at, end + 4)))
      return torn(at, 'a sector of the record was never written');
    return damaged(at, 'wrong checksum of a record');
  }
  return undefined;
}

/**
 * Returns true if a record is unreadable because of a crash before it was synced. `hasLost` means that one of the
 * record's sectors reads as zeros. This normally indicates a crash. But if a later record's header shows that this
 * record was already synced, it is damage.
 */
function isLostWrite(bytes: Uint8Array, at: number, lsn: number, hasLost: boolean): boolean {
  return hasLost && !isKnownDurable(bytes, at + 1, lsn);
}
