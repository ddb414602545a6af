// Decides which files of a folder are migrations, and in which order they run.
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { basename, join, relative, sep } from 'node:path';
import { COMMAND_EXAMPLE } from '../params.js';
import { ServerError } from '../server/server.js';
import { findAmbiguousPair } from './ambiguous-scripts.js';
import { compareNames, FLYWAY_VERSION, flywayStageOf, numberOf } from './script-names.js';

const SQL_FILE = /\.(pg|p)?sql$/i;
/** A compressed script, or a plan that defines the order. */
const NEEDS_TOOL = /\.sql\.(gz|xz|zst)$|^sqitch\.plan$/;
const PROGRAM = /\.([cm]?[jt]s|py|rb|go|java|kt|cs|php|exs|rs|sh|xml|ya?ml)$/;
const NUMBERED = /^(V|Version|Migration)?\d/;

/** Adds the folders that it has listed to `inputs`. */
export function migrationsIn(root: string, inputs: Set<string>): readonly string[] {
  const files = listFiles(root, inputs, new Set());
  const other = findOtherMigration(root, files);
  if (other !== undefined)
    throw new ServerError(
      `init: ${other} is not an SQL file; run your migration tool with ${COMMAND_EXAMPLE}, or list the SQL files to run in init`,
    );
  const scripts = inFlywayOrder(withoutRollbacks(files.filter((path) => SQL_FILE.test(path))));
  const pair = findAmbiguousPair(root, scripts);
  if (pair === undefined) return scripts;
  throw new ServerError(
    `init cannot tell whether both ${pair.join(' and ')} should run, or in which order; list the files or folders to run in init, or run your migration tool with ${COMMAND_EXAMPLE}`,
  );
}

/** Finds a file that only a migration tool can run. Without it, the test would run on the wrong schema. */
function findOtherMigration(root: string, files: readonly string[]): string | undefined {
  const scripts = files.filter((path) => SQL_FILE.test(path)).map((path) => basename(path));
  return files.find((path) => {
    const name = basename(path);
    const isNumbered = relative(root, path)
      .split(sep)
      .some((part) => NUMBERED.test(part));
    if (!NEEDS_TOOL.test(name) && !(isNumbered && PROGRAM.test(name))) return false;
    // db-migrate has a program for each script, which only runs that script: `1-users.js` for `1-users-up.sql`.
    const stem = name.replace(/(\.sql)?\.\w+$/, '');
    return !scripts.some((script) => script === `${stem}-up.sql` || script === `${stem}.sql`);
  });
}

function listFiles(folder: string, inputs: Set<string>, visited: Set<string>): string[] {
  if (visited.has(realpathSync(folder))) return [];
  visited.add(realpathSync(folder));
  inputs.add(folder);
  return readdirSync(folder)
    .filter((name) => name.toLowerCase() !== 'down')
    .sort(compareNames)
    .map((name) => join(folder, name))
    .flatMap((path) => (existsSync(path) && statSync(path).isDirectory() ? listFiles(path, inputs, visited) : [path]));
}

/** A description can end in "down" too, as in `0001_add_cool_down.sql`. Such a file is a rollback only in a pair. */
function withoutRollbacks(paths: readonly string[]): string[] {
  const names = paths.map((path) => basename(path));
  const all = new Set(names.map((name) => name.toLowerCase()));
  const upNumbers = new Set(names.flatMap((name) => (/[._-]up\.sql$/i.test(name) ? (numberOf(name) ?? []) : [])));
  return paths.filter((path) => {
    const name = basename(path);
    if (/(^[\d_-]*|\.)(down|undo)\.\w*sql$|^[\d.]+\.undo\.|^U[\d._]+__/i.test(name)) return false;
    const [, stem, separator, extension] = /^(.*)([_-])down(\.\w*sql)$/.exec(name.toLowerCase()) ?? [];
    if (stem === undefined) return true;
    const partners = [`${stem}${separator}up${extension}`, `${stem}${extension}`];
    return !partners.some((partner) => all.has(partner)) && !upNumbers.has(numberOf(name) ?? '');
  });
}

/** Flyway orders its files across all subfolders. Other files keep their places. */
function inFlywayOrder(paths: readonly string[]): readonly string[] {
  const keys = paths.map((path) => {
    const name = basename(path);
    const stage = flywayStageOf(name);
    return { path, stage, name: FLYWAY_VERSION.exec(name)?.[1]!.replaceAll('_', '.') ?? name.replace(SQL_FILE, '') };
  });
  const ordered = keys
    .filter(({ stage }) => stage >= 0)
    .sort((a, b) => a.stage - b.stage || compareNames(a.name, b.name));
  let next = 0;
  return keys.map(({ path, stage }) => (stage < 0 ? path : ordered[next++]!.path));
}
