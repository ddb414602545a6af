import { readArtifact, type Artifact } from '../../../sim/artifact/artifact.js';
import { readPlan } from '../../../sim/artifact/plan-file.js';
import { runSpecOf } from '../../../sim/artifact/regressions.js';
import { toJson } from '../../../sim/artifact/plain-json.js';
import { asPlain } from '../../../runtime/schema/data.js';
import { plainDocument } from '../../runs/plain-document.js';
import type { Story } from '../../../sim/explanation/index.js';
import { PlacedRun, type GuardedResult, type PlacedOptions } from '../../../sim/placement/placed-run.js';
import type { RunLimits } from '../../../sim/hunt/job.js';
import type { RunSpec } from '../../../sim/scenario.js';
import { findFirstDifference } from '../../../sim/trace/first-difference.js';
import { EXIT, exitCodeOf } from '../../../terminal/exit-code.js';
import { madeByThis } from '../../../sim/artifact/made-by.js';
import { differencesOf, serverWarnings } from '../../runs/made-by.js';
import { openOrigin, openScenario, type OpenedScenario } from '../../../testing/simulate/open-scenario.js';
import { shortest } from '../../../terminal/orrery-command.js';
import { processOutput, type Output } from '../../../terminal/output.js';
import { OutputFiles } from '../../files/output-files.js';
import { checkOutputFile } from '../../files/output-path.js';
import { findDeath, runOrHang, timeoutOf, type Hang } from './hang.js';
import { doubtsAbout } from './doubts.js';
import { exportEvents, fileOfExport } from './export.js';
import type { ReplayFlags } from './flags.js';
import { reportDifference, reportFingerprint, reportRun, reportVerdict, reportViolation } from './report.js';
import { reportState } from './state.js';
import { storyOfReplay } from './story.js';
import { hasDied, recordedViolation, verdictOf, type ReplayVerdict } from '../../runs/verdict.js';
import { failOnProcessExit } from '../../runs/unfinished-guard.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { fromEventLoop } from '../../../sim/process/microtasks.js';
import { consoleOf, withNarration } from './processes.js';

/** The run to replay. */
interface Replay {
  readonly scenario: OpenedScenario;
  readonly spec: RunSpec;
  /** The artifact that the run is based on, even if the options change the run. */
  readonly source?: Artifact;
  /** The artifact to compare the result with. */
  readonly artifact?: Artifact;
}

/** Runs `orrery replay` and returns the exit code. */
export async function runReplay(what: string, flags: ReplayFlags): Promise<number> {
  checkFlags(flags);
  const exported = flags.export === undefined ? undefined : fileOfExport(flags.export);
  const output = processOutput(flags.json, flags.picture, exported);
  return failOnProcessExit('replay', () => runOnce(what, flags, output));
}

