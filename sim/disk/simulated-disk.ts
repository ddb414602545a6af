import { getOrInsert } from '../../runtime/collections/lists.js';
import { assert } from '../../runtime/assert.js';
import { DiskError, type Disk, type DiskDone } from '../../runtime/ports.js';
import { assertFileName } from '../../runtime/storage/format/file-names.js';
import type { CrashChoice, CrashKind, DiskImage } from './crash-choice.js';
import { drawCrash } from './drawn-crash.js';
import type { DiskFaults, Rot } from './disk-faults.js';
import { damageOf, rotAtRest } from './rot.js';
import { DIRECTORY, SimulatedDirectory, type DirectoryOperation } from './simulated-directory.js';
import { SimulatedFile } from './simulated-file.js';
import { OperationFaults } from './operation-faults.js';

/** An inclusive range in microseconds. The minimum is at least 1. */
export interface LatencyRangeUs {
  readonly min: number;
  readonly max: number;
}

export interface DiskLatenciesUs {
  readonly read: LatencyRangeUs;
  readonly append: LatencyRangeUs;
  readonly sync: LatencyRangeUs;
  /** The latency of `list`, `rename`, `remove` and `syncDirectory`. */
  readonly directory: LatencyRangeUs;
}

export interface SimulatedDiskOptions {
  readonly node: string;
  /** The monotonic clock that `schedule` uses, in microseconds. */
  nowUs(): number;
  /**
   * Calls back once after `delayUs` (at least 1). Callbacks due at the same time run in the order they were scheduled.
   */
  schedule(delayUs: number, callback: () => void): void;
  /** Returns a pseudo-random uint32 that depends only on the arguments. */
  fate(purpose: string, file: string, occurrence: number): number;
  readonly latenciesUs?: Partial<DiskLatenciesUs>;
  /** Called synchronously with all bytes written or read, for the fingerprint. It must not modify them. */
  readonly onBytes?: (kind: 'append' | 'read', file: string, bytes: Uint8Array) => void;
  /** The initial, synced contents of the disk. */
  readonly image?: DiskImage;
}

const DEFAULT_LATENCIES_US: DiskLatenciesUs = Object.freeze({
  read: { min: 20, max: 200 },
  append: { min: 5, max: 30 },
  sync: { min: 100, max: 2000 },
  directory: { min: 20, max: 500 },
});

/**
 * The operations on one file name complete in call order. `dueUs` is when the latest one completes. `operations` counts
 * them, and is hashed to get each operation's random latency and faults.
 */
interface Lane {
  dueUs: number;
  operations: number;
}

/**
 * The random choices of a crash are keyed by `crash number + choice number * FATES_OF_A_CRASH`. No disk crashes this
 * often, so the keys of two crashes never collide.
 */
const FATES_OF_A_CRASH = 1_000_003;

const nothing = undefined;

/**
 * The simulated disk of one node.
 *
 * The model lies between what POSIX allows and what ext4 does in ordered-data mode. It is weaker than ext4 wherever
 * applications are known to rely on ext4 by mistake:
 * - After a crash, each file has its synced bytes plus any prefix of the bytes appended later. It never has other
 *   bytes, because ordered data reaches the disk before the file length does. Files are independent of each other.
 * - Names are journalled. Any prefix of the directory operations (create, rename, remove) since the last
 *   `syncDirectory` survives. Syncing a file does not make its name durable (ext4 would). A surviving rename does not
 *   make the file's data durable (ext4's heuristics often would).
 * - `syncDirectory` covers the operations that had completed when it was called. Operations in flight stay unsynced.
 * - After a failed sync the pages are marked clean, so later syncs succeed without writing. For a file this lasts until
 *   the machine reboots. For the directory it lasts until the process restarts, which then sees any prefix of the
 *   operations since the last good sync. A successful sync that started before the failed one is still valid.
 *
 * Operations become visible to readers when they are called, and complete later. `append` keeps a reference to its
 * array.
 */
