import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { diskSpaceOf } from '../../runtime/node/directory/space.js';

/** The room that a node needs on the disk of `folder`. It writes a new snapshot before it deletes the old files. */
export function snapshotRoomBytes(folder: string, dataDirectory: string): number {
  const log = join(dataDirectory, 'log');
  if (statSync(log, { throwIfNoEntry: false })?.dev !== statSync(folder).dev) return 0;
  const sizeOf = (name: string): number => statSync(join(log, name), { throwIfNoEntry: false })?.size ?? 0;
  return readdirSync(log).reduce((sum, name) => sum + sizeOf(name), 0);
}

/** Returns a message if `bytes` more of a backup would leave less than the disk's reserve plus `roomBytes`. */
export function findSpaceShortage(folder: string, bytes: number, roomBytes = 0): string | undefined {
  const { freeBytes, sizeBytes, reservedBytes } = diskSpaceOf(folder);
  const keptBytes = reservedBytes + roomBytes;
  // Some network file systems report no size.
  if (sizeBytes === 0 || freeBytes - bytes >= keptBytes) return undefined;
  return `not enough space for the backup in ${folder}: it must leave ${Math.ceil(keptBytes / 1e6)} MB free, so that a node on that disk keeps running; free some space, or write it to another disk with "orrery backup FILE --config …" on a member`;
}
