// Runs the trials of one check, and collects its *suspects*: the trials whose outcome no serial order gives.
//
// A trial that differs from the serial orders may still be harmless, so three explanations are ruled out first. The pair may
// have noise that neither operation has alone (`repeatOrders`). The trial may have ended before its background work did. Or
// the difference may be a cache entry that nothing reads. `recheck` tests the last two.
import type { Baseline } from './baseline.js';
import type { Check, Trials } from './checks.js';
import type { Finding } from './report/finding.js';
import {
  addsTo,
  assertionSuspects,
  dependsOnOtherPairs,
  errorSuspect,
  serverErrorWarnings,
  suspectOf,
  withLaterReads,
  type Suspect,
} from './suspects.js';
import type { BootKind } from './trials/lab.js';
import { hasFailed, type Trial, type TrialRun } from './trials/trial.js';

interface ExaminationHost {
  readonly hasReplicas: boolean;
  /** The findings so far. A suspect that only repeats them is dropped. */
  readonly findings: readonly Finding[];
  /** Runs the serial orders on fresh boots, including those in which a periodic job comes last. */
  allowedRuns(isAcross: boolean): Promise<readonly TrialRun[]>;
  warn(texts: readonly string[]): void;
  /** Called with the data that differs between two runs of the same serial order. */
  onUnstable(entries: readonly string[]): void;
  /** Called with session state that a trial has left on an open connection, such as `SET role`. */
  onLeak(name: string): void;
  /** Called once, with the first trial that never releases a connection of a pool. */
  onUnreleased(run: TrialRun): void;
  onTrial(run: TrialRun): void;
  /** Called with the number of deep orders that the budget leaves out. */
  onUntried(count: number): void;
}

/** `cannot-compare` means that a serial order failed or does not repeat. */
type Ending = 'done' | 'cannot-compare' | 'needs-fresh-boots';

export class Examination {
  private readonly suspects: Suspect[] = [];
  /** The serial runs with which each trial is compared. */
  private readonly allowed = new Set<TrialRun>();
  private readonly leaks = new Set<string>();
  private hasUnreleased = false;
  /**
   * The entries that differ between two runs of a serial order in a brief check, because its trials end in the middle of background
   * work. The check ignores these, and compares the other keys.
   */
  private readonly unfinished = new Set<string>();

  constructor(
    private readonly check: Check,
    private readonly kind: BootKind,
    private readonly baseline: Baseline,
    private readonly host: ExaminationHost,
  ) {}

  /** Returns `needs-fresh-boots` if a serial order has another outcome on a used boot than on a fresh one. */
  async run(): Promise<readonly Suspect[] | 'needs-fresh-boots'> {
    const { check, kind, baseline, host } = this;
    const serial = await baseline.runAll(check.orders(host.hasReplicas), kind);
    const failed = serial.find(hasFailed);
    if (failed !== undefined) return [errorSuspect(check.name, failed)];
    await baseline.learnRefusals(serial, kind);
    for (const run of serial) await this.checkPools(run);
    this.allow(serial);
    this.add(serial.flatMap((run) => assertionSuspects(check, run)));
    let ending = await this.runTrials(serial, host.hasReplicas);
    if (ending === 'done' && host.hasReplicas) ending = await this.runTrials(serial, false);
    return ending === 'needs-fresh-boots' ? ending : this.suspects;
  }