export class SimulatedDisk implements Disk {
  directory = new SimulatedDirectory();
  private readonly lanes = new Map<string, Lane>();
  private readonly latenciesUs: DiskLatenciesUs;
  private faults: DiskFaults = {};
  /** The faults that hit individual operations. Initially empty. */
  readonly operationFaults: OperationFaults;
  /** Completion callbacks wait here while the disk is stalled. The earliest due callback comes first. */
  private overdue: (() => void)[] = [];
  /** When a stall ends, the callbacks in `overdue` get timers. This counts the callbacks that already have one. */
  private releases = 0;
  private generation = 0;
  private isDown = false;

  constructor(private readonly options: SimulatedDiskOptions) {
    this.latenciesUs = { ...DEFAULT_LATENCIES_US, ...options.latenciesUs };
    this.operationFaults = new OperationFaults((purpose, file, occurrence) => options.fate(purpose, file, occurrence));
    for (const [name, bytes] of options.image ?? []) {
      const file = new SimulatedFile();
      file.append(bytes.slice());
      this.directory.apply({ kind: 'create', name, file });
      file.settle();
    }
    this.directory.settle(this.directory.operationCount);
  }

  list(done: DiskDone<readonly string[]>): void {
    const names = [...this.directory.names.keys()].sort();
    this.complete(this.lane(DIRECTORY), DIRECTORY, this.latenciesUs.directory, () => done(undefined, names));
  }

  read(file: string, done: DiskDone<Uint8Array>): void {
    const found = this.directory.names.get(file);
    const lane = this.lane(file);
    if (found === undefined) return this.fail(lane, file, 'not-found', 'read', done);
    if (this.faults.readFails === true) return this.fail(lane, file, 'io', 'read', done);
    const bytes = this.bytesRead(found, file, lane.operations);
    this.options.onBytes?.('read', file, bytes);
    // Return a copy, because the reader may modify it.
    this.complete(lane, file, this.latenciesUs.read, () => done(undefined, bytes.slice()));
  }

  length(file: string, done: DiskDone<number>): void {
    const found = this.directory.names.get(file);
    const lane = this.lane(file);
    if (found === undefined) return this.fail(lane, file, 'not-found', 'length of', done);
    const { length } = found;
    this.complete(lane, file, this.latenciesUs.directory, () => done(undefined, length));
  }

  append(file: string, bytes: Uint8Array, done: DiskDone): void {
    this.options.onBytes?.('append', file, bytes);
    const lane = this.lane(file);
    let creation: DirectoryOperation | undefined;
    let target = this.directory.names.get(file);
    if (target === undefined) {
      target = new SimulatedFile();
      creation = this.directory.apply({ kind: 'create', name: file, file: target });
    }
    const written = target;
    if (this.faults.full === true) {
      const fitting = this.options.fate('disk-full', file, lane.operations) % (bytes.length + 1);
      written.append(bytes.slice(0, fitting));
      return this.fail<undefined>(lane, file, 'full', 'append', (error, value) => {
        if (creation !== undefined) creation.isCompleted = true;
        done(error, value);
      });
    }
    this.write(written, file, bytes, lane.operations);
    const { length } = written;
    this.complete(lane, file, this.latenciesUs.append, () => {
      written.markCompleted(length);
      if (creation !== undefined) creation.isCompleted = true;
      done(undefined, nothing);
    });
  }

  sync(file: string, done: DiskDone): void {
    const found = this.directory.names.get(file);
    const lane = this.lane(file);
    if (found === undefined) return this.fail(lane, file, 'not-found', 'sync', done);
    if (this.faults.syncFails === true) {
      found.syncBroken = true;
      return this.fail(lane, file, 'io', 'sync', done);
    }
    const { syncLies } = this.faults;
    if (syncLies === 'never') found.syncBroken = true;
    const length = found.syncBroken || syncLies !== undefined ? found.syncedLength : found.length;
    this.complete(lane, file, this.latenciesUs.sync, () => {
      found.markSynced(length);
      done(undefined, nothing);
    });
  }

