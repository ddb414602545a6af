import type { Buffer } from 'node:buffer';
import {
  chownSync,
  closeSync,
  existsSync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { serverUser } from './folders.js';
import { ServerError } from './server.js';

/** The contents of a folder, by name. */
export type Image = Map<string, Image | Buffer>;

const IMAGE_BYTES_MAX = 1024 ** 3;
/** A restored file gets this modification time, so any other time means that the server has written to it. */
const RESTORED_SECONDS = 1_000_000_000;
const UNDO_HEADER_BYTES = 32;

/** A server's files. Use it only while the server is down. */
export class DataFolder {
  readonly path: string;
  private readonly undoFile: string;
  private restored: Image | undefined;

  constructor(workFolder: string) {
    this.path = `${workFolder}/data`;
    this.undoFile = `${workFolder}/undo`;
    makeFolder(this.path);
  }

  /** Rewrites only the files that differ. A seed changes a few dozen of PostgreSQL's thousand files. */
  restore(image: Image): void {
    const before = this.restored;
    this.restored = undefined;
    restoreFolder(this.path, image, before);
    rmSync(this.undoFile, { force: true });
    this.restored = image;
  }

  capture(): Image {
    let totalBytes = 0;
    // PostgreSQL's databases start as copies of each other, so most files exist several times.
    const lastByName = new Map<string, Buffer>();
    const read = (folder: string): Image => {
      const image: Image = new Map();
      for (const entry of readdirSync(folder, { withFileTypes: true })) {
        const path = `${folder}/${entry.name}`;
        if (entry.isDirectory()) image.set(entry.name, read(path));
        if (!entry.isFile()) continue;
        totalBytes += lstatSync(path).size;
        if (totalBytes > IMAGE_BYTES_MAX) throw new ServerError('init created more than 1 GiB; insert fewer rows');
        const bytes = readFileSync(path);
        if (lastByName.get(entry.name)?.equals(bytes) !== true) lastByName.set(entry.name, bytes);
        image.set(entry.name, lastByName.get(entry.name)!);
      }
      return image;
    };
    return read(this.path);
  }

  /** Reverts the last of the log's unsynced writes. `native/preload-disk.c` has recorded what they replaced. */
  dropUnsyncedLog(keptPercent: number): void {
    if (keptPercent === 100 || !existsSync(this.undoFile)) return;
    const records = readFileSync(this.undoFile);
    const writes = [];
    for (let start = 0; start < records.length;) {
      const field = (index: number): number => records.readDoubleLE(start + 8 * index);
      const pathEnd = start + UNDO_HEADER_BYTES + field(0);
      const path = records.toString('utf8', start + UNDO_HEADER_BYTES, pathEnd);
      writes.push({ path, old: records.subarray(pathEnd, pathEnd + field(1)), offset: field(2), size: field(3) });
      start = pathEnd + field(1);
    }
    for (const { path, old, offset, size } of writes.slice(Math.round((writes.length * keptPercent) / 100)).reverse()) {
      if (!path.startsWith(`${this.path}/`) || !existsSync(path)) continue;
      const fd = openSync(path, 'r+');
      if (old.length > 0) writeSync(fd, old, 0, old.length, offset);
      ftruncateSync(fd, size);
      closeSync(fd);
    }
    rmSync(this.undoFile);
  }
}

function restoreFolder(folder: string, image: Image, before: Image | undefined): void {
  const present = new Set(readdirSync(folder));
  for (const name of present) if (!image.has(name)) rmSync(`${folder}/${name}`, { recursive: true });
  for (const [name, wanted] of image) {
    const path = `${folder}/${name}`;
    const last = present.has(name) ? before?.get(name) : undefined;
    if (wanted instanceof Map) {
      if (!present.has(name)) makeFolder(path);
      restoreFolder(path, wanted, last instanceof Map ? last : undefined);
      continue;
    }
    const wasEqual = last === wanted || (last !== undefined && !(last instanceof Map) && last.equals(wanted));
    if (wasEqual && lstatSync(path).mtimeMs === RESTORED_SECONDS * 1000) continue;
    // ext4 flushes a file that is truncated and written again.
    if (present.has(name)) rmSync(path);
    writeFileSync(path, wanted, { mode: 0o600, flag: 'wx' });
    utimesSync(path, RESTORED_SECONDS, RESTORED_SECONDS);
    if (serverUser) chownSync(path, serverUser.uid, serverUser.gid);
  }
}

function makeFolder(path: string): void {
  mkdirSync(path, 0o700);
  if (serverUser) chownSync(path, serverUser.uid, serverUser.gid);
}
