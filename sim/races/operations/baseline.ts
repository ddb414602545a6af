// Learns what the operations do without concurrency, so that a later difference can be blamed on a race.
//
// The rule: run the same serial order twice, and whatever differs is noise. If `order` inserts a row with the id 17 and then
// one with 18, that column holds generated ids. The second run is *varied*: it starts later, runs more slowly and draws other
// random values, which brings out more noise.
//
// The exception is a difference that comes from the servers' memory, such as a counter in a variable. It shows on a used boot,
// but not between two fresh ones. Every trial of such an operation then needs a fresh boot, which is slow.
import { isWrite } from '../access/conflicts.js';
import { firstOf, itemAt, lastOf, type NonEmpty } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import { IdleWork } from './idle-work.js';
import { AcceptList } from './outcome/accept-list.js';
import { allRows } from './outcome/collector.js';
import { Comparison } from './outcome/comparison.js';
import { entriesFor } from './outcome/differences.js';
import { Effects } from './outcome/effects.js';
import { lifetimeMsOf } from './outcome/lifetimes.js';
import { Noise } from './outcome/noise.js';
import { ServerFiles } from './server-files.js';
import { SessionState } from './session-state.js';
import { cachedReadsOf } from './trials/cached-reads.js';
import { conflictingSteps, stepsOf, type Step } from './trials/interruptions.js';
import type { BootKind, Lab } from './trials/lab.js';
import { runWithJobLast } from './trials/periodic-jobs.js';
import { hasFailed, isSerial, statusesOf, variedTrial, type Trial, type TrialRun } from './trials/trial.js';

const LIFETIME_SAMPLES = 3;
/** A boot may end between two runs, but not twice in a row. */
const SAME_BOOT_ATTEMPTS = 2;

/** The runs of one serial order. `unstable` names data as the `accept` option does. */
export interface Repetition {
  readonly runs: Readonly<NonEmpty<TrialRun>>;
  /** Whether the order has another outcome when the servers remember an earlier trial. See `Baseline.drifting`. */
  readonly needsFreshBoots?: boolean;
  /** The data that differs even between fresh boots. */
  readonly unstable: readonly string[];
}

/** Runs the trials of a search, and keeps what they show about noise, refusals and idle servers. */
export class Baseline {
  /** The test's `accept` entries, and the entries that `idle` adds for data that idle servers change. */
  readonly accepted: AcceptList;
  readonly comparison: Comparison;
  readonly effects: Effects;
  readonly idle: IdleWork;
  /** Each write that Orrery cannot compare, with the operations of the first trial that made it. */
  readonly uncompared = new Map<string, string>();
  readonly files: ServerFiles;
  /** The checks that have left out some rounds of a loop. */
  readonly longLoops = new Set<string>();
  /** The operations that have succeeded in some trial. */
  readonly succeeded = new Set<string>();
  /** The operations that have used a Redis key in some serial order. */
  readonly keyUsers = new Set<string>();
  /** For each operation that was refused when it ran alone: advice about the connections that failed, such as a wrong port. */
  readonly advice = new Map<string, readonly string[]>();
  /** By pair: the serial orders that have not run, because their pair comes later or is left to another shard. */
  readonly unseenOrders = new Map<string, readonly Trial[]>();
  /** By operation: the reads whose results its server keeps in memory. */
  readonly cachedReads = new Map<string, readonly Step[]>();
  /** The data that last differed between a used boot and an earlier run. */
  drifting: readonly string[] = [];
  private readonly sessionState: SessionState;
  /** The actors that change on idle servers. */
  private readonly busyActors = new Set<string>();
  private readonly aloneByOperation = new Map<string, Repetition>();
  /** Fresh boots are deterministic, so a serial order needs to run on one only once. */
  private readonly freshRuns = new Map<string, TrialRun>();
  /** The operations whose refusal `learnRefusals` has already examined. */
  private readonly refused = new Set<string>();
  /** The cache of `withJobsLast`. */
  private readonly jobsLast = new WeakMap<TrialRun, TrialRun | undefined>();