  rename(from: string, to: string, done: DiskDone): void {
    const lane = this.lane(from);
    if (!this.directory.names.has(from)) return this.fail(lane, from, 'not-found', 'rename', done);
    const target = this.lane(to);
    // The rename completes after earlier operations on either name, and before later ones.
    if (target.dueUs > lane.dueUs) lane.dueUs = target.dueUs;
    this.changeDirectory(lane, from, this.directory.apply({ kind: 'rename', from, to }), done);
    target.dueUs = lane.dueUs;
  }

  remove(file: string, done: DiskDone): void {
    const lane = this.lane(file);
    if (!this.directory.names.has(file)) return this.fail(lane, file, 'not-found', 'remove', done);
    this.changeDirectory(lane, file, this.directory.apply({ kind: 'remove', name: file }), done);
  }

  syncDirectory(done: DiskDone): void {
    const lane = this.lane(DIRECTORY);
    if (this.faults.syncFails === true || this.faults.directorySyncFails === true) {
      this.directory.syncBroken = true;
      return this.fail(lane, DIRECTORY, 'io', 'syncDirectory', done);
    }
    const { syncLies } = this.faults;
    if (syncLies === 'never') this.directory.syncBroken = true;
    const last = syncLies === undefined ? this.directory.lastCovered() : undefined;
    this.complete(lane, DIRECTORY, this.latenciesUs.sync, () => {
      this.directory.markSynced(last);
      done(undefined, nothing);
    });
  }

  /** Replaces the active faults, except those that hit individual operations, which are kept in `operationFaults`. */
  setFaults(faults: DiskFaults): void {
    this.faults = faults;
    if (faults.stalled === true) return;
    while (this.releases < this.overdue.length) this.scheduleRelease();
  }

  /** Silently corrupts synced data. Does nothing if there is none. */
  rot(by: string, rot: Rot): void {
    rotAtRest(this.directory.names, rot, (purpose, occurrence) =>
      this.options.fate(`${by}/${purpose}`, DIRECTORY, occurrence),
    );
  }

  /**
   * Crashes the disk and drops its pending callbacks. A random part of the unsynced data survives. Half of the time
   * that part is either nothing or everything. Returns the outcome.
   */
  crash(kind: CrashKind = 'power'): CrashChoice {
    const { directory, generation, options, faults } = this;
    const choice = drawCrash(directory, kind, faults.crashBias, (purpose, file, part = 0) =>
      options.fate(purpose, file, generation + part * FATES_OF_A_CRASH),
    );
    this.crashTo(choice, kind);
    return choice;
  }

  /** Like `crash`, but with a given outcome. It must be an outcome that such a crash can have. */
  crashTo(choice: CrashChoice, kind: CrashKind = 'power'): void {
    assert(!this.isDown, `the disk of ${this.options.node} is already down`);
    const { directory } = this;
    this.isDown = true;
    this.startIncarnation();
    const names = directory.namesAfter(choice.directoryOperations);
    for (const [name, file] of names) {
      file.truncate(choice.lengths.get(name) ?? file.syncedLength);
      for (const { from, to } of choice.lost?.get(name) ?? []) file.change(from, to, () => 0);
    }
    if (kind === 'process') {
      for (const file of directory.files()) file.markCompleted(file.length);
      directory.cut(choice.directoryOperations);
      return;
    }
    for (const file of names.values()) file.settle();
    directory.settle(choice.directoryOperations);
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    this.startIncarnation();
    this.directory = new SimulatedDirectory();
  }

  /** Makes the disk usable again after a crash. */
  reboot(): void {
    assert(this.isDown, `the disk of ${this.options.node} is not down`);
    this.isDown = false;
  }

  /** A copy of the current contents, including unsynced data. */
  snapshotBytes(): DiskImage {
    const image = new Map<string, Uint8Array>();
    for (const [name, file] of this.directory.names) image.set(name, file.bytes().slice());
    return image;
  }

