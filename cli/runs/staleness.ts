import { faultHitsOf, missedHits, type FaultHits } from '../../sim/artifact/fault-hits.js';
import type { RunResult } from '../../sim/run.js';
import { describeSteps, type ReplayVerdict } from './verdict.js';

const HITS_SHOWN = 3;

/** Returns the reasons to doubt that a passing replay would still catch its bug. */
export function staleReasons(
  hits: FaultHits | undefined,
  verdict: ReplayVerdict | undefined,
  result: RunResult,
): readonly string[] {
  if (result.verdict === 'failed') return [];
  if (hits !== undefined) {
    // There is nothing to miss if the run was kept on a build where its faults already hit nothing.
    if (result.plan.faults.length > 0 && Object.values(hits).every((ofFault) => ofFault.length === 0))
      return ['none of its faults hit anything when it was kept; hunt again to find a run that catches the bug'];
    return describeMisses(hits, faultHitsOf(result));
  }
  // An artifact that was copied into the folder, or kept by an older release, has only the digest of its trace.
  const divergence = verdict?.divergence;
  if (divergence === undefined) return [];
  const differsAtUs = (divergence.atMs ?? 0) * 1000;
  if (!result.trace?.some((record) => record.kind === 'fault' && record.atUs > differsAtUs)) return [];
  return [
    `the run differs at ${describeSteps(divergence)}, so its faults may no longer hit what they hit when it was saved`,
  ];
}

/** Says for each fault what it used to hit and no longer hits. */
export function describeMisses(before: FaultHits, now: FaultHits): readonly string[] {
  return Object.entries(missedHits(before, now)).map(([fault, missed]) => {
    const shown = missed.slice(0, HITS_SHOWN).map((hit) => JSON.stringify(hit));
    const more = missed.length > HITS_SHOWN ? ` and ${missed.length - HITS_SHOWN} more` : '';
    return `${fault} no longer hits ${shown.join(', ')}${more}`;
  });
}
