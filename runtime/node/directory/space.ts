import { statfsSync } from 'node:fs';
import { NodeSetupError } from '../setup-error.js';

const RESERVED_BYTES_MAX = 512_000_000;

interface DiskSpace {
  readonly freeBytes: number;
  readonly sizeBytes: number;
  /** The archive and backups leave this much free, because a node halts if its log cannot grow. */
  readonly reservedBytes: number;
}

/** Measures the file system that holds a directory. */
export function diskSpaceOf(directory: string): DiskSpace {
  const { bavail, blocks, bsize } = statfsSync(directory);
  const sizeBytes = blocks * bsize;
  return { freeBytes: bavail * bsize, sizeBytes, reservedBytes: Math.min(RESERVED_BYTES_MAX, sizeBytes / 10) };
}

/** Replaces the error of a full disk, which names no path if a write caused it. Returns other errors unchanged. */
export function explainFullDisk(error: unknown, directory: string): unknown {
  const { code } = Object(error) as NodeJS.ErrnoException;
  if (code !== 'ENOSPC' && code !== 'EDQUOT') return error;
  const remedy = 'free some space or enlarge the disk, but delete nothing in "log"';
  return Object.assign(new NodeSetupError(`data directory ${directory}: no space left (${code}); ${remedy}`), { code });
}
