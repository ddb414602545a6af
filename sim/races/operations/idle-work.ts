// Learns what the servers do while no operation runs, so that it is not blamed on an operation.
//
// Suppose that they poll a queue every second, write `stats.updated_at` every 10 s, and clean up once, after 15 s. Then the
// poll's shape goes into `polls`, the trials start after the clean-up, and `stats.updated_at` is *exempt*: it is no longer
// compared.
//
// An exemption must not hide what an operation writes, by itself or through the job. Such data is compared again if idle servers
// change it only rarely. Otherwise it goes into `hiddenWrites`, which fails the test.
import type { Row } from '../changes/change-log.js';
import { withoutIds } from '../../faults/aiming/activity.js';
import { firstOf, itemAt, lastOf } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import type { AcceptList } from './outcome/accept-list.js';
import type { Comparison, Difference } from './outcome/comparison.js';
import { byName, changesOf, type Change } from './outcome/differences.js';
import { isIn, Routine, writes } from './routine.js';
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
  /** The exempt data, by its entry in `accepted`. It `isRarelyChanged` if the first, short idle run left its table unchanged. */
  readonly exempted = new Map<string, Change & { readonly isRarelyChanged: boolean; readonly routine: Routine }>();
  /** For each exempt entry that an operation writes too: the name of that operation. */
  readonly hiddenWrites = new Map<string, string>();

  constructor(
    private readonly lab: Lab,
    private readonly comparison: Comparison,
    private readonly accepted: AcceptList,
  ) {}

  /** Whether a periodic job may still carry an operation's data into exempt data. */
  get hasRoutines(): boolean {
    return [...this.exempted.values()].some(({ entry, isTimestamp }) => !isTimestamp && !this.hiddenWrites.has(entry));
  }

  /**
   * Watches a new boot in one short idle run and up to three long ones. It then chooses when trials start, and learns the polls
   * and exemptions. Returns a run only if it failed.
   */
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

  /** Finds the exempt data that a trial writes with statements that idle servers never send, or reaches through their job. */
  noteOwnWrites(run: TrialRun): void {
    const { trial, accesses } = run;
    if (trial.operations.length === 0) return;
    const unusual = accesses.filter(({ shape }) => !this.polls.has(shape));
    // Every transaction of Redis makes its writes with the same shape, `EXEC`.
    const ends = new Set(unusual.map(({ transaction }) => transaction?.last));
    const own = [...unusual, ...accesses.filter(({ id }) => ends.has(id))];
    for (const [entry, change] of this.exempted) {
      const isRoutine = change.isTimestamp || change.routine.explains(run, own);
      if (isRoutine && !own.some((access) => writes(access, change))) continue;
      if (change.isRarelyChanged) this.compareAgain(entry);
      else this.noteHidden(change, [...new Set(trial.operations)].join(' + '));
    }
  }

  /**
   * Finds the exempt data that an operation writes with the same statements as idle servers. A write counts only if it comes
   * before the operation returns, in each of `runs`, which are the operation's runs alone.
   */
  async noteSharedWrites(
    name: string,
    runs: readonly TrialRun[],
    record: (trial: Trial) => Promise<TrialRun>,
  ): Promise<void> {
    if (runs.some(({ failure }) => failure !== undefined)) return;
    const isBeforeReturn = ({ spans }: TrialRun, atMs: number): boolean => atMs <= firstOf(spans).endMs;
    let recorded: TrialRun | undefined;
    for (const change of this.exempted.values()) {
      if (this.hiddenWrites.has(change.entry) || change.isTimestamp) continue;
      // The jobs of a queue and the requests to a sink show only as rows.
      const hasRow = (run: TrialRun): boolean =>
        run.rows.some(
          (row) =>
            row.kind !== 'table' &&
            isIn(row.name, change) &&
            isBeforeReturn(run, (row.writtenMs ?? Infinity) - EPOCH_MS),
        );
      const hasStatement = (run: TrialRun): boolean =>
        run.accesses.some((access) => isBeforeReturn(run, access.sent.atUs / 1000) && writes(access, change));
      if (runs.every(hasRow)) this.noteHidden(change, name);
      else if (runs.every(hasStatement)) {
        // A frequent job may have sent the statement during the operation. Only a recorded boot knows who sent each statement.
        recorded ??= await record({ operations: [name], timing: { delayMs: 0, pauseMs: 0 } });
        const startUs = recorded.startMs * 1000;
        const own = recorded.accesses.filter(({ work }) => work.kind === 'request' && work.started.atUs >= startUs);
        if (own.some((access) => writes(access, change))) this.noteHidden(change, name);
      }
    }
  }

  /** Notes that the operation `name` writes exempt data. A timestamp hides nothing, because it is noise anyway. */
  private noteHidden({ entry, isTimestamp }: Change, name: string): void {
    if (!isTimestamp && !this.hiddenWrites.has(entry)) this.hiddenWrites.set(entry, name);
  }

  /** Fills `polls` and `exempted` from the idle runs. Trials start at `startMs`, so what the servers did only before then does not count. */
  private learn(runs: readonly TrialRun[], startMs: number): void {
    const { exempted, comparison } = this;
    for (const { shape, sent } of runs.flatMap(({ accesses }) => accesses))
      if (sent.atUs >= startMs * 1000) this.polls.add(shape);
    // This runs again when the trials get longer, so forget the previous result.
    for (const entry of exempted.keys()) this.compareAgain(entry);
    const shortRun = firstOf(runs);
    comparison.noise.learn(shortRun.rows, itemAt(runs, 1).rows, { isSameBoot: true });
    const oftenChanged = new Set(shortRun.rows.map(({ name }) => name));
    // These runs are long, so their margin for lifetimes would hide a renewal that a short trial shows.
    const exact = (rows: readonly Row[]): readonly Row[] => rows.map((row) => ({ ...row, elapsedMs: 0 }));
    const changedTables = runs.slice(1).flatMap(({ rows }) => [...byName(comparison.differences(exact(rows), []))]);
    for (const [table, changes] of changedTables) {
      if (!needsExemption(table, changes, startMs)) continue;
      for (const change of changesOf(changes)) {
        const routine = new Routine(change, runs);
        exempted.set(change.entry, { ...change, isRarelyChanged: !oftenChanged.has(table), routine });
        this.accepted.add(change.entry);
      }
    }
  }

  private compareAgain(entry: string): void {
    this.exempted.delete(entry);
    this.hiddenWrites.delete(entry);
    this.accepted.delete(entry);
  }
}

/** An exemption hides races, so it needs a row that idle servers added after the trials start. Deleted rows are not enough. */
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
