import {
  chunksToDrop,
  HEAD_LENGTH,
  TAIL_LENGTH,
  type ArchivedLogChunk,
  type LogArchive,
} from '../../client/log-archive.js';
import { insertRows, queryAmong, usingIndex, writeAcceptable, type Database, type SqlValue } from './sql.js';
import { addToTotals } from './totals.js';
import { tunableCount } from '../../../runtime/node/requests/tunable.js';

/** The estimated size of a row and its index entries, apart from its strings. */
const ROW_BYTES = 80;
const CHUNKS_PER_READ = tunableCount(500);
const COLUMNS = ['execution_id', 'token', 'sequence', 'at_ms', 'length', 'bytes', 'text'];
const CHUNK = 'execution_id AS "executionId", token, sequence, at_ms AS "atMs", text';
const OF_ATTEMPT = 'FROM orrery_logs WHERE execution_id = ? AND token = ?';

type ChunkPage = { readonly chunks: readonly ArchivedLogChunk[]; readonly next: number };
type Stored = { readonly seq: number; readonly bytes: number };

/** Skips a chunk that the database rejects. Lines are numbered, so a reader sees that some are omitted. */
export function appendLogs(db: Database, chunks: readonly ArchivedLogChunk[]): Promise<void> {
  return writeAcceptable(chunks, (part) => insertLogs(db, part));
}

function insertLogs(db: Database, chunks: readonly ArchivedLogChunk[]): Promise<void> {
  const rows = chunks.map(({ executionId, token, sequence, atMs, text }) => {
    const bytes = ROW_BYTES + 2 * executionId.length + Buffer.byteLength(text);
    return [executionId, token, sequence, atMs, text.length, bytes, text];
  });
  // A log with one chunk has no middle to drop.
  const longer = chunks.filter(({ sequence }) => sequence > 0);
  const attempts = new Map(longer.map(({ executionId, token }) => [`${token} ${executionId}`, [executionId, token]]));
  return db.transaction(async () => {
    db.requireSpace();
    const added = await insertRows<Stored>(db, 'orrery_logs', COLUMNS, rows, 'ON CONFLICT DO NOTHING RETURNING bytes');
    await addToTotals(db, asLogs(added), 1);
    for (const attempt of attempts.values()) await dropMiddle(db, attempt);
  });
}

async function dropMiddle(db: Database, attempt: readonly SqlValue[]): Promise<void> {
  const [total] = await db.query<{ length: number }>(`SELECT sum(length) AS length ${OF_ATTEMPT}`, attempt);
  if (total!.length <= HEAD_LENGTH + TAIL_LENGTH) return;
  const chunks = await db.query<Stored & { length: number }>(
    `SELECT seq, length ${OF_ATTEMPT} ORDER BY sequence`,
    attempt,
  );
  await removeLogs(
    db,
    'seq',
    chunksToDrop(chunks, ({ length }) => length).map(({ seq }) => seq),
  );
}

export function listLogs(db: Database, runId: string): ReturnType<LogArchive['listLogs']> {
  // The ids of steps continue with "+", and "," is the next character.
  return db.query(
    `SELECT execution_id AS "executionId", token, max(sequence) AS "lastSequence" FROM orrery_logs
     WHERE execution_id >= ? AND execution_id < ? AND (execution_id = ? OR execution_id >= ?)
     GROUP BY execution_id, token ORDER BY token`,
    [runId, `${runId},`, runId, `${runId}+`],
  );
}

export async function readLogs(
  db: Database,
  { executionId, token, after, maxBytes }: Parameters<LogArchive['readLogs']>[0],
): ReturnType<LogArchive['readLogs']> {
  const sql = `SELECT seq, bytes ${OF_ATTEMPT} AND sequence > ? ORDER BY sequence LIMIT ${CHUNKS_PER_READ}`;
  const { chunks } = await readFirst(db, await db.query<Stored>(sql, [executionId, token, after]), maxBytes);
  return { chunks: chunks.toSorted((left, right) => left.sequence - right.sequence) };
}

/** Reads the chunks of all runs since `fromMs` in pages. Pass 0 as `after`, and then `next` while `hasMore` is set. */
export async function exportLogs(
  db: Database,
  { after, fromMs }: { readonly after: number; readonly fromMs: number },
  maxBytes: number,
): Promise<ChunkPage & { readonly hasMore: boolean }> {
  const start =
    after > 0 ? '?' : `(SELECT min(seq) FROM orrery_logs ${usingIndex(db, 'orrery_logs_by_time')} WHERE at_ms >= ?)`;
  const sql = `SELECT seq, bytes FROM orrery_logs WHERE seq >= ${start} ORDER BY seq LIMIT ${CHUNKS_PER_READ}`;
  const rows = await db.query<Stored>(sql, [after > 0 ? after + 1 : fromMs]);
  const page = await readFirst(db, rows, maxBytes);
  return { ...page, hasMore: rows.length === CHUNKS_PER_READ || page.next < (rows.at(-1)?.seq ?? 0) };
}

async function readFirst(db: Database, rows: readonly Stored[], maxBytes: number): Promise<ChunkPage> {
  let bytes = 0;
  const seqs = rows.filter((row, at) => (bytes += row.bytes) <= maxBytes || at === 0).map(({ seq }) => seq);
  const chunks = await queryAmong<ArchivedLogChunk>(db, `SELECT ${CHUNK} FROM orrery_logs WHERE seq IN (…)`, seqs);
  return { chunks, next: seqs.at(-1) ?? 0 };
}

export async function removeLogs(
  db: Database,
  column: 'seq' | 'execution_id',
  values: readonly SqlValue[],
): Promise<void> {
  const removed = await queryAmong<Stored>(
    db,
    `DELETE FROM orrery_logs WHERE ${column} IN (…) RETURNING bytes`,
    values,
  );
  await addToTotals(db, asLogs(removed), -1);
}

function asLogs(rows: readonly Stored[]): readonly { readonly kind: 'logs'; readonly bytes: number }[] {
  return rows.map(({ bytes }) => ({ kind: 'logs', bytes }));
}
