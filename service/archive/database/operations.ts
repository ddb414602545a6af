import type { Plain } from '../../../runtime/schema/data.js';
import type { ArchivedRun, Gap, TimeRange } from '../../client/node-archive.js';
import { withGap } from '../gaps.js';
import { closeGaps, readCoverage, writeCoverage, type Coverage } from './coverage.js';
import { journalOf, readJournal } from './journals.js';
import { appendLogs, exportLogs, listLogs, readLogs } from './logs.js';
import { prune } from './pruning.js';
import { recordOf } from './records.js';
import { findRun, insertRuns } from './runs.js';
import { readRuns, searchRuns } from './search.js';
import type { Database } from './sql.js';
import { readLastSuccesses, readSeries, readTaskStats } from './statistics.js';

/** Finished runs as the store holds them, in parallel arrays, which are the cheapest form to send to a thread. */
export type StoredRuns = {
  readonly ids: readonly string[];
  readonly values: readonly Plain[];
  /** For durable runs: the values of the keys of each run's journal. */
  readonly journals?: readonly (readonly Plain[])[];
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
  { ids, values, journals }: StoredRuns,
  nowMs: number,
  advance?: Advance,
): Promise<number> {
  const runs = ids.map((id, at) => {
    const journal = journals && journalOf(journals[at]!);
    return { id, record: recordOf(values[at]!), ...(journal && { journal }) };
  });
  return db.transaction(async () => {
    const newestMs = await insertRuns(db, runs, nowMs);
    if (advance === undefined) return newestMs;
    const { from, to, endedMs = 0, gap } = advance;
    const before = await readCoverage(db);
    if (before.revision < from) throw new Error('the archive was deleted or replaced while the node was running');
    // Members that share a database may overtake each other.
    if (to <= before.revision && gap === undefined) return newestMs;
    await writeCoverage(db, {
      revision: Math.max(to, before.revision),
      endedMs: Math.max(newestMs, endedMs) || before.endedMs,
      gaps: gap === undefined ? before.gaps : withGap(before.gaps, gap),
    });
    return newestMs;
  });
}

/** What the archive's thread can do. Each function gets the connection, followed by the caller's arguments. */
export const OPERATIONS = {
  append,
  /** Adds runs from another archive. */
  copy: (db: Database, runs: readonly ArchivedRun[], nowMs: number): Promise<number> =>
    db.transaction(() => insertRuns(db, runs, nowMs)),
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
};

type Operations = typeof OPERATIONS;
export type OperationName = keyof Operations;
export type ArgumentsOf<Name extends OperationName> =
  Parameters<Operations[Name]> extends [Database, ...infer Rest] ? Rest : never;

/** Runs an operation in the archive's thread. */
export type Call = <Name extends OperationName>(name: Name, ...args: ArgumentsOf<Name>) => ReturnType<Operations[Name]>;
