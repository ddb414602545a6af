import type { Artifact } from '../artifact/artifact.js';
import { faultHitsOf, missedHits, type FaultHits } from '../artifact/fault-hits.js';
import type { RunResult } from '../run.js';
import { findDivergence } from '../trace/run-digest.js';
import { describeSteps } from './verdict.js';

const HITS_SHOWN = 3;

/** Whether `staleReasons` is only a guess. Any fix changes a run, so the digest cannot show that a fault has moved. */
export function isStalenessGuessed({ regression }: Artifact): boolean {
  return regression?.hits === undefined;
}

/** Returns the reasons to doubt that a passing replay would still catch its bug. */
export function staleReasons({ regression, violations, digest }: Artifact, result: RunResult): readonly string[] {
  if (result.verdict === 'failed') return [];
  const hits = regression?.hits;
  if (hits !== undefined) {
    // There is nothing to miss if the run was kept on a build where its faults already hit nothing.
    if (result.plan.faults.length > 0 && Object.values(hits).every((ofFault) => ofFault.length === 0))
      return ['none of its faults hit anything when it was kept; hunt again to find a run that catches the bug'];
    return describeMisses(hits, faultHitsOf(result));
  }
  // An artifact without `regression.hits` has only the digest of its trace.
  if (violations.length === 0 || digest === undefined) return [];
  const divergence = findDivergence(digest, result.trace ?? []);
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
