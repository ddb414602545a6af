import { Buffer } from 'node:buffer';
import { basename } from 'node:path';
import { Randomness } from '../randomness.js';
import type { Process } from '../process.js';
import { fail } from '../host/file-errors.js';
import { FileSystem, type NameOperation, type Sync } from './file-system.js';
import { requireAccess, type Location } from './file-tree.js';
import { Directory, File, Sink, Source, Symlink, type Inode } from './inodes.js';
import { VisibleFiles } from './visible-files.js';
import { constants, treePath } from './host-paths.js';

const { O_APPEND, O_CREAT, O_DIRECTORY, O_DSYNC, O_EXCL, O_NOFOLLOW, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY } = constants;
const { O_SYNC, R_OK, W_OK } = constants;

export const OWNER_ID = 1000;
const DESCRIPTORS_MAX = 1024;
const SOURCE_BYTES_MAX = 32 * 1024 * 1024;
const SPECIAL_NAMES = ['.', '..', '/'];

interface OpenFile {
  readonly inode: Inode;
  readonly flags: number;
  position: number;
}

/** The system calls of one process. Each one takes effect immediately, or throws the `Errno` that Linux returns. */
export class SystemCalls {
  readonly files: FileSystem;
  private readonly visible: VisibleFiles;
  private readonly descriptors: (OpenFile | undefined)[] = [
    { inode: new Sink(), flags: O_RDONLY, position: 0 },
    { inode: new Sink('stdout'), flags: O_WRONLY, position: 0 },
    { inode: new Sink('stderr'), flags: O_WRONLY, position: 0 },
  ];

  constructor(readonly process: Process) {
    this.files = process.system.device(FileSystem);
    if (process.thread !== undefined) this.descriptors = process.thread.main.local(SystemCalls).descriptors;
    this.visible = new VisibleFiles(process);
  }

  find(path: string, follows = true): Inode {
    const { inode, needsDirectory } = this.locate(path, follows || treePath(path).endsWith('/'));
    if (inode === undefined) fail('ENOENT');
    return needsDirectory && !(inode instanceof Directory) ? fail('ENOTDIR') : inode;
  }

  findDirectory(path: string): Directory {
    const inode = this.find(path);
    return inode instanceof Directory ? inode : fail('ENOTDIR');
  }

  inodeOf(fd: number): Inode {
    return this.opened(fd).inode;
  }

  realpath(path: string): string {
    const inode = this.find(path);
    if (inode instanceof Directory) return inode.path;
    const { directory, name } = this.locate(path, true);
    return directory.pathOf(name);
  }

  /** Whether a read or write of the descriptor involves the disk. The unchanged files of the project do not. */
  usesDisk(fd: number, isWrite: boolean): boolean {
    const inode = this.descriptors[fd]?.inode;
    return inode instanceof File && (isWrite || !inode.isOriginal);
  }

  syncsEachWrite(fd: number): boolean {
    return this.usesDisk(fd, true) && (this.opened(fd).flags & (O_DSYNC | O_SYNC)) !== 0;
  }

  open(path: string, flags: number, mode: number): number {
    const free = this.descriptors.indexOf(undefined);
    const fd = free === -1 ? this.descriptors.length : free;
    if (fd >= DESCRIPTORS_MAX) fail('EMFILE');
    if (isReadable(flags)) this.files.namesOpenedForReading.add(basename(path));
    const created = (flags & O_CREAT) === 0 ? undefined : this.createIfMissing(path, flags, mode);
    const inode = created ?? this.find(path, (flags & O_NOFOLLOW) === 0);
    if (created === undefined) {
      const isChanging = isWritable(flags) || (flags & O_TRUNC) !== 0;
      if ((flags & O_DIRECTORY) !== 0 && !(inode instanceof Directory)) fail('ENOTDIR');
      if (inode instanceof Symlink) fail('ELOOP');
      if (inode instanceof Directory && (isChanging || (flags & O_CREAT) !== 0)) fail('EISDIR');
      requireAccess(inode, (isReadable(flags) ? R_OK : 0) | (isChanging ? W_OK : 0));
      if (inode instanceof File && (flags & O_TRUNC) !== 0) this.files.truncate(inode, 0);
    }
    const opened = { inode, flags, position: 0 };
    this.descriptors[fd] = opened;
    this.files.openInodes.set(opened, inode);
    return fd;
  }

