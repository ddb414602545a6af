// Runs a `simulateServers` test that has `operations` and no assertions. See decision 0100.
//
// For `pay` and `refund`, the search runs both serial orders, and then one *trial* for each place at which one can be
// interrupted by the other. A trial whose outcome breaks the rule of `outcome/problems.ts` is a *suspect*. It becomes a *finding*,
// and fails the test, if it repeats on a fresh boot of the servers.
//
// A *check* is one group of trials, such as `pay + refund`, with its serial orders (`checks.ts`). `complete` takes it through
// two steps: `examine` collects the suspects, and `confirm` repeats them. A *boot* is one start of the servers. It is *fresh*
// for its first trial, and *used* after that.
import type { Cause } from '../access/cause.js';
import { drawSetup } from '../../draw-setup.js';
import type { RunResult } from '../../run.js';
import type { Scenario } from '../../scenario.js';
import { assert } from '../../../runtime/assert.js';
import { Baseline } from './baseline.js';
import type { Check } from './checks.js';
import { readOperations, type Operation, type OperationsDefinition } from './definition.js';
import { Examination } from './examination.js';
import {
  earlyReturnGap,
  fileGaps,
  leakGap,
  longLoopGap,
  uncomparedGaps,
  uninterruptedFilesGap,
  unreleasedGap,
  unstableGap,
  untestedGap,
  warningsOf,
  type Gap,
} from './gaps.js';
import { allRows } from './outcome/collector.js';
import { entriesFor } from './outcome/differences.js';
import { planChecks } from './plan.js';
import { describeFinding, summaryOf, type Finding } from './report/finding.js';
import { hasFailedPair, type Coverage, type SearchResult } from './report/result.js';
import { select, type Selection } from './selection.js';
import {
  addsTo,
  assertionSuspects,
  errorSuspect,
  suspectOf,
  withLaterReads,
  withOvertaking,
  type Suspect,
} from './suspects.js';
import { Lab, TrialsLengthened, type BootKind } from './trials/lab.js';
import { hasFailed, isDeep, type TrialRun } from './trials/trial.js';

export interface SearchHost {
  readonly selection: Selection;
  /** Both are called before each trial. */
  shouldStop(): boolean;
  onProgress(status: string, shareDone: number): void;
  /** Called as soon as there is a finding, or a reason why the search will be slow. */
  announce(line: string): void;
  /** Saves the run of a finding, and returns the lines that say how to open it. */
  keep(name: string, result: RunResult, cause: Cause | undefined): Promise<readonly string[]>;
}

/** How long a trial waits for background work at most, unless the test sets `healMs`. */
const HEAL_MS = 10_000;
/** A check tries this many shared boots before each of its trials gets a fresh one. */
const USED_BOOTS_MAX = 2;

/** Ends a search from the middle of a check. Its message says where the search was. */
class Stopped extends Error {}

/** Runs the selected checks of a test. */
export class OperationSearch {
  private readonly operations: readonly Operation[];
  private readonly findings: Finding[] = [];
  private readonly gaps = new Map<string, Gap>();
  private readonly warnings = new Set<string>();
  private readonly coverage = new Map<string, Coverage>();
  private readonly acceptedChecks = new Set<string>();
  private readonly hasReplicas: boolean;
  private readonly hasFaults: boolean;
  private readonly lab: Lab;
  private readonly tested = new Set<string>();
  private checkNames: readonly string[] = [];
  private readonly baseline: Baseline;
  /** The checks that are done, so that the search skips them when it resumes. */
  private readonly completed = new Set<string>();
  /** The trials of the latest examination, if they are needed to compare files. */
  private trialRuns: TrialRun[] = [];
  private hasAnnouncedFiles = false;
  private plan: ReturnType<typeof planChecks> | undefined;
  private failedRestores = 0;
  private shareDone = 0;
  private status = 'running setup';

  constructor(
    scenario: Scenario,
    definition: OperationsDefinition,
    private readonly host: SearchHost,
  ) {
    this.operations = readOperations(definition);
    this.hasReplicas = drawSetup(scenario, 1, {}).nodes.some(({ hostName }) => hostName !== undefined);
    this.hasFaults = typeof definition.faults === 'object';
    this.lab = new Lab(scenario, definition.healMs ?? HEAL_MS, (error) => this.noteFailedRestore(error));
    this.baseline = new Baseline(this.lab, definition.accept ?? [], () => {
      const status = `${this.status}, trial ${this.lab.trials + 1}`;
      if (host.shouldStop()) throw new Stopped(status);
      host.onProgress(status, this.shareDone);
    });
  }

