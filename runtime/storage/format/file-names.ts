import { AssertionFailure } from '../../assert.js';

/** Valid `Disk` file names. They cannot escape the directory or be hidden files. */
const FILE_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;

export function isFileName(name: string): boolean {
  return FILE_NAME.test(name);
}

/** File names come from code, so an invalid one is a bug. */
export function assertFileName(name: string): void {
  if (isFileName(name)) return;
  const rule = 'use up to 128 letters, digits, ".", "_" or "-", starting with a letter or digit';
  throw new AssertionFailure(`${JSON.stringify(name)} is not a valid file name: ${rule}`);
}

/** A `.tmp` file is never read. It is committed by renaming it. */
export const TEMPORARY_SUFFIX = '.tmp';

export const segmentName = (number: number): string => `wal-${number}.log`;
export const checkpointName = (lsn: number): string => `checkpoint-${lsn}.log`;
/**
 * Returns a snapshot's file name. `lsn` identifies the log record, and `ordinal` is the index of the snapshot among the
 * record's writes.
 */
export const snapshotName = (lsn: number, ordinal: number): string => `snapshot-${lsn}-${ordinal}.dat`;

/** A directory's files by kind. The numbered lists are in ascending order. */
export interface StorageFiles {
  readonly segments: readonly number[];
  readonly checkpoints: readonly number[];
  readonly snapshots: readonly string[];
  /** Temporary files that were never renamed because of a crash. */
  readonly temporaries: readonly string[];
}

const NUMBER = '([1-9][0-9]{0,15})';
const SEGMENT = new RegExp(`^wal-${NUMBER}\\.log$`);
const CHECKPOINT = new RegExp(`^checkpoint-${NUMBER}\\.log$`);
const SNAPSHOT = new RegExp(`^snapshot-${NUMBER}-(0|${NUMBER})\\.dat$`);
const TEMPORARY = new RegExp(`^(wal|checkpoint)-${NUMBER}\\.log\\.tmp$`);

export function isSnapshotName(name: string): boolean {
  return SNAPSHOT.test(name);
}

/** Groups file names by kind. Names that are not storage files are ignored. */
export function sortFiles(names: readonly string[]): StorageFiles {
  const numbers = (pattern: RegExp): number[] =>
    names
      .flatMap((name) => pattern.exec(name)?.[1] ?? [])
      .map(Number)
      .sort((a, b) => a - b);
  return {
    segments: numbers(SEGMENT),
    checkpoints: numbers(CHECKPOINT),
    snapshots: names.filter(isSnapshotName),
    temporaries: names.filter((name) => TEMPORARY.test(name)),
  };
}
