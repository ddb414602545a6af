import type { ByteRange } from './unsynced-sectors.js';

/**
 * `power`: only synced data is guaranteed to survive. `process`: the machine stays up, so completed writes survive but
 * remain unsynced.
 */
export type CrashKind = 'power' | 'process';

/** The contents of the directory, by file name. */
export type DiskImage = ReadonlyMap<string, Uint8Array>;

/**
 * One possible outcome of a crash: how many of the unsynced file creations, renames and removals survive, and how long
 * each file is afterwards.
 */
export interface CrashChoice {
  readonly directoryOperations: number;
  /** The length of each surviving file. */
  readonly lengths: ReadonlyMap<string, number>;
  /**
   * The lost sectors of each file. They lie within the file's surviving length but never reached the disk, so they read
   * as zeros.
   */
  readonly lost?: ReadonlyMap<string, readonly ByteRange[]>;
}
