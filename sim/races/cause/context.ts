// The sentences of a cause mention a few statements, which are *marked* in its table. This file chooses the other rows, such
// as the SELECT whose result a marked UPDATE wrote back.
//
// Each rule is one function that proposes rows. `table.add` ignores rows once the table is full, so `addContext` applies the
// most helpful rules first. A statement is *routine* if most kinds of work send it, as they do a session lookup.
import { startOf, type Access } from '../access/access.js';
import { conflicts, endsTransaction, isWrite } from '../access/conflicts.js';
import { firstOf, uniqueBy } from '../../../runtime/collections/lists.js';
import type { Order } from './order.js';
import type { Table } from './table.js';

/** A statement within this many lines of a marked statement is probably part of the same function. */
const NEARBY_LINES = 8;
// The most rows that each rule proposes, so that one rule does not fill the table.
const SAME_DATA_MAX = 6;
const OTHER_WRITES_MAX = 4;
const WRITES_BETWEEN_MAX = 2;
const LAST_STATEMENTS = 6;

/** What the rules choose from. It is computed before any rule runs, because adding a row can add a work to the table. */
interface Surroundings {
  /** The failing run. */
  readonly run: Order;
  readonly marked: readonly Access[];
  /**
   * The marked statements that show which data the cause is about. A COMMIT repeats the touches of its whole transaction, so
   * it counts only if nothing else is marked.
   */
  readonly subjects: readonly Access[];
  /** The unmarked statements of the table's works, nearest to a marked one first. */
  readonly ofShownWorks: readonly Access[];
  /** The statements of all other works that conflict with a subject, in the order of sending. */
  readonly ofOtherWorks: readonly Access[];
  /** The `Moment.order` at which the earliest marked statement started, or its transaction if it has one. */
  readonly raceStart: number;
  /** The `Moment.order` at which the latest marked statement started. */
  readonly raceEnd: number;
}

/**
 * Adds the related statements of the failing run to the table. With `showsWrites`, it also adds writes to other data, which a
 * fault may have left half done.
 */
export function addContext(table: Table, run: Order, { showsWrites = false } = {}): void {
  // A marked statement can come from a passing run, if the failing one never reached it.
  const marked = [...table.marked].filter((access) => run.find(access) === access);
  if (marked.length === 0) return table.add(...lastStatements(run));
  const around = surroundingsOf(table, run, marked);
  table.add(...usesOfSameData(around));
  table.add(...commandsOfRedisTransactions(around));
  table.add(...writesAfterReads(around));
  table.add(...otherWritesDuringRace(around));
  table.add(...transactionBoundaries(around));
  table.add(...nearbyInSource(around, showsWrites));
  if (showsWrites) table.add(...writesOfShownWorks(around));
  table.add(...lastReadAfterRace(around));
}

function surroundingsOf(table: Table, run: Order, marked: readonly Access[]): Surroundings {
  const subjects = marked.every(endsTransaction) ? marked : marked.filter((one) => !endsTransaction(one));
  const raceStart = Math.min(...marked.map((one) => startOf(firstOf(run.bodyOf(one))).order));
  const raceEnd = Math.max(...marked.map((one) => startOf(one).order));
  const ofShownWorks = nearestFirst(table, run, marked);
  const ofOtherWorks = run.log.accesses
    .filter((one) => !endsTransaction(one))
    .filter((one) => !table.has(one.work) && subjects.some((subject) => conflicts(one, subject)));
  return { run, marked, subjects, ofShownWorks, ofOtherWorks, raceStart, raceEnd };
}

/** With nothing marked, the table shows how the run ended. Routine statements appear only if there are no others. */
function lastStatements(run: Order): readonly Access[] {
  const { accesses } = run.log;
  const specific = accesses.filter((one) => !run.isRoutine(one));
  return (specific.length > 0 ? specific : accesses).slice(-LAST_STATEMENTS);
}

/** The statements in which the shown works use the same database table, Redis key, channel or lock as a subject. */
function usesOfSameData({ subjects, ofShownWorks }: Surroundings): readonly Access[] {
  const dataNames = new Set(subjects.flatMap(({ touches }) => touches.map(({ name }) => name)));
  return ofShownWorks
    .filter((one) => !endsTransaction(one) && one.touches.some(({ name }) => dataNames.has(name)))
    .slice(0, SAME_DATA_MAX);
}

