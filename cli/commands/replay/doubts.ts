import type { Artifact } from '../../../sim/artifact/artifact.js';
import { faultHitsOf, idleFaults } from '../../../sim/artifact/fault-hits.js';
import type { RunResult } from '../../../sim/run.js';
import type { RunSpec } from '../../../sim/scenario.js';
import { staleReasons } from '../../runs/staleness.js';
import type { ReplayFlags } from './flags.js';

/** Returns the reasons why a replay may have passed although its bug is still there. */
export function doubtsAbout(
  { spec, source }: { readonly spec: RunSpec; readonly source?: Artifact },
  result: RunResult,
  flags: ReplayFlags,
): readonly string[] {
  if (result.verdict === 'failed' || flags.until !== undefined) return [];
  const doubts: string[] = [];
  if (spec.cutAtMs !== undefined)
    doubts.push(
      `this run stops at ${spec.cutAtMs} ms, like the recorded one; add --uncut to see whether it fails later`,
    );
  if (flags.plan !== undefined) {
    const idle = idleFaults(result.plan, faultHitsOf(result));
    if (idle.length > 0) doubts.push(`warning: these faults hit nothing: ${idle.join(', ')}`);
  } else if (source?.regression !== undefined) {
    const { name } = source.regression;
    doubts.push(...staleReasons(source, result).map((reason) => `warning: ${name} may be stale: ${reason}`));
  }
  return doubts;
}
