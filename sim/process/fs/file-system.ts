import type { Buffer } from 'node:buffer';
import { basename } from 'node:path';
import type { Observation } from '../../../runtime/actor/observation.js';
import type { CrashBias, CrashKind } from '../../disk/index.js';
import { withoutIds } from '../../faults/aiming/activity.js';
import { shortPath } from '../modules/source-places.js';
import type { Device, OperatingSystem } from '../process.js';
import { callingPackageLines } from '../stacks/package-lines.js';
import { fail } from '../host/file-errors.js';
import { Directory, File, type Inode } from './inodes.js';
import { FileTree } from './file-tree.js';

const MIB = 1024 * 1024;
export const FILE_BYTES_MAX = 128 * MIB;
export const DISK_BYTES = 256 * MIB;
export const ENTRIES_MAX = 100_000;
/** The system syncs everything by itself after this much, which bounds the memory that unsynced changes take. */
const WRITE_BACK_BYTES = 64 * MIB;
/** What each change counts towards `WRITE_BACK_BYTES`, in addition to its data. */
const CHANGE_BYTES = 256;
const NARRATED_BYTES = 200;

/** Sets or removes one entry of a directory. */
export type EntryChange = readonly [directory: Directory, name: string, inode: Inode | undefined];

export type NameOperation = 'create' | 'mkdir' | 'symlink' | 'link' | 'rename' | 'remove';

export interface Sync {
  readonly hasFailed: boolean;
  /** Call this when the disk is done, even if the sync has failed. */
  finish(): void;
}

/** An atomic change of directories that is not durable yet. */
interface JournalEntry {
  readonly description: string;
  readonly path: string;
  /** These changes restore the previous entries. */
  readonly reverse: readonly EntryChange[];
}

/** A synchronous call that the process is still waiting for. */
interface BlockedCall {
  readonly finish: (() => void) | undefined;
  /** Each function reverts one change that the process made after the call. */
  readonly reverts: (() => void)[];
}

/** `entry` is set if a directory entry was added or removed. Otherwise the inode itself changed. */
export type ChangeListener = (inode: Inode, entry?: { readonly directory: Directory; readonly name: string }) => void;

/**
 * The disk of one node. It makes every change to the files, and decides which changes survive a crash. The model is
 * described in docs/simulation/process-files.md.
 */
export class FileSystem implements Device {
  tree = new FileTree();
  /** The files that the process has open. They use space even if they have no name. */
  readonly openInodes = new Map<object, Inode>();
  readonly listeners = new Set<ChangeListener>();
  /**
   * Called before a directory's entry or its inode changes. `grows` means that a file is created or appended to. Unlike the
   * `listeners`, it outlasts the process.
   */
  beforeChange: ((directory: Directory, name: string, grows: boolean) => void) | undefined;
  /** The base names of the files that a process has tried to open for reading, even if they were missing. */
  readonly namesOpenedForReading = new Set<string>();
  /** The time by which disk faults have delayed the calls that are still blocked. */
  faultDelayUs = 0;
  private journal: JournalEntry[] = [];
  /** The number of journal entries that have become durable or were lost. */
  private settledCount = 0;
  /** The files whose contents may differ from the disk's. */
  private readonly changedFiles = new Set<File>();
  private blockedCalls: BlockedCall[] = [];
  /** The path of each sync in flight, in order. */
  private readonly syncingPaths = new Map<object, string>();
  private bytesSinceWriteBack = 0;
  /** Upper bounds. They are counted exactly only when they reach a limit. */
  private used = { bytes: 0, entries: 0 };
  private losses: Observation[] = [];

  constructor(private readonly system: OperatingSystem) {}

  /** It is rounded down, so that a file's time is never ahead of `Date.now()`. */
  get nowMs(): number {
    return Math.floor(this.system.wallUs / 1000);
  }

  /** Applies the changes atomically. The first one names the subject of the operation. */
  changeNames(operation: NameOperation, changes: readonly EntryChange[], to?: string): void {
    const [[first, firstName, added]] = changes as [EntryChange];
    if (added !== undefined) this.reserve(0, 1);
    const path = first.pathOf(firstName);
    const reverse = changes.map(([directory, name]): EntryChange => [directory, name, directory.entries.get(name)]);
    const isFromProject = reverse.some(([, , inode]) => inode instanceof File && inode.isOriginal);
    changes.forEach(([directory, name, inode], index) => {
      const subject = (inode ?? reverse[index]![2])!;
      this.beforeChange?.(directory, name, operation === 'create');
      directory.set(name, inode);
      directory.mtimeMs = directory.ctimeMs = subject.ctimeMs = this.nowMs;
      for (const listener of this.listeners) listener(subject, { directory, name });
    });
    const noun = operation === 'rename' ? operation : operation === 'remove' ? 'removal' : 'creation';
    const description = `the ${noun} of ${path}${operation === 'rename' ? ` to ${to}` : ''}`;
    this.journal.push({ description, path, reverse: reverse.reverse() });
    this.blockedCalls.at(-1)?.reverts.push(() => this.revertLastName());
    this.report(operation, path, isFromProject, to === undefined ? {} : { to: shortPath(to) });
    this.countChange(0);
  }

