import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The folders whose code can affect a run. */
const DECIDING = ['runtime', 'protocols', 'scheduler', 'sim', 'props', 'testing/task-scenario'];
/** The files within the `DECIDING` folders that cannot affect a run. */
const ASIDE =
  /^(runtime\/node\/(?!calendar\.|zone-)|protocols\/node\/|sim\/(hunt|artifact|saved-run)\/)|\.test\.[jt]s$/;

let buildHash: string | undefined;

/** Hashes the names and contents of all files in this package that can affect a run, in name order. */
export function hashBuild(): string {
  if (buildHash !== undefined) return buildHash;
  const root = fileURLToPath(new URL('../..', import.meta.url));
  const extension = import.meta.url.endsWith('.ts') ? '.ts' : '.js';
  const files = DECIDING.flatMap((folder) => filesUnder(join(root, folder)))
    .map((file) => ({ file, name: relative(root, file).split(sep).join('/') }))
    .filter(({ name }) => name.endsWith(extension) && !ASIDE.test(name))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return (buildHash = hashFiles(files));
}

/** Hashes files. Each `name` must be the same on every machine. */
export function hashFiles(files: readonly { readonly file: string; readonly name: string }[]): string {
  const hash = createHash('sha256');
  for (const { file, name } of files) {
    const content = readFileSync(file);
    hash.update(`${name}\0${content.length}\0`).update(content);
  }
  return hash.digest('hex');
}

function filesUnder(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
}
