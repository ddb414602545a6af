// Keeps each template in one file. The cache only saves time, so a damaged or outdated file is ignored.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { threadId } from 'node:worker_threads';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { Image } from '../server/data-folder.js';
import { homeFolder } from '../server/folders.js';

/** Beyond this size, the templates that were used least recently are removed. A small schema takes 2 MB. */
const CACHE_BYTES_MAX = 256 * 1024 * 1024;

interface Entry {
  readonly image: Image;
  readonly stamps: readonly (readonly [path: string, stamp: string])[];
}

/** Changes when a file is written, or when the names in a folder change. */
export function stampOf(path: string): string {
  try {
    const status = statSync(path);
    if (!status.isDirectory()) return `${status.size} ${status.mtimeMs} ${status.ctimeMs}`;
    return readdirSync(path)
      .filter((name) => name !== 'orrery-out' && name !== '.cache')
      .join('/');
  } catch {
    return '';
  }
}

/** @param build Adds the files and folders that it depends on to `inputs`. */
export function cachedImage(key: unknown, build: (inputs: Set<string>) => Image): Image {
  const home = homeFolder();
  const file = join(home, `template-${createHash('sha256').update(JSON.stringify(key)).digest('hex').slice(0, 32)}`);
  const cached = read(file);
  if (cached !== undefined) return cached;
  const inputs = new Set<string>();
  const image = build(inputs);
  const entry: Entry = { image, stamps: [...inputs].map((path) => [path, stampOf(path)]) };
  const draft = `${file}.${process.pid}.${threadId}`;
  prune(home);
  writeFileSync(draft, gzipSync(serialize(entry), { level: 1 }));
  // If another worker was quicker, all use its result.
  const winner = read(file);
  if (winner === undefined) renameSync(draft, file);
  else rmSync(draft);
  return winner ?? image;
}

function read(file: string): Image | undefined {
  try {
    const { image, stamps } = deserialize(gunzipSync(readFileSync(file))) as Entry;
    utimesSync(file, Date.now() / 1000, Date.now() / 1000);
    return stamps.every(([path, stamp]) => stampOf(path) === stamp) ? image : undefined;
  } catch {
    return undefined;
  }
}

function prune(home: string): void {
  const files = readdirSync(home)
    .filter((name) => name.startsWith('template-'))
    .flatMap((name) => {
      const status = statSync(join(home, name), { throwIfNoEntry: false });
      return status === undefined ? [] : [{ name, bytes: status.size, usedMs: status.mtimeMs }];
    });
  let newerBytes = 0;
  for (const { name, bytes, usedMs } of files.sort((a, b) => b.usedMs - a.usedMs)) {
    // A recent file may be another worker's draft.
    if (newerBytes > CACHE_BYTES_MAX && Date.now() - usedMs > 60_000) rmSync(join(home, name), { force: true });
    newerBytes += bytes;
  }
}