async function runOnce(what: string, flags: ReplayFlags, output: Output): Promise<number> {
  const replay = await replayOf(what, flags);
  if (replay.source !== undefined) warnOfChanges(output, replay.source, replay.scenario);
  // An actor that creates a promise is reported as nondeterministic at the end of the run. If that promise rejects, the
  // unhandled rejection must not end the process before the report is printed.
  process.on('unhandledRejection', () => undefined);
  const settings = runSettingsOf(flags, replay.source);
  const { limits, isGuarded } = settings;
  const { reference } = replay.scenario;
  const placed = await PlacedRun.load(reference, { kind: 'inline' }, isGuarded);
  const options: PlacedOptions = {
    keepTrace: true,
    maxSteps: limits.maxSteps,
    narrate: flags.export !== undefined,
    untilStep: flags.until,
    ...(flags.break === undefined
      ? {}
      : (await import('./break.js')).breakOptions(output, placed.scenario, replay.spec, flags.break)),
  };
  // No timeout applies while the user is in a debugger.
  const timeoutMs = flags.break === undefined ? limits.timeoutMs : undefined;
  const hasDiedOnce = replay.source !== undefined && hasDied(replay.source);
  if (timeoutMs !== undefined && flags.until === undefined && (hasDiedOnce || limits.memoryMb !== undefined)) {
    const death = await findDeath(placed, reference, replay.spec, options, settings);
    if (death !== undefined) return reportHang(output, replay, death, flags);
  }
  const outcome = await runOrHang(placed, replay.spec, options, timeoutMs, isGuarded);
  if ('hang' in outcome) return reportHang(output, replay, outcome.hang, flags);
  const first = await withNarration(placed, replay.spec, options, outcome.ended, limits.timeoutMs);
  for (const warning of serverWarnings(replay.source, first.result, replay.artifact !== undefined))
    output.note(warning);
  const isStoryWanted = (flags.lines === undefined && flags.state === undefined) || flags.json !== undefined;
  const hasStory = isStoryWanted && flags.until === undefined && timeoutMs !== undefined;
  const story = hasStory
    ? await fromEventLoop(() => storyOfReplay(placed, replay, first, options, timeoutMs))
    : undefined;
  const { state } = flags;
  if (state === undefined)
    reportRun(output, replay.scenario.name, first, {
      ...flags,
      originalSeed: replay.source?.minimised?.original.seed,
      story: flags.lines === undefined ? story : undefined,
    });
  else await fromEventLoop(() => reportState(output, placed, replay.spec, first.result, state, flags));
  warnOfStepNotReached(output, '--until', flags.until, first);
  warnOfStepNotReached(output, '--break', flags.break, first);
  const files = new OutputFiles(output);
  if (flags.export !== undefined) exportEvents(output, files, fileOfExport(flags.export), replay.scenario.name, first);
  if (flags.picture !== undefined) await drawPicture(output, files, flags.picture, replay.scenario.name, first, flags);
  const isRepeated = flags.verify === undefined || (await verify(output, placed, replay.spec, first, options));
  const verdict = compare(output, replay, first, flags);
  for (const doubt of doubtsAbout(replay, first.result, flags)) output.note(doubt);
  files.write(flags.json, () => documentOf(replay.scenario.name, first, verdict, story));
  return files.exitCode(exitCodeFor(replay, first, isRepeated, verdict, flags.until === undefined));
}

/**
 * Returns the resource limits for the replay, and whether to detect nondeterministic calls. Command-line options
 * override the saved values.
 */
function runSettingsOf(flags: ReplayFlags, artifact: Artifact | undefined): { limits: RunLimits; isGuarded: boolean } {
  const maxSteps = flags.maxSteps ?? artifact?.limits?.maxSteps;
  const memoryMb = flags.seedMemory ?? artifact?.limits?.memoryMb;
  const limits = {
    timeoutMs: timeoutOf(flags.seedTimeout, artifact),
    ...(maxSteps === undefined ? {} : { maxSteps }),
    ...(memoryMb === undefined ? {} : { memoryMb }),
  };
  return { limits, isGuarded: flags.guard && artifact?.isGuarded !== false };
}

/** Prints a run that did not finish, up to the point where it hung. Returns the exit code. */
function reportHang(
  output: Output,
  { scenario, artifact }: Replay,
  { violation, before }: Hang,
  flags: ReplayFlags,
): number {
  if (before !== undefined) reportRun(output, scenario.name, { ...before, escapes: [] }, { ...flags, isPart: true });
  reportViolation(output, violation);
  const then = artifact === undefined ? undefined : recordedViolation(artifact);
  if (then?.property === violation.property) {
    output.print(
      then.step === violation.step
        ? 'reproduces, as recorded'
        : `reproduces at another step (recorded at ${then.step})`,
    );
  }
  if (violation.step !== '') output.note(`use --break ${violation.step} to pause in a debugger just before this step`);
  for (const option of ['json', 'picture', 'export', 'verify'] as const) {
    if (flags[option] !== undefined) output.note(`warning: --${option} was ignored, because the run did not finish`);
  }
  return EXIT.propertyFailed;
}

