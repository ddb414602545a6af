// Learns what the servers do without concurrency, so that a later difference can be blamed on a race. It watches the idle
// servers for polls and periodic jobs. Then it runs each operation alone, more than once: whatever differs between those runs
// is noise, such as a new id. All trials go through `run`, which goes on learning.
//
// Trials run on a `used` boot, whose databases are restored but whose servers remember earlier trials, or on a slow
// `fresh` one. A *varied* trial runs later, more slowly and with other random values, to bring out the noise. A trial
// that `waitsFully` waits the longest time for background work. Other trials wait only as long as the operation's
// writes have lagged so far. Data that matches an entry in `accepted` (a table, column or key) is not compared.
import { withoutIds } from '../../faults/aiming/activity.js';
import { firstOf, itemAt, lastOf, type NonEmpty } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import { AcceptList } from './outcome/accept-list.js';
import { allRows } from './outcome/collector.js';
import { Comparison, type Difference } from './outcome/comparison.js';
import { Noise } from './outcome/noise.js';
import { byName, entriesFor } from './outcome/problems.js';
import { EPOCH_MS } from './scenario.js';
import type { BootKind, Lab } from './trials/lab.js';
import { runWithJobLast } from './trials/periodic-jobs.js';
import { quietPeriod, type IdleEvent } from './trials/quiet-period.js';
import { isSerial, type Trial, type TrialRun } from './trials/trial.js';

/** The runs of one serial order. */
export interface Repetition {
  readonly runs: Readonly<NonEmpty<TrialRun>>;
  /** Whether the order gives another outcome when the servers remember an earlier trial. */
  readonly needsFreshBoots: boolean;
  /** The data that differs then. */
  readonly drifting?: readonly string[];
  /** The tables and keys that differ even between fresh boots. */
  readonly unstable: readonly string[];
}

/** Long enough to see a job that runs every minute. */
const IDLE_MS = 61_000;
const IDLE_ROUNDS_MAX = 3;

export class Baseline {
  readonly accepted: AcceptList;
  readonly comparison: Comparison;
  /** The shapes of the statements that idle servers send. */
  readonly polls = new Set<string>();
  /**
   * The `accepted` entries that were added because idle servers change that data. A rarely changed entry maps to its
   * table, so that `watchAlone` can compare it again if an operation writes there. The others map to undefined.
   */
  readonly periodic = new Map<string, string | undefined>();
  /** The runs of each operation by itself. */
  private readonly alone = new Map<string, Repetition>();
  /** The operations that have succeeded in some trial. */
  readonly succeeded = new Set<string>();
  /** Why the connections of each refused operation may have failed. */
  readonly advice = new Map<string, readonly string[]>();
  /** The serial runs on fresh boots, which need not be repeated. */
  private readonly freshRuns = new Map<string, TrialRun>();
  /** The cache of `withJobsLast`. */
  private readonly jobsLast = new WeakMap<TrialRun, TrialRun | undefined>();

  constructor(
    private readonly lab: Lab,
    accept: readonly string[],
    private readonly beforeTrial: () => void,
  ) {
    this.accepted = new AcceptList(accept);
    this.comparison = new Comparison(new Noise(), this.accepted);
  }

  /** Runs a trial, or returns the cached run of the same serial order on a fresh boot. */
  async run(trial: Trial, kind: BootKind): Promise<TrialRun> {
    const { lab, comparison, freshRuns } = this;
    const { operations, isAcross = false, isVaried = false, isOnTime } = trial;
    const key =
      kind === 'fresh' && isSerial(trial) ? JSON.stringify([operations, isAcross, isVaried, isOnTime]) : undefined;
    const known = key === undefined ? undefined : freshRuns.get(key);
    if (known !== undefined) return known;
    this.beforeTrial();
    const run = await lab.run(trial, kind);
    if (key !== undefined) freshRuns.set(key, run);
    comparison.noise.notice(run.rows);
    for (const { operation, isRefused } of run.results) if (!isRefused) this.succeeded.add(operation);
    if (isSerial(trial) && trial.timing === undefined) this.noteWrites(run);
    return run;
  }

  /** Asserts that `watchAlone` has run for the operation. */
  aloneOf(name: string): Repetition {
    return required(this.alone.get(name), 'the run of an operation by itself');
  }

  /** Tells `Lab` when the run's writes happened, from which it learns how long to wait for background work. */
  private noteWrites(run: TrialRun): void {
    if (run.results.length === 0 || run.failure !== undefined) return;
    const rows = this.comparison.differences(run.rows, []).map(({ row }) => row);
    this.lab.noteWrites(run, rows);
  }

