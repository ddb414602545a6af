import {
  close,
  closeSync,
  existsSync,
  fdatasync,
  fstatSync,
  fsync,
  open,
  readdir,
  readFile,
  stat,
  unlink,
  write,
  writeSync,
  writev,
} from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DiskError, type Disk, type DiskDone } from '../ports.js';
import { assertFileName, isFileName } from '../storage/format/file-names.js';
import { lockDirectory } from './directory/lock.js';
import { nextTick } from './real-time.js';
import { checkHeap } from './heap/heap-check.js';
import { IS_WINDOWS, move, openDirectory, SYNC_FLAGS, throwUnlessUnsyncable } from './platform.js';

const openFile = promisify(open);
const closeFile = promisify(close);
const writeBytes = promisify(write);
const writePieces = promisify(writev);
const syncData = promisify(fdatasync);
const syncAll = promisify(fsync);
const readWhole = promisify(readFile);
const statOf = promisify(stat);
const readNames = promisify(readdir);
const unlinkFile = promisify(unlink);

/**
 * The maximum number of files that stay open for appending. Above this limit, the least recently used file is closed,
 * skipping files with unsynced data.
 */
const OPEN_FILES_MAX = 16;

/**
 * Appends up to this size are synchronous, which covers a full batch of the log. Otherwise its sync could start only
 * after another turn of a busy event loop. Background writes use `appendPieces`, which never blocks.
 */
const SYNCHRONOUS_WRITE_BYTES = 2 * 1024 * 1024;

/** The queue key for operations on the directory itself. Other keys are file names, and no file can have this name. */
const DIRECTORY = '/';

interface OpenFile {
  readonly descriptor: number;
  /** True if the file has been written to since its last sync. */
  isDirty: boolean;
}

/** A `Disk` that holds the lock on a directory until it is closed. */
export interface DirectoryDisk extends Disk {
  /** Waits for pending operations, closes the files and releases the lock. Later operations fail with the code `io`. */
  close(): Promise<void>;
}

/**
 * Opens a directory as a `Disk`. Creates the directory if needed, and locks it against other processes. Throws
 * DirectoryInUseError if a live process holds the lock.
 *
 * Callbacks are always asynchronous. An exception thrown by a callback is an uncaught exception, not a disk error. Do
 * not modify an array passed to `append` until its callback has been called.
 */
export function openDirectoryDisk(directory: string): DirectoryDisk {
  let disk: NodeDisk | undefined;
  const unlock = lockDirectory(directory, (reason) => void disk?.close(reason));
  try {
    return (disk = new NodeDisk(directory, unlock));
  } catch (error) {
    unlock();
    throw error;
  }
}

class NodeDisk implements DirectoryDisk {
  /**
   * Serialises the operations on each file. The key is a file name or `DIRECTORY`. The value is a promise for the last
   * queued operation. The next operation waits for that promise.
   */
  private readonly lanes = new Map<string, Promise<unknown>>();
  /** Ordered by last use. */
  private readonly openFiles = new Map<string, OpenFile>();
  private isClosed = false;
  private closedBecause = '';
  private readonly directoryDescriptor: number;

  constructor(
    private readonly directory: string,
    private readonly unlock: () => void,
  ) {
    this.directoryDescriptor = openDirectory(directory);
  }

  list(done: DiskDone<readonly string[]>): void {
    this.perform('list', [DIRECTORY], done, async () => (await readNames(this.directory)).filter(isFileName).sort());
  }

  read(file: string, done: DiskDone<Uint8Array>): void {
    this.perform('read', [file], done, async () => {
      const { buffer, byteOffset, length } = await readWhole(this.pathOf(file));
      // Return a plain Uint8Array, not a Buffer, so that decoded values are the same as in the simulator.
      return new Uint8Array(buffer, byteOffset, length);
    });
  }

  length(file: string, done: DiskDone<number>): void {
    this.perform('length of', [file], done, async () => (await statOf(this.pathOf(file))).size);
  }