function checkFlags(flags: ReplayFlags): void {
  const { json, picture, fromMs, toMs } = flags;
  if (picture === undefined && (fromMs !== undefined || toMs !== undefined)) {
    throw new UsageError('--from-ms and --to-ms require --picture FILE');
  }
  if (fromMs !== undefined && toMs !== undefined && fromMs >= toMs) {
    throw new UsageError(`--to-ms ${toMs} must be greater than --from-ms ${fromMs}`);
  }
  if (flags.state === undefined && (flags.at !== undefined || flags.diff !== undefined)) {
    throw new UsageError('--at and --diff require --state NODE/ACTOR');
  }
  checkOutputFile('--json', json);
  checkOutputFile('--picture', picture);
  if (flags.export !== undefined) checkOutputFile('--export etcd-raft', fileOfExport(flags.export));
}

/**
 * Warns if an option names a step that the simulation never reaches. The step number is probably a typo. Without a
 * warning, the option would seem to have worked.
 */
function warnOfStepNotReached(
  output: Output,
  option: string,
  step: string | undefined,
  { result }: GuardedResult,
): void {
  if (step === undefined || result.trace === undefined) return;
  const isReached = result.trace.some((record) => record.kind === 'step' && `${record.node}:${record.step}` === step);
  if (!isReached) output.note(`warning: ${option} ${step}: the run ended before this step`);
}

async function replayOf(what: string, flags: ReplayFlags): Promise<Replay> {
  if (what.endsWith('.json')) {
    if (flags.seed !== undefined)
      throw new UsageError('--seed cannot be used with an artifact, which already contains its seed');
    const written = readArtifact(what);
    const artifact = flags.original === true ? originalOf(what, written) : written;
    const scenario = await openOrigin(artifact.scenario.origin, what);
    const spec = runSpecOf(artifact);
    const { cutAtMs, ...uncut } = spec;
    const base = { scenario, source: artifact };
    // A longer run or a different fault plan gives a different run, so the result is not compared with the saved run.
    if (flags.plan === undefined)
      return flags.uncut === true && cutAtMs !== undefined ? { ...base, spec: uncut } : { ...base, spec, artifact };
    const plan = readPlan(flags.plan);
    return { ...base, spec: { ...(flags.uncut === true ? uncut : spec), plan } };
  }
  if (flags.original === true) throw new UsageError('--original requires a minimised artifact');
  if (flags.seed === undefined) {
    throw new UsageError(`replay ${what}: specify a seed with --seed N, or pass an artifact (.json) from a hunt`);
  }
  const scenario = await openScenario(what);
  const plan = flags.plan === undefined ? {} : { plan: readPlan(flags.plan) };
  return { scenario, spec: { seed: flags.seed, params: scenario.reference.params, ...plan } };
}

/** A minimised artifact also records the original failure. Returns that failure as a separate artifact. */
function originalOf(file: string, { minimised, cause: _cause, regression: _regression, ...small }: Artifact): Artifact {
  if (minimised === undefined)
    throw new UsageError(`--original does not apply, because ${file} is not a minimised artifact`);
  const { arrivals: _arrivals, cutAtMs: _cut, digest: _digest, recordings: _recordings, ...rest } = small;
  return { ...rest, ...minimised.original };
}

function warnOfChanges(output: Output, artifact: Artifact, scenario: OpenedScenario): void {
  const changes = [...differencesOf(artifact.madeBy, madeByThis())];
  const { origin } = artifact.scenario;
  if (origin.kind === 'file' && scenario.origin.kind === 'file' && origin.hash !== scenario.origin.hash) {
    changes.push(`${shortest(scenario.origin.sourceFile)} or a file that it uses has changed`);
  }
  for (const change of changes) output.note(`warning: ${change}, so the run may differ from the recorded one`);
}