  close(fd: number): void {
    this.files.openInodes.delete(this.opened(fd));
    this.descriptors[fd] = undefined;
  }

  /** The result is valid until the file changes. Without a position, the call uses and advances the descriptor's. */
  read(fd: number, length: number, position?: number): Buffer {
    const opened = this.opened(fd);
    const { inode } = opened;
    if (!isReadable(opened.flags)) fail('EBADF');
    if (inode instanceof Directory) fail('EISDIR');
    if (inode instanceof Source) {
      if (length > SOURCE_BYTES_MAX) fail('EFBIG');
      return inode.content === 'zero' ? Buffer.alloc(length) : this.process.local(Randomness).bytes(length);
    }
    if (!(inode instanceof File)) return Buffer.alloc(0);
    if (!inode.isOriginal && this.process.system.host.diskFaults().readFails === true) fail('EIO');
    const from = position ?? opened.position;
    const bytes = inode.data.view(from, from + length);
    if (position === undefined) opened.position += bytes.length;
    return bytes;
  }

  write(fd: number, bytes: Uint8Array, position?: number): number {
    const opened = this.opened(fd);
    const { inode, flags } = opened;
    if (!isWritable(flags)) fail('EBADF');
    if (inode instanceof Sink && inode.stream !== undefined)
      this.process.print(inode.stream, Buffer.from(bytes).toString());
    if (!(inode instanceof File) || bytes.length === 0) return bytes.length;
    const offset = (flags & O_APPEND) === 0 ? (position ?? opened.position) : inode.size;
    const count = this.files.write(inode, offset, Buffer.from(bytes));
    if (position === undefined) opened.position = offset + count;
    return count;
  }

  truncate(fd: number, size: number): void {
    const { inode, flags } = this.opened(fd);
    if (!(inode instanceof File) || !isWritable(flags)) fail('EINVAL');
    this.files.truncate(inode, size);
  }

  startSync(fd: number): Sync {
    const inode = this.inodeOf(fd);
    return inode instanceof File || inode instanceof Directory ? this.files.startSync(inode) : fail('EINVAL');
  }

  /** The entries of a directory, sorted by name. */
  list(path: string): (readonly [name: string, inode: Inode])[] {
    const directory = this.findDirectory(path);
    requireAccess(directory, R_OK);
    return [...directory.entries].sort(([a], [b]) => (a < b ? -1 : 1));
  }

  mkdir(path: string, mode: number): void {
    this.add('mkdir', this.locateNew(path, true), new Directory(this.masked(mode), this.files.nowMs));
  }

  symlink(target: string, path: string): void {
    if (target === '') fail('ENOENT');
    this.add('symlink', this.locateNew(path, false), new Symlink(target, this.files.nowMs), target);
  }

  link(existing: string, path: string): void {
    const inode = this.find(existing, false);
    const location = this.locateNew(path, false);
    if (inode instanceof Directory) fail('EPERM');
    this.add('link', location, inode, inode.path);
  }

  readlink(path: string): string {
    const inode = this.find(path, false);
    return inode instanceof Symlink ? inode.target : fail('EINVAL');
  }

  unlink(path: string): void {
    const { directory, name, inode, needsDirectory } = this.locate(path, false);
    if (inode === undefined) fail('ENOENT');
    if (inode instanceof Directory) fail('EISDIR');
    if (needsDirectory) fail('ENOTDIR');
    requireAccess(directory, W_OK);
    this.files.changeNames('remove', [[directory, name, undefined]]);
  }

  rmdir(path: string): void {
    const { directory, name, inode } = this.locate(path, false);
    if (SPECIAL_NAMES.includes(name)) fail(name === '.' ? 'EINVAL' : name === '..' ? 'ENOTEMPTY' : 'EBUSY');
    if (inode === undefined) fail('ENOENT');
    requireAccess(directory, W_OK);
    requireEmptyDirectory(inode);
    this.files.changeNames('remove', [[directory, name, undefined]]);
  }

