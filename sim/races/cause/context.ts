// A cause names two or three *key statements*. This file chooses the other rows of its table, such as the SELECT whose result
// the key UPDATE wrote back. The table has room for few rows, so the steps go from the most helpful to the least.
import { startOf, type Access } from '../access/access.js';
import { conflicts, endsTransaction, isWrite } from '../access/conflicts.js';
import { firstOf, uniqueBy } from '../../../runtime/collections/lists.js';
import type { Order } from './order.js';
import type { Table } from './table.js';

/** A statement within this many lines of a key statement is probably part of the same function. */
const NEARBY_LINES = 8;
const SAME_DATA_MAX = 6;
const OTHER_WRITES_MAX = 4;
const WRITES_BETWEEN_MAX = 2;
const LAST_STATEMENTS = 6;

/**
 * Adds the related statements to the table. With `showsWrites`, it also adds writes to other data, which a fault may have left
 * half done.
 */
export function addContext(table: Table, order: Order, { showsWrites = false } = {}): void {
  const { accesses } = order.log;
  // A key statement can come from a passing run, if the failing one never reached it.
  const keys = [...table.keys].filter((key) => order.find(key) === key);
  if (keys.length === 0) {
    const specific = accesses.filter((one) => !order.isRoutine(one));
    return table.add(...(specific.length > 0 ? specific : accesses).slice(-LAST_STATEMENTS));
  }
  // A COMMIT repeats the touches of its whole transaction, so it says little about the data in question.
  const dataKeys = keys.every(endsTransaction) ? keys : keys.filter((key) => !endsTransaction(key));
  const dataNames = new Set(dataKeys.flatMap(({ touches }) => touches.map(({ name }) => name)));
  const raceStart = Math.min(...keys.map((key) => startOf(firstOf(order.bodyOf(key))).order));
  const raceEnd = Math.max(...keys.map((key) => startOf(key).order));
  const ofShownWorks = nearestFirst(table, order, keys);
  const statements = accesses.filter((one) => !endsTransaction(one));
  const ofOtherWorks = statements.filter((one) => !table.has(one.work) && dataKeys.some((key) => conflicts(one, key)));

  const sameData = ofShownWorks.filter(
    (one) => !endsTransaction(one) && one.touches.some(({ name }) => dataNames.has(name)),
  );
  table.add(...sameData.slice(0, SAME_DATA_MAX));
  // If a key statement is an `EXEC`, add the commands that it ran.
  const redisKeys = keys.filter(({ database }) => order.isRedis(database));
  table.add(...redisKeys.flatMap((key) => order.bodyOf(key).slice(0, SAME_DATA_MAX)));
  table.add(...dataKeys.filter((key) => !isWrite(key)).flatMap((read) => writeAfter(read, order) ?? []));
  const writesInBetween = ofOtherWorks.filter(
    (one) => isWrite(one) && startOf(order.commitOf(one) ?? one).order > raceStart && startOf(one).order < raceEnd,
  );
  table.add(...writesInBetween.slice(-WRITES_BETWEEN_MAX));
  for (const key of keys) if (key.transaction) table.add(order.commitOf(key) ?? key, firstOf(order.bodyOf(key)));

  const notRoutine = ofShownWorks.filter((one) => !order.isRoutine(one));
  // If many routes share a helper function, all its statements look routine. Show them anyway if a key statement is one of
  // them.
  const isInHelper = !showsWrites && dataKeys.some((key) => order.isRoutine(key));
  table.add(...(isInHelper ? ofShownWorks : notRoutine).filter((one) => dataKeys.some((key) => areNearby(key, one))));
  if (showsWrites) table.add(...notRoutine.filter(isWrite).slice(0, OTHER_WRITES_MAX));
  // The last reader usually shows the damage.
  const laterReads = ofOtherWorks.filter((one) => !isWrite(one) && startOf(one).order > raceEnd);
  table.add(...laterReads.filter(({ work }) => work.kind === 'request').slice(-1));
}

/** The next write from the same file, which usually acts on the result of the read. */
function writeAfter(read: Access, order: Order): Access | undefined {
  return order
    .accessesOf(read.work)
    .find((one) => one.sent.order > read.sent.order && isWrite(one) && fileOf(one) === fileOf(read));
}

/** The other accesses of the table's works, by their distance from a key statement. A poll that repeats counts once. */
function nearestFirst(table: Table, order: Order, keys: readonly Access[]): readonly Access[] {
  const placed = table.works.flatMap((work) => {
    const accesses = order.accessesOf(work);
    const places = keys.map((key) => accesses.indexOf(key)).filter((place) => place >= 0);
    const distanceOf = (index: number): number =>
      Math.min(accesses.length, ...places.map((at) => Math.abs(at - index)));
    return accesses.map((access, index) => ({ access, distance: distanceOf(index) }));
  });
  const sorted = placed.sort((a, b) => a.distance - b.distance).map(({ access }) => access);
  const different = uniqueBy(sorted, ({ work, text, reply }) => `${work.id} ${text} ${reply?.text}`);
  return different.filter((access) => !keys.includes(access));
}

function fileOf({ caller }: Access): string | undefined {
  return caller?.place.replace(/:\d+$/, '');
}

function areNearby(a: Access, b: Access): boolean {
  if (a.caller === undefined || b.caller === undefined || fileOf(a) !== fileOf(b)) return false;
  const lineOf = (place: string): number => Number(place.split(':').at(-1));
  return Math.abs(lineOf(a.caller.place) - lineOf(b.caller.place)) <= NEARBY_LINES;
}
