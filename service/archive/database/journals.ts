import type { Plain } from '../../../runtime/schema/data.js';
import { plainSizeBytes } from '../../../protocols/store/index.js';
import type { NodeArchive } from '../../client/node-archive.js';
import { decodeLine, encodeLine } from '../../control/wire.js';
import type { Database } from './sql.js';
import { headOf } from '../../../scheduler/store/index.js';

/** A page ends after the record that takes it beyond this size. */
const PAGE_BYTES = 1024 * 1024;

/** Joins the values of a journal's keys in the store. Each is a list of records, or such a list as JSON. */
export function journalOf(values: readonly Plain[]): string | undefined {
  try {
    const records = values.flatMap(
      (value) => (typeof value === 'string' ? (JSON.parse(value) as Plain) : value) as unknown,
    );
    return records.length === 0 ? undefined : encodeLine({ records });
  } catch {
    // A damaged journal must not keep its run out of the archive.
    return undefined;
  }
}

/** Reads from the journal of the newest run with this id. */
export async function readJournal(db: Database, id: string, from: number): ReturnType<NodeArchive['readJournal']> {
  const sql = 'SELECT journal FROM orrery_runs WHERE id = ? ORDER BY created_ms DESC LIMIT 1';
  const [row] = await db.query<{ journal: string | null }>(sql, [id]);
  const all = row?.journal ? (decodeLine(row.journal) as { readonly records: readonly Plain[] }).records : [];
  const records: Plain[] = [];
  let at = Math.max(0, from);
  for (let bytes = 0; at < all.length && bytes < PAGE_BYTES; at++) {
    records.push(all[at]!);
    bytes += plainSizeBytes(all[at]!);
  }
  return { records, hasMore: at < all.length };
}

/** Checks a run without decoding it on the node's thread. An input can make a run look durable, which costs one read. */
export function mayBeDurable(value: Plain): boolean {
  if (typeof value === 'string') return headOf(value).includes('"durable":true');
  return (value as { readonly task?: { readonly durable?: boolean } } | null)?.task?.durable === true;
}