  append(file: string, bytes: Uint8Array, done: DiskDone): void {
    const idle = this.idleFile(file);
    if (idle !== undefined && bytes.length <= SYNCHRONOUS_WRITE_BYTES) return this.appendIdle(file, idle, bytes, done);
    this.appendInTurn(file, done, (descriptor) => writeAll(descriptor, bytes));
  }

  checkMemory(): string | undefined {
    return checkHeap(this.directory);
  }

  appendPieces(file: string, pieces: readonly Uint8Array[], done: DiskDone): void {
    this.appendInTurn(file, done, (descriptor) => writeAllPieces(descriptor, pieces));
  }

  sync(file: string, done: DiskDone): void {
    const idle = this.idleFile(file);
    if (idle !== undefined) return this.syncIdle(file, idle, done);
    this.perform('sync', [file], done, async () => {
      const opened = this.openFiles.get(file);
      if (opened === undefined) return this.syncOnce(file);
      await syncData(opened.descriptor);
      const deletion = this.findDeletion(file, opened);
      if (deletion !== null) throw deletion;
      opened.isDirty = false;
    });
  }

  rename(from: string, to: string, done: DiskDone): void {
    this.perform('rename', [from, to], done, async () => {
      // Windows can rename an open file, but cannot replace one.
      if (IS_WINDOWS) this.forget(to);
      await move(this.pathOf(from), this.pathOf(to));
      this.forget(to);
      const opened = this.openFiles.get(from);
      if (opened === undefined) return;
      this.openFiles.delete(from);
      this.openFiles.set(to, opened);
    });
  }

  remove(file: string, done: DiskDone): void {
    this.perform('remove', [file], done, async () => {
      await unlinkFile(this.pathOf(file));
      const opened = this.openFiles.get(file);
      this.openFiles.delete(file);
      // Closing the last descriptor frees the file's blocks, which is slow for a large file.
      if (opened !== undefined) await closeFile(opened.descriptor);
    });
  }

  syncDirectory(done: DiskDone): void {
    this.perform('sync of the directory', [DIRECTORY], done, () =>
      syncAll(this.directoryDescriptor).catch(throwUnlessUnsyncable),
    );
  }

  async close(reason = 'the disk has been closed'): Promise<void> {
    if (this.isClosed) return;
    this.closedBecause = reason;
    this.isClosed = true;
    await Promise.allSettled([...this.lanes.values()]);
    for (const { descriptor } of this.openFiles.values()) closeSync(descriptor);
    this.openFiles.clear();
    closeSync(this.directoryDescriptor);
    this.unlock();
  }

  private pathOf(file: string): string {
    return join(this.directory, file);
  }

  /**
   * Returns the file if it is open and has no operation in flight. A log file is usually in this state between two
   * batches.
   */
  private idleFile(file: string): OpenFile | undefined {
    return this.isClosed || this.lanes.has(file) ? undefined : this.openFiles.get(file);
  }

  private appendInTurn(file: string, done: DiskDone, writeTo: (descriptor: number) => Promise<void>): void {
    this.perform('append', [file], done, async () => {
      const opened = await this.openForAppend(file);
      opened.isDirty = true;
      await writeTo(opened.descriptor);
    });
  }

  private appendIdle(file: string, opened: OpenFile, bytes: Uint8Array, done: DiskDone): void {
    opened.isDirty = true;
    try {
      writeAllSync(opened.descriptor, bytes);
      nextTick(done, undefined, undefined);
    } catch (error) {
      nextTick(done, toDiskError(`append ${this.pathOf(file)}`, error), undefined);
    }
  }

  private syncIdle(file: string, opened: OpenFile, done: DiskDone): void {
    const synced = new Promise<void>((resolve) =>
      fdatasync(opened.descriptor, (failure) => {
        const error = failure ?? this.findDeletion(file, opened);
        if (error === null) opened.isDirty = false;
        if (this.lanes.get(file) === synced) this.lanes.delete(file);
        resolve();
        done(error === null ? undefined : toDiskError(`sync ${this.pathOf(file)}`, error), undefined);
      }),
    );
    this.lanes.set(file, synced);
  }

