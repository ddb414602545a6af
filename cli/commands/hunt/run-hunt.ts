import { huntDocument, type HuntDocument } from '../../../sim/hunt/files/document.js';
import { HuntState } from '../../../sim/hunt/files/hunt-state.js';
import {
  huntOn,
  type HuntedScenario,
  type HuntOptions,
  type Progress,
  type ScenarioReport,
} from '../../../sim/hunt/hunt.js';
import { groupOf } from '../../../sim/hunt/outcomes/reduction.js';
import type { RunSummary, SeedOutcome } from '../../../sim/hunt/outcomes/seed-outcome.js';
import { huntPage } from '../../../web/report/hunt-page.js';
import { exitCodeOf } from '../../../terminal/exit-code.js';
import { writeFailure } from '../../../sim/saved-run/failure-artifact.js';
import { isBuiltInScenario } from '../../../props/built-in-scenarios.js';
import { reportArtifact, reportFailure, reportScenario } from './report.js';
import { isVacuous } from '../../../sim/usage/findings.js';
import type { HuntFlags } from './flags.js';
import {
  runSettingsOf,
  huntFrame,
  huntIdentity,
  huntRules,
  needsDocuments,
  optionsForReplay,
  type Rules,
} from './rules.js';
import { interruptible } from '../../../terminal/interruptible.js';
import { madeByThis } from '../../../sim/artifact/made-by.js';
import { MINIMISE_DEFAULTS } from '../minimise/flags.js';
import { minimiseArtifact } from '../minimise/run-minimise.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import { HasOperations } from '../../../sim/loading/operations-test.js';
import { openScenario } from '../../runs/open-run.js';
import { processOutput, type Output } from '../../../terminal/output.js';
import { OutputFiles } from '../../files/output-files.js';
import { progressDisplay, type ProgressDisplay } from '../../../terminal/progress.js';
import { orreryCommand, quoted, shortest } from '../../../terminal/orrery-command.js';
import { failOnProcessExit } from '../../runs/unfinished-guard.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { isUserError, userErrorMessage } from '../../user-error.js';
import type { MadeBy } from '../../../sim/artifact/artifact.js';
import type { HuntPool } from '../../../sim/hunt/pool.js';

/** The maximum numbers of failures to print and to save as files. Further failures are only counted. */
const FAILURES_SHOWN = 20;
const ARTIFACTS_MAX = 200;

/** `--minimise` shrinks one failure of each kind, up to this many kinds. */
const MINIMISED_MAX = 10;

/** The cause is found for the first failure of each group that has a database, up to this many groups. */
const CAUSES_MAX = 3;

/** Runs `orrery hunt` and returns the exit code. */
export async function runHunt(names: readonly string[], flags: HuntFlags, pool: HuntPool): Promise<number> {
  const { from: file, fromMs } = flags;
  if (names.length === 0 && file === undefined) {
    throw new UsageError('missing required argument: specify a scenario, or use --merge FILE...');
  }
  if (names.length > 0 && file !== undefined) {
    throw new UsageError(
      `--from ${file}: the artifact already names its scenario. Remove ${names.join(' ')} from the command.`,
    );
  }
  const rules = huntRules(flags);
  const output = processOutput(flags.json, flags.report);
  return failOnProcessExit('hunt', async () => {
    const scenarios: OpenedScenario[] = [];
    try {
      for (const name of new Set(names)) scenarios.push(await openScenario(name));
    } catch (error) {
      if (!(error instanceof HasOperations) || names.length > 1) throw error;
      await pool.close();
      const { huntOperations } = await import('./operations/hunt-operations.js');
      return huntOperations(names.join(), error.test, flags, output);
    }
    if (flags.only !== undefined)
      throw new UsageError('--only needs a test with operations. Use --seeds to run one seed.');
    const files = new OutputFiles(output);
    return interruptible(async (signal) => {
      const branch =
        file === undefined
          ? undefined
          : await (await import('./branch-point.js')).openBranchPoint(file, fromMs, output, signal);
      const session =
        branch === undefined
          ? new HuntSession(flags, rules, scenarios, output, files)
          : new HuntSession(flags, { ...rules, from: branch.from }, [branch.scenario], output, files);
      const reports = await session.hunt(pool, signal);
      await session.findCauses(signal);
      session.writeDocument();
      if (flags.minimise === true) await session.minimise(signal);
      const code = exitCodeOf({
        nondeterministic: reports.some(({ totals }) => totals.nondeterministic > 0),
        failed: reports.some(({ totals }) => totals.failed > 0),
        vacuous: reports.some(({ findings }) => isVacuous(findings)),
        interrupted: signal.aborted || reports.some(({ ending }) => ending === 'interrupted'),
      });
      return files.exitCode(code);
    });
  });
}