  constructor(
    readonly lab: Lab,
    accept: readonly string[],
    private readonly reportProgress: () => void,
  ) {
    this.accepted = new AcceptList(accept);
    this.comparison = new Comparison(new Noise(), this.accepted);
    this.effects = new Effects(this.comparison);
    this.idle = new IdleWork(lab, this.comparison, this.accepted);
    this.files = new ServerFiles(this.comparison, this.accepted, (trial, kind) => this.run(trial, kind));
    this.sessionState = new SessionState(this.idle.polls);
  }

  /** Runs a trial, and learns from it. Every trial of the search goes through this method. */
  async run(trial: Trial, kind: BootKind): Promise<TrialRun> {
    if (kind !== 'fresh' || !isSerial(trial)) return this.runAndLearn(trial, kind);
    const { operations, isAcross = false, isVaried = false, isOnTime, isBrief, timing } = trial;
    const key = JSON.stringify([operations, isAcross, isVaried, isOnTime, isBrief, timing]);
    const run = this.freshRuns.get(key) ?? (await this.runAndLearn(trial, kind));
    this.freshRuns.set(key, run);
    return run;
  }

  async runAll(trials: readonly Trial[], kind: BootKind): Promise<TrialRun[]> {
    const runs: TrialRun[] = [];
    for (const trial of trials) runs.push(await this.run(trial, kind));
    return runs;
  }

  forgetFreshRuns(): void {
    this.freshRuns.clear();
  }

  /** Runs an operation by itself several times, to learn its noise and whether it can reuse a boot. */
  async watchAlone(name: string): Promise<Repetition> {
    const trial = { operations: [name], waitsFully: true };
    this.lab.forgetLag(name);
    let first = await this.run(trial, 'used');
    // An earlier operation may have used up a rate limit.
    if (first.results[0]?.isRefused && this.lab.trialsOfBoot > 1) {
      this.lab.retire();
      first = await this.run(trial, 'used');
    }
    if (first.results[0]?.isRefused && first.failure === undefined) this.advice.set(name, this.lab.advice());
    this.idle.compareTablesWrittenBy(first);
    const repeated = await this.repeat(first, 'used');
    const repetition = repeated.needsFreshBoots ? await this.retryOnUsedBoot(name, repeated) : repeated;
    this.aloneByOperation.set(name, repetition);
    if (!repetition.needsFreshBoots && first.failure === undefined) {
      const again = (): Promise<TrialRun> => this.run({ operations: [name] }, 'used');
      this.cachedReads.set(name, await cachedReadsOf(first, this.idle.polls, again));
      await this.learnReplicaIds(first);
    }
    await this.idle.noteSharedWrites(name, repetition.runs, (recorded) => this.run(recorded, 'recorded'));
    return repetition;
  }

  /** Whether an operation has written anything after it returned. */
  hasBackgroundWork(name: string): boolean {
    return this.lab.settleMs(name) > this.lab.settleMs();
  }

  /** Whether the servers' memory changes what these operations do, or caches what one of them writes. */
  requireFreshBoots(names: readonly string[]): boolean {
    if (names.some((name) => this.aloneOf(name).needsFreshBoots)) return true;
    const cached = names.length > 1 ? names.flatMap((name) => this.cachedReads.get(name) ?? []) : [];
    if (cached.length === 0) return false;
    const steps = names.flatMap((name) => stepsOf(this.aloneOf(name).runs[0], 0, this.idle.polls));
    return conflictingSteps(cached, steps, false).length > 0;
  }

  /** The runs of an operation by itself. `watchAlone` must have been called for it. */
  aloneOf(name: string): Repetition {
    return required(this.aloneByOperation.get(name), 'the run of an operation by itself');
  }

