// The functions of `node:fs` that remove or copy whole trees. They take one step for each file, so a crash can
// interrupt them.
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { toOptions, toPath, type Options } from './arguments.js';
import { codeOf, treeError } from '../host/file-errors.js';
import { copyFile } from './file-operations.js';
import {
  chmod,
  exists,
  findIfPresent,
  mkdir,
  readdir,
  readlink,
  stat,
  symlink,
  unlink,
  utimes,
} from './path-operations.js';
import type { Stats } from './stats.js';
import { call, waitFor, type Steps } from './steps.js';
import type { SystemCalls } from './system-calls.js';

export function* rmdir(calls: SystemCalls, file: unknown, given?: unknown): Steps {
  const path = toPath(file);
  if (toOptions(given)['recursive'] === true && (yield* stat('l', calls, path))!.isDirectory())
    return yield* removeTree(calls, path);
  yield* call('directory', 'rmdir', [path], () => calls.rmdir(path));
}

export function* rm(calls: SystemCalls, file: unknown, given?: unknown): Steps {
  const [path, { force, recursive }] = [toPath(file), toOptions(given)];
  const stats = yield* force === true ? unlessMissing(stat('l', calls, path)) : stat('l', calls, path);
  if (stats === undefined) return;
  if (!stats.isDirectory()) return yield* unlessMissing(unlink(calls, path));
  if (recursive !== true) throw treeError('ERR_FS_EISDIR', 'EISDIR', 'rm', path, 'Path is a directory');
  yield* unlessMissing(removeTree(calls, path));
}

/** Unlike in `rm`, `force` with `recursive` ignores a path below a file, and has no error code for other bad paths. */
export function* rmSync(calls: SystemCalls, file: unknown, given?: unknown): Steps {
  try {
    yield* rm(calls, file, given);
  } catch (error) {
    const code = codeOf(error);
    if (code !== 'ENOTDIR' && code !== 'ELOOP' && code !== 'ENAMETOOLONG') throw error;
    const { force, recursive } = toOptions(given);
    if (force !== true || recursive !== true) throw error;
    if (code !== 'ENOTDIR') throw Object.assign(error as Error, { code: '' });
  }
}

function* removeTree(calls: SystemCalls, path: string): Steps {
  for (const entry of yield* readdir(calls, path, { withFileTypes: true })) {
    const { name } = entry as { name: string };
    const isDirectory = (entry as unknown as Stats).isDirectory();
    yield* unlessMissing(isDirectory ? removeTree(calls, `${path}/${name}`) : unlink(calls, `${path}/${name}`));
  }
  yield* rmdir(calls, path);
}

function* unlessMissing<T>(steps: Steps<T>): Steps<T | undefined> {
  try {
    return yield* steps;
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

export function* cp(calls: SystemCalls, source: unknown, destination: unknown, given?: unknown): Steps {
  yield* copy(calls, toPath(source, 'src'), toPath(destination, 'dest'), toOptions(given));
}

function* copy(calls: SystemCalls, from: string, to: string, options: Options): Steps {
  const filter = options['filter'] as ((from: string, to: string) => unknown) | undefined;
  if (filter !== undefined && !(yield* waitFor(() => filter(from, to)))) return;
  const variant = options['dereference'] === true ? '' : 'l';
  const original = (yield* stat(variant, calls, from))!;
  const existing = yield* unlessMissing(stat(variant, calls, to));
  validateCopy(resolve(calls.process.cwd, from), resolve(calls.process.cwd, to), original, existing, options);
  if (!(yield* exists(calls, dirname(to)))) yield* mkdir(calls, dirname(to), { recursive: true });
  if (original.isDirectory()) {
    // The paths alone do not show that a symbolic link leads back into the source.
    if (findIfPresent(calls, dirname(to))?.isInside(findIfPresent(calls, from)!) === true) throw intoItself(to);
    if (existing === undefined) yield* mkdir(calls, to);
    for (const name of (yield* readdir(calls, from)) as string[])
      yield* copy(calls, join(from, name), join(to, name), options);
    if (existing === undefined) yield* chmod('', calls, to, original.mode);
  } else if (original.isSymbolicLink()) {
    const target = (yield* readlink(calls, from)) as string;
    const isKept = options['verbatimSymlinks'] === true || isAbsolute(target);
    if (existing?.isSymbolicLink() === true) yield* unlink(calls, to);
    yield* symlink(calls, isKept ? target : resolve(calls.process.cwd, dirname(from), target), to);
  } else if (existing === undefined || options['force'] !== false) {
    if (existing !== undefined) yield* unlink(calls, to);
    yield* copyFile(calls, from, to, options['mode']);
    if (options['preserveTimestamps'] === true)
      yield* utimes('', calls, to, original.atimeMs / 1000, original.mtimeMs / 1000);
  } else if (options['errorOnExist'] === true)
    throw treeError('ERR_FS_CP_EEXIST', 'EEXIST', 'cp', to, 'Target already exists');
}

function intoItself(to: string): Error {
  return treeError('ERR_FS_CP_EINVAL', 'EINVAL', 'cp', to, 'Cannot copy a directory into itself');
}

function validateCopy(from: string, to: string, original: Stats, existing: Stats | undefined, options: Options): void {
  if (existing?.ino === original.ino)
    throw treeError('ERR_FS_CP_EINVAL', 'EINVAL', 'cp', to, 'Cannot copy a file to itself');
  if (!original.isDirectory()) {
    if (existing?.isDirectory() !== true) return;
    throw treeError('ERR_FS_CP_NON_DIR_TO_DIR', 'ENOTDIR', 'cp', to, 'Cannot replace a directory with a file');
  }
  if (existing?.isDirectory() === false)
    throw treeError('ERR_FS_CP_DIR_TO_NON_DIR', 'EISDIR', 'cp', to, 'Cannot replace a file with a directory');
  if (to.startsWith(join(from, '/'))) throw intoItself(to);
  if (options['recursive'] !== true)
    throw treeError('ERR_FS_EISDIR', 'EISDIR', 'cp', from, 'Copying a directory needs the recursive option');
}
