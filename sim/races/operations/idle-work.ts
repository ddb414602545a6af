// Learns what the servers do while no operation runs, so that it is not blamed on an operation.
//
// Suppose they poll a queue every second, write `stats.updated_at` every 10 s, and clean up once, after 15 s. Then the poll's
// shape goes into `polls`, `stats.updated_at` is no longer compared, and the trials start after the clean-up.
import { withoutIds } from '../../faults/aiming/activity.js';
import { firstOf, itemAt, lastOf } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import type { AcceptList } from './outcome/accept-list.js';
import type { Comparison, Difference } from './outcome/comparison.js';
import { byName, entriesFor } from './outcome/problems.js';
import { EPOCH_MS } from './scenario.js';
import type { Lab } from './trials/lab.js';
import { quietPeriod, type IdleEvent } from './trials/quiet-period.js';
import type { Trial, TrialRun } from './trials/trial.js';

/** Long enough to see a job that runs every minute. */
const ROUND_MS_MIN = 61_000;
const ROUNDS_MAX = 3;
const IDLE_TRIAL: Trial = { operations: [], waitsFully: true };

export class IdleWork {
  /** The shapes of the statements that idle servers send. */
  readonly polls = new Set<string>();
  /** The entries that this class has added to `accepted`, because idle servers change that data. */
  readonly exempted = new Map<string, { readonly table: string; readonly isRarelyChanged: boolean }>();

  constructor(
    private readonly lab: Lab,
    private readonly comparison: Comparison,
    private readonly accepted: AcceptList,
  ) {}

  /** Watches a new boot in one short run and some long ones, and sets the start of the trials. Returns a run that failed. */
  async watch(run: (trial: Trial) => Promise<TrialRun>): Promise<TrialRun | undefined> {
    const { period } = this.lab;
    period.startMs = 0;
    this.lab.retire();
    const first = await run(IDLE_TRIAL);
    if (first.failure !== undefined) return first;
    const runs = [first];
    for (let round = 1; ; round++) {
      runs.push(await run({ ...IDLE_TRIAL, leastMs: Math.max(ROUND_MS_MIN, 2 * period.lengthMs) }));
      if (lastOf(runs).failure !== undefined) return lastOf(runs);
      const untilMs = Math.max(...runs.map(({ endMs }) => endMs));
      const quiet = quietPeriod(runs.flatMap(eventsOf), first.startMs, untilMs, period.lengthMs);
      if (!quiet.isCertain && round < ROUNDS_MAX) continue;
      if (quiet.startMs > first.startMs) period.startMs = quiet.startMs;
      this.learn(runs, quiet.startMs);
      return undefined;
    }
  }

  /** A rare job must not hide the races of a table that an operation writes, so such a table is compared again. */
  compareTablesWrittenBy({ rows, spans: [span] }: TrialRun): void {
    if (span === undefined) return;
    const ownRows = rows.filter(({ writtenMs }) => writtenMs !== undefined && writtenMs <= EPOCH_MS + span.endMs);
    for (const [entry, { table, isRarelyChanged }] of this.exempted)
      if (isRarelyChanged && ownRows.some(({ name }) => name === table)) this.compareAgain(entry);
  }

  /** Trials begin at `startMs`, so what the servers did only before then does not count. */
  private learn(runs: readonly TrialRun[], startMs: number): void {
    const { exempted, comparison } = this;
    for (const { shape, sent } of runs.flatMap(({ accesses }) => accesses))
      if (sent.atUs >= startMs * 1000) this.polls.add(shape);
    // This runs again when the trials get longer, so forget the previous result.
    for (const entry of exempted.keys()) this.compareAgain(entry);
    const shortRun = firstOf(runs);
    comparison.noise.learn(shortRun.rows, itemAt(runs, 1).rows, { isSameBoot: true });
    const oftenChanged = new Set(shortRun.rows.map(({ name }) => name));
    const changedTables = runs.slice(1).flatMap(({ rows }) => [...byName(comparison.differences(rows, []))]);
    for (const [table, changes] of changedTables) {
      if (!needsExemption(table, changes, startMs)) continue;
      for (const entry of entriesFor(changes)) {
        exempted.set(entry, { table, isRarelyChanged: !oftenChanged.has(table) });
        this.accepted.add(entry);
      }
    }
  }

  private compareAgain(entry: string): void {
    this.exempted.delete(entry);
    this.accepted.delete(entry);
  }
}

/** Exempting data hides its races. So it takes a row that was added after the trials start: a sweeper's deletions do not count. */
function needsExemption(table: string, changes: readonly Difference[], startMs: number): boolean {
  // The entry for a key that starts with masked noise, as `<new>:cart` does, would match unrelated keys.
  if (table.startsWith('<')) return false;
  const isEarly = ({ row: { writtenMs } }: Difference): boolean =>
    writtenMs !== undefined && writtenMs < EPOCH_MS + startMs;
  return changes.some((change) => change.count > 0 && !isEarly(change));
}

function eventsOf({ accesses, rows }: TrialRun): readonly IdleEvent[] {
  const events = accesses.map(({ work, shape, sent }) => ({ kind: `${work.node} ${shape}`, atMs: sent.atUs / 1000 }));
  for (const { name, writtenMs } of rows.filter(({ kind }) => kind === 'request'))
    events.push({ kind: withoutIds(name), atMs: required(writtenMs, 'the time of a request') - EPOCH_MS });
  return events;
}
