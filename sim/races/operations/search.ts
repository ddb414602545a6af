// Runs a `simulateServers` test that has `operations` and no assertions. See decision 0100.
//
// The rule: two concurrent operations must leave what one of their serial orders leaves. For `pay` and `refund`, the search
// runs both serial orders, and then one *trial* for each place at which one can be interrupted by the other. A trial with any
// other outcome is a *suspect*. It becomes a *finding* if it repeats on a fresh boot of the servers.
//
// A *check* is one group of trials, such as `pay + refund`, with its serial orders. `complete` takes it through two steps:
// `examine` collects the suspects, and `confirm` repeats them. `Baseline` runs the trials, on a boot of some `BootKind`.
import type { Cause } from '../access/cause.js';
import { drawSetup } from '../../draw-setup.js';
import type { RunResult } from '../../run.js';
import type { Scenario } from '../../scenario.js';
import { firstOf } from '../../../runtime/collections/lists.js';
import { assert } from '../../../runtime/assert.js';
import { Baseline, type Repetition } from './baseline.js';
import { effectCheck, pairCheck, type Check } from './checks.js';
import { readOperations, type Operation, type OperationsDefinition } from './definition.js';
import { describeFinding, isFailure, summaryOf, type Finding, type Suspect } from './report/finding.js';
import { allRows } from './outcome/collector.js';
import type { Problem } from './outcome/problems.js';
import type { Coverage, SearchResult } from './report/report.js';
import { stepsOf } from './trials/interruptions.js';
import { Lab, TrialsLengthened, type BootKind } from './trials/lab.js';
import type { Trial, TrialRun } from './trials/trial.js';

export interface SearchHost {
  /** Called before each trial. The search stops if it throws. */
  onProgress(status: string, shareDone: number): void;
  /** Called as soon as there is a finding, or a reason why the search will be slow. */
  announce(line: string): void;
  /** Saves the run of a finding, and returns the lines that say how to open it. */
  keep(name: string, result: RunResult, cause: Cause | undefined): Promise<readonly string[]>;
}

type Repetitions = Omit<Repetition, 'runs'> & { readonly runs: readonly TrialRun[] };

/** How long a trial waits for background work at most, unless the test sets `healMs`. */
const HEAL_MS = 10_000;
const USED_BOOTS_MAX = 2;
const ERROR: Problem = { kind: 'error', differences: [] };

/** Runs all checks of a test. Its fields hold what is known so far. */
export class OperationSearch implements SearchResult {
  readonly operations: readonly Operation[];
  readonly findings: Finding[] = [];
  readonly warnings: string[] = [];
  readonly unchecked = new Map<string, string>();
  readonly coverage = new Map<string, Coverage>();
  /** The checks whose findings the test's `accept` list suppressed. */
  readonly acceptedFindings = new Set<string>();
  readonly hasReplicas: boolean;
  readonly lab: Lab;
  readonly tested = new Set<string>();
  private readonly baseline: Baseline;
  private readonly completed = new Set<string>();
  private shareDone = 0;
  private status = 'running setup';

  constructor(
    scenario: Scenario,
    private readonly definition: OperationsDefinition,
    private readonly host: SearchHost,
  ) {
    this.operations = readOperations(definition);
    this.hasReplicas = drawSetup(scenario, 1, {}).nodes.some(({ hostName }) => hostName !== undefined);
    this.lab = new Lab(scenario, definition.healMs ?? HEAL_MS);
    this.baseline = new Baseline(this.lab, definition.accept ?? [], () =>
      host.onProgress(`${this.status}, trial ${this.lab.trials + 1}`, this.shareDone),
    );
  }

  async run(): Promise<void> {
    try {
      await this.runRemainingChecks();
    } catch (error) {
      if (!(error instanceof TrialsLengthened)) throw error;
      // Trials on fresh boots must all last equally long to be comparable. One overran, so `Lab` has raised the length.
      // Drop the shorter runs and resume. The recursion ends, because operations time out.
      this.baseline.forgetFreshRuns();
      await this.run();
    } finally {
      this.lab.close();
    }
  }