  async run(): Promise<SearchResult> {
    const stoppedAt = await this.runChecks().catch((error: unknown) => {
      if (error instanceof Stopped) return error.message;
      throw error;
    });
    const { accepted, idle } = this.baseline;
    return {
      operations: this.operations.map(({ name }) => name),
      hasReplicas: this.hasReplicas,
      checks: this.checkNames,
      conflictingTriples: this.plan?.conflictingTriples ?? 0,
      untriedTriples: this.plan?.untriedTriples ?? [],
      findings: this.findings,
      gaps: [...this.gaps.values()],
      warnings: [...this.warnings],
      unusedEntries: this.tested.size === 0 ? [] : accepted.unused.filter((entry) => !idle.exempted.has(entry)),
      coverage: Object.fromEntries(this.coverage),
      acceptedChecks: [...this.acceptedChecks],
      tested: [...this.tested],
      trials: this.lab.trials,
      boots: this.lab.boots,
      stoppedAt,
    };
  }

  private async runChecks(): Promise<undefined> {
    try {
      await this.runRemainingChecks();
    } catch (error) {
      if (!(error instanceof TrialsLengthened)) throw error;
      // Trials on fresh boots must all last equally long to be comparable. One overran, so `Lab` has raised the length.
      // Drop the shorter runs and resume. The recursion ends, because operations time out.
      this.baseline.forgetFreshRuns();
      await this.runChecks();
    } finally {
      this.lab.close();
    }
  }

  private async runRemainingChecks(): Promise<void> {
    const failed = await this.baseline.idle.watch((trial) => this.baseline.run(trial, 'used'));
    if (failed !== undefined) return this.reportError('setup', failed);
    const usable = await this.usableOperations();
    // A search that resumes keeps its plan, because shards number the checks.
    this.plan ??= planChecks(usable, this.baseline, {
      hasFaults: this.hasFaults,
      hasReplicas: this.hasReplicas,
      only: this.host.selection.only,
    });
    const all = this.plan.checks;
    this.checkNames = [...new Set(all.map(({ name }) => name))];
    const selected = new Set(select(this.checkNames, this.host.selection));
    const checks = all.filter(({ name }) => selected.has(name));
    for (const { kind, name, orders } of all)
      if (kind === 'pair' && !this.completed.has(`pair ${name}`))
        this.baseline.unseenOrders.set(name, orders(this.hasReplicas));
    for (const [index, check] of checks.entries()) {
      const id = `${check.kind} ${check.name}`;
      if (this.completed.has(id) || hasFailedPair(check.name, [...this.findings, ...this.gaps.values()])) continue;
      this.baseline.unseenOrders.delete(check.name);
      this.status = `${check.name} (${index + 1} of ${checks.length})`;
      this.shareDone = index / checks.length;
      await this.complete(check);
      await this.baseline.files.compare(check, this.trialRuns);
      if (this.baseline.longLoops.has(check.name)) this.addUnlessAccepted(longLoopGap(check.name));
      this.completed.add(id);
      this.baseline.forgetFreshRuns();
    }
    if (checks.length < all.length) await this.tryAfterOthers(usable);
    this.addGaps(usable);
  }

  /** An operation may succeed only after another one, in a pair that was not selected. It must not count as always failing. */
  private async tryAfterOthers(usable: readonly Operation[]): Promise<void> {
    for (const { name } of usable)
      for (const first of usable)
        if (!this.baseline.succeeded.has(name))
          await this.baseline.run({ operations: [first.name, name], isAcross: this.hasReplicas }, 'fresh');
  }

  /** Runs each operation alone. Returns those that neither crash nor hang, and that leave the same data each time. */
  private async usableOperations(): Promise<readonly Operation[]> {
    const usable: Operation[] = [];
    for (const operation of this.operations) {
      this.status = `running ${operation.name} alone`;
      const { runs, unstable, needsFreshBoots } = await this.baseline.watchAlone(operation.name);
      if (needsFreshBoots) this.announceBoots(operation.name, this.baseline.drifting);
      const failed = runs.find(hasFailed);
      if (failed !== undefined) await this.reportError(operation.name, failed);
      else if (unstable.length > 0) this.reportUnstable(operation.name, unstable);
      else usable.push(operation);
    }
    return usable;
  }

  /**
   * Runs a check as cheaply as possible. It tries the current boot, and then one new shared boot. It falls back to a
   * fresh boot for each trial if the servers' memory distorts the results: the operations no longer do what they did at
   * first, or a suspect does not repeat.
   */
  private async complete(check: Check): Promise<void> {
    const { baseline } = this;
    const needsFreshBoots = baseline.requireFreshBoots(check.operations);
    for (let attempt = 0; attempt < USED_BOOTS_MAX && !needsFreshBoots && !this.filesNeedFreshBoots(); attempt++) {
      const suspects = await this.examine(check, 'used');
      if (this.filesNeedFreshBoots()) break;
      if (suspects !== 'needs-fresh-boots' && (await baseline.rerunAlone(check.operations))) {
        const areConfirmed = await this.confirm(check, suspects);
        if (areConfirmed) return;
        this.announceBoots(check.name, entriesFor(suspects.flatMap(({ differences }) => differences)));
        break;
      }
      if (attempt === USED_BOOTS_MAX - 1) this.announceBoots(check.name, baseline.drifting);
      this.lab.retire();
    }
    const suspects = await this.examine(check, 'fresh');
    assert(suspects !== 'needs-fresh-boots', 'a trial on a fresh boot depends on an earlier one');
    await this.confirm(check, suspects);
    this.lab.retire();
  }