  /**
   * Runs a serial order again, and learns its noise. If the runs still differ on a used boot, it runs the order on two fresh
   * boots, to see whether the servers' memory is the reason.
   */
  async repeat(first: TrialRun, kind: BootKind): Promise<Repetition> {
    if (first.failure !== undefined) return { runs: [first], unstable: [] };
    const used: NonEmpty<TrialRun> = kind === 'used' ? await this.repeatOnUsedBoot(first) : [first];
    if (kind === 'used' && used.every((run) => this.areSame(first, run))) return { runs: used, unstable: [] };

    // What differs between the fresh boots is unstable. What differs between a used and a fresh boot comes from memory.
    const runs = await this.repeatOnFreshBoots(first.trial);
    const [fresh, varied] = runs;
    const unstable = this.differingData(fresh, varied);
    if (used.every((run) => this.areSame(fresh, run))) return { runs, unstable };
    this.drifting = used.map((run) => this.differingData(run, fresh)).find((data) => data.length > 0) ?? [];
    return { runs, unstable, needsFreshBoots: true };
  }

  /** Runs each of these operations alone on the current boot. Returns whether all still do what they did at first. */
  async rerunAlone(names: readonly string[]): Promise<boolean> {
    for (const name of new Set(names)) if (!(await this.reproduce(firstOf(this.aloneOf(name).runs)))) return false;
    return true;
  }

  /** Learns what a refused request writes, from the serial orders in which the first operation makes the second one fail. */
  async learnRefusals(serial: readonly TrialRun[], kind: BootKind): Promise<void> {
    const isRefusal = ({ results: [first, second, third] }: TrialRun): boolean =>
      first?.isRefused === false && second?.isRefused === true && third === undefined;
    for (const { trial } of serial.filter(isRefusal)) {
      const name = lastOf(trial.operations);
      if (this.refused.has(name) || trial.isBrief) continue;
      this.refused.add(name);
      const run = await this.run({ ...trial, waitsFully: true }, kind);
      if (isRefusal(run)) this.effects.learnRefusal(run.rows, this.aloneOf(firstOf(trial.operations)).runs[0].rows);
    }
  }

  /** Runs `unseenOrders`, to learn all refusals and `keyUsers`. A verdict then does not depend on which pairs have run. */
  async catchUp(): Promise<void> {
    for (const [pair, orders] of this.unseenOrders) {
      for (const order of orders) {
        const kind = this.requireFreshBoots(order.operations) ? 'fresh' : 'used';
        await this.learnRefusals([await this.run(order, kind)], kind);
      }
      this.unseenOrders.delete(pair);
    }
  }

  /** For each serial run in which a periodic job ran between the operations, returns a run in which that job follows both. */
  async withJobsLast(serial: readonly TrialRun[]): Promise<readonly TrialRun[]> {
    const record = (trial: Trial): Promise<TrialRun> => this.run(trial, 'recorded');
    for (const run of serial) {
      if (!this.jobsLast.has(run)) this.jobsLast.set(run, await runWithJobLast(run, this.idle.polls, record));
    }
    return serial.flatMap((run) => this.jobsLast.get(run) ?? []);
  }

  /**
   * The names of the session state that a trial has left on open connections, although no serial order does. The trial is
   * repeated first, because it may have ended before its background work did. So is its serial order, to see which values vary.
   * @param isKnown Whether a name has been reported already, and needs no repeat.
   */
  async leakedSessionState(run: TrialRun, isKnown: (name: string) => boolean): Promise<readonly string[]> {
    if (this.sessionState.unusualIn(run).every(isKnown)) return [];
    const serial = { operations: run.trial.operations, waitsFully: true };
    await this.runAll([serial, variedTrial(serial)], 'used');
    return this.sessionState.unusualIn(await this.run({ ...run.trial, isBrief: false, waitsFully: true }, 'used'));
  }

