// Finds the scripts of a folder that may not all be meant to run, such as a migration and its rollback.
//
// The rule: each version has one script. The words of a name cannot tell a second migration from a rollback, so they do not count.
import { basename, relative, sep } from 'node:path';
import { compareNames, flywayStageOf, numberOf } from './script-names.js';

/** Such a file is the whole migration of its folder. */
const WHOLE_MIGRATION = /^(migration|up)\.\w*sql$/i;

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
  const pathsByNumber = new Map<string, string>();
  for (const [index, place] of places.entries()) {
    const twin = pathsByNumber.get(place.number);
    if (twin !== undefined) return [twin, place.path];
    if (place.number !== '') pathsByNumber.set(place.number, place.path);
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
  const number = numbers
    .join('.')
    .replace(/v/gi, '')
    .replace(/[_-]/g, '.')
    .replace(/\b0+(?=\d)/g, '');
  return { path, branch: branch.join(sep), number, isUnversioned: isFlyway && number === '' };
}

function areInSequence(first: Place, second: Place): boolean {
  if (first.branch !== second.branch) return first.number !== '' && compareNames(first.number, second.number) < 0;
  const areUnnumbered = first.number === '' && second.number === '';
  return !areUnnumbered || ![first, second].some(({ path }) => WHOLE_MIGRATION.test(basename(path)));
}
