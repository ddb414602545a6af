import type { KeyValue, Operation, OperationResult } from '../../protocols/coordinator/index.js';
import { FIRST_PAGE, nextPageSize } from '../../protocols/recipes/client/page-size.js';
import { plainSizeBytes } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { JournalCursor } from '../model/durable/protocol.js';
import { durablePrefix, journalKey, journalPrefix } from './keys.js';

/*
 * Each append to a durable run's journal is one key, named after the index of its first record. The value is the list
 * of records, as a JSON string unless they contain bytes.
 */

export const FIRST_CURSOR: JournalCursor = Object.freeze({ from: 0, size: FIRST_PAGE });
const KEYS_MAX = 1_024;
/** A page ends after the key that takes it beyond this size. */
const PAGE_BYTES = 1024 * 1024;

type JournalPage = { readonly records: readonly Plain[]; readonly next?: JournalCursor };

export function readJournal(runId: string, { from, size }: JournalCursor): Operation {
  const limit = Math.min(Math.max(1, size), KEYS_MAX);
  return { kind: 'range', prefix: journalPrefix(runId), from: journalKey(runId, Math.max(0, from)), limit };
}

/** Interprets the result of `readJournal`. Returns undefined if a key is damaged or missing. */
export function journalPageIn(
  runId: string,
  { from, size }: JournalCursor,
  [result]: readonly OperationResult[],
): JournalPage | undefined {
  const { found, more } = result?.kind === 'range' ? result : { found: [], more: false };
  const records: Plain[] = [];
  let bytes = 0;
  let count = 0;
  for (; count < found.length && bytes < PAGE_BYTES; count++) {
    const entry = found[count]!;
    const own = entry.key === journalKey(runId, from + records.length) ? recordsIn(entry) : undefined;
    if (own === undefined) return undefined;
    for (const record of own) records.push(record);
    bytes += plainSizeBytes(entry.value);
  }
  if (!more && count === found.length) return { records };
  return { records, next: { from: from + records.length, size: nextPageSize(size, count, bytes) } };
}

function recordsIn({ value }: KeyValue): readonly Plain[] | undefined {
  try {
    const records = typeof value === 'string' ? (JSON.parse(value) as Plain) : value;
    return Array.isArray(records) ? records : undefined;
  } catch {
    return undefined;
  }
}

export function deleteJournal(runId: string): Operation {
  return { kind: 'delete-prefix', prefix: journalPrefix(runId) };
}

export function deleteJournalAndInbox(runId: string): Operation {
  return { kind: 'delete-prefix', prefix: durablePrefix(runId) };
}
