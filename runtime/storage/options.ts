import { validateOptionNames } from '../parsing/did-you-mean.js';

/**
 * Size settings of the write-ahead log, in bytes. They can change between restarts, as long as existing data stays
 * within the limits.
 */
export interface WriteAheadLogOptions {
  /** A new segment is started once the current one reaches this size. Default 4 MiB. */
  readonly segmentBytes?: number;
  /** A checkpoint is taken after the log has grown by this much. Default 16 MiB. */
  readonly checkpointBytes?: number;
  /** The maximum size of a log record, which contains all writes of one handler call. Default 16 MiB. */
  readonly maxRecordBytes?: number;
  /** The largest snapshot, encoded. Default 2 GiB minus 1 byte, the most that can be read in one call. */
  readonly maxSnapshotBytes?: number;
  /** No more records are added to a batch once it reaches this size. Default 1 MiB. */
  readonly batchBytes?: number;
}

export type Limits = Required<WriteAheadLogOptions>;

const MEBIBYTE = 1_048_576;

const DEFAULTS: Limits = Object.freeze({
  segmentBytes: 4 * MEBIBYTE,
  checkpointBytes: 16 * MEBIBYTE,
  maxRecordBytes: 16 * MEBIBYTE,
  maxSnapshotBytes: 0x7fff_ffff,
  batchBytes: MEBIBYTE,
});

/** Validates the options. Returns an error message that names the option, or undefined. */
export function validateLogOptions(options: WriteAheadLogOptions): string | undefined {
  const unknown = validateOptionNames(options, Object.keys(DEFAULTS));
  if (unknown !== undefined) return unknown;
  for (const [name, value] of Object.entries(options) as [string, unknown][]) {
    if (!Number.isSafeInteger(value) || Number(value) < 1 || Number(value) > 0x7fff_ffff) {
      return `${name} must be a whole number of bytes from 1 to 2^31-1, not ${String(value)}`;
    }
  }
  return undefined;
}

/** Throws a RangeError that names the option. */
export function withDefaults(options: WriteAheadLogOptions): Limits {
  const fault = validateLogOptions(options);
  if (fault !== undefined) throw new RangeError(`write-ahead log: ${fault}`);
  return { ...DEFAULTS, ...options };
}
