import { constants, Dirent } from 'node:fs';
import type { FileTree } from './file-tree.js';
import { Directory, File, Symlink, type Inode } from './inodes.js';
import { OWNER_ID } from './system-calls.js';

export const BLOCK_BYTES = 4096;
const DEVICE = 2049;
const TIMES = ['atime', 'mtime', 'ctime', 'birthtime'] as const;
const DIRENT_TYPES = constants as unknown as Record<`UV_DIRENT_${'DIR' | 'FILE' | 'LINK' | 'CHAR'}`, number>;

/** `fs.Stats`. With the option `bigint`, its numbers are bigints. */
export class Stats {
  declare readonly mode: number;
  declare readonly ino: number;
  declare readonly size: number;
  declare readonly atimeMs: number;
  declare readonly mtimeMs: number;
  declare readonly ctimeMs: number;

  isFile(): boolean {
    return hasType(this, constants.S_IFREG);
  }

  isDirectory(): boolean {
    return hasType(this, constants.S_IFDIR);
  }

  isSymbolicLink(): boolean {
    return hasType(this, constants.S_IFLNK);
  }

  isCharacterDevice(): boolean {
    return hasType(this, constants.S_IFCHR);
  }

  isBlockDevice(): boolean {
    return false;
  }

  isFIFO(): boolean {
    return false;
  }

  isSocket(): boolean {
    return false;
  }
}

function hasType({ mode }: Stats, type: number): boolean {
  return (Number(mode) & constants.S_IFMT) === type;
}

/** Without an inode, all fields are zero. */
export function statsOf(tree: FileTree, inode: Inode | undefined, isBigInt: unknown = false): Stats {
  const fields: Record<string, number> = {
    dev: DEVICE,
    mode: (inode?.type ?? 0) | (inode?.permissions ?? 0),
    nlink: inode === undefined ? 0 : linkCount(inode),
    uid: OWNER_ID,
    gid: OWNER_ID,
    rdev: 0,
    blksize: BLOCK_BYTES,
    ino: inode === undefined ? 0 : tree.numberOf(inode),
    size: inode?.size ?? 0,
    blocks: Math.ceil((inode?.size ?? 0) / BLOCK_BYTES) * (BLOCK_BYTES / 512),
  };
  const timeMs = (time: (typeof TIMES)[number]): number => inode?.[`${time}Ms`] ?? 0;
  for (const time of TIMES) fields[`${time}Ms`] = timeMs(time);
  if (inode === undefined) for (const name of Object.keys(fields)) fields[name] = 0;
  const stats = Object.assign(new Stats(), isBigInt === true ? asBigInts(fields) : fields) as Stats &
    Record<string, unknown>;
  for (const time of TIMES) {
    if (isBigInt === true) stats[`${time}Ns`] = BigInt(Math.round(timeMs(time) * 1000)) * 1000n;
    stats[time] = new Date(Math.round(timeMs(time)));
  }
  return stats;
}

export function asBigInts(fields: Readonly<Record<string, number>>): Record<string, bigint> {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, BigInt(Math.floor(value))]));
}

export function direntOf(name: string | Uint8Array, inode: Inode, parentPath: string): Dirent {
  const kind =
    inode instanceof File ? 'FILE' : inode instanceof Directory ? 'DIR' : inode instanceof Symlink ? 'LINK' : 'CHAR';
  return Reflect.construct(Dirent, [name, DIRENT_TYPES[`UV_DIRENT_${kind}`], parentPath]) as Dirent;
}

/** A directory is also linked by its own `.` and by the `..` of each subdirectory. */
function linkCount(inode: Inode): number {
  if (!(inode instanceof Directory) || inode.links === 0) return inode.links;
  return 2 + [...inode.entries.values()].filter((child) => child instanceof Directory).length;
}
