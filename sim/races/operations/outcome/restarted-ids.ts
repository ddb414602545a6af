// After `TRUNCATE`, a table's ids are small and the same in each run. Other tables have those numbers too, so only a field's
// name shows whose id it holds.
import type { Row } from '../../changes/change-log.js';
import type { Field } from './fields.js';

/** Returns the table and the id that a field refers to, as one string, if that id has restarted. */
export type RestartedIds = (row: Row, field: Field) => string | undefined;

/** Returns undefined if no row has a restarted id. */
export function restartedIdsIn(rows: readonly Row[]): RestartedIds | undefined {
  const owners = Map.groupBy(
    rows.filter(({ restartedId }) => restartedId !== undefined),
    ({ restartedId }) => restartedId,
  );
  if (owners.size === 0) return undefined;
  return (row, { key, text }) => {
    // A removed row has only old ids.
    const owner = row.count > 0 ? owners.get(text)?.find((one) => refersTo(row, key, one)) : undefined;
    return owner && `${owner.name} ${text}`;
  };
}

/** A row of `items` is referred to by `item_id` or `itemIds` anywhere, and by `id` only in the row itself. */
function refersTo(row: Row, key: string, owner: Row): boolean {
  const noun = /^(.*)(id|pk)s?$/.exec(plain(key))?.[1];
  if (noun === undefined) return false;
  if (noun === '') return row === owner;
  return [noun, `${noun}s`, `${noun}es`, noun.replace(/y$/, 'ies')].includes(plain(owner.name));
}

/** Drops the name of a database, and the differences between snake case and camel case. */
function plain(name: string): string {
  return name.replaceAll(/^.*\.|[_-]/g, '').toLowerCase();
}
