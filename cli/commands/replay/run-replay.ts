import { readPlan } from '../../../sim/artifact/plan-file.js';
import { toJson } from '../../../sim/artifact/plain-json.js';
import { asPlain } from '../../../runtime/schema/data.js';
import { plainDocument } from '../../runs/plain-document.js';
import type { Story } from '../../../sim/explanation/index.js';
import { PlacedRun, type GuardedResult, type PlacedOptions } from '../../../sim/placement/placed-run.js';
import type { RunSpec } from '../../../sim/scenario.js';
import { findFirstDifference } from '../../../sim/trace/first-difference.js';
import { EXIT, exitCodeOf } from '../../../terminal/exit-code.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import { openRun } from '../../runs/open-run.js';
import { shortest } from '../../../terminal/orrery-command.js';
import { processOutput, type Output } from '../../../terminal/output.js';
import { OutputFiles } from '../../files/output-files.js';
import { checkOutputFile } from '../../files/output-path.js';
import { limitsOf, rerun, withNarration, type Hang } from '../../../sim/saved-run/rerun.js';
import { doubtsAbout } from './doubts.js';
import { exportEvents, fileOfExport } from './export.js';
import type { ReplayFlags } from './flags.js';
import { reportDifference, reportFingerprint, reportRun, reportVerdict, reportViolation } from './report.js';
import { reportState } from './state.js';
import { storyOfReplay, storyStepsMax } from './story.js';
import type { ReplayVerdict } from '../../../sim/saved-run/verdict.js';
import { failOnProcessExit } from '../../runs/unfinished-guard.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { fromEventLoop } from '../../../sim/process/microtasks.js';
import { consoleOf } from './processes.js';
import { SavedRun } from '../../../sim/saved-run/saved-run.js';

interface Replay {
  readonly scenario: OpenedScenario;
  readonly spec: RunSpec;
  /** The saved run that this one is based on, even if the options change the run. */
  readonly source?: SavedRun;
  readonly expected?: SavedRun;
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
  const { source, expected } = replay;
  const changes = source?.changes(replay.scenario, shortest) ?? [];
  for (const change of changes) output.note(`warning: ${change}, so the run may differ from the recorded one`);
  // An actor that creates a promise is reported as nondeterministic at the end of the run. If that promise rejects, the
  // unhandled rejection must not end the process before the report is printed.
  process.on('unhandledRejection', () => undefined);
  const given = { timeoutS: flags.seedTimeout, maxSteps: flags.maxSteps, memoryMb: flags.seedMemory };
  const limits = limitsOf(source?.artifact, given);
  const isGuarded = flags.guard && source?.artifact.isGuarded !== false;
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
  const mayDie = flags.until === undefined && (source?.hasDied === true || limits.memoryMb !== undefined);
  // No timeout applies while the user is in a debugger.
  const outcome =
    flags.break === undefined
      ? await rerun(placed, reference, replay.spec, options, { limits, isGuarded, mayDie })
      : { ended: await placed.run(replay.spec, options) };
  if ('hang' in outcome) return reportHang(output, replay, outcome.hang, flags);
  const first = await withNarration(placed, replay.spec, options, outcome.ended, limits.timeoutMs);
  for (const warning of source?.serverWarnings(first.result, expected !== undefined) ?? []) output.note(warning);
  const isStoryWanted = (flags.lines === undefined && flags.state === undefined) || flags.json !== undefined;
  const hasStory = isStoryWanted && flags.until === undefined && flags.break === undefined;
  const story = hasStory
    ? await fromEventLoop(() => storyOfReplay(placed, replay, first, options, limits.timeoutMs))
    : undefined;
  if (hasStory && first.result.verdict === 'failed' && first.result.steps > storyStepsMax())
    output.note(
      `the events that led to the violation are shown only up to ${storyStepsMax()} steps; use \`orrery explain\`, which minimises the run first`,
    );
  const { state } = flags;
  if (state === undefined)
    reportRun(output, replay.scenario.name, first, {
      ...flags,
      originalSeed: source?.artifact.minimised?.original.seed,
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
  const mustMatch = changes.length === 0 && flags.until === undefined;
  return files.exitCode(exitCodeFor(first, isRepeated && !(mustMatch && isOtherRun(replay, first)), verdict));
}

/** Prints a run that did not finish, up to the point where it hung. Returns the exit code. */
function reportHang(
  output: Output,
  { scenario, expected }: Replay,
  { violation, before }: Hang,
  flags: ReplayFlags,
): number {
  if (before !== undefined) reportRun(output, scenario.name, { ...before, escapes: [] }, { ...flags, isPart: true });
  reportViolation(output, violation);
  const then = expected?.violation;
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
  if (flags.original === true && !what.endsWith('.json'))
    throw new UsageError('--original requires a minimised artifact');
  const opened = await openRun('replay', what, flags.seed);
  const plan = flags.plan === undefined ? undefined : { plan: readPlan(flags.plan) };
  if (!(opened instanceof SavedRun)) {
    const { scenario, seed } = opened;
    return { scenario, spec: { seed, params: scenario.reference.params, ...plan } };
  }
  const source = flags.original === true ? opened.original : opened;
  if (source === undefined)
    throw new UsageError(`--original does not apply, because ${what} is not a minimised artifact`);
  const isLonger = flags.uncut === true && source.artifact.cutAtMs !== undefined;
  const spec = { ...(isLonger ? source.uncut : source).spec, ...plan };
  // A longer run or a different fault plan gives a different run, so the result is not compared with the saved run.
  const isChanged = isLonger || plan !== undefined;
  return { scenario: await source.openScenario(), spec, source, ...(isChanged ? {} : { expected: source }) };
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

/**
 * If the code has not changed since a run was saved, another fingerprint proves nondeterminism. That does not hold for
 * a run that did not finish, or that has a database, because no hash covers the server and its schema.
 */
function isOtherRun({ expected }: Replay, { result }: GuardedResult): boolean {
  if (expected === undefined || expected.hasDied || expected.artifact.recordings !== undefined) return false;
  return expected.artifact.fingerprint !== result.fingerprint;
}

function exitCodeFor(
  { result, escapes }: GuardedResult,
  isRepeated: boolean,
  verdict: ReplayVerdict | undefined,
): number {
  const nondeterministic = escapes.length > 0 || !isRepeated;
  const failed = result.verdict === 'failed';
  if (!nondeterministic && !failed) return verdict?.kind === 'diverged' ? EXIT.diverged : EXIT.fine;
  return exitCodeOf({ nondeterministic, failed });
}

/** Prints how the run compares with the recorded one. Does nothing without an artifact, or with `--until`. */
function compare(
  output: Output,
  { expected }: Replay,
  { result }: GuardedResult,
  flags: ReplayFlags,
): ReplayVerdict | undefined {
  if (expected === undefined || flags.until !== undefined) return undefined;
  const verdict = expected.compare(result);
  if (verdict === undefined) reportFingerprint(output, expected.artifact, result);
  else reportVerdict(output, expected.artifact, result, verdict);
  return verdict;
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
  const { narration = [], recordings: _recordings, firstWrites: _firstWrites, ...fields } = result;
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
