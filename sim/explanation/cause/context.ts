import type { Access } from '../../access/access.js';
import { conflicts, isWrite } from '../../access/conflicts.js';
import type { Order } from './order.js';
import type { Table } from './table.js';

/** A statement within this many lines of a key statement is probably part of the same function. */
const NEARBY_LINES = 8;
const SAME_DATA_MAX = 6;
const LAST_STATEMENTS = 6;

/** Fills a table with the statements that help to read its key statements, most helpful first. */
export function addContext(table: Table, order: Order): void {
  const { accesses } = order.log;
  const keys = [...table.keys].filter((key) => order.find(key) === key);
  if (keys.length === 0) return table.add(...withoutRoutine(order).slice(-LAST_STATEMENTS).reverse());
  const isEnd = ({ id, transaction }: Access): boolean => transaction?.last === id;
  const statements = keys.every(isEnd) ? keys : keys.filter((key) => !isEnd(key));
  const names = new Set(statements.flatMap(({ touches }) => touches.map(({ name }) => name)));
  const timeOf = ({ started, sent }: Access): number => (started ?? sent).order;
  const [from, to] = [Math.min(...keys.map(timeOf)), Math.max(...keys.map(timeOf))];
  const own = nearestFirst(table, order, keys);
  const others = accesses.filter(
    (one) => !table.has(one.work) && !isEnd(one) && statements.some((key) => conflicts(one, key)),
  );
  table.add(
    ...own.filter((one) => !isEnd(one) && one.touches.some(({ name }) => names.has(name))).slice(0, SAME_DATA_MAX),
  );
  // The write that follows a read usually acts on its result.
  for (const key of statements.filter((one) => !isWrite(one)))
    table.add(
      ...order
        .accessesOf(key.work)
        .filter((one) => one.sent.order > key.sent.order && isWrite(one) && fileOf(one) === fileOf(key))
        .slice(0, 1),
    );
  table.add(...others.filter((one) => isWrite(one) && timeOf(one) > from && timeOf(one) < to).slice(-2));
  table.add(...keys.flatMap((key) => (key.transaction ? [order.commitOf(key) ?? key, order.bodyOf(key)[0]!] : [])));
  table.add(
    ...own.filter((one) =>
      statements.some((key) => fileOf(key) === fileOf(one) && Math.abs(lineOf(key) - lineOf(one)) <= NEARBY_LINES),
    ),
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

/** Leaves out the statements that most kinds of request run, such as those of authentication. */
function withoutRoutine({ log: { accesses } }: Order): readonly Access[] {
  const users = new Map<string, Set<string>>();
  for (const { shape, work } of accesses) users.set(shape, (users.get(shape) ?? new Set()).add(work.label));
  const most = [...users.values()].reduce((count, { size }) => Math.max(count, size), 0);
  const rare = accesses.filter(({ shape }) => users.get(shape)!.size < most);
  return rare.length > 0 ? rare : accesses;
}

function fileOf({ caller }: Access): string | undefined {
  return caller?.place.replace(/:\d+$/, '');
}

function lineOf({ caller }: Access): number {
  return Number(caller?.place.split(':').at(-1));
}
