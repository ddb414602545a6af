// The functions of `node:fs` that work on names and attributes.
import type { Buffer } from 'node:buffer';
import { lstatSync, statSync, type Dirent } from 'node:fs';
import { dirname, join, parse, resolve, sep } from 'node:path';
import { execPath } from 'node:process';
import { encodeName, toDescriptor, toInteger, toMode, toOptions, toPath, toTimeMs, type Options } from './arguments.js';
import { codeOf, Errno, fail } from '../host/file-errors.js';
import { orUndefined } from '../../../runtime/assert.js';
import { DISK_BYTES, ENTRIES_MAX } from './file-system.js';
import { requireAccess } from './file-tree.js';
import { Directory, Symlink, type Inode } from './inodes.js';
import { asBigInts, BLOCK_BYTES, direntOf, statsOf, type Stats } from './stats.js';
import { call, callNow, type Steps } from './steps.js';
import type { SystemCalls } from './system-calls.js';

const EXT4_TYPE = 0xef53;
const NAME_LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789';

/** How a function names its file: by path, by a path that may be a symbolic link itself, or by descriptor. */
export type Variant = '' | 'l' | 'f';

function onInode<T>(
  calls: SystemCalls,
  variant: Variant,
  name: string,
  file: unknown,
  effect: (inode: Inode) => T,
): Steps<T> {
  if (variant === 'f') {
    const fd = toDescriptor(file);
    return call('memory', variant + name, [], () => effect(calls.inodeOf(fd)));
  }
  const path = toPath(file);
  return call('memory', variant + name, [path], () => effect(calls.find(path, variant === '')));
}

export function* stat(variant: Variant, calls: SystemCalls, file: unknown, given?: unknown): Steps<Stats | undefined> {
  const { bigint, throwIfNoEntry } = toOptions(given);
  try {
    return yield* onInode(calls, variant, 'stat', file, (inode) => statsOf(calls.files.tree, inode, bigint));
  } catch (error) {
    if (throwIfNoEntry === false && countsAsMissing(variant, error)) return undefined;
    throw error;
  }
}

/** Releases of Node disagree on whether a path below a file counts as missing, so the host's Node decides. */
function countsAsMissing(variant: Variant, error: unknown): boolean {
  if (codeOf(error) !== 'ENOTDIR') return codeOf(error) === 'ENOENT';
  try {
    return (variant === 'l' ? lstatSync : statSync)(join(execPath, 'below'), { throwIfNoEntry: false }) === undefined;
  } catch {
    return false;
  }
}

export function chmod(variant: Variant, calls: SystemCalls, file: unknown, mode: unknown): Steps {
  const permissions = toMode(mode);
  return onInode(calls, variant, 'chmod', file, (inode) => calls.chmod(inode, permissions));
}

export function chown(variant: Variant, calls: SystemCalls, file: unknown, uid: unknown, gid: unknown): Steps {
  const [user, group] = [toInteger('uid', uid, -1), toInteger('gid', gid, -1)];
  return onInode(calls, variant, 'chown', file, (inode) => calls.chown(inode, user, group));
}

export function utimes(variant: Variant, calls: SystemCalls, file: unknown, atime: unknown, mtime: unknown): Steps {
  const [atimeMs, mtimeMs] = [toTimeMs(atime, calls.files.nowMs), toTimeMs(mtime, calls.files.nowMs)];
  return onInode(calls, variant, 'utime', file, (inode) => calls.utimes(inode, atimeMs, mtimeMs));
}

export function access(calls: SystemCalls, file: unknown, mode?: unknown): Steps {
  const wanted = toInteger('mode', mode ?? 0, 0, 7);
  return onInode(calls, '', 'access', file, (inode) => requireAccess(inode, wanted));
}

export function* exists(calls: SystemCalls, file: unknown): Steps<boolean> {
  const path = orUndefined(() => toPath(file));
  if (path === undefined) return false;
  return yield* call('memory', 'access', [path], () => findIfPresent(calls, path) !== undefined);
}

export function findIfPresent(calls: SystemCalls, path: string): Inode | undefined {
  try {
    return calls.find(path);
  } catch (error) {
    if (error instanceof Errno) return undefined;
    throw error;
  }
}

export function statfs(calls: SystemCalls, file: unknown, given?: unknown): Steps<object> {
  return onInode(calls, '', 'statfs', file, () => {
    const { bytes, entries } = calls.files.usage();
    const free = Math.floor((DISK_BYTES - bytes) / BLOCK_BYTES);
    const bfree = calls.process.system.host.diskFaults().full === true ? 0 : free;
    const blocks = { blocks: DISK_BYTES / BLOCK_BYTES, bfree, bavail: bfree };
    const fields = { type: EXT4_TYPE, bsize: BLOCK_BYTES, ...blocks, files: ENTRIES_MAX, ffree: ENTRIES_MAX - entries };
    return toOptions(given)['bigint'] === true ? asBigInts(fields) : fields;
  });
}

