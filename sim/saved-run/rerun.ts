// Repeats a run that may hang or end its thread, and says where it did.
import type { Artifact } from '../artifact/artifact.js';
import { threadGuard } from '../guard/guard.js';
import { diedAt } from '../hunt/outcomes/died-seed.js';
import type { GuardedResult, PlacedOptions, PlacedRun } from '../placement/placed-run.js';
import type { RunLimits } from '../hunt/job.js';
import { runWithin } from '../placement/run-within.js';
import { runWatched } from '../hunt/watched-run.js';
import type { Violation } from '../properties/property.js';
import type { RunSpec, ScenarioReference } from '../scenario.js';
import { RunPosition } from '../placement/run-position.js';
import { SEED_TIMEOUT_S } from '../hunt/seed-timeout.js';
import { fromEventLoop } from '../process/microtasks.js';
import { hasProcessSteps } from '../explanation/process/process-steps.js';
import type { RunSettings } from '../run.js';

/** A timeout does not count if more than this share of it was spent on compiling the modules of processes. */
const COMPILE_SHARE_MAX = 0.1;

/** A simulation run that did not finish. */
export interface Hang {
  /** The violation that a hunt would report, with the node and the step. */
  readonly violation: Violation;
  /** The result and trace of the steps before the hang. Undefined if those steps cannot be rerun safely. */
  readonly before: GuardedResult | undefined;
}

type Outcome = { readonly ended: GuardedResult } | { readonly hang: Hang };

interface Precautions {
  readonly limits: RunLimits;
  readonly isGuarded: boolean;
  /** Whether the run may end its thread, so that it has to be tried in another thread first. */
  readonly mayDie: boolean;
}

/** Takes each limit from the options, else from the artifact, else from the default. */
export function limitsOf(
  artifact: Artifact | undefined,
  given: { readonly [Name in 'timeoutS' | 'maxSteps' | 'memoryMb']?: number | undefined },
): RunLimits {
  const saved = artifact?.limits;
  const { timeoutS, maxSteps = saved?.maxSteps, memoryMb = saved?.memoryMb } = given;
  return {
    timeoutMs: timeoutS === undefined ? (saved?.timeoutMs ?? SEED_TIMEOUT_S * 1000) : timeoutS * 1000,
    ...(maxSteps === undefined ? {} : { maxSteps }),
    ...(memoryMb === undefined ? {} : { memoryMb }),
  };
}

/** Runs the scenario in this thread, within the limits. */
export async function rerun(
  placed: PlacedRun,
  reference: ScenarioReference,
  spec: RunSpec,
  options: PlacedOptions,
  precautions: Precautions,
): Promise<Outcome> {
  const { limits, isGuarded, mayDie } = precautions;
  const death = mayDie ? await findDeath(placed, reference, spec, options, precautions) : undefined;
  return death === undefined ? runOrHang(placed, spec, options, limits.timeoutMs, isGuarded) : { hang: death };
}

/**
 * Runs the scenario in this thread, and aborts it after `timeoutMs`.
 *
 * @param setUpMs The time that the previous attempt spent on set-up, which this one gets in addition.
 */
export async function runOrHang(
  placed: PlacedRun,
  spec: RunSpec,
  options: PlacedOptions,
  timeoutMs: number,
  isGuarded: boolean,
  setUpMs = 0,
): Promise<Outcome> {
  const limitMs = timeoutMs + setUpMs;
  const position = new RunPosition();
  let lastLine = '';
  const onAbortedProcess = (place: string): void => void (lastLine = `; the process last ran ${place}`);
  const outcome = await fromEventLoop(() => {
    const came = runWithin(placed, spec, { ...options, position }, limitMs, { onAbortedProcess });
    if (came === 'hang' && isGuarded) leaveTurn();
    return came;
  });
  if (typeof outcome === 'object') return outcome;
  // Compiled modules are kept, so another attempt gets further. A database's `init` starts again, and needs more time.
  const { compileMs } = position.read();
  if (compileMs > limitMs * COMPILE_SHARE_MAX)
    return runOrHang(placed, spec, options, timeoutMs, isGuarded, Math.min(compileMs, limitMs));
  const reason = `did not finish within ${timeoutMs / 1000} s${lastLine}`;
  const violation = diedAt(placed.scenario, spec, position.read(), reason, timeoutMs).run.violations[0]!;
  return { hang: { violation, before: await partBefore(placed, spec, options, violation, timeoutMs) } };
}

/**
 * Tries the run in a worker thread first, in case it hangs, runs out of memory or calls `process.exit`. Returns the
 * step at which that happened. Returns undefined if the run finishes, in which case it is safe to repeat in the main
 * thread.
 */
async function findDeath(
  placed: PlacedRun,
  reference: ScenarioReference,
  spec: RunSpec,
  options: PlacedOptions,
  { limits, isGuarded }: Precautions,
): Promise<Hang | undefined> {
  const { run, isOutOfMemory } = await runWatched(reference, spec, isGuarded, limits);
  const [violation] = run.violations;
  if (run.verdict !== 'died' || violation === undefined) return undefined;
  // `partBefore` reruns the steps before the failure in this thread, in order to show them. That is unsafe if the
  // worker ran out of memory and had no `memoryMb` limit. This thread has the same heap size, so it could run out too.
  const isShown = limits.memoryMb !== undefined || isOutOfMemory !== true;
  return {
    violation,
    before: isShown ? await partBefore(placed, spec, options, violation, limits.timeoutMs) : undefined,
  };
}

async function partBefore(
  placed: PlacedRun,
  spec: RunSpec,
  options: PlacedOptions,
  { step: address }: Violation,
  timeoutMs: number,
): Promise<GuardedResult | undefined> {
  const [, node, step] = /^(.*):(\d+)$/.exec(address) ?? [];
  if (node === undefined || Number(step) <= 1) return undefined;
  const untilStep = `${node}:${Number(step) - 1}`;
  const part = await fromEventLoop(() => runWithin(placed, spec, { ...options, untilStep }, timeoutMs));
  return typeof part === 'object'
    ? withNarration(placed, spec, { ...options, untilStep }, part.ended, timeoutMs)
    : undefined;
}

/** If the run has processes, repeats it to record what they did. Runs of actors are not narrated, which is faster. */
export async function withNarration(
  placed: PlacedRun,
  spec: RunSpec,
  { maxSteps, untilStep }: RunSettings,
  run: GuardedResult,
  timeoutMs: number,
): Promise<GuardedResult> {
  if (run.result.narration !== undefined || !hasProcessSteps(run.result)) return run;
  const again = await fromEventLoop(() => runWithin(placed, spec, { maxSteps, untilStep, narrate: true }, timeoutMs));
  if (typeof again !== 'object') return run;
  return { ...run, result: { ...run.result, narration: again.ended.result.narration ?? [] } };
}

/**
 * Switches off the detection of nondeterministic calls, such as `Date.now()`. Detection is on while an actor's handler
 * runs, and stays on if a timeout aborts the handler. It would then interfere with the caller's code.
 */
function leaveTurn(): void {
  try {
    threadGuard().leave();
  } catch {
    // `leave()` throws if the aborted handler made a nondeterministic call. Ignore that, because the hang is the
    // problem to report.
  }
}
