// Reads the real project. Like compiled modules, the results are kept for the life of the thread, so that every run
// sees the same files. This is the only part of the simulated file system that touches the real one.
import type { Buffer } from 'node:buffer';
import { existsSync, readdirSync, readFileSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { onHost } from '../globals.js';
import { codeOf, fail } from './file-errors.js';

export type RealKind = 'file' | 'directory' | 'symlink';

const CACHED_BYTES_MAX = 256 * 1024 * 1024;
/** These change while a hunt runs, and so does `node_modules/.cache`. */
const NEVER_VISIBLE = new Set(['.git', 'orrery-out']);
/** The start of the `owner.json` that a node writes into its data directory. */
const NODE_OWNER = /^\{"format":\d+,"cluster":".*","node":"/;

const results = new Map<string, unknown>();
const contents = new Map<string, Buffer>();
let cachedBytes = 0;
let watchedPaths: Set<string> | undefined;

/** Adds the files and folders that processes read during `run` to `paths`. */
export function watchRealReads<T>(paths: Set<string>, run: () => T): T {
  watchedPaths = paths;
  try {
    return run();
  } finally {
    watchedPaths = undefined;
  }
}

/** Returns undefined if the file is missing or unreadable. */
function cachedRead<T>(operation: string, path: string, read: () => T): T | undefined {
  const key = `${operation} ${path}`;
  if (!results.has(key)) results.set(key, unlessUnreadable(read));
  return results.get(key) as T | undefined;
}

function unlessUnreadable<T>(read: () => T): T | undefined {
  try {
    return onHost(read);
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP'].includes(codeOf(error) ?? '')) return undefined;
    throw error;
  }
}

/** Omits sockets, pipes and devices. */
export function realEntries(folder: string): readonly (readonly [name: string, kind: RealKind])[] {
  const list = (): (readonly [string, RealKind])[] =>
    readdirSync(folder, { withFileTypes: true })
      .filter((each) => !NEVER_VISIBLE.has(each.name) && (each.isFile() || each.isDirectory() || each.isSymbolicLink()))
      .filter(({ name }) => name !== '.cache' || basename(folder) !== 'node_modules')
      .filter((each) => !each.isDirectory() || !isDataDirectory(join(folder, each.name)))
      .map((each) => [each.name, each.isFile() ? 'file' : each.isDirectory() ? 'directory' : 'symlink']);
  watchedPaths?.add(folder);
  return cachedRead('entries', folder, list) ?? [];
}

/** Every simulated node would boot from the data that a real node has left in the project. */
function isDataDirectory(folder: string): boolean {
  const file = join(folder, 'owner.json');
  if (folder.includes('node_modules') || !existsSync(file)) return false;
  return NODE_OWNER.test(unlessUnreadable(() => (statSync(file).isFile() ? readFileSync(file, 'utf8') : '')) ?? '');
}

/** Follows symbolic links. */
export function realFile(path: string): { readonly path: string; readonly kind: RealKind; size: number } | undefined {
  return cachedRead('file', path, () => {
    const stats = statSync(path);
    if (!stats.isFile() && !stats.isDirectory()) return undefined;
    return { path: realpathSync(path), kind: stats.isFile() ? 'file' : 'directory', size: stats.size };
  });
}

export function realLinkTarget(path: string): string {
  return cachedRead('target', path, () => readlinkSync(path)) ?? '';
}

/** The result must not be modified. */
export function realContents(path: string): Buffer {
  watchedPaths?.add(path);
  let bytes = contents.get(path);
  if (bytes === undefined) {
    if ((realFile(path)?.size ?? 0) > CACHED_BYTES_MAX) fail('EFBIG');
    bytes = unlessUnreadable(() => readFileSync(path)) ?? fail('EACCES');
    cachedBytes += bytes.length;
    if (cachedBytes > CACHED_BYTES_MAX) {
      contents.clear();
      cachedBytes = bytes.length;
    }
    contents.set(path, bytes);
  }
  return bytes;
}