  private async runRemainingChecks(): Promise<void> {
    const failed = await this.baseline.idle.watch((trial) => this.baseline.run(trial, 'used'));
    if (failed !== undefined) return this.reportError('setup', failed);
    const usable = await this.usableOperations();
    const checks = this.checksOf(usable);
    for (const [index, check] of checks.entries()) {
      if (this.completed.has(check.name)) continue;
      this.status = `${check.name} (${index + 1} of ${checks.length})`;
      this.shareDone = index / checks.length;
      await this.complete(check);
      this.completed.add(check.name);
      this.baseline.forgetFreshRuns();
    }
    this.addWarnings(usable);
  }

  private async usableOperations(): Promise<readonly Operation[]> {
    const usable: Operation[] = [];
    for (const operation of this.operations) {
      this.status = `running ${operation.name} alone`;
      const { runs, unstable, needsFreshBoots } = await this.baseline.watchAlone(operation.name);
      if (needsFreshBoots) {
        const changed = needsFreshBoots.drifting.join(', ') || 'its status';
        this.host.announce(`each trial of ${operation.name} needs a boot, because earlier trials change ${changed}`);
      }
      const failed = runs.find(hasFailed);
      if (failed !== undefined) await this.reportError(operation.name, failed);
      else if (unstable.length > 0) this.reportUnstable(operation.name, unstable);
      else usable.push(operation);
    }
    return usable;
  }

  private checksOf(operations: readonly Operation[]): readonly Check[] {
    const { baseline, lab, hasReplicas } = this;
    const hasFaults = typeof this.definition.faults === 'object';
    return [
      ...operations.flatMap((a, index) => operations.slice(index).map((b) => pairCheck(a.name, b.name, baseline, lab))),
      ...operations.flatMap((operation) => [
        ...(hasFaults || operation.atomic ? [effectCheck(operation, 'interrupted', baseline, hasReplicas)] : []),
        ...(operation.idempotent ? [effectCheck(operation, 'repeated', baseline, hasReplicas)] : []),
      ]),
    ];
  }

  /**
   * Runs a check as cheaply as possible. It tries the current boot, and then one new shared boot. It falls back to a
   * fresh boot for each trial if the servers' memory distorts the results: the operations no longer do what they did at
   * first, or a suspect does not repeat.
   */
  private async complete(check: Check): Promise<void> {
    const { baseline } = this;
    const needsFreshBoots = check.operations.some((name) => baseline.aloneOf(name).needsFreshBoots);
    for (let attempt = 0; attempt < USED_BOOTS_MAX && !needsFreshBoots; attempt++) {
      const suspects = await this.examine(check, 'used');
      if (suspects !== 'needs-fresh-boots' && (await baseline.rerunAlone(check.operations))) {
        const areConfirmed = await this.confirm(check, suspects);
        if (areConfirmed) return;
        break;
      }
      this.lab.retire();
    }
    const suspects = await this.examine(check, 'fresh');
    assert(suspects !== 'needs-fresh-boots', 'a trial on a fresh boot depends on an earlier one');
    await this.confirm(check, suspects);
    this.lab.retire();
  }