  /** Syncing a deleted file succeeds, but makes nothing durable. */
  private findDeletion(file: string, { descriptor }: OpenFile): Error | null {
    try {
      // Some network file systems report no links for a file that exists.
      if (fstatSync(descriptor).nlink > 0 || existsSync(this.pathOf(file))) return null;
      return new Error('the file was deleted while the node was running; treat this as a lost disk');
    } catch (error) {
      return error as Error;
    }
  }

  /** Runs an operation after all earlier ones on the same files. */
  private perform<T>(
    verb: string,
    files: readonly string[],
    done: DiskDone<T>,
    operation: () => Promise<T | void>,
  ): void {
    for (const file of files) if (file !== DIRECTORY) assertFileName(file);
    const name = files[0] === DIRECTORY ? this.directory : join(this.directory, files[0]!);
    const earlier = Promise.all(files.map((file) => this.lanes.get(file)));
    const outcome = (this.isClosed ? Promise.reject(new Error(this.closedBecause)) : earlier).then(operation);
    const settled = outcome.then(
      (value) => void nextTick(done, undefined, value),
      (error: unknown) => void nextTick(done, toDiskError(`${verb} ${name}`, error), undefined),
    );
    for (const file of files) this.lanes.set(file, settled);
    void settled.then(() => {
      for (const file of files) if (this.lanes.get(file) === settled) this.lanes.delete(file);
    });
  }

  private async openForAppend(file: string): Promise<OpenFile> {
    const known = this.openFiles.get(file);
    if (known !== undefined) {
      this.openFiles.delete(file);
      this.openFiles.set(file, known);
      return known;
    }
    const opened = { descriptor: await openFile(this.pathOf(file), 'a'), isDirty: false };
    this.openFiles.set(file, opened);
    this.closeOldest();
    return opened;
  }

  /**
   * Closes the least recently used file that has no unsynced data. A file with unsynced data stays open. The kernel may
   * report a write error late, and only the original descriptor is sure to receive it.
   */
  private closeOldest(): void {
    if (this.openFiles.size <= OPEN_FILES_MAX) return;
    for (const [file, { isDirty }] of this.openFiles) {
      if (isDirty || this.lanes.has(file)) continue;
      return this.forget(file);
    }
  }

  private forget(file: string): void {
    const opened = this.openFiles.get(file);
    if (opened === undefined) return;
    this.openFiles.delete(file);
    closeSync(opened.descriptor);
  }

  private async syncOnce(file: string): Promise<void> {
    const descriptor = await openFile(this.pathOf(file), SYNC_FLAGS);
    try {
      await syncData(descriptor);
    } finally {
      closeSync(descriptor);
    }
  }
}

function toDiskError(doing: string, error: unknown): DiskError {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT') return new DiskError('not-found', `${doing}: there is no such file`);
  if (code === 'ENOSPC' || code === 'EDQUOT') return new DiskError('full', `${doing}: no space left (${code})`);
  return new DiskError('io', `${doing}: ${message}`);
}

async function writeAll(descriptor: number, bytes: Uint8Array): Promise<void> {
  if (bytes.length <= SYNCHRONOUS_WRITE_BYTES) return writeAllSync(descriptor, bytes);
  for (let at = 0; at < bytes.length;) at += (await writeBytes(descriptor, bytes, at, bytes.length - at)).bytesWritten;
}

/**
 * Writes all buffers with one `writev`. On a nearly full disk, `writev` can write only some of the bytes without
 * failing. The rest is then written separately, which either succeeds or throws the real error.
 */
async function writeAllPieces(descriptor: number, pieces: readonly Uint8Array[]): Promise<void> {
  let { bytesWritten } = await writePieces(descriptor, pieces);
  for (const piece of pieces) {
    if (bytesWritten < piece.length) await writeAll(descriptor, piece.subarray(bytesWritten));
    bytesWritten = Math.max(0, bytesWritten - piece.length);
  }
}

function writeAllSync(descriptor: number, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length;) at += writeSync(descriptor, bytes, at, bytes.length - at);
}