async function verify(
  output: Output,
  placed: PlacedRun,
  spec: RunSpec,
  first: GuardedResult,
  { maxSteps, untilStep }: PlacedOptions,
): Promise<boolean> {
  const again = await placed.run(spec, { keepTrace: true, maxSteps, untilStep });
  if (first.result.trace === undefined || again.result.trace === undefined)
    throw new TypeError('a replay must have a trace');
  const difference = findFirstDifference(first.result.trace, again.result.trace);
  const isEqual = first.result.fingerprint === again.result.fingerprint && difference === undefined;
  reportDifference(output, isEqual, difference, first.result.fingerprint, again.result.fingerprint);
  return isEqual;
}

function exitCodeFor(
  replay: Replay,
  { result, escapes }: GuardedResult,
  isRepeated: boolean,
  verdict: ReplayVerdict | undefined,
  isWhole: boolean,
): number {
  const isSameCode =
    replay.artifact !== undefined &&
    // The hashes cover neither a database's server nor its schema.
    replay.artifact.recordings === undefined &&
    differencesOf(replay.artifact.madeBy, madeByThis()).length === 0 &&
    isSameSource(replay);
  // If the code is unchanged since the artifact was saved, a different fingerprint proves nondeterminism. This
  // comparison needs both runs to be complete: it is skipped with `--until`, or if the saved run hung or crashed.
  const isComparable = isSameCode && isWhole && replay.artifact !== undefined && !hasDied(replay.artifact);
  const isOtherRun = isComparable && replay.artifact.fingerprint !== result.fingerprint;
  const nondeterministic = escapes.length > 0 || !isRepeated || isOtherRun;
  const failed = result.verdict === 'failed';
  if (!nondeterministic && !failed) return verdict?.kind === 'diverged' ? EXIT.diverged : EXIT.fine;
  return exitCodeOf({ nondeterministic, failed, vacuous: false, interrupted: false });
}

/** Prints how the run compares with the recorded one. Does nothing without an artifact, or with `--until`. */
function compare(
  output: Output,
  { artifact }: Replay,
  { result }: GuardedResult,
  flags: ReplayFlags,
): ReplayVerdict | undefined {
  if (artifact === undefined || flags.until !== undefined) return undefined;
  const then = recordedViolation(artifact);
  if (then === undefined) {
    reportFingerprint(output, artifact, result);
    return undefined;
  }
  const verdict = verdictOf(artifact, then, result);
  reportVerdict(output, artifact, result, verdict);
  return verdict;
}

function isSameSource({ artifact, scenario }: Replay): boolean {
  const origin = artifact?.scenario.origin;
  return origin?.kind !== 'file' || scenario.origin.kind !== 'file' || origin.hash === scenario.origin.hash;
}

async function drawPicture(
  output: Output,
  files: OutputFiles,
  file: string,
  scenario: string,
  run: GuardedResult,
  flags: ReplayFlags,
): Promise<void> {
  const { runPicture } = await import('../../../web/report/run-picture.js');
  const { fromMs, toMs } = flags;
  const { simulatedMs } = run.result;
  if (fromMs !== undefined && fromMs >= simulatedMs) {
    throw new UsageError(`--from-ms ${fromMs}: the run ended at ${simulatedMs} ms. Use an earlier time.`);
  }
  if (files.write(file, runPicture(scenario, run.result, { fromMs, toMs }))) output.note(`picture   ${file}`);
}

function documentOf(
  scenario: string,
  { result, escapes }: GuardedResult,
  verdict: ReplayVerdict | undefined,
  story: Story | undefined,
): string {
  const compared = verdict === undefined ? {} : comparisonOf(verdict);
  const { narration = [], recordings: _recordings, ...fields } = result;
  const lines = consoleOf(narration);
  const printed = lines.length === 0 ? {} : { console: lines };
  const led = story === undefined ? {} : { story: plainDocument(story.events) };
  const document = { schemaVersion: 1, scenario, ...fields, escapes, ...compared, ...led, ...printed };
  return `${JSON.stringify(toJson(asPlain(document)), null, 1)}\n`;
}

function comparisonOf({ kind, missedFaults, divergence }: ReplayVerdict): object {
  const comparison = { comparison: kind, missedFaults };
  return divergence === undefined ? comparison : { ...comparison, divergedAt: divergence.step };
}