  /** Fresh boots are deterministic, so their serial runs are kept until this is called. */
  forgetFreshRuns(): void {
    this.freshRuns.clear();
  }

  /** Learns what the servers do by themselves, and moves the trials past their start-up jobs. Returns a run that failed. */
  async watchIdleServers(): Promise<TrialRun | undefined> {
    const { lab } = this;
    const { lengthMs } = lab.period;
    lab.period.startMs = 0;
    lab.retire();
    const trial = { operations: [], waitsFully: true };
    const first = await this.run(trial, 'used');
    const runs = [first];
    // Keep watching until it is clear when a trial of `lengthMs` can start without meeting a rare job.
    let quiet = { startMs: 0, isCertain: false };
    while (!quiet.isCertain && runs.length <= IDLE_ROUNDS_MAX && lastOf(runs).failure === undefined) {
      runs.push(await this.run({ ...trial, leastMs: Math.max(IDLE_MS, 2 * lengthMs) }, 'used'));
      quiet = quietPeriod(runs.flatMap(eventsOf), first.startMs, Math.max(...runs.map(({ endMs }) => endMs)), lengthMs);
    }
    if (lastOf(runs).failure !== undefined) return runs.at(-1);
    if (quiet.startMs > first.startMs) lab.period.startMs = quiet.startMs;
    this.learnIdleWork(runs, quiet.startMs);
    return undefined;
  }

  /** Trials begin at `startMs`, so data that the servers wrote only before then is still compared. */
  private learnIdleWork(runs: readonly TrialRun[], startMs: number): void {
    const { periodic, accepted, comparison } = this;
    for (const { shape, sent } of runs.flatMap(({ accesses }) => accesses))
      if (sent.atUs >= startMs * 1000) this.polls.add(shape);
    // This runs again when the trials get longer, so forget the previous result.
    for (const entry of periodic.keys()) accepted.delete(entry);
    periodic.clear();
    comparison.noise.learn(firstOf(runs).rows, itemAt(runs, 1).rows, { isSameBoot: true });
    // The first run is the shortest, so what changes in it changes often.
    const frequent = new Set(firstOf(runs).rows.map(({ name }) => name));
    for (const [name, rows] of runs.slice(1).flatMap((run) => [...byName(comparison.differences(run.rows, []))])) {
      // Exempting data hides its races, so exempt little. Skip a table if the servers only deleted from it (`count <
      // 0`), as a sweeper does, or wrote it before the trials start. Also skip a key whose name starts with a
      // placeholder for noise (`<…>`), because its entry would match unrelated keys.
      const isHarmless = ({ count, row: { writtenMs = Infinity } }: Difference): boolean =>
        count < 0 || writtenMs < EPOCH_MS + startMs;
      if (rows.every(isHarmless) || name.startsWith('<')) continue;
      for (const entry of entriesFor(rows)) {
        periodic.set(entry, frequent.has(name) ? undefined : name);
        accepted.add(entry);
      }
    }
  }

  /** Runs an operation by itself several times, to learn its noise and whether it can reuse a boot. */
  async watchAlone(name: string): Promise<Repetition> {
    const trial = { operations: [name], waitsFully: true };
    this.lab.forgetWrites(name);
    let first = await this.run(trial, 'used');
    // An earlier operation may have used up a rate limit.
    if (first.results[0]?.isRefused && this.lab.trialsOfBoot > 1) {
      this.lab.retire();
      first = await this.run(trial, 'used');
    }
    if (first.results[0]?.isRefused && first.failure === undefined) this.advice.set(name, this.lab.advice());
    // A rare job must not hide the races of a table that the operations write.
    const endMs = EPOCH_MS + (first.spans[0]?.endMs ?? 0);
    for (const [entry, table] of this.periodic) {
      if (!first.rows.some((row) => row.name === table && (row.writtenMs ?? Infinity) <= endMs)) continue;
      this.periodic.delete(entry);
      this.accepted.delete(entry);
    }
    const repeated = await this.repeat(first, 'used');
    const repetition = repeated.needsFreshBoots ? await this.recheck(name, repeated) : repeated;
    this.alone.set(name, repetition);
    return repetition;
  }

