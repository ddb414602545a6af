import { faultHitsOf, missedHits, type FaultHits } from '../../sim/artifact/fault-hits.js';
import type { Violation } from '../../sim/properties/property.js';
import type { RunResult } from '../../sim/run.js';
import type { Scenario } from '../../sim/scenario.js';
import { describeSteps, type ReplayVerdict } from './verdict.js';

const HITS_SHOWN = 3;

/** Returns the reasons to doubt that a passing replay would still catch its bug. */
export function staleReasons(
  scenario: Scenario,
  hits: FaultHits | undefined,
  verdict: ReplayVerdict | undefined,
  result: RunResult,
): readonly string[] {
  if (result.verdict === 'failed') return [];
  const idle = verdict && whyUnchecked(scenario, verdict.then, result);
  return [...(idle === undefined ? [] : [idle]), ...reasonsOfFaults(hits, verdict, result)];
}

/** Says why the property that once failed could not have failed in this run. */
function whyUnchecked({ properties }: Scenario, { property, kind }: Violation, result: RunResult): string | undefined {
  // These are the simulator's own checks, which every run has.
  if (kind === 'crash') return undefined;
  if (!Object.hasOwn({ ...properties.always, ...properties.eventually }, property))
    return `the scenario no longer has the property ${property}`;
  if (kind === 'eventually' && result.progressNotOwed !== undefined)
    return `the property ${property} was not checked: ${result.progressNotOwed}`;
  const counts = Object.entries(result.exemptions ?? {}).flatMap(([name, one]) =>
    name.startsWith(`${property}: `) ? [one] : [],
  );
  const isAllExcused = counts.some(({ excused }) => excused > 0) && counts.every(({ checked }) => checked === 0);
  return isAllExcused ? `the property ${property} excused everything that it saw` : undefined;
}

function reasonsOfFaults(
  hits: FaultHits | undefined,
  verdict: ReplayVerdict | undefined,
  result: RunResult,
): readonly string[] {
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
