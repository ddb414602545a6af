// Keeps compiled modules in `node_modules/.cache/orrery`, in one file for each package. The cache only saves time, so a
// file that is damaged, outdated or cannot be written is ignored.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { env, pid, version } from 'node:process';
import { fileURLToPath } from 'node:url';
import { deserialize, serialize } from 'node:v8';
import { threadId } from 'node:worker_threads';
import { crc32 } from 'node:zlib';
import { orUndefined } from '../../../runtime/assert.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { packageFolderOf } from './packages.js';

/** A file that an entry was made from, with its `stampOf` at that time. */
export type Input = readonly [file: string, stamp: string];

interface Entry {
  readonly inputs: readonly Input[];
  readonly value: unknown;
}

const CHECKSUM_BYTES = 4;

const inputs = new Map<string, Input>();
const caches = new Map<string, PackageCache>();
const changed = new Set<PackageCache>();
let compilerChecksum: number | undefined;

/** Identifies the version of a file that this thread first saw. The stamp of a missing file is empty. */
export function inputOf(file: string): Input {
  return getOrInsert(inputs, file, () => [file, stampOf(file)]);
}

function stampOf(file: string): string {
  const stats = orUndefined(() => statSync(file));
  return stats === undefined ? '' : `${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}`;
}

function isCurrent(entry: Entry): boolean {
  return entry.inputs.every(([file, stamp]) => inputOf(file)[1] === stamp);
}

/** V8 trusts cached code, so it must be intact. The sum includes this folder's code, which produced the entries. */
function checksumOf(bytes: Buffer): number {
  compilerChecksum ??= (() => {
    const folder = dirname(fileURLToPath(import.meta.url));
    const names = readdirSync(folder).filter((name) => /^[\w-]+\.[jt]s$/.test(name));
    return names.reduce((sum, name) => crc32(readFileSync(join(folder, name)), sum), crc32(version));
  })();
  return crc32(bytes, compilerChecksum);
}

class PackageCache {
  private readonly entries: Map<string, Entry>;

  constructor(private readonly path: string | undefined) {
    this.entries = this.read() ?? new Map<string, Entry>();
  }

  get isOnDisk(): boolean {
    return this.path !== undefined;
  }

  /** Returns undefined if one of the entry's inputs has changed. */
  get<T>(key: string): T | undefined {
    const entry = this.entries.get(key);
    return entry !== undefined && isCurrent(entry) ? (entry.value as T) : undefined;
  }

  set(key: string, from: readonly Input[], value: unknown): void {
    this.entries.set(key, { inputs: from, value });
    changed.add(this);
  }

  save(): void {
    if (this.path === undefined) return;
    const bytes = serialize(new Map([...this.entries].filter(([, entry]) => isCurrent(entry))));
    const checksum = Buffer.alloc(CHECKSUM_BYTES);
    checksum.writeUInt32LE(checksumOf(bytes));
    // Other threads may be reading or writing the same file.
    const temporary = `${this.path}.${pid}.${threadId}`;
    try {
      mkdirSync(dirname(this.path), { recursive: true });
      writeFileSync(temporary, Buffer.concat([checksum, bytes]));
      renameSync(temporary, this.path);
    } catch {
      if (existsSync(temporary)) rmSync(temporary);
    }
  }

  private read(): Map<string, Entry> | undefined {
    if (this.path === undefined) return undefined;
    try {
      const all = readFileSync(this.path);
      const bytes = all.subarray(CHECKSUM_BYTES);
      return all.readUInt32LE() === checksumOf(bytes) ? (deserialize(bytes) as Map<string, Entry>) : undefined;
    } catch {
      return undefined;
    }
  }
}

export function cacheOf(file: string): PackageCache {
  const folder = packageFolderOf(file);
  return getOrInsert(caches, folder, () => new PackageCache(cachePathOf(folder)));
}

export function saveCaches(): void {
  for (const cache of changed) cache.save();
  changed.clear();
}

function cachePathOf(folder: string): string | undefined {
  if (env['NODE_DISABLE_COMPILE_CACHE']) return undefined;
  const installed = /^.*?[\\/]node_modules(?=[\\/])/.exec(folder)?.[0] ?? closestNodeModules(folder);
  return installed && join(installed, '.cache/orrery', createHash('sha256').update(folder).digest('hex').slice(0, 32));
}

function closestNodeModules(folder: string): string | undefined {
  const path = join(folder, 'node_modules');
  if (existsSync(path)) return path;
  return folder === dirname(folder) ? undefined : closestNodeModules(dirname(folder));
}