/** If a marked statement is an `EXEC`, the commands that it ran. */
function commandsOfRedisTransactions({ run, marked }: Surroundings): readonly Access[] {
  const commands = marked.filter(({ database }) => run.isRedis(database));
  return commands.flatMap((command) => run.bodyOf(command).slice(0, SAME_DATA_MAX));
}

/** For each subject that only reads: its work's next write from the same file, which usually acts on the result. */
function writesAfterReads({ run, subjects }: Surroundings): readonly Access[] {
  const writeAfter = (read: Access): Access | undefined =>
    run
      .accessesOf(read.work)
      .find((one) => one.sent.order > read.sent.order && isWrite(one) && fileOf(one) === fileOf(read));
  return subjects.filter((one) => !isWrite(one)).flatMap((read) => writeAfter(read) ?? []);
}

/** The last conflicting writes of other works that started before the race ended, and were committed after it started. */
function otherWritesDuringRace({ run, ofOtherWorks, raceStart, raceEnd }: Surroundings): readonly Access[] {
  return ofOtherWorks
    .filter(
      (one) => isWrite(one) && startOf(run.commitOf(one) ?? one).order > raceStart && startOf(one).order < raceEnd,
    )
    .slice(-WRITES_BETWEEN_MAX);
}

/** The COMMIT and the BEGIN of each marked statement's transaction. */
function transactionBoundaries({ run, marked }: Surroundings): readonly Access[] {
  return marked.flatMap((one) => (one.transaction ? [run.commitOf(one) ?? one, firstOf(run.bodyOf(one))] : []));
}

/** The statements that the shown works sent from a line close to that of a subject. */
function nearbyInSource({ run, subjects, ofShownWorks }: Surroundings, showsWrites: boolean): readonly Access[] {
  // Routine statements are left out. But if many routes share a helper function, all its statements look routine. So they
  // are kept if a subject is routine too, except with `showsWrites`.
  const keepsRoutine = !showsWrites && subjects.some((subject) => run.isRoutine(subject));
  const candidates = keepsRoutine ? ofShownWorks : ofShownWorks.filter((one) => !run.isRoutine(one));
  return candidates.filter((one) => subjects.some((subject) => areNearby(subject, one)));
}

/** The nearest writes to any data, without routine ones. */
function writesOfShownWorks({ run, ofShownWorks }: Surroundings): readonly Access[] {
  return ofShownWorks.filter((one) => !run.isRoutine(one) && isWrite(one)).slice(0, OTHER_WRITES_MAX);
}

/** The last conflicting read by another request, which usually shows the damage. */
function lastReadAfterRace({ ofOtherWorks, raceEnd }: Surroundings): readonly Access[] {
  const laterReads = ofOtherWorks.filter((one) => !isWrite(one) && startOf(one).order > raceEnd);
  return laterReads.filter(({ work }) => work.kind === 'request').slice(-1);
}

/**
 * Sorts the unmarked statements of the table's works by how many statements away the nearest marked one of the same work is.
 * A poll that repeats with the same result counts once.
 */
function nearestFirst(table: Table, run: Order, marked: readonly Access[]): readonly Access[] {
  const withDistances = table.works.flatMap((work) => {
    const accesses = run.accessesOf(work);
    const markedIndexes = marked.map((one) => accesses.indexOf(one)).filter((index) => index >= 0);
    const distanceOf = (index: number): number =>
      Math.min(accesses.length, ...markedIndexes.map((at) => Math.abs(at - index)));
    return accesses.map((access, index) => ({ access, distance: distanceOf(index) }));
  });
  const sorted = withDistances.sort((a, b) => a.distance - b.distance).map(({ access }) => access);
  const different = uniqueBy(sorted, ({ work, text, reply }) => `${work.id} ${text} ${reply?.text}`);
  return different.filter((access) => !marked.includes(access));
}

function fileOf({ caller }: Access): string | undefined {
  return caller?.place.replace(/:\d+$/, '');
}

function areNearby(a: Access, b: Access): boolean {
  if (a.caller === undefined || b.caller === undefined || fileOf(a) !== fileOf(b)) return false;
  const lineOf = (place: string): number => Number(place.split(':').at(-1));
  return Math.abs(lineOf(a.caller.place) - lineOf(b.caller.place)) <= NEARBY_LINES;
}
