import type { Gap, TimeRange } from '../../client/node-archive.js';
import { gapsOutside } from '../gaps.js';
import { readMeta, writeMeta } from './schema.js';
import type { Database } from './sql.js';

/** A position in the store's sequence of finished runs: a revision, and the end time of the run at that revision. */
export type Cursor = { readonly revision: number; readonly endedMs: number };

/** The archive has every run up to the cursor, except for those in the gaps and those that it has pruned. */
export type Coverage = Cursor & { readonly gaps: readonly Gap[] };

export async function readCoverage(db: Database): Promise<Coverage> {
  return (await readMeta<Coverage>(db, 'coverage')) ?? { revision: 0, endedMs: 0, gaps: [] };
}

export function writeCoverage(db: Database, coverage: Coverage): Promise<void> {
  return writeMeta(db, 'coverage', coverage);
}

/** Call within a transaction. */
export async function closeGaps(db: Database, range: TimeRange): Promise<void> {
  const coverage = await readCoverage(db);
  await writeCoverage(db, { ...coverage, gaps: gapsOutside(coverage.gaps, [range]) });
}

/** Call within a transaction. */
export async function dropGapsBefore(db: Database, beforeMs: number): Promise<void> {
  const coverage = await readCoverage(db);
  const gaps = coverage.gaps.filter(({ toMs }) => toMs > beforeMs);
  if (gaps.length < coverage.gaps.length) await writeCoverage(db, { ...coverage, gaps });
}

/** Allows for the difference between the members' clocks, and for chunks that were in flight. */
const LOG_MARGIN_MS = 60_000;

/**
 * Records that this archive may lack the logs that other members have stored since its cursor. Resolves with the start
 * of the missing logs, which is earlier if a previous copy was interrupted.
 */
export function noteMissedLogs(db: Database): Promise<number> {
  return db.transaction(async () => {
    const cursorMs = Math.max(0, (await readCoverage(db)).endedMs - LOG_MARGIN_MS);
    const fromMs = Math.min(cursorMs, (await readMeta<number | null>(db, 'missed-logs')) ?? cursorMs);
    await writeMeta(db, 'missed-logs', fromMs);
    return fromMs;
  });
}

export function clearMissedLogs(db: Database): Promise<void> {
  return writeMeta(db, 'missed-logs', null);
}
