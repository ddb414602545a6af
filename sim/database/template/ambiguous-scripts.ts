// Finds the scripts of a folder that may not all be meant to run, such as a migration and its rollback.
import { basename, dirname, extname, relative, sep } from 'node:path';
import { compareNames, flywayStageOf, numberOf } from './script-names.js';

/** Such a file is the whole migration of its folder. */
const WHOLE_MIGRATION = /^(migration|up)\.\w*sql$/i;
/** The name without the last word before its extension, as `1_users` in `1_users.revert.sql`. */
const STEM = /^(v?\d.*?[a-z].*?)(\.[a-z]+)?\.\w*sql$/i;

interface Place {
  readonly path: string;
  /** The folders on the way to the script whose names have no number. Nothing says what they are for. */
  readonly branch: string;
  /** The numbers of the folders and of the script, or '' without any. */
  readonly number: string;
  /** Flyway's repeatable scripts and callbacks have a place in the order, although they have no number. */
  readonly isUnversioned: boolean;
}

/** Returns the first two scripts of which only one may be a migration. `paths` are in the order in which they would run. */
export function findAmbiguousPair(root: string, paths: readonly string[]): readonly [string, string] | undefined {
  const places = paths.map((path) => placeOf(root, path)).filter(({ isUnversioned }) => !isUnversioned);
  for (const [index, place] of places.entries()) {
    const before = places[index - 1];
    if (before !== undefined && !areInSequence(before, place)) return [before.path, place.path];
  }
  return undefined;
}

function placeOf(root: string, path: string): Place {
  const names = relative(root, path).split(sep);
  const isFlyway = flywayStageOf(basename(path)) >= 0;
  const numbers = (isFlyway ? names.slice(-1) : names).flatMap((name) => numberOf(name) ?? []);
  const branch = names.slice(0, -1).filter((name) => numberOf(name) === undefined);
  const number = numbers.join('.').replace(/v/gi, '').replace(/[_-]/g, '.');
  return { path, branch: branch.join(sep), number, isUnversioned: isFlyway && number === '' };
}

function areInSequence(first: Place, second: Place): boolean {
  if (first.branch !== second.branch) return first.number !== '' && compareNames(first.number, second.number) < 0;
  if (dirname(first.path) !== dirname(second.path) || first.number !== second.number) return true;
  // Two migrations can have one number, such as a date. Only their names can show that they are variants of one.
  const names = [basename(first.path), basename(second.path)];
  const [stem, otherStem] = names.map((name) => STEM.exec(name)?.[1] ?? name);
  if (stem === otherStem || names.some((name) => WHOLE_MIGRATION.test(name))) return false;
  return !extendsName(first.path, second.path) && !extendsName(second.path, first.path);
}

/** Whether a numbered script's name is that of another script with words added, as `1_users_rollback.sql` is. */
function extendsName(path: string, shorter: string): boolean {
  const stem = basename(shorter, extname(shorter));
  const name = basename(path);
  return numberOf(stem) !== undefined && (name.startsWith(`${stem}_`) || name.startsWith(`${stem}-`));
}
