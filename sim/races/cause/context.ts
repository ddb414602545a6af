import type { Access } from '../access/access.js';
import { conflicts, isWrite } from '../access/conflicts.js';
import type { Order } from './order.js';
import type { Table } from './table.js';

/** A statement within this many lines of a key statement is probably part of the same function. */
const NEARBY_LINES = 8;
const SAME_DATA_MAX = 6;
const OTHER_WRITES_MAX = 4;
const LAST_STATEMENTS = 6;

/**
 * Fills a table with the statements that help to read its key statements, most helpful first.
 * @param showsWrites Also shows the works' writes to other data, which a fault may have left half done.
 */
export function addContext(table: Table, order: Order, showsWrites = false): void {
  const { accesses } = order.log;
  const keys = [...table.keys].filter((key) => order.find(key) === key);
  const specific = accesses.filter((one) => !order.isRoutine(one));
  if (keys.length === 0) return table.add(...(specific.length > 0 ? specific : accesses).slice(-LAST_STATEMENTS));
  const isEnd = ({ id, transaction }: Access): boolean => transaction?.last === id;
  const statements = keys.every(isEnd) ? keys : keys.filter((key) => !isEnd(key));
  const names = new Set(statements.flatMap(({ touches }) => touches.map(({ name }) => name)));
  const timeOf = ({ started, sent }: Access): number => (started ?? sent).order;
  const [from, to] = [Math.min(...keys.map((key) => timeOf(order.bodyOf(key)[0]!))), Math.max(...keys.map(timeOf))];
  const own = nearestFirst(table, order, keys);
  const others = accesses.filter(
    (one) => !table.has(one.work) && !isEnd(one) && statements.some((key) => conflicts(one, key)),
  );
  table.add(
    ...own.filter((one) => !isEnd(one) && one.touches.some(({ name }) => names.has(name))).slice(0, SAME_DATA_MAX),
  );
  table.add(
    ...keys
      .filter(({ database }) => order.isRedis(database))
      .flatMap((key) => order.bodyOf(key).slice(0, SAME_DATA_MAX)),
  );
  // The write that follows a read usually acts on its result.
  for (const key of statements.filter((one) => !isWrite(one)))
    table.add(
      ...order
        .accessesOf(key.work)
        .filter((one) => one.sent.order > key.sent.order && isWrite(one) && fileOf(one) === fileOf(key))
        .slice(0, 1),
    );
  table.add(
    ...others.filter((one) => isWrite(one) && timeOf(order.commitOf(one) ?? one) > from && timeOf(one) < to).slice(-2),
  );
  table.add(...keys.flatMap((key) => (key.transaction ? [order.commitOf(key) ?? key, order.bodyOf(key)[0]!] : [])));
  const isNearby = (one: Access): boolean =>
    statements.some((key) => fileOf(key) === fileOf(one) && Math.abs(lineOf(key) - lineOf(one)) <= NEARBY_LINES);
  const rest = own.filter((one) => !order.isRoutine(one));
  // Routes that share a helper make its statements look routine.
  const isShared = !showsWrites && statements.some((key) => order.isRoutine(key));
  table.add(
    ...(isShared ? own : rest).filter(isNearby),
    ...rest.filter((one) => isWrite(one) && showsWrites).slice(0, OTHER_WRITES_MAX),
  );
  // The last reader usually shows the damage.
  table.add(...others.filter((one) => !isWrite(one) && timeOf(one) > to && one.work.kind === 'request').slice(-1));
}

/** The other accesses of the table's works, by their distance from a key statement. A poll that repeats counts once. */
function nearestFirst(table: Table, order: Order, keys: readonly Access[]): readonly Access[] {
  const placed = table.works.flatMap((work) => {
    const accesses = order.accessesOf(work);
    const places = keys.map((key) => accesses.indexOf(key)).filter((place) => place >= 0);
    return accesses.map((access, index) => ({
      access,
      distance: Math.min(accesses.length, ...places.map((place) => Math.abs(place - index))),
    }));
  });
  const seen = new Set<string>();
  return placed
    .sort((a, b) => a.distance - b.distance)
    .map(({ access }) => access)
    .filter(({ work, text, reply }) => seen.size < seen.add(`${work.id} ${text} ${reply?.text}`).size)
    .filter((access) => !keys.includes(access));
}

function fileOf({ caller }: Access): string | undefined {
  return caller?.place.replace(/:\d+$/, '');
}

function lineOf({ caller }: Access): number {
  return Number(caller?.place.split(':').at(-1));
}