  private announceBoots(name: string, drifting: readonly string[]): void {
    this.host.announce(
      `each trial of ${name} needs a boot, because earlier trials change ${drifting.join(', ') || 'a status'}`,
    );
  }

  /** Says once why the search has become slow. */
  private filesNeedFreshBoots(): boolean {
    const names = this.baseline.files.needingFreshBoots;
    if (names.length === 0) return false;
    if (!this.hasAnnouncedFiles) this.host.announce(`each trial needs a boot, to compare ${names.join(', ')}`);
    this.hasAnnouncedFiles = true;
    return true;
  }

  /** Collects the suspects of a check, and counts its trials for the report. */
  private examine(check: Check, kind: BootKind): Promise<readonly Suspect[] | 'needs-fresh-boots'> {
    const { baseline, hasReplicas, findings, failedRestores } = this;
    const coverage = { trials: 0, missed: 0, deep: 0, untried: 0, usedFreshBoots: kind === 'fresh' };
    // A *brief* check repeats a pair with shorter trials. It has the pair's name, and must not replace the pair's numbers.
    if (check.kind !== 'brief') this.coverage.set(check.name, coverage);
    this.trialRuns = [];
    return new Examination(check, kind, baseline, {
      hasReplicas,
      findings,
      allowedRuns: (isAcross) => this.allowedRuns(check, isAcross),
      warn: (texts) => this.warn(check.name, texts),
      onUnstable: (entries) => this.reportUnstable(check.name, entries),
      onLeak: (state) => this.addUnlessAccepted(leakGap(check.name, state)),
      onUnreleased: (run) => this.addUnlessAccepted(unreleasedGap(check.name, run)),
      onUntried: (count) => void (coverage.untried += count),
      onTrial: (run) => {
        const { trial, interrupted } = run;
        if (baseline.files.areCompared) this.trialRuns.push(run);
        coverage.trials++;
        coverage.deep += Number(isDeep(trial));
        coverage.usedFreshBoots ||= this.failedRestores > failedRestores;
        if (trial.interruption !== undefined && interrupted === undefined) coverage.missed++;
      },
    }).run();
  }

  /** Repeats each suspect on a fresh boot, and reports it if it is still wrong. Returns false if one did not repeat. */
  private async confirm(check: Check, suspects: readonly Suspect[]): Promise<boolean> {
    let isConfirmed = true;
    for (const suspect of suspects) {
      if (this.unaccepted(suspect) === undefined) continue;
      const run = await this.baseline.run(suspect.run.trial, 'recorded');
      const result = await this.endRecording({ ...suspect, run });
      // The serial orders come last, so that the next check can use their boot.
      const confirmed = await this.compareWithFreshOrders(check, suspect, run);
      const unaccepted = confirmed && this.unaccepted(confirmed);
      if (unaccepted !== undefined) await this.report(unaccepted, result);
      isConfirmed &&= confirmed?.kind === suspect.kind;
    }
    return isConfirmed;
  }

  /**
   * Checks a suspect against serial orders on fresh boots. Returns undefined if its outcome is allowed there.
   * @param run The suspect's trial on a fresh boot.
   */
  private async compareWithFreshOrders(check: Check, known: Suspect, run: TrialRun): Promise<Suspect | undefined> {
    if (known.kind === 'assertion')
      return assertionSuspects(check, run).find(({ operation }) => operation === known.operation);
    const allowed = await this.allowedRuns(check, run.trial.isAcross ?? false);
    const suspect = suspectOf(check, run, allowed);
    if (suspect === undefined) return undefined;
    const { baseline } = this;
    const { reader } = known;
    const wrong =
      reader === undefined ? await withLaterReads(suspect, check, allowed, baseline, 'fresh') : { ...suspect, reader };
    return wrong && withOvertaking(wrong, check, allowed, baseline);
  }