  /** Runs the trials of a check. It gives up on a used boot if a serial order has another outcome there than on a fresh one. */
  private async examine(check: Check, kind: BootKind): Promise<readonly Suspect[] | 'needs-fresh-boots'> {
    const { baseline, hasReplicas } = this;
    const { name, isAtomic } = check;
    const coverage = { trials: 0, missed: 0, usedFreshBoots: kind === 'fresh' };
    this.coverage.set(name, coverage);
    const serial = await this.runAll(check.orders(hasReplicas), kind);
    const failed = serial.find(hasFailed);
    if (failed !== undefined) return [{ name, isAtomic, run: failed, ...ERROR }];
    const allowed = new Set(serial);
    const suspects: Suspect[] = [];
    const newProblemOf = (run: TrialRun): Suspect | undefined => {
      const suspect = suspectOf(check, run, [...allowed]);
      return suspect && !suspects.some((other) => covers(other, suspect)) ? suspect : undefined;
    };
    // `isAcross` sends the second operation to another replica.
    for (const isAcross of hasReplicas ? [true, false] : [false]) {
      let hasRepeated = false;
      for (const trial of check.trials(serial, isAcross)) {
        let run = await baseline.run(trial, kind);
        coverage.trials++;
        if (trial.interruption !== undefined && run.interrupted === undefined) coverage.missed++;
        if (newProblemOf(run) === undefined) continue;
        // The trial differs from all serial runs. That may be noise that only this pair has, or unfinished background
        // work. So at the first such trial, repeat the serial orders, and allow those outcomes too.
        if (!hasRepeated) {
          const { runs, needsFreshBoots, unstable } = await this.repeatOrders(check, isAcross, kind);
          const broken = runs.find(hasFailed);
          if (broken !== undefined) return [...suspects, { name, isAtomic, run: broken, ...ERROR }];
          if (unstable.length > 0) {
            this.reportUnstable(name, unstable);
            return suspects;
          }
          if (needsFreshBoots) return 'needs-fresh-boots';
          for (const each of runs) allowed.add(each);
          hasRepeated = true;
        }
        // The trial's own background work may have been cut short too. Trials on fresh boots always wait fully.
        if (kind === 'used' && !trial.waitsFully) run = await baseline.run({ ...trial, waitsFully: true }, kind);
        const suspect = newProblemOf(run);
        if (suspect !== undefined) suspects.push(suspect);
      }
    }
    // Warnings are reported only if the check has no failure.
    return suspects.filter((suspect) => isFailure(suspect) || !suspects.some(isFailure));
  }

  /** Repeats the serial orders with the longest wait, and returns all their runs. If one goes wrong, returns only that one. */
  private async repeatOrders(check: Check, isAcross: boolean, kind: BootKind): Promise<Repetitions> {
    const runs: TrialRun[] = [];
    for (const order of check.orders(isAcross)) {
      const first = await this.baseline.run({ ...order, waitsFully: true }, kind);
      const repetition = await this.baseline.repeat(first, kind);
      const { needsFreshBoots, unstable } = repetition;
      if (needsFreshBoots || unstable.length > 0 || repetition.runs.some(hasFailed)) return repetition;
      runs.push(...repetition.runs);
    }
    if (kind === 'fresh') runs.push(...(await this.allowedRuns(check, isAcross)));
    return { runs, unstable: [] };
  }

  /**
   * Repeats each suspect on a fresh boot, and reports it if it is still wrong. Returns false if one did not repeat,
   * because the used boot then misled the check. A suspect whose only problem was a response may vanish without that.
   */
  private async confirm(check: Check, suspects: readonly Suspect[]): Promise<boolean> {
    let isConfirmed = true;
    for (const suspect of suspects) {
      if (suspect.kind !== 'error' && this.applyAccept(check.name)) continue;
      const { trial } = suspect.run;
      const run = await this.baseline.run(trial, 'recorded');
      const result = await this.endRecording({ ...suspect, run });
      // The serial orders come last, so that the next check can use their boot.
      const confirmed = suspectOf(check, run, await this.allowedRuns(check, trial.isAcross ?? false));
      if (confirmed !== undefined) await this.report(confirmed, result);
      isConfirmed &&= confirmed?.kind === suspect.kind || suspect.kind === 'response';
    }
    return isConfirmed;
  }

  /**
   * The runs whose outcomes are allowed: the serial orders on fresh boots. If a periodic job ran between the two
   * operations, the order with that job after both is allowed too, with a warning if it leaves other data.
   */
  private async allowedRuns(check: Check, isAcross: boolean): Promise<readonly TrialRun[]> {
    const { baseline, warnings } = this;
    const serial = await this.runAll(check.orders(isAcross), 'fresh');
    const runs = (await baseline.withJobsLast(serial)).filter((run) => check.problemOf(run, serial)?.kind === 'data');
    if (runs.length === 0) return serial;
    const warning = `${check.name}: the data depends on whether a periodic job runs between the two or after both. Both outcomes were allowed.`;
    const isAccepted = this.applyAccept(check.name);
    if (!isAccepted && !warnings.includes(warning)) warnings.push(warning);
    return [...serial, ...runs];
  }