  /**
   * Whether a trial keeps a pooled connection each time that it runs. A server may keep one for good when it first needs it, for
   * example to `LISTEN`. So only a run that follows another on the same boot counts. It must keep one too, or find the pool empty.
   */
  async leaksConnections(run: TrialRun): Promise<boolean> {
    if (!run.serversWithUnreleased?.length) return false;
    const hasServerError = ({ results }: TrialRun): boolean => results.some(({ status = 0 }) => status >= 500);
    await this.run(run.trial, 'used');
    for (let attempt = 0; attempt < SAME_BOOT_ATTEMPTS; attempt++) {
      const again = await this.run(run.trial, 'used');
      if (this.lab.trialsOfBoot === 1) continue;
      return (
        hasFailed(again) ||
        Boolean(again.serversWithUnreleased?.length) ||
        (hasServerError(again) && !hasServerError(run))
      );
    }
    return false;
  }

  /**
   * Each trial shows some noise, successes and writes. An ordinary serial one also shows its operations' lag. Any other trial that
   * leaves session state ends its boot, so that no serial run inherits it.
   */
  private async runAndLearn(trial: Trial, kind: BootKind): Promise<TrialRun> {
    this.reportProgress();
    const run = await this.lab.run(trial, kind);
    this.comparison.noise.notice(run.rows);
    for (const { operation, isRefused, errorStatus } of run.results)
      if (!isRefused && errorStatus === undefined) this.succeeded.add(operation);
    this.noteUncompared(run);
    this.files.note(run);
    this.idle.noteOwnWrites(run);
    if (isSerial(trial) && trial.timing === undefined) {
      this.sessionState.learn(run);
      if (lastUsesKey(run)) this.keyUsers.add(lastOf(trial.operations));
      this.noteLag(run);
    } else if (this.sessionState.unusualIn(run).length > 0) this.lab.retire();
    return run;
  }

  private noteUncompared(run: TrialRun): void {
    const { trial, uncompared, sessionValues, sessions = [], changedActors = [], hasAskedActors } = run;
    if (trial.operations.length === 0) {
      for (const name of changedActors) this.busyActors.add(name);
      return;
    }
    // A timer or a restart changes an actor too. The operations had no part in that if no process has sent any actor a message.
    const changesByItself = (name: string): boolean =>
      this.busyActors.has(name) || trial.interruption?.kind === 'crash';
    const actors = changedActors.filter((name) => hasAskedActors || !changesByItself(name));
    const cut = sessions.filter(({ isCut }) => isCut).map(({ database }) => `${database} (over 256 MiB)`);
    for (const entry of [...uncompared, ...(sessionValues?.uncompared ?? []), ...cut, ...actors])
      if (!this.uncompared.has(entry)) this.uncompared.set(entry, [...new Set(trial.operations)].join(' + '));
  }

  /** Tells `Lab` when the compared rows were written. The *lag* is the time from an operation's return to its last write. */
  private noteLag(run: TrialRun): void {
    if (run.results.length === 0 || run.failure !== undefined) return;
    const rows = this.comparison.differences(run.rows, []).map(({ row }) => row);
    this.lab.noteLag(run, rows);
  }

  /** A replica may write a random id that it generated at start-up. Only a run on another replica shows that this id is noise. */
  private async learnReplicaIds(first: TrialRun): Promise<void> {
    const { noise } = this.comparison;
    const usesReplica = first.spans.some(({ messages }) => messages.some(({ at }) => at.node.endsWith('-1')));
    if (first.failure !== undefined || !usesReplica || !noise.mayHoldReplicaIds(allRows(first))) return;
    const other = await this.run({ ...first.trial, isOnSecondReplica: true }, 'used');
    noise.learnReplicaIds(allRows(first), allRows(other));
  }

