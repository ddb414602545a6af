import type { Artifact } from '../../../sim/artifact/artifact.js';
import { runSpecOf } from '../../../sim/artifact/regressions.js';
import { PlacedRun } from '../../../sim/placement/placed-run.js';
import type { RunResult } from '../../../sim/run.js';
import type { Scenario } from '../../../sim/scenario.js';
import { openOrigin } from '../../../testing/simulate/open-scenario.js';
import { hasDied } from '../../runs/verdict.js';
import { findDeath, runOrHang } from '../replay/hang.js';

interface Finished {
  readonly scenario: Scenario;
  readonly result: RunResult;
}

interface Unfinished {
  readonly hang: string;
  readonly wallMs: number;
}

/** Runs an artifact on this build, and keeps the run's trace and usage. */
export async function replayArtifact(
  artifact: Artifact,
  file: string,
  timeoutMs: number,
): Promise<Finished | Unfinished> {
  const scenario = await openOrigin(artifact.scenario.origin, file);
  const placed = await PlacedRun.load(scenario.reference, { kind: 'inline' }, false);
  const startedMs = performance.now();
  const spec = runSpecOf(artifact);
  const { maxSteps, memoryMb } = artifact.limits ?? {};
  const options = { keepTrace: true, trackUsage: true, maxSteps };
  const settings = { isGuarded: false, limits: { timeoutMs, ...(memoryMb === undefined ? {} : { memoryMb }) } };
  const death = hasDied(artifact) ? await findDeath(placed, scenario.reference, spec, options, settings) : undefined;
  const outcome = death === undefined ? await runOrHang(placed, spec, options, timeoutMs, false) : { hang: death };
  if ('hang' in outcome) return { hang: outcome.hang.violation.message, wallMs: performance.now() - startedMs };
  return { scenario: placed.scenario, result: outcome.ended.result };
}

/** Like `replayArtifact`, for a replay that is optional. Returns the reason if the run cannot finish here. */
export async function tryReplay(artifact: Artifact, file: string, timeoutMs: number): Promise<RunResult | string> {
  try {
    const replayed = await replayArtifact(artifact, file, timeoutMs);
    return 'hang' in replayed ? replayed.hang : replayed.result;
  } catch (error) {
    return (error as Error).message;
  }
}