  private async reportError(name: string, { trial, failure }: TrialRun): Promise<void> {
    const run = await this.baseline.run(trial, 'recorded');
    const suspect = { name, isAtomic: false, run: { ...run, failure: run.failure ?? failure }, ...ERROR };
    await this.report(suspect, await this.endRecording(suspect));
  }

  /** Ends the recorded boot with a `Verdict`, which makes its run a replayable failure. The suspect must be its latest trial. */
  private endRecording(suspect: Suspect): Promise<RunResult> {
    const { comparison, accepted } = this.baseline;
    const rows = allRows(suspect.run);
    const digest = comparison.digest(rows);
    const noise = comparison.noise.save(rows);
    const message = summaryOf(suspect);
    return this.lab.fail({ type: 'trial-ended', message, digest, noise, ignored: accepted.entries });
  }

  private async report(suspect: Suspect, result: RunResult): Promise<void> {
    if (this.findings.some(({ summary }) => summary === summaryOf(suspect))) return;
    const finding = await describeFinding(suspect, result.accessLog, this.baseline.idle.polls, (cause) =>
      this.host.keep(suspect.name, result, cause),
    );
    this.findings.push(finding);
    this.host.announce(`${finding.isFailure ? 'found' : 'warning:'} ${finding.summary}`);
  }

  private async runAll(trials: readonly Trial[], kind: BootKind): Promise<TrialRun[]> {
    const runs: TrialRun[] = [];
    for (const trial of trials) runs.push(await this.baseline.run(trial, kind));
    return runs;
  }

  /** Returns whether the test accepts the findings of a check, and notes for the report that it had one. */
  private applyAccept(name: string): boolean {
    if (this.baseline.accepted.applyToFinding(name)) this.acceptedFindings.add(name);
    return this.acceptedFindings.has(name);
  }

  private reportUnstable(name: string, entries: readonly string[]): void {
    if (this.applyAccept(name)) return;
    const reason = `it leaves different data in ${entries.join(', ')} even without concurrency.`;
    this.unchecked.set(name, `${reason} Make that data repeatable, or add it to accept.`);
  }

  private addWarnings(usable: readonly Operation[]): void {
    const { warnings } = this;
    const { succeeded, idle, accepted, advice } = this.baseline;
    for (const { name } of usable) {
      const run = this.baseline.aloneOf(name).runs[0];
      const { status, reason } = firstOf(run.results);
      if (!succeeded.has(name))
        warnings.push(`${name} tested nothing, because it always failed: ${[status, reason].join(' ').trim()}`);
      else if (stepsOf(run, 0, idle.polls).length === 0)
        warnings.push(`${name} tested nothing, because it never reached a database or another server.`);
      else this.tested.add(name);
      const { startMs, endMs, messages } = firstOf(run.spans);
      const returnedImmediately = endMs - startMs <= 1;
      if (returnedImmediately && messages.length > 0 && this.tested.has(name))
        warnings.push(
          `${name} returned before its request had a response, so its refusals are not seen. Return the response.`,
        );
    }
    warnings.push(...new Set([...advice].flatMap(([name, lines]) => (succeeded.has(name) ? [] : lines))));
    if (idle.exempted.size > 0)
      warnings.push(`Not compared, because idle servers change them: ${[...idle.exempted.keys()].join(', ')}.`);
    for (const entry of accepted.unused)
      if (!idle.exempted.has(entry))
        warnings.push(`accept: '${entry}' matches no finding and no changed data. Correct or remove it.`);
  }
}

function hasFailed({ failure }: TrialRun): boolean {
  return failure !== undefined;
}

function suspectOf(check: Check, run: TrialRun, serial: readonly TrialRun[]): Suspect | undefined {
  const problem = hasFailed(run) ? ERROR : check.problemOf(run, serial);
  return problem && { name: check.name, isAtomic: check.isAtomic, run, ...problem };
}

/** Two races of one pair count as the same if they leave wrong rows in a common table. */
function covers(known: Suspect, { kind, differences }: Suspect): boolean {
  const names = new Set(known.differences.map(({ name }) => name));
  return known.kind === kind && (kind !== 'data' || differences.some(({ name }) => names.has(name)));
}
