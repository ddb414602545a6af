import type { ExperimentFault, ProbeLane, Sample, Span } from '../../../web/report/comparison.js';
import { itemAt } from '../../required.js';
import type { LeaderTerm } from '../../scheduler/leader-terms.js';
import { EXPERIMENT, PROBES } from './experiment.js';
import type { Figures } from './gauge.js';

/** A shorter delay is no outage. The client's round robin causes one whenever it tries members that are down. */
const TOLERATED_DELAY_MS = 700;

/** Returns the terms of the planners or the dispatchers, in the order in which they started. */
export function termsOf(figures: Figures, role: 'planner' | 'dispatcher'): readonly LeaderTerm[] {
  const terms = EXPERIMENT.members.flatMap((node) => {
    const edgesMs = figures[`${role}/${node}`] ?? [];
    return edgesMs.flatMap((fromMs, index) =>
      index % 2 === 0 ? [{ node, fromMs, toMs: itemAt(edgesMs, index + 1) }] : [],
    );
  });
  return terms.sort((a, b) => a.fromMs - b.fromMs);
}

/**
 * Turns the figures of one run into one sample, however many faults and outages the run had.
 * @param zeroMs When the first fault started, on the clock of `figures`. The sample's times count from there.
 */
export function sampleOf(seed: number, figures: Figures, faults: readonly ExperimentFault[], zeroMs: number): Sample {
  const count = (name: string): number => figures[name]?.[0] ?? 0;
  const endMs = count('endMs') - zeroMs;
  const lane = (kind: keyof typeof PROBES): ProbeLane => {
    const startsMs = (figures[`${kind}Ms`] ?? []).map((atMs) => atMs - zeroMs);
    const outage = longestOutage(startsMs, PROBES[kind].everyMs, faults, endMs);
    return outage === undefined ? { startsMs } : { startsMs, outage };
  };
  const [submitted, scheduled] = [lane('submitted'), lane('scheduled')];
  const leaders = termsOf(figures, 'planner').map(({ node, fromMs, toMs }) => ({
    node,
    fromMs: fromMs - zeroMs,
    toMs: toMs - zeroMs,
  }));
  const successor = leaders.find(({ fromMs }) => fromMs > 0);
  return {
    seed,
    outageMs: Math.max(lengthMs(submitted.outage), lengthMs(scheduled.outage)),
    standstillMs: lengthMs(submitted.outage),
    ...(successor && { takeOverMs: successor.fromMs }),
    splitBrainMs: count('splitBrainMs'),
    tasksAccepted: count('tasksAccepted'),
    tasksRefused: count('tasksRefused'),
    tasksLost: count('tasksLost'),
    executedTwice: count('executedTwice'),
    effectsTwice: count('effectsTwice'),
    effectsRefused: count('effectsRefused'),
    faults,
    timeline: { endMs, leaders, submitted, scheduled },
  };
}

/** Finds the longest time in which a probe was overdue. An outage starts with the fault, or with the last start after it. */
function longestOutage(
  startsMs: readonly number[],
  everyMs: number,
  faults: readonly ExperimentFault[],
  endMs: number,
): Span | undefined {
  let longest: Span | undefined;
  let previousMs = -everyMs;
  for (const toMs of [...startsMs, endMs]) {
    // The last probes are submitted after the faults have ended. A gap after those is no outage.
    if (previousMs >= EXPERIMENT.faultMs) break;
    if (toMs > 0 && toMs - previousMs > everyMs + TOLERATED_DELAY_MS) {
      const cause = faults.find(({ atMs }) => previousMs <= atMs && atMs <= previousMs + everyMs);
      const outage = { fromMs: Math.max(0, cause?.atMs ?? previousMs), toMs };
      if (lengthMs(outage) > lengthMs(longest)) longest = outage;
    }
    previousMs = toMs;
  }
  return longest;
}

function lengthMs(span: Span | undefined): number {
  return span === undefined ? 0 : span.toMs - span.fromMs;
}
