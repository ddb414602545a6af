import { faultHitsOf, idleFaults } from '../../../sim/artifact/fault-hits.js';
import type { RunResult } from '../../../sim/run.js';
import type { RunSpec } from '../../../sim/scenario.js';
import { staleReasons } from '../../../sim/saved-run/staleness.js';
import type { ReplayFlags } from './flags.js';
import type { SavedRun } from '../../../sim/saved-run/saved-run.js';

/** Returns the reasons why a replay may have passed although its bug is still there. */
export function doubtsAbout(
  { spec, source }: { readonly spec: RunSpec; readonly source?: SavedRun },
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
  } else if (source?.artifact.regression !== undefined) {
    const { name } = source.artifact.regression;
    doubts.push(...staleReasons(source.artifact, result).map((reason) => `warning: ${name} may be stale: ${reason}`));
  }
  return doubts;
}
