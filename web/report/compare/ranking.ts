import {
  median,
  percentile,
  type CoordinatorName,
  type CoordinatorSamples,
  type SituationResult,
} from '../comparison.js';

/** Fewer runs than this rank nothing. */
export const RANKED_FROM_RUNS = 3;
/** A smaller difference between two medians is within the resolution of the probes. */
const MARGIN_MS = 500;

export function outageAt({ samples }: CoordinatorSamples, percent: number): number {
  const outagesMs = samples.map(({ outageMs }) => outageMs);
  return (percent === 50 ? median(outagesMs) : percentile(outagesMs, percent)) ?? 0;
}

/** With three runs, this requires that every run of `a` is faster than every run of `b`. */
function isFaster(a: CoordinatorSamples, b: CoordinatorSamples): boolean {
  return outageAt(a, 50) + MARGIN_MS <= outageAt(b, 50) && outageAt(a, 75) < outageAt(b, 25);
}

/**
 * Groups the coordinators by their time without service, shortest first. Each coordinator of a group is clearly faster
 * than all of the later groups. Returns no groups if there are too few runs or coordinators.
 */
export function rankingOf({ situation, coordinators }: SituationResult): readonly (readonly CoordinatorName[])[] {
  // Each seed has other random faults, so their outages are not samples of one quantity.
  if (situation === 'random') return [];
  const measured = coordinators.filter(({ samples }) => samples.length > 0);
  if (measured.length < 2 || measured.some(({ samples }) => samples.length < RANKED_FROM_RUNS)) return [];
  const sorted = measured.toSorted((a, b) => outageAt(a, 50) - outageAt(b, 50));
  const groups: CoordinatorName[][] = [];
  let start = 0;
  for (let end = 1; end <= sorted.length; end++) {
    const [faster, slower] = [sorted.slice(0, end), sorted.slice(end)];
    if (!faster.every((a) => slower.every((b) => isFaster(a, b)))) continue;
    groups.push(measured.filter((one) => faster.includes(one, start)).map(({ coordinator }) => coordinator));
    start = end;
  }
  return groups;
}
