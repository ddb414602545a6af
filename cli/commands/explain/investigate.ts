import { createCalendar } from '../../../runtime/node/calendar.js';
import {
  explainRun,
  tryOtherSeeds,
  tryWithoutLastFault,
  type ExecuteRun,
  type OtherSeeds,
} from '../../../sim/explanation/index.js';
import { isFinding } from '../../../sim/explanation/story/finding.js';
import { runInline } from '../../../sim/index.js';
import { loadScenario } from '../../../sim/loading/load-scenario.js';
import { timeoutWithinBudgetMs } from '../../../sim/placement/run-within.js';
import type { Cause } from '../../../sim/races/access/cause.js';
import { formatCount, type Output } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { endedWithin } from './deadline.js';
import type { FailingRun } from './failing-run.js';
import type { Explanation } from './report.js';
import { fromEventLoop } from '../../../sim/process/microtasks.js';

/**
 * The time and step limits for explaining a failure. Also holds the output for progress messages and an abort signal.
 */
export interface Effort {
  /** The deadline, on the `performance.now()` clock. */
  readonly untilMs: number;
  readonly steps: number;
  readonly output: Output;
  readonly signal: AbortSignal;
}

/**
 * An explanation needs at least one rerun of the failure with tracing. That rerun may exceed the deadline by this many
 * milliseconds.
 */
const GRACE_MS = 10_000;
/**
 * `explainRun` re-evaluates the failed property to find out which events matter. It may spend this fraction of the
 * remaining time on doing so.
 */
const EVIDENCE_SHARE = 0.2;
const NOTE_EVERY_MS = 5000;

/**
 * Collects the data for `orrery explain`. First it reruns the failure with tracing, to find the events that caused it.
 * If the budget allows, it then tries two variations. One removes the last injected fault. The other changes the random
 * seed at each of those events. Both show whether the failure still happens.
 * @throws UsageError if the run does not fail or does not finish in time.
 */
export async function investigate(
  what: string,
  failing: FailingRun,
  {
    runCase,
    cause,
    whyNoServer,
  }: Pick<Explanation, 'runCase' | 'whyNoServer'> & { readonly cause?: Cause | undefined },
  effort: Effort,
): Promise<Explanation> {
  const { scenario: opened, runCase: found, target, isSmall, artifact } = failing;
  const maxSteps = artifact.limits?.maxSteps;
  const { output } = effort;
  const scenario = await loadScenario(opened.reference);
  const calendar = createCalendar();
  const leftMs = (graceMs: number): number => effort.untilMs + graceMs - performance.now();
  const countRun = runCounter(output);
  let isLate = false;
  // These reruns do not check actors for nondeterministic calls, such as `Date.now()`. That check was made when the
  // failure was found.
  const runnerWith =
    (graceMs: number): ExecuteRun =>
    (spec, options) => {
      const timeoutMs = timeoutWithinBudgetMs(spec, leftMs(graceMs));
      const result = endedWithin(() => runInline(scenario, spec, { maxSteps, ...options, calendar }), timeoutMs);
      isLate ||= result === undefined;
      countRun();
      return result;
    };
  output.note('tracing the run step by step');
  const inTime = <T>(work: () => T): T | undefined => endedWithin(work, leftMs(GRACE_MS) * EVIDENCE_SHARE);
  const traced = await fromEventLoop(() => explainRun(scenario, runCase, target, runnerWith(GRACE_MS), inTime, cause));
  if (traced === undefined) {
    if (isLate) throw new UsageError(`${what}: the run did not finish in time. Raise --budget-s.`);
    throw new UsageError(
      `${what}: ${target.property} does not fail with the current code, so there is nothing to explain`,
    );
  }
  if (isLate) output.note('some details are missing because time ran out; raise --budget-s to see them');
  const original = artifact.minimised?.original;
  const known = { scenario: opened.name, originalSeed: (original ?? found).seed, found, isSmall, runCase, traced };
  if (whyNoServer !== undefined) return { ...known, whyNoServer, withoutFault: undefined, otherSeeds: [] };
  const { result, violation, story } = traced;
  const withoutFault = await fromEventLoop(() =>
    tryWithoutLastFault(runCase, result, violation, target, runnerWith(0)),
  );
  // A trial has fixed latencies, so other seeds would repeat it.
  if (isFinding(target)) return { ...known, withoutFault, otherSeeds: [] };
  output.note('trying other seeds from each event');
  const moments = story.events.map(({ atUs }) => atUs);
  const search = tryOtherSeeds(scenario, runCase, target, moments, runnerWith(0), effort.steps / result.steps);
  const otherSeeds = await takeUntil(search, effort);
  return { ...known, withoutFault, otherSeeds };
}

function runCounter(output: Output): () => void {
  let runs = 0;
  let notedMs = performance.now();
  return () => {
    runs++;
    if (performance.now() - notedMs < NOTE_EVERY_MS) return;
    notedMs = performance.now();
    output.note(`  ${formatCount(runs, 'run')} so far`);
  };
}

async function takeUntil(
  search: Iterator<readonly OtherSeeds[]>,
  { untilMs, signal }: Effort,
): Promise<readonly OtherSeeds[]> {
  let known: readonly OtherSeeds[] = [];
  while (performance.now() < untilMs && !signal.aborted) {
    const step = await fromEventLoop(() => search.next());
    known = step.value;
    if (step.done === true) break;
  }
  return known;
}