  /**
   * Checks whether an operation really needs fresh boots. A rare periodic job may have disturbed one trial by chance.
   * If two more trials on a used boot match the fresh run, the servers' memory was not the reason.
   */
  private async recheck(name: string, repetition: Repetition): Promise<Repetition> {
    const { runs, unstable } = repetition;
    this.lab.forgetWrites(name);
    for (const run of runs) this.noteWrites(run);
    if ((await this.repeats(runs[0])) && (await this.repeats(runs[0])))
      return { runs, unstable, needsFreshBoots: false };
    this.lab.retire();
    return repetition;
  }

  /** For each serial run with a periodic job between its operations, the order in which that job follows both. */
  async withJobsLast(serial: readonly TrialRun[]): Promise<readonly TrialRun[]> {
    const record = (trial: Trial): Promise<TrialRun> => this.run(trial, 'recorded');
    for (const run of serial) {
      if (!this.jobsLast.has(run)) this.jobsLast.set(run, await runWithJobLast(run, this.polls, record));
    }
    return serial.flatMap((run) => this.jobsLast.get(run) ?? []);
  }

  /**
   * Runs a serial order again, and learns the noise from the differences. If a difference remains on a used boot, it may come
   * from the servers' memory, so two fresh boots decide.
   */
  async repeat(first: TrialRun, kind: BootKind): Promise<Repetition> {
    if (first.failure !== undefined) return { runs: [first], needsFreshBoots: false, unstable: [] };
    const { noise } = this.comparison;
    const varied = { ...first.trial, isVaried: true, waitsFully: true };
    const used: NonEmpty<TrialRun> = [first];
    if (kind === 'used') {
      used.push(await this.run(varied, kind));
      // If that trial happened to start a new boot, it drew the same random values as the previous boot, and they would
      // look like constants. Noise needs two runs on one boot, so add another.
      if (this.lab.trialsOfBoot === 1) used.push(await this.run(varied, kind));
      if (this.lab.trialsOfBoot > 1)
        noise.learn(allRows(itemAt(used, used.length - 2)), allRows(lastOf(used)), { isSameBoot: true });
      if (used.every((run) => this.areSame(first, run))) return { runs: used, needsFreshBoots: false, unstable: [] };
    }
    const runs: [TrialRun, TrialRun] = [await this.run(first.trial, 'fresh'), await this.run(varied, 'fresh')];
    noise.learn(allRows(runs[0]), allRows(runs[1]), { isSameBoot: false });
    // The varied run started later, so a poller may have run at another point of it.
    if (this.polls.size > 0 && !this.areSame(...runs)) {
      runs[1] = await this.run({ ...varied, isOnTime: true }, 'fresh');
      noise.learn(allRows(runs[0]), allRows(runs[1]), { isSameBoot: false });
    }
    const unstable = entriesFor(this.comparison.differences(runs[0].rows, runs[1].rows));
    const needsFreshBoots = used.some((run) => !this.areSame(runs[0], run));
    if (!needsFreshBoots) return { runs, needsFreshBoots, unstable };
    const drifting = entriesFor(
      used.map((run) => this.comparison.differences(run.rows, runs[0].rows)).find((found) => found.length > 0) ?? [],
    );
    return { runs, needsFreshBoots, unstable, drifting };
  }

  /** Whether these operations still do on the current boot what they did at first. */
  async stillRepeat(names: readonly string[]): Promise<boolean> {
    for (const name of new Set(names)) if (!(await this.repeats(this.aloneOf(name).runs[0]))) return false;
    return true;
  }

  /**
   * Whether the same operations give the same outcome on a used boot. Tries the short wait first, then the full one.
   */
  private async repeats(first: TrialRun): Promise<boolean> {
    const { operations } = first.trial;
    for (const waitsFully of [false, true])
      if (this.areSame(first, await this.run({ operations, waitsFully }, 'used'))) return true;
    return false;
  }

  private areSame(a: TrialRun, b: TrialRun): boolean {
    const statuses = ({ results }: TrialRun): string =>
      results.map(({ status, isRefused }) => status ?? isRefused).join();
    return (
      a.failure === b.failure && statuses(a) === statuses(b) && this.comparison.differences(a.rows, b.rows).length === 0
    );
  }
}

function eventsOf({ accesses, rows }: TrialRun): readonly IdleEvent[] {
  return [
    ...accesses.map(({ work, shape, sent }) => ({ kind: `${work.node} ${shape}`, atMs: sent.atUs / 1000 })),
    ...rows
      .filter(({ kind }) => kind === 'request')
      .map(({ name, writtenMs }) => ({
        kind: withoutIds(name),
        atMs: required(writtenMs, 'the time of a request') - EPOCH_MS,
      })),
  ];
}
