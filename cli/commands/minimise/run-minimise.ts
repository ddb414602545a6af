import { formatArtifact, type Artifact } from '../../../sim/artifact/artifact.js';
import type { MinimisedRun } from '../../../sim/hunt/minimise-failure.js';
import { describeFaultsLeft } from '../../../sim/minimise/describe-faults.js';
import { describePlace } from '../../../sim/properties/violation-place.js';
import { describeMoment, describeTarget } from '../../../sim/trace/trace-lines.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { minimisedArtifact } from '../../../sim/saved-run/failure-artifact.js';
import { interruptible } from '../../../terminal/interruptible.js';
import type { MinimiseFlags } from './flags.js';
import { minimiseWithProgress } from './progress.js';
import { formatCount, formatDuration, formatNumber, printTable, type Output } from '../../../terminal/output.js';
import { openOutputs, type OutputFiles } from '../../files/output-files.js';
import { orreryCommand, quoted, shortest } from '../../../terminal/orrery-command.js';
import { causeOfRun } from '../../runs/run-cause.js';
import { isStdout } from '../../../terminal/standard-output.js';
import { failOnProcessExit } from '../../runs/unfinished-guard.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { chooseViolation } from '../../runs/choose-violation.js';
import { openSavedRun } from '../../runs/open-run.js';

/** Increment this for a breaking change to the JSON output. */
const SCHEMA_VERSION = 1;

export async function runMinimise(file: string, flags: MinimiseFlags): Promise<number> {
  const { output, files } = openOutputs({ '--json': flags.json, '--out': flags.out });
  return failOnProcessExit('search', async () => {
    const code = await interruptible((signal) => minimiseArtifact(file, flags, output, files, signal));
    return files.exitCode(code);
  });
}

/** Minimises the run in an artifact, writes and prints the result, and returns the exit code. */
export async function minimiseArtifact(
  file: string,
  flags: MinimiseFlags,
  output: Output,
  files: OutputFiles,
  signal: AbortSignal,
): Promise<number> {
  const saved = openSavedRun(file);
  const { artifact } = saved;
  saved.requireFinished('it cannot be minimised');
  if (artifact.nondeterminism !== undefined)
    throw new UsageError(`${file}: this run is not deterministic (${artifact.nondeterminism}). Fix that first.`);
  const target = chooseViolation('minimise', file, artifact.violations, flags.property);
  const scenario = await saved.openScenario();
  const found = await minimiseWithProgress({
    scenario: scenario.reference,
    original: saved.spec,
    ...(artifact.limits?.maxSteps === undefined ? {} : { maxSteps: artifact.limits.maxSteps }),
    target,
    runsMax: flags.runs,
    budgetMs: flags.budgetS * 1000,
    signal,
  });
  if (found.ending === 'passes') {
    throw new UsageError(`${file}: ${found.message}. Use \`orrery replay ${file}\` to see what changed.`);
  }
  if (found.ending === 'nondeterministic') {
    output.print(output.colours.red(`${file}: ${found.message}`));
    return EXIT.nondeterminism;
  }
  const smallFile = flags.out ?? `${file.replace(/\.json$/, '')}-small.json`;
  const cause = signal.aborted
    ? undefined
    : await causeOfRun(
        { scenario, artifact, target },
        found.runCase,
        found.result.fingerprint,
        output,
        flags.budgetS * 1000,
      );
  const small = { ...minimisedArtifact(artifact, scenario, smallFile, target, found), ...(cause && { cause }) };
  report(output, artifact, small, found);
  if (files.write(smallFile, () => formatArtifact(small)) && !isStdout(smallFile)) {
    output.print(`  artifact  ${smallFile}`);
    output.print(
      `  replay    ${output.colours.cyan([orreryCommand(), 'replay', quoted(shortest(smallFile))].join(' '))}`,
    );
  }
  files.write(flags.json, () => documentOf(artifact, small, found, smallFile));
  return EXIT.fine;
}

const ENDED_BY = {
  minimal: 'nothing more can be removed',
  runs: 'the run limit was reached (raise --runs to search longer)',
  time: 'the time limit was reached (raise --budget-s to search longer)',
  interrupted: 'interrupted, so a smaller run may exist',
} as const;

function report(output: Output, before: Artifact, small: Artifact, found: MinimisedRun): void {
  const { colours } = output;
  const { runs, wallMs, ending, violation } = found;
  const [was, now] = [sizeOf(before), sizeOf(small)];
  const size =
    describeFaultsLeft(now.faults, was.faults) +
    (was.requests === 0 ? '' : `, ${now.requests} of ${formatCount(was.requests, 'request')}`) +
    ` and ${now.nodes} of ${formatCount(was.nodes, 'node')}`;
  const spent = `${formatCount(runs, 'run')}, ${formatDuration(wallMs)}`;
  const isSmaller = now.faults + now.requests + now.nodes < was.faults + was.requests + was.nodes;
  output.print(`${isSmaller ? `${colours.green('minimised')} to` : 'kept'} ${size} in ${spent}: ${ENDED_BY[ending]}`);
  const rows = small.plan.faults.map((fault) => [
    fault.name,
    fault.fault,
    describeMoment(fault),
    fault.forMs === undefined ? 'until healed' : `${formatNumber(fault.forMs)} ms`,
    describeTarget(fault),
    Object.keys(fault.params).length === 0 ? '' : JSON.stringify(fault.params),
  ]);
  if (rows.length > 0) printTable(output, ['fault', 'kind', 'starts', 'duration', 'target', 'parameters'], rows);
  output.print(
    `  ${colours.bold(violation.property)} ${describePlace(violation)}, ${formatNumber(violation.atMs)} ms: ${violation.message}`,
  );
}

function sizeOf({ plan, setup }: Artifact): { faults: number; requests: number; nodes: number } {
  return { faults: plan.faults.length, requests: setup.workload.length, nodes: setup.nodes.length };
}

function documentOf(before: Artifact, small: Artifact, found: MinimisedRun, artifact: string): string {
  const { runs, wallMs, ending, violation } = found;
  const { seed, fingerprint, simulatedMs, steps } = small;
  const document = {
    schemaVersion: SCHEMA_VERSION,
    scenario: small.scenario.name,
    seed,
    artifact,
    ending,
    runs,
    wallMs,
    fingerprint,
    violation,
    original: { ...sizeOf(before), steps: before.steps, simulatedMs: before.simulatedMs },
    small: { ...sizeOf(small), steps, simulatedMs },
  };
  return `${JSON.stringify(document, null, 1)}\n`;
}