/** Collects and prints the results of one `orrery hunt` command. */
class HuntSession {
  private readonly display: ProgressDisplay = progressDisplay();
  private readonly documents: HuntDocument[] = [];
  private runs: RunSummary[] = [];
  /** The paths of the failure files to minimise, keyed by scenario and property. */
  private readonly toMinimise = new Map<string, string>();
  private readonly needCause = new Map<string, { artifact: string; scenario: OpenedScenario; run: RunSummary }>();
  private readonly startedMs = performance.now();
  private reported = 0;
  private written = 0;
  private readonly groupsReported = new Set<string>();
  private knownMadeBy: MadeBy | undefined;

  constructor(
    private readonly flags: HuntFlags,
    private readonly rules: Rules,
    private readonly scenarios: readonly OpenedScenario[],
    private readonly output: Output,
    private readonly files: OutputFiles,
  ) {}

  /** Runs the hunt and prints results as they arrive. */
  async hunt(pool: HuntPool, signal: AbortSignal): Promise<readonly ScenarioReport[]> {
    const { scenarios, rules } = this;
    const state = this.openState();
    const options: HuntOptions = { ...rules, scenarios, signal, ...(state === undefined ? {} : { state }) };
    // Hash the build while the workers are loading. By the first failure, it may have been rebuilt.
    setImmediate(() => this.madeBy);
    try {
      return await huntOn(pool, {
        ...options,
        onOutcome: (scenario, outcome) => this.takeOutcome(scenario, outcome),
        onProgress: (progress) => this.showProgress(progress),
        onScenario: (report) => this.takeReport(report),
      }).finally(() => pool.close());
    } finally {
      this.display.clear();
      state?.close();
      if (state !== undefined && signal.aborted) this.output.note('run the same command again to resume');
    }
  }

  private get madeBy(): MadeBy {
    return (this.knownMadeBy ??= madeByThis());
  }

  private openState(): HuntState | undefined {
    const { resume } = this.flags;
    if (resume === undefined) return undefined;
    const identity = huntIdentity(this.rules, this.scenarios, this.madeBy);
    const state = HuntState.open(resume, identity, (error) => this.files.reportWriteError(resume, error));
    if (state.knownSeeds > 0) this.output.note(`${resume}: resuming with ${state.knownSeeds} seeds already done`);
    return state;
  }

  private showProgress({ scenario, seedsWanted, totals, leftMs }: Progress): void {
    const failures = totals.failed + totals.nondeterministic;
    const { seeds: done, simulatedMs } = totals;
    this.display.show({ label: scenario, done, wanted: seedsWanted, failures, simulatedMs, leftMs });
  }

  private takeOutcome(hunted: HuntedScenario, outcome: SeedOutcome): void {
    if (needsDocuments(this.flags)) this.runs.push(outcome.run);
    const { seed, notVerified } = outcome.run;
    if (notVerified !== undefined) {
      this.display.clear();
      this.output.note(
        `${hunted.name}: seed ${seed} was not verified in isolation: ${notVerified}. Raise --seed-timeout to allow more time.`,
      );
    }
    if (outcome.run.verdict === 'passed') return;
    if (!this.shouldReport(outcome)) return;
    const scenario = this.scenarios.find((opened) => opened === hunted) as OpenedScenario;
    const isReported = ++this.reported <= FAILURES_SHOWN;
    if (isReported) {
      this.display.clear();
      reportFailure(this.output, scenario, outcome.run);
    }
    const artifact = this.writeArtifact(scenario, outcome);
    this.noteForMinimising(scenario, outcome, artifact);
    const group = `${scenario.name} ${groupOf(outcome)}`;
    if (artifact !== undefined && outcome.details?.recordings !== undefined && !this.needCause.has(group))
      this.needCause.set(group, { artifact, scenario, run: outcome.run });
    if (isReported) reportArtifact(this.output, artifact, this.replayCommand(scenario, outcome.run, artifact));
  }

  /** With `--collect`, only the first failure of each group is reported. */
  private shouldReport(outcome: SeedOutcome): boolean {
    const group = groupOf(outcome);
    const isNew = !this.groupsReported.has(group);
    this.groupsReported.add(group);
    return isNew || this.flags.collect === undefined;
  }

