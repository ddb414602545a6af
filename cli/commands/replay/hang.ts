import type { Artifact } from '../../../sim/artifact/artifact.js';
import { threadGuard } from '../../../sim/guard/guard.js';
import { diedAt } from '../../../sim/hunt/outcomes/died-seed.js';
import type { GuardedResult, PlacedOptions, PlacedRun } from '../../../sim/placement/placed-run.js';
import type { RunLimits } from '../../../sim/hunt/job.js';
import { runWithin } from '../../../sim/placement/run-within.js';
import { runWatched } from '../../../sim/hunt/watched-run.js';
import type { Violation } from '../../../sim/properties/property.js';
import type { RunSpec, ScenarioReference } from '../../../sim/scenario.js';
import { RunPosition } from '../../../sim/placement/run-position.js';
import { SEED_TIMEOUT_S } from '../../../testing/simulate/limits.js';
import { fromEventLoop } from '../../../sim/process/microtasks.js';
import { withNarration } from './processes.js';

/** A timeout does not count if more than this share of it was spent on compiling the modules of processes. */
const COMPILE_SHARE_MAX = 0.1;

/** A simulation run that did not finish. */
export interface Hang {
  /** The violation that a hunt would report, with the node and the step. */
  readonly violation: Violation;
  /** The result and trace of the steps before the hang. Undefined if those steps cannot be rerun safely. */
  readonly before: GuardedResult | undefined;
}

/** Returns the hang timeout in milliseconds: from the option, else from the artifact, else the default. */
export function timeoutOf(givenS: number | undefined, artifact: Artifact | undefined): number {
  return givenS === undefined ? (artifact?.limits?.timeoutMs ?? SEED_TIMEOUT_S * 1000) : givenS * 1000;
}

/**
 * Runs the scenario in this thread, and aborts it after `timeoutMs` if that is set.
 *
 * @param setUpMs The time that the previous attempt spent on set-up, which this one gets in addition.
 */
export async function runOrHang(
  placed: PlacedRun,
  spec: RunSpec,
  options: PlacedOptions,
  timeoutMs: number | undefined,
  isGuarded: boolean,
  setUpMs = 0,
): Promise<{ readonly ended: GuardedResult } | { readonly hang: Hang }> {
  if (timeoutMs === undefined) return { ended: await placed.run(spec, options) };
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
export async function findDeath(
  placed: PlacedRun,
  reference: ScenarioReference,
  spec: RunSpec,
  options: PlacedOptions,
  { limits, isGuarded }: { readonly limits: RunLimits; readonly isGuarded: boolean },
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

/**
 * Switches off the detection of nondeterministic calls, such as `Date.now()`. Detection is on while an actor's handler
 * runs, and stays on if a timeout aborts the handler. It would then interfere with the CLI's own code.
 */
function leaveTurn(): void {
  try {
    threadGuard().leave();
  } catch {
    // `leave()` throws if the aborted handler made a nondeterministic call. Ignore that, because the hang is the
    // problem to report.
  }
}