  /**
   * The runs whose outcomes are allowed: the serial orders on fresh boots. If a periodic job ran between the two
   * operations without changing what they do, the order with that job after both is allowed too.
   */
  private async allowedRuns(check: Check, isAcross: boolean): Promise<readonly TrialRun[]> {
    const serial = await this.baseline.runAll(check.orders(isAcross), 'fresh');
    const jobsLast = check.kind === 'pair' ? await this.baseline.withJobsLast(serial) : [];
    if (jobsLast.some((run) => check.problemOf(run, serial)?.kind === 'data'))
      this.warn(check.name, [
        'the data depends on whether a periodic job runs between the two or after both. Both outcomes were allowed.',
      ]);
    return [...serial, ...jobsLast];
  }

  /** Repeats a trial that crashed or hung on a recorded boot, so that its finding has an artifact. */
  private async reportError(name: string, { trial, failure }: TrialRun): Promise<void> {
    const run = await this.baseline.run(trial, 'recorded');
    const suspect = errorSuspect(name, { ...run, failure: run.failure ?? failure });
    await this.report(suspect, await this.endRecording(suspect));
  }

  /**
   * Ends the boot that has just run the suspect's trial. The `Verdict` makes that run fail, so that it can be saved and
   * replayed.
   */
  private endRecording(suspect: Suspect): Promise<RunResult> {
    const { comparison, accepted } = this.baseline;
    const rows = allRows(suspect.run);
    const digest = comparison.digest(rows);
    const noise = comparison.noise.save(rows);
    const message = summaryOf(suspect);
    return this.lab.fail({ type: 'trial-ended', message, digest, noise, ignored: accepted.entries });
  }

  /** Adds a confirmed suspect to the findings and saves its artifact, unless it only repeats an earlier finding. */
  private async report(suspect: Suspect, result: RunResult): Promise<void> {
    const { findings } = this;
    if (!addsTo(findings, suspect)) return;
    // Each finding of a check needs an artifact of its own.
    const earlier = findings.filter(({ name }) => name === suspect.name).length;
    const artifact = earlier === 0 ? suspect.name : `${suspect.name} ${earlier + 1}`;
    const finding = await describeFinding(suspect, result.accessLog, this.baseline.idle.polls, (cause) =>
      this.host.keep(artifact, result, cause),
    );
    findings.push(finding);
    this.host.announce(`found ${finding.summary}`);
  }

  /** Returns whether the test accepts the findings of a check, and notes for the report that it had one. */
  private applyAccept(name: string): boolean {
    const isAccepted = this.baseline.accepted.applyToFinding(name);
    if (isAccepted) this.acceptedChecks.add(name);
    return isAccepted;
  }

  /** Returns the suspect without its accepted parts, or undefined if none is left. An error cannot be accepted. */
  private unaccepted(suspect: Suspect): Suspect | undefined {
    if (suspect.kind === 'error') return suspect;
    const entries = suspect.entries.filter((entry) => !this.baseline.accepted.applyToPart(entry));
    if (this.applyAccept(suspect.name)) return undefined;
    if (entries.length === 0) this.acceptedChecks.add(suspect.name);
    return entries.length === 0 ? undefined : { ...suspect, entries };
  }

  /** Accepting a check silences its warnings too. */
  private warn(name: string, texts: readonly string[]): void {
    for (const text of texts) if (!this.applyAccept(name)) this.warnings.add(`${name}: ${text}`);
  }

  private noteFailedRestore(error: string): void {
    if (this.failedRestores++ > 0) return;
    const warning = `The data could not be restored after a trial, so the next one needs a boot, which is slow. ${error}`;
    this.warnings.add(warning);
    this.host.announce(warning);
  }

  private reportUnstable(name: string, entries: readonly string[]): void {
    if (!this.applyAccept(name)) this.addGap(unstableGap(name, entries));
  }

  private addUnlessAccepted(gap: Gap): void {
    const isAccepted = gap.entries.every((entry) => this.baseline.accepted.applyToPart(entry));
    if (!this.applyAccept(gap.name) && !isAccepted) this.addGap(gap);
  }

  /** Adds the gaps and warnings that are known only after all checks, and fills `tested`. */
  private addGaps(usable: readonly Operation[]): void {
    const { baseline } = this;
    for (const operation of usable) {
      const { name } = operation;
      const gap = untestedGap(name, baseline);
      if (gap === undefined) this.tested.add(name);
      const found = gap ?? earlyReturnGap(name, baseline) ?? uninterruptedFilesGap(operation, this.hasFaults, baseline);
      if (found?.entries.every((entry) => baseline.accepted.applyToPart(entry)) === false) this.addGap(found);
    }
    for (const gap of [...uncomparedGaps(baseline), ...fileGaps(baseline)]) this.addGap(gap);
    for (const warning of warningsOf(baseline)) this.warnings.add(warning);
  }

  /** A search that resumes finds a gap again, so gaps are kept by their text. */
  private addGap(gap: Gap): void {
    this.gaps.set(gap.text, gap);
  }
}