export function rename(calls: SystemCalls, oldPath: unknown, newPath: unknown): Steps {
  const [from, to] = [toPath(oldPath, 'oldPath'), toPath(newPath, 'newPath')];
  return call('directory', 'rename', [from, to], () => calls.rename(from, to));
}

export function link(calls: SystemCalls, existingPath: unknown, newPath: unknown): Steps {
  const [from, to] = [toPath(existingPath, 'existingPath'), toPath(newPath, 'newPath')];
  return call('directory', 'link', [from, to], () => calls.link(from, to));
}

export function symlink(calls: SystemCalls, target: unknown, file: unknown): Steps {
  const [text, path] = [toPath(target, 'target'), toPath(file)];
  return call('directory', 'symlink', [text, path], () => calls.symlink(text, path));
}

export function unlink(calls: SystemCalls, file: unknown): Steps {
  const path = toPath(file);
  return call('directory', 'unlink', [path], () => calls.unlink(path));
}

export function readlink(calls: SystemCalls, file: unknown, given?: unknown): Steps<string | Buffer> {
  const [path, options] = [toPath(file), toOptions(given)];
  return call('memory', 'readlink', [path], () => encodeName(calls.readlink(path), options));
}

export function nativeRealpath(calls: SystemCalls, file: unknown, given?: unknown): Steps<string | Buffer> {
  const [path, options] = [toPath(file), toOptions(given)];
  return call('memory', 'realpath', [path], () => encodeName(calls.realpath(path), options));
}

/** Unlike the native function, this one removes `..` before it follows links, and its errors name the failed part. */
export function realpath(calls: SystemCalls, file: unknown, given?: unknown): Steps<string | Buffer> {
  const [path, options] = [resolve(calls.process.cwd, toPath(file)), toOptions(given)];
  return call('memory', 'realpath', [path], () => {
    let resolved = parse(path).root;
    for (const name of path.slice(resolved.length).split(sep)) {
      const next = join(resolved, name);
      const isLink = callNow('lstat', [next], () => calls.find(next, false)) instanceof Symlink;
      resolved = isLink ? callNow('stat', [next], () => calls.realpath(next)) : next;
    }
    return encodeName(resolved, options);
  });
}

/** With `recursive`, returns the first directory that was created. */
export function mkdir(calls: SystemCalls, file: unknown, given?: unknown): Steps<string | undefined> {
  const path = toPath(file);
  const options: Options = typeof given === 'object' ? toOptions(given) : { mode: given };
  const mode = toMode(options['mode'] ?? 0o777);
  return call('directory', 'mkdir', [path], () =>
    options['recursive'] === true ? mkdirRecursively(calls, path, mode) : void calls.mkdir(path, mode),
  );
}

function mkdirRecursively(calls: SystemCalls, path: string, mode: number, createsParent = true): string | undefined {
  try {
    calls.mkdir(path, mode);
    return path;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return calls.find(path) instanceof Directory ? undefined : fail('EEXIST');
    if (codeOf(error) !== 'ENOENT' || !createsParent || path === '' || path === dirname(path)) throw error;
  }
  const first = mkdirRecursively(calls, dirname(path), mode);
  const last = mkdirRecursively(calls, path, mode, false);
  return first ?? last;
}

export function mkdtemp(calls: SystemCalls, prefix: unknown, given?: unknown): Steps<string | Buffer> {
  const [start, options] = [toPath(prefix, 'prefix'), toOptions(given)];
  const random = calls.process.system.random('temporary names');
  return call('directory', 'mkdtemp', [`${start}XXXXXX`], () => {
    const path =
      start + Array.from({ length: 6 }, () => NAME_LETTERS[random.between(0, NAME_LETTERS.length - 1)]).join('');
    calls.mkdir(path, 0o700);
    return encodeName(path, options);
  });
}

export function readdir(
  calls: SystemCalls,
  file: unknown,
  given?: unknown,
  syscall = 'scandir',
): Steps<(string | Buffer | Dirent)[]> {
  const [path, options] = [toPath(file), toOptions(given)];
  const hasTypes = Boolean(options['withFileTypes']);
  return call('memory', syscall, [path], () => {
    const results: (string | Buffer | Dirent)[] = [];
    const folders = [''];
    for (const folder of folders) {
      const parent = folder === '' ? path : join(path, folder);
      for (const [name, inode] of callNow(syscall, [parent], () => calls.list(parent))) {
        const relative = folder === '' ? name : folder + sep + name;
        results.push(hasTypes ? direntOf(encodeName(name, options), inode, parent) : encodeName(relative, options));
        if (options['recursive'] === true && inode instanceof Directory) folders.push(relative);
      }
    }
    return results;
  });
}