  /** Repeats a run with variation, and learns the noise from the last two runs if they shared a boot. Returns `first` and its repeats. */
  private async repeatOnUsedBoot(first: TrialRun): Promise<NonEmpty<TrialRun>> {
    const varied = variedTrial(first.trial);
    const runs: NonEmpty<TrialRun> = [first, await this.run(varied, 'used')];
    // If that trial happened to start a new boot, it drew the same random values as the previous boot, and they would
    // look like constants. Noise needs two runs on one boot, so add another.
    if (this.lab.trialsOfBoot === 1) runs.push(await this.run(varied, 'used'));
    if (this.lab.trialsOfBoot === 1) return runs;
    // A varied boot cannot show the noise of PostgreSQL's `random()`, because the sessions were seeded before it was varied.
    const isRandom = first.accesses.some((access) => access.isRandom && isWrite(access));
    const [previous, latest] = [allRows(itemAt(runs, runs.length - 2)), allRows(lastOf(runs))];
    this.comparison.noise.learn(previous, latest, { isSameBoot: true, isRandom });
    // Two random lifetimes are often nearly equal, so take more samples.
    const hasLifetime = first.rows.some((row) => lifetimeMsOf(row) !== undefined);
    for (let sample = 0; hasLifetime && sample < LIFETIME_SAMPLES; sample++)
      this.comparison.noise.learnJitter(latest, (await this.run({ ...first.trial, waitsFully: false }, 'used')).rows);
    return runs;
  }

  /** Runs a trial on two fresh boots, the second time with variation, and learns the noise from them. */
  private async repeatOnFreshBoots(trial: Trial): Promise<[plain: TrialRun, varied: TrialRun]> {
    const plain = await this.run(trial, 'fresh');
    const learnFrom = async (other: Trial): Promise<TrialRun> => {
      const run = await this.run(other, 'fresh');
      this.comparison.noise.learn(allRows(plain), allRows(run), { isSameBoot: false });
      return run;
    };
    const varied = await learnFrom(variedTrial(trial));
    if (this.idle.polls.size === 0 || this.areSame(plain, varied)) return [plain, varied];
    // The varied run started later, so a poller may have run at another point of it.
    return [plain, await learnFrom({ ...variedTrial(trial), isOnTime: true })];
  }

  /**
   * An operation may only seem to need fresh boots, because a rare periodic job disturbed one trial. If two more trials on
   * a used boot match the fresh run, the servers' memory was not the reason.
   */
  private async retryOnUsedBoot(name: string, repetition: Repetition): Promise<Repetition> {
    const { runs, unstable } = repetition;
    const [fresh] = runs;
    this.lab.forgetLag(name);
    for (const run of runs) this.noteLag(run);
    if ((await this.reproduce(fresh)) && (await this.reproduce(fresh))) return { runs, unstable };
    this.lab.retire();
    return repetition;
  }

  /** Tries to get a run's outcome on a used boot, first with a short wait for background work. Returns whether it did. */
  private async reproduce(original: TrialRun): Promise<boolean> {
    const { operations } = original.trial;
    for (const waitsFully of [false, true]) {
      const run = await this.run({ operations, waitsFully }, 'used');
      if (this.areSame(original, run)) return true;
      this.drifting = this.differingData(run, original);
    }
    return false;
  }

  private areSame(a: TrialRun, b: TrialRun): boolean {
    return a.failure === b.failure && statusesOf(a) === statusesOf(b) && this.differingData(a, b).length === 0;
  }

  private differingData(a: TrialRun, b: TrialRun): readonly string[] {
    return entriesFor(this.comparison.differences(a.rows, b.rows));
  }
}

/** Whether a Redis key was used after the run's last operation had started. */
function lastUsesKey({ spans, accesses }: TrialRun): boolean {
  const startUs = (spans.at(-1)?.startMs ?? Infinity) * 1000;
  return accesses.some(({ sent, touches }) => sent.atUs >= startUs && touches.some(({ kind }) => kind === 'key'));
}