  /**
   * Queues a failure for `--minimise`. Only one failure is queued per scenario and property, because the others usually
   * shrink to the same result.
   */
  private noteForMinimising(scenario: OpenedScenario, outcome: SeedOutcome, artifact: string | undefined): void {
    const [violation] = outcome.run.violations;
    const kind = `${scenario.name} ${String(violation?.property)} ${String(violation?.propertyError)}`;
    if (artifact === undefined || outcome.run.verdict !== 'failed' || this.toMinimise.has(kind)) return;
    if (this.toMinimise.size < MINIMISED_MAX) this.toMinimise.set(kind, artifact);
  }

  /** The experiments block this thread, so they wait until the hunt is over. */
  async findCauses(signal: AbortSignal): Promise<void> {
    for (const { artifact, scenario, run } of [...this.needCause.values()].slice(0, CAUSES_MAX)) {
      if (signal.aborted) return;
      const { timeBudget } = this.flags;
      const leftMs = timeBudget === undefined ? undefined : this.startedMs + timeBudget - performance.now();
      try {
        const cause = await (await import('./cause.js')).addCause(artifact, scenario, this.output, this.files, leftMs);
        // The JSON document holds the same object.
        if (cause !== undefined) Object.assign(run, { cause });
      } catch (error) {
        // The hunt's result and exit code stand without a cause.
        this.output.note(`warning: the cause of ${artifact} was not found: ${String(error)}`);
      }
    }
  }

  /** Minimises the queued failures one at a time, each with its own budget. */
  async minimise(signal: AbortSignal): Promise<void> {
    for (const artifact of this.toMinimise.values()) {
      if (signal.aborted) return;
      try {
        await minimiseArtifact(artifact, MINIMISE_DEFAULTS, this.output, this.files, signal);
      } catch (error) {
        // An error while minimising must not hide the results of the hunt.
        if (!isUserError(error)) throw error;
        this.output.note(`not minimised: ${userErrorMessage(error)}`);
      }
    }
  }

  private takeReport(report: ScenarioReport): void {
    this.display.clear();
    if (this.reported > FAILURES_SHOWN)
      this.output.print(`${this.reported - FAILURES_SHOWN} more failures are not shown`);
    this.reported = this.written = 0;
    this.groupsReported.clear();
    const isBuiltIn = isBuiltInScenario(report.scenario);
    reportScenario(this.output, { ...report, name: report.scenario.name }, this.rules.failuresWanted);
    const frame = huntFrame(this.rules, this.madeBy);
    if (needsDocuments(this.flags)) this.documents.push({ ...huntDocument(report, frame, this.runs), isBuiltIn });
    this.runs = [];
  }

  /** Writes the JSON result (an array if there are several scenarios) and the HTML report. */
  writeDocument(): void {
    this.files.write(this.flags.json, () => textOfDocuments(this.scenarios.length === 1, this.documents));
    this.files.write(this.flags.report, () => huntPage(this.documents));
  }

  private writeArtifact(scenario: OpenedScenario, { run, details }: SeedOutcome): string | undefined {
    if (details === undefined || ++this.written > ARTIFACTS_MAX) return undefined;
    const { madeBy } = this;
    const { out } = this.flags;
    const cutAtMs = this.rules.from?.runCase.cutAtMs;
    const how = { ...runSettingsOf(this.flags), ...(cutAtMs === undefined ? {} : { cutAtMs }) };
    return this.files.attempt(out, () => writeFailure(out, scenario, how, madeBy, run, details));
  }

  private replayCommand(
    scenario: OpenedScenario,
    { seed, verdict, violations }: RunSummary,
    artifact: string | undefined,
  ): string {
    // If the run hung or crashed its thread, a plain replay would do the same. So add `--break`, which pauses in the
    // debugger at the start of the step that did not finish.
    const step = verdict === 'died' ? (violations[0]?.step ?? '') : '';
    const what =
      artifact === undefined
        ? [scenario.text, '--seed', String(seed), ...optionsForReplay(this.flags)]
        : [shortest(artifact)];
    const stop = step === '' ? [] : ['--break', step];
    return [orreryCommand(), 'replay', ...[...what, ...stop].map(quoted)].join(' ');
  }
}

export function textOfDocuments(isOne: boolean, documents: readonly HuntDocument[]): string {
  return `${JSON.stringify(isOne ? (documents[0] ?? null) : documents, null, 1)}\n`;
}