  /** Returns how many bytes were written, which is fewer than all if the disk is full. Keeps a reference to them. */
  write(file: File, offset: number, bytes: Buffer): number {
    const { host } = this.system;
    if (host.diskFaults().full === true) {
      const random = this.system.random('full disk');
      bytes = bytes.subarray(0, random.between(0, 1) * random.between(0, bytes.length - 1));
      if (bytes.length === 0) fail('ENOSPC');
    }
    const { isOriginal, path } = file;
    this.changeData(file, Math.max(file.size, offset + bytes.length), { offset, bytes });
    host.recordOutput(`file ${path}`, bytes);
    const text = this.system.isNarrated ? bytes.toString('utf8', 0, NARRATED_BYTES) : '';
    this.report('write', path, isOriginal, { offset, bytes: bytes.length, text });
    return bytes.length;
  }

  truncate(file: File, size: number): void {
    const { isOriginal } = file;
    if (size === file.size) return void (file.mtimeMs = file.ctimeMs = this.nowMs);
    this.changeData(file, size, { offset: size });
    this.report('truncate', file.path, isOriginal, { size });
  }

  /** Reports a change of permissions or times. These changes are never lost. */
  changedAttributes(inode: Inode): void {
    if (inode.parent) this.beforeChange?.(inode.parent, inode.name, false);
    this.notify(inode);
  }

  /** Starts to sync a file or directory. Later changes are not covered. */
  startSync(inode: File | Directory): Sync {
    const { syncFails, directorySyncFails, syncLies } = this.system.host.diskFaults();
    const isFailing = syncFails === true || (inode instanceof Directory && directorySyncFails === true);
    const version = inode instanceof File ? inode.data.version : this.journalCountFor(inode);
    const finish = (): void => {
      this.syncingPaths.delete(finish);
      if (inode instanceof File && (isFailing || syncLies === 'never')) inode.data.abandon(version);
      else if (!isFailing && syncLies === undefined) {
        if (inode instanceof File) inode.data.sync(version);
        else this.syncJournal(version);
      }
    };
    this.syncingPaths.set(finish, inode.path);
    this.report('sync', inode.path, false, isFailing ? { hasFailed: true } : {}, inode instanceof Directory);
    return { hasFailed: isFailing, finish };
  }

  /**
   * Blocks the process in a synchronous call. Its code continues immediately, ahead of the node's clock. If the node
   * crashes before the clock has caught up, the process never got past this call, so its later changes are reverted.
   */
  block(durationUs: number, finish?: () => void): void {
    const call = { finish, reverts: [] };
    this.blockedCalls.push(call);
    this.system.block(durationUs);
    this.system.loop.after(0, 'disk', () => {
      if (this.blockedCalls[0] === call) this.blockedCalls.shift()!.finish?.();
      if (this.blockedCalls.length === 0) this.faultDelayUs = 0;
    });
  }

  /** Narrates what the last crash took. A crash has no step in which to do that. */
  reportLosses(): void {
    if (this.losses.length > 0) for (const loss of this.losses.splice(0)) this.system.narrate(loss);
  }

  /** Counts the space that the program uses. The unchanged files of the real project are free. */
  usage(): { readonly bytes: number; readonly entries: number } {
    const inodes = new Set<Inode>([this.tree.root, ...this.openInodes.values()]);
    this.used = { bytes: 0, entries: 0 };
    for (const inode of inodes) {
      if (inode instanceof File && !inode.isOriginal) this.used.bytes += inode.size;
      if (!(inode instanceof Directory)) continue;
      for (const child of inode.knownEntries.values()) {
        if (child.number !== undefined && child.realPath === undefined) this.used.entries++;
        inodes.add(child);
      }
    }
    return this.used;
  }

  processEnded(): void {
    this.openInodes.clear();
    this.listeners.clear();
    if (this.blockedCalls.length === 0) this.syncingPaths.clear();
  }

  crash(kind: CrashKind): void {
    const reverts = this.blockedCalls.splice(0).flatMap((call) => call.reverts);
    const [path] = this.syncingPaths.values();
    if (path !== undefined) this.addLoss('call', path, `the node crashed before the sync of ${path} had finished`);
    const last = reverts.length === 1 ? 'last change' : `last ${reverts.length} changes`;
    const summary = `the node crashed in a synchronous call, so the process never made its ${last}`;
    if (reverts.length > 0) this.addLoss('call', path ?? '/', summary);
    for (const revert of reverts.reverse()) revert();
    this.processEnded();
    this.faultDelayUs = 0;
    if (kind === 'power') this.losePower(this.system.host.diskFaults().crashBias ?? {});
    this.usage();
  }

