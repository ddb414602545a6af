// Names the statements that a finding's heading blames. For a race, these are two statements that conflict. In a lost update,
// they are the SELECT and the other request's UPDATE that followed it. The held statement is not blamed, because the hold only
// let these two meet.
import { isBefore, REDIS_DATABASE, startOf, type Access } from '../../access/access.js';
import { changesData, endsTransaction, readsWriteOf, sharedNames } from '../../access/conflicts.js';
import { isRace, type TrialRun } from '../trials/trial.js';
import { interruptedAccess, lineOf } from './statements.js';

/**
 * @param tables The tables in which the trial left wrong rows.
 * @param shown The statements that the finding shows.
 */
export function placesOf(run: TrialRun, tables: ReadonlySet<string>, shown: readonly Access[]): readonly string[] {
  if (isRace(run.trial)) return conflictOf(tables, shown, interruptedAccess(run, shown));
  const subject = run.interrupted && run.trial.interruption?.place.subject;
  if (subject === undefined) return [];
  const access = interruptedAccess(run, shown);
  // The subject `db (UPDATE carts)` has the statement `UPDATE carts`.
  const statement = subject
    .replace(/^\S+ \((.*)\)$/, '$1')
    .replace(/^WITH\b/, (word) => (access ? verbOf(access) : word));
  return [placeOf(callOf(access) ?? statement, access)];
}

function conflictOf(
  tables: ReadonlySet<string>,
  shown: readonly Access[],
  held: Access | undefined,
): readonly string[] {
  const statements = shown.filter((access) => !endsTransaction(access));
  const pairs = statements.flatMap((first) =>
    statements
      .filter((second) => second.work.id !== first.work.id && isBefore(startOf(first), startOf(second)))
      .flatMap((second) => sharedNames(first, second).map((name) => ({ first, second, name }))),
  );
  // The usual cause is a read that ran before another request's write. Prefer such a pair, and then one on the wrong data.
  // If several remain, blame the last statement before the hold, because earlier holds did not show the race. Otherwise take the earliest.
  const scoreOf = ({ first, second, name }: (typeof pairs)[number]): number =>
    2 * Number(readsWriteOf(first, second)) + Number(tables.has(name));
  const distanceOf = ({ first }: (typeof pairs)[number]): number => {
    const isBeforeHold = first.work === held?.work && isBefore(first.sent, held.sent);
    return isBeforeHold ? -first.sent.order : startOf(first).order;
  };
  const [best] = pairs.sort((a, b) => scoreOf(b) - scoreOf(a) || distanceOf(a) - distanceOf(b));
  if (best === undefined) return [];
  const name = best.name === REDIS_DATABASE ? '' : best.name;
  // A cache entry goes stale through the write that follows the lookup.
  const fill = statements.find(
    (access) =>
      access.work.id === best.first.work.id &&
      isBefore(startOf(best.second), startOf(access)) &&
      access.touches.some((touch) => touch.kind === 'key' && touch.name === name && changesData(touch)),
  );
  const places = [best.first, best.second, ...(fill === undefined ? [] : [fill])].map((access) => {
    const call = callOf(access);
    return placeOf(`${call === undefined ? verbOf(access) : `${call} on`} ${name}`.trim(), access);
  });
  return [...new Set(places)];
}

/** The first word of a statement. A `WITH` query is named after its first write, or else counts as a `SELECT`. */
function verbOf({ text, shape }: Access): string {
  const [verb = ''] = /^\w+/.exec(text) ?? [];
  if (!/^with$/i.test(verb)) return verb.toUpperCase();
  return /[()]\s*(insert|update|delete|merge)\b/i.exec(shape)?.[1]?.toUpperCase() ?? 'SELECT';
}

/** For example `add_job()`, if a statement writes through a function. Its verb would make it look like a read. */
function callOf(access: Access | undefined): string | undefined {
  const isCall = access?.writingFunction !== undefined && !/^(insert|update|delete|merge)\b/i.test(access.text);
  return isCall ? `${access.writingFunction}()` : undefined;
}

/** For example `UPDATE carts (src/cart.js:12)`. */
function placeOf(statement: string, access: Access | undefined): string {
  const line = lineOf(access);
  return `${statement}${line === undefined ? '' : ` (${line})`}`;
}