  rename(oldPath: string, newPath: string): void {
    const from = this.locate(oldPath, false);
    const to = this.locate(newPath, false);
    if (SPECIAL_NAMES.includes(from.name) || SPECIAL_NAMES.includes(to.name)) fail('EBUSY');
    const inode = from.inode ?? fail('ENOENT');
    if (!(inode instanceof Directory) && (from.needsDirectory || to.needsDirectory)) fail('ENOTDIR');
    if (to.directory.isInside(inode)) fail('EINVAL');
    if (to.inode !== undefined && from.directory.isInside(to.inode)) fail('ENOTEMPTY');
    if (to.inode === inode) return;
    requireAccess(from.directory, W_OK);
    requireAccess(to.directory, W_OK);
    if (to.inode !== undefined && inode instanceof Directory) requireEmptyDirectory(to.inode);
    else if (to.inode instanceof Directory) fail('EISDIR');
    const removal = [from.directory, from.name, undefined] as const;
    this.files.changeNames('rename', [removal, [to.directory, to.name, inode]], to.directory.pathOf(to.name));
  }

  chmod(inode: Inode, mode: number): void {
    inode.permissions = mode & 0o7777;
    this.files.changedAttributes(inode);
  }

  /** The process is not privileged, so it cannot give a file away. */
  chown(inode: Inode, uid: number, gid: number): void {
    if (![uid, gid].every((id) => id === OWNER_ID || (id | 0) === -1)) fail('EPERM');
    this.files.changedAttributes(inode);
  }

  utimes(inode: Inode, atimeMs: number, mtimeMs: number): void {
    Object.assign(inode, { atimeMs, mtimeMs });
    this.files.changedAttributes(inode);
  }

  private opened(fd: number): OpenFile {
    return this.descriptors[fd] ?? fail('EBADF');
  }

  private locate(path: string, follows: boolean): Location {
    if (path === '') fail('ENOENT');
    const { cwd } = this.process;
    const inTree = treePath(path, cwd);
    return this.visible.tree.locate(inTree[0] === '/' ? inTree : `${treePath(cwd)}/${inTree}`, follows);
  }

  private locateNew(path: string, isDirectory: boolean): Location {
    const location = this.locate(path, false);
    if (location.inode !== undefined) fail('EEXIST');
    return location.needsDirectory && !isDirectory ? fail('ENOENT') : location;
  }

  private createIfMissing(path: string, flags: number, mode: number): File | undefined {
    let location = this.locate(path, false);
    if (location.needsDirectory && !SPECIAL_NAMES.includes(location.name)) fail('EISDIR');
    if (location.inode !== undefined && (flags & O_EXCL) !== 0) fail('EEXIST');
    if (location.inode instanceof Symlink && (flags & O_NOFOLLOW) === 0) location = this.locate(path, true);
    if (location.needsDirectory) fail('EISDIR');
    if (location.inode !== undefined) return undefined;
    const file = new File(this.masked(mode), this.files.nowMs);
    this.add('create', location, file);
    return file;
  }

  private add(operation: NameOperation, { directory, name }: Location, inode: Inode, to?: string): void {
    requireAccess(directory, W_OK);
    this.files.tree.numberOf(inode);
    this.files.changeNames(operation, [[directory, name, inode]], to);
  }

  private masked(mode: number): number {
    return mode & 0o7777 & ~this.process.builtin<NodeJS.Process>('process').umask();
  }
}

function isReadable(flags: number): boolean {
  return (flags & O_WRONLY) === 0;
}

function isWritable(flags: number): boolean {
  return (flags & (O_WRONLY | O_RDWR)) !== 0;
}

function requireEmptyDirectory(inode: Inode): void {
  if (!(inode instanceof Directory)) fail('ENOTDIR');
  if (inode.entries.size > 0) fail('ENOTEMPTY');
}