  wipeDisk(): void {
    this.tree = new FileTree();
    this.journal = [];
    this.changedFiles.clear();
    this.losses = [];
  }

  private losePower(bias: CrashBias): void {
    const random = this.system.random('power loss');
    const names = bias.names ?? (['none', 'all', 'part', 'part'] as const)[random.between(0, 3)];
    const { length } = this.journal;
    const keptCount = names === 'none' ? 0 : names === 'all' ? length : random.between(0, length);
    for (const { description, path } of this.journal.slice(keptCount))
      this.addLoss('name', path, `${description} was undone, because its directory was not synced`);
    while (this.journal.length > keptCount) this.revertLastName();
    this.syncJournal(Infinity);
    for (const file of this.changedFiles) {
      const { size, path } = file;
      if (file.links === 0 || !file.data.losePower(random, bias)) continue;
      const left =
        file.size < size ? `it has ${file.size} of ${size} bytes` : 'it has old data or zeros in their place';
      this.addLoss('data', path, `${path} lost unsynced changes: ${left}`);
    }
    this.changedFiles.clear();
  }

  private addLoss(lost: 'data' | 'name' | 'call', path: string, summary: string): void {
    this.losses.push({ type: 'file-loss', lost, path, summary });
  }

  private changeData(file: File, size: number, change: { readonly offset: number; readonly bytes?: Buffer }): void {
    if (size > FILE_BYTES_MAX) fail('EFBIG');
    const growth = Math.max(0, size - (file.isOriginal ? 0 : file.size));
    this.reserve(growth, 0);
    this.blockedCalls.at(-1)?.reverts.push(file.data.reverter(change));
    if (file.parent) this.beforeChange?.(file.parent, file.name, change.offset === file.size);
    file.data.change(change);
    this.changedFiles.add(file);
    file.mtimeMs = this.nowMs;
    this.notify(file);
    this.countChange(Math.max(growth, change.bytes?.length ?? 0));
  }

  private notify(inode: Inode): void {
    inode.ctimeMs = this.nowMs;
    for (const listener of this.listeners) listener(inode);
  }

  private reserve(bytes: number, entries: number): void {
    const fits = (used: { bytes: number; entries: number }): boolean =>
      used.bytes + bytes <= DISK_BYTES && used.entries + entries <= ENTRIES_MAX;
    if (!fits(this.used) && !fits(this.usage())) fail('ENOSPC');
    this.used.bytes += bytes;
    this.used.entries += entries;
  }

  private countChange(bytes: number): void {
    this.bytesSinceWriteBack += CHANGE_BYTES + bytes;
    if (this.bytesSinceWriteBack < WRITE_BACK_BYTES) return;
    this.bytesSinceWriteBack = 0;
    for (const { finish } of this.blockedCalls.splice(0)) finish?.();
    this.syncJournal(Infinity);
    for (const file of this.changedFiles) {
      file.data.sync();
      if (file.links === 0) this.changedFiles.delete(file);
    }
  }

  /** The journal is written in order, so syncing a directory covers everything up to the directory's last change. */
  private journalCountFor(directory: Directory): number {
    const index = this.journal.findLastIndex(({ reverse }) => reverse.some(([changed]) => changed === directory));
    return this.settledCount + index + 1;
  }

  private syncJournal(count: number): void {
    this.settledCount += this.journal.splice(0, Math.max(0, count - this.settledCount)).length;
  }

  private revertLastName(): void {
    for (const [directory, name, inode] of this.journal.pop()!.reverse) directory.set(name, inode);
  }

  private report(
    operation: string,
    path: string,
    isFromProject: boolean,
    details: object,
    isFolder = operation === 'mkdir',
  ): void {
    // The folder is left out, so that a plan also fits a copy of the project in another place.
    const name = isFolder ? 'a folder' : withoutIds(basename(path));
    const resource = `${name} on ${this.system.host.node}`;
    if (operation === 'sync') this.system.report({ type: 'file:sync', subject: name, resource });
    else this.system.report({ type: 'file:write', subject: `${name} (${operation})`, resource });
    if (!this.system.isNarrated) return;
    const packageLines = callingPackageLines();
    const origin = isFromProject ? { fromProject: true } : {};
    this.system.narrate({
      type: 'file-operation',
      operation,
      path: shortPath(path),
      ...details,
      ...origin,
      ...(packageLines.length > 0 && { packageLines }),
    });
  }
}