  private bytesRead(found: SimulatedFile, file: string, occurrence: number): Uint8Array {
    const bytes = found.bytes();
    if (bytes.length === 0) return bytes;
    const short = this.operationFaults.drawHit('shortReads', file, occurrence);
    if (short !== undefined) return bytes.slice(0, short.draw('length') % bytes.length);
    const corrupt = this.operationFaults.drawHit('corruptReads', file, occurrence);
    if (corrupt === undefined) return bytes;
    const copy = bytes.slice();
    copy[corrupt.draw('offset') % copy.length]! ^= 1 << (corrupt.draw('bit') & 7);
    return copy;
  }

  /**
   * Appends the bytes. If the write is lost or misdirected, appends zeros instead, like a block that was never written.
   */
  private write(target: SimulatedFile, file: string, bytes: Uint8Array, occurrence: number): void {
    const isLost = bytes.length > 0 && this.operationFaults.drawHit('phantoms', file, occurrence) !== undefined;
    const misdirected =
      isLost || bytes.length === 0 ? undefined : this.operationFaults.drawHit('misdirects', file, occurrence);
    if (!isLost && misdirected === undefined) return target.append(bytes);
    target.append(new Uint8Array(bytes.length));
    if (misdirected !== undefined) damageOf(this.directory.names, target, bytes, misdirected);
  }

  private lane(name: string): Lane {
    assert(!this.isDown, `the disk of ${this.options.node} is used after a crash; reboot it first`);
    return getOrInsert(this.lanes, name, () => {
      if (name !== DIRECTORY) assertFileName(name);
      return { dueUs: 0, operations: 0 };
    });
  }

  private changeDirectory(lane: Lane, file: string, operation: DirectoryOperation, done: DiskDone): void {
    this.complete(lane, file, this.latenciesUs.directory, () => {
      operation.isCompleted = true;
      done(undefined, nothing);
    });
  }

  private fail<T>(lane: Lane, file: string, code: DiskError['code'], verb: string, done: DiskDone<T>): void {
    const error = new DiskError(code, `${verb} ${file === DIRECTORY ? 'the directory' : file}: ${code}`);
    // Callers must not read the value of a failed operation, but the type cannot express that.
    this.complete(lane, file, this.latenciesUs.directory, () => done(error, undefined as T));
  }

  private complete(lane: Lane, file: string, range: LatencyRangeUs, callback: () => void): void {
    const { nowUs, fate } = this.options;
    const now = nowUs();
    const spread = range.max - range.min + 1;
    const drawn = spread <= 1 ? 0 : fate('disk-latency', file, lane.operations) % spread;
    lane.operations++;
    const due = Math.max(now + range.min + drawn + (this.faults.extraLatencyUs ?? 0), lane.dueUs, now + 1);
    lane.dueUs = due;
    this.schedule(due - now, callback);
  }

  /** Schedules a completion. It is dropped after a crash and delayed during a stall. */
  private schedule(delayUs: number, callback: () => void): void {
    const { generation } = this;
    this.options.schedule(delayUs, () => {
      if (generation !== this.generation) return;
      if (this.faults.stalled !== true && this.overdue.length === 0) return callback();
      this.overdue.push(callback);
      // Some operations are still waiting from an earlier stall. Operations must complete in order, so this one joins
      // the queue and the oldest one completes now.
      this.completeOverdue();
    });
  }

  private scheduleRelease(): void {
    const { generation } = this;
    this.releases++;
    this.options.schedule(1, () => {
      if (generation !== this.generation) return;
      this.releases--;
      this.completeOverdue();
    });
  }

  private completeOverdue(): void {
    if (this.faults.stalled !== true) this.overdue.shift()?.();
  }

  private startIncarnation(): void {
    this.generation++;
    this.overdue = [];
    this.releases = 0;
    this.lanes.forEach((lane) => (lane.dueUs = 0));
  }
}