  /** @param isAcross Whether the second operation goes to another replica. */
  private async runTrials(serial: readonly TrialRun[], isAcross: boolean): Promise<Ending> {
    const { check, kind, baseline, host } = this;
    let hasRepeatedOrders = false;
    const trials: Trial[] = [];
    const plan = (more: Trials): void => {
      for (const trial of more.trials) trials.push(trial);
      host.onUntried(more.untried);
    };
    const planned = check.trials(serial, isAcross);
    plan(planned);
    for (const trial of trials) {
      // Only rows tell `Lab` how long background work takes, so a late write to a file or to exempt data needs the full wait.
      const waitsFully = baseline.files.areCompared || baseline.idle.hasRoutines;
      const run = await baseline.run(waitsFully ? { ...trial, waitsFully } : trial, kind);
      host.onTrial(run);
      if (planned.followUp !== undefined) plan(planned.followUp(run));
      await this.checkSessions(run);
      await this.checkPools(run);
      this.add(assertionSuspects(check, run));
      const suspect = await this.judge(run);
      if (suspect === undefined) host.warn(serverErrorWarnings(check, run, serial));
      if (!this.isNew(suspect)) continue;
      if (!hasRepeatedOrders) {
        const ending = await this.repeatOrders(isAcross);
        if (ending !== 'done') return ending;
        hasRepeatedOrders = true;
      }
      await this.recheck(run);
    }
    return 'done';
  }

  /** Like `suspectOf`, but runs the serial orders of the other pairs if they could change the verdict. */
  private async judge(run: TrialRun): Promise<Suspect | undefined> {
    const { check, baseline } = this;
    const allowed = [...this.allowed];
    const suspect = suspectOf(check, run, allowed);
    if (baseline.unseenOrders.size === 0 || !dependsOnOtherPairs(check, run, allowed, suspect)) return suspect;
    await baseline.catchUp();
    return suspectOf(check, run, allowed);
  }

  /** Repeats the serial orders with the longest wait for background work, to learn their noise. Allows their outcomes too. */
  private async repeatOrders(isAcross: boolean): Promise<Ending> {
    const { check, kind, baseline, host } = this;
    for (const order of check.orders(isAcross)) {
      const first = await baseline.run({ ...order, waitsFully: true }, kind);
      const { runs, unstable, needsFreshBoots } = await baseline.repeat(first, kind);
      const failed = runs.find(hasFailed);
      if (failed !== undefined) {
        this.suspects.push(errorSuspect(check.name, failed));
        return 'cannot-compare';
      }
      if (unstable.length > 0 && check.kind !== 'brief') {
        host.onUnstable(unstable);
        return 'cannot-compare';
      }
      for (const entry of unstable) this.unfinished.add(`${check.name}: ${entry}`);
      if (needsFreshBoots && unstable.length === 0) return 'needs-fresh-boots';
      this.allow(runs);
    }
    if (kind === 'fresh') this.allow(await host.allowedRuns(isAcross));
    return 'done';
  }

  /** Adds a trial to the suspects if it still differs after its background work has ended, and not only in unread cache entries. */
  private async recheck(first: TrialRun): Promise<void> {
    const { check, kind, baseline } = this;
    const { trial } = first;
    // A trial on a fresh boot has already had the longest wait.
    const run = kind === 'used' && !trial.waitsFully ? await baseline.run({ ...trial, waitsFully: true }, kind) : first;
    const allowed = [...this.allowed];
    const suspect = suspectOf(check, run, allowed);
    if (this.isNew(suspect)) this.add([await withLaterReads(suspect, check, allowed, baseline, kind)]);
  }

  private async checkSessions(run: TrialRun): Promise<void> {
    for (const name of await this.baseline.leakedSessionState(run, (known) => this.leaks.has(known))) {
      this.leaks.add(name);
      this.host.onLeak(name);
    }
  }

  private async checkPools(run: TrialRun): Promise<void> {
    if (this.hasUnreleased || !(await this.baseline.leaksConnections(run))) return;
    this.hasUnreleased = true;
    this.host.onUnreleased(run);
  }

  private allow(runs: readonly TrialRun[]): void {
    for (const run of runs) this.allowed.add(run);
  }

  private add(found: readonly (Suspect | undefined)[]): void {
    for (const suspect of found) if (this.isNew(suspect)) this.suspects.push(suspect);
  }

  private isNew(suspect: Suspect | undefined): suspect is Suspect {
    if (suspect === undefined) return false;
    const entries = suspect.entries.filter((entry) => !this.unfinished.has(entry));
    return addsTo([...this.host.findings, ...this.suspects], { ...suspect, entries });
  }
}
