import type { Plain } from '../../../runtime/schema/data.js';
import type { ArchivedRun, Gap, TimeRange } from '../../client/node-archive.js';
import { withGap } from '../gaps.js';
import { clearMissedLogs, closeGaps, noteMissedLogs, readCoverage, writeCoverage, type Coverage } from './coverage.js';
import { journalOf, readJournal } from './journals.js';
import { appendLogs, exportLogs, listLogs, readLogs } from './logs.js';
import { prune } from './pruning.js';
import { runOf, recordOf, withDetachedInput } from './records.js';
import { findRun, insertRuns, noteRewind, reopenRuns } from './runs.js';
import { disown } from './schema.js';
import { readRuns, searchRuns } from './search.js';
import { writeAcceptable, type Database } from './sql.js';
import { readLastSuccesses, readSeries, readTaskStats } from './statistics.js';

/** Finished runs as the store holds them, in parallel arrays, which are the cheapest form to send to a thread. */
export type StoredRuns = {
  readonly ids: readonly string[];
  readonly values: readonly Plain[];
  /** For durable runs: the values of the keys of each run's journal. */
  readonly journals?: readonly (readonly Plain[])[];
  /** The value under each run's input key, or null if it has none. */
  readonly inputs?: readonly Plain[];
};

/** Declares that the archive now has all runs through the revision `to`, or has recorded a gap for them. */
export type Advance = {
  /** The revision of the caller's last advance. If the archive is behind it, the archive has lost data. */
  readonly from: number;
  readonly to: number;
  /** The newest end time among runs that were appended without moving the archive's cursor. */
  readonly endedMs?: number;
  readonly gap?: Gap | undefined;
};

/** Resolves with the newest end time among the runs, or 0 if there is none. */
function append(
  db: Database,
  { ids, values, journals, inputs }: StoredRuns,
  nowMs: number,
  advance?: Advance,
): Promise<number> {
  const runs = ids.map((id, at) => {
    const journal = journals && journalOf(journals[at]!);
    return {
      id,
      record: recordOf(withDetachedInput(id, values[at]!, inputs?.[at] ?? null)),
      ...(journal && { journal }),
    };
  });
  return copy(db, runs, nowMs, advance);
}

/** A run that the database rejects becomes a gap, so that it does not block the others. */
async function copy(db: Database, runs: readonly ArchivedRun[], nowMs: number, advance?: Advance): Promise<number> {
  let newestMs = 0;
  let left = runs.length;
  // The cursor moves in the transaction of the last run.
  const commit = async (count: number, write: () => Promise<number>): Promise<void> => {
    await db.transaction(async () => {
      newestMs = Math.max(newestMs, await write());
      if (advance !== undefined && count === left) await moveCursor(db, advance, newestMs);
    });
    left -= count;
  };
  await writeAcceptable(
    runs,
    (part) => commit(part.length, () => insertRuns(db, part, nowMs)),
    (run, error) => commit(1, () => recordRejected(db, run, error)),
  );
  return newestMs;
}

async function recordRejected(db: Database, run: ArchivedRun, { message }: Error): Promise<number> {
  const endedMs = runOf(run)?.finishedMs ?? 0;
  const gap = { fromMs: endedMs, toMs: endedMs + 1, reason: `the database rejected a run: ${message}` };
  const coverage = await readCoverage(db);
  await writeCoverage(db, { ...coverage, gaps: withGap(coverage.gaps, gap) });
  return endedMs;
}

async function moveCursor(db: Database, { from, to, endedMs = 0, gap }: Advance, newestMs: number): Promise<void> {
  const before = await readCoverage(db);
  if (before.revision < from) throw new Error('the archive was deleted or replaced while the node was running');
  // Members that share a database may overtake each other.
  if (to <= before.revision && gap === undefined) return;
  await writeCoverage(db, {
    revision: Math.max(to, before.revision),
    endedMs: Math.max(newestMs, endedMs) || before.endedMs,
    gaps: gap === undefined ? before.gaps : withGap(before.gaps, gap),
  });
}

/** What the archive's thread can do. Each function gets the connection, followed by the caller's arguments. */
export const OPERATIONS = {
  append,
  copy,
  reopen: reopenRuns,
  noteRewind,
  disown,
  coverage: readCoverage,
  setCoverage: (db: Database, coverage: Coverage): Promise<void> => db.transaction(() => writeCoverage(db, coverage)),
  closeGaps: (db: Database, range: TimeRange): Promise<void> => db.transaction(() => closeGaps(db, range)),
  prune,
  find: findRun,
  search: searchRuns,
  readRuns,
  readJournal,
  series: readSeries,
  taskStats: readTaskStats,
  lastSuccesses: readLastSuccesses,
  appendLogs,
  listLogs,
  readLogs,
  exportLogs,
  noteMissedLogs,
  clearMissedLogs,
};

type Operations = typeof OPERATIONS;
export type OperationName = keyof Operations;
export type ArgumentsOf<Name extends OperationName> =
  Parameters<Operations[Name]> extends [Database, ...infer Rest] ? Rest : never;

/** Runs an operation in the archive's thread. */
export type Call = <Name extends OperationName>(name: Name, ...args: ArgumentsOf<Name>) => ReturnType<Operations[Name]>;
