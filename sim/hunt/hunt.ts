import { BadInputError } from '../artifact/bad-input.js';
import type { Census, Confidence } from '../exploration/confidence.js';
import type { StrategySummary } from '../exploration/strategy.js';
import type { Placement } from '../run.js';
import type { ScenarioReference } from '../scenario.js';
import { loadScenario } from '../loading/load-scenario.js';
import type { Expectations } from '../usage/expectations.js';
import type { InjectedFaults } from '../usage/fault-totals.js';
import type { HuntFindings } from '../usage/hunt-findings.js';
import type { Job } from './job.js';
import { HuntPool } from './pool.js';
import type { Ending, FailureGroup, Totals } from './outcomes/reduction.js';
import type { HuntState } from './files/hunt-state.js';
import type { Sometimes } from './outcomes/ending.js';
import { ScenarioHunt, type HuntRules } from './scenario-hunt.js';
import type { SeedOutcome } from './outcomes/seed-outcome.js';

/** A scenario whose seeds a hunt will run: its display name, and where to load it from. */
export interface HuntedScenario {
  readonly name: string;
  readonly reference: ScenarioReference;
}

export interface HuntOptions extends HuntRules {
  readonly scenarios: readonly HuntedScenario[];
  readonly workers: number;
  /**
   * The time limit for the hunt. When it expires, no new seed starts and the results so far are reported. The time is
   * split evenly among the scenarios.
   */
  readonly timeBudgetMs?: number;
  /**
   * The hunt saves each seed's outcome to this state file. If the file holds outcomes from an earlier hunt, the hunt
   * resumes from them.
   */
  readonly state?: HuntState;
  /** Stops the hunt early. The results so far are reported. */
  readonly signal?: AbortSignal;
  /** Called for each seed in the result, in seed order, regardless of the number of workers. */
  onOutcome?(scenario: HuntedScenario, outcome: SeedOutcome): void;
  onProgress?(progress: Progress): void;
  /** Called when a scenario has finished, in scenario order. */
  onScenario?(report: ScenarioReport): void;
}

export interface Progress {
  readonly scenario: string;
  readonly seedsWanted: number;
  readonly totals: Totals;
  /** The remaining time budget. */
  readonly leftMs: number | undefined;
}

/**
 * Lists what the scenario's runs should exercise, and what this shard's runs did exercise. After all shards are merged,
 * this data yields findings such as "fault never injected".
 */
export interface ShardUsage {
  readonly expected: Expectations;
  readonly facts: readonly string[];
}

/** The result of hunting one scenario. */
export interface ScenarioReport extends Partial<HuntFindings> {
  readonly scenario: HuntedScenario;
  readonly placement: Placement;
  readonly workers: number;
  readonly totals: Totals;
  /** The distinct failures, in order of first occurrence. */
  readonly groups: readonly FailureGroup[];
  readonly sometimes: Sometimes;
  /** For each `sometimes` property, the number of runs in which its condition occurred. */
  readonly reached: Readonly<Record<string, number>>;
  /**
   * The `sometimes` properties that were never satisfied. They are only listed once `sometimesAfterSeeds` seeds have
   * run.
   */
  readonly missing: readonly string[];
  /** How often each kind of fault was injected. */
  readonly faults?: Readonly<Record<string, InjectedFaults>>;
  /**
   * Only set for a shard in which every seed passed. A shard cannot tell whether a fault or property went unused in the
   * whole hunt, so it reports this raw data instead of `findings`.
   */
  readonly usage?: ShardUsage;
  readonly ending: Ending;
  /** Estimates how much of the state space was not covered. */
  readonly confidence: Confidence;
  /** The state counts needed to merge the coverage of shards. */
  readonly census: Census;
  /** Statistics of the search. Only set for strategies that choose runs based on earlier results. */
  readonly search?: StrategySummary;
  readonly wallMs: number;
}

/**
 * Runs the seeds of each scenario in parallel on a pool of worker threads. Apart from timings, the result does not
 * depend on the number of workers.
 * @throws BadInputError if a scenario or the plan is invalid.
 */
export async function hunt(options: HuntOptions): Promise<readonly ScenarioReport[]> {
  const { workers, placement, limits } = options;
  const pool = new HuntPool(workers, placement.kind === 'threads', limits.memoryMb);
  return huntOn(pool, options).finally(() => pool.close());
}

/** Like `hunt`, on a pool that the caller starts and closes. */
export async function huntOn(pool: HuntPool, options: HuntOptions): Promise<readonly ScenarioReport[]> {
  const { scenarios } = options;
  const endsMs = performance.now() + (options.timeBudgetMs ?? Infinity);
  const interrupt = (): void => pool.interrupt();
  options.signal?.addEventListener('abort', interrupt);
  try {
    const reports: ScenarioReport[] = [];
    for (const [index, hunted] of scenarios.entries()) {
      if (options.signal?.aborted === true) break;
      const now = performance.now();
      const deadlineMs = now + Math.max(0, endsMs - now) / (scenarios.length - index);
      const report = await huntScenario(hunted, options, pool, deadlineMs);
      reports.push(report);
      options.onScenario?.(report);
    }
    return reports;
  } finally {
    options.signal?.removeEventListener('abort', interrupt);
    options.state?.flush();
  }
}

async function huntScenario(
  hunted: HuntedScenario,
  options: HuntOptions,
  pool: HuntPool,
  deadlineMs: number,
): Promise<ScenarioReport> {
  const startedMs = performance.now();
  const scenario = await loadScenario(hunted.reference);
  const one = new ScenarioHunt(
    scenario,
    hunted.reference,
    options,
    (outcome) => options.onOutcome?.(hunted, outcome),
    (outcomes) => options.state?.add(hunted.name, outcomes),
  );
  one.resume(options.state?.outcomesOf(hunted.name) ?? []);
  const reportProgress = (): void =>
    options.onProgress?.({
      scenario: hunted.name,
      seedsWanted: one.seedsWanted,
      totals: one.totals,
      leftMs: Number.isFinite(deadlineMs) ? Math.max(0, deadlineMs - performance.now()) : undefined,
    });
  reportProgress();
  const isInterrupted = (): boolean => options.signal?.aborted === true;
  const nextJob = (): Job | 'wait' | undefined => {
    one.isOutOfTime ||= performance.now() >= deadlineMs;
    return one.nextJob();
  };
  // Each worker thread gets one of these loops, which submits one job at a time. Jobs are not queued ahead, because a
  // failure can make the remaining seeds unnecessary.
  const lane = async (): Promise<void> => {
    for (let job = nextJob(); job !== undefined && !isInterrupted(); job = nextJob()) {
      if (job === 'wait') {
        await one.nextFinish;
        continue;
      }
      const jobStartedMs = performance.now();
      const result = await pool.run(job);
      if (isInterrupted() && 'reason' in result) return;
      one.finish(job, result, performance.now() - jobStartedMs);
      reportProgress();
    }
  };
  // When a worker thread dies, `finish` queues the seeds of its job for a retry. The other loops may have exited by
  // then. The seeds are still retried, because the failed job's own loop asks for another job.
  await Promise.all(Array.from({ length: options.workers }, lane));
  if (one.fault !== undefined) throw new BadInputError(`${hunted.name}: ${one.fault}`);
  one.reduction.flush();
  return { ...reportOf(one, hunted, options), wallMs: performance.now() - startedMs };
}

function reportOf(one: ScenarioHunt, hunted: HuntedScenario, options: HuntOptions): Omit<ScenarioReport, 'wallMs'> {
  const { totals, reduction } = one;
  const expected = one.expectations();
  const isShard = options.shard !== undefined;
  const [missing, ending] = [one.missing(), one.ending];
  // An exhaustive search cuts its runs short.
  const rules = options.explore === 'exhaustive' ? { ...options, isPartial: true } : options;
  return {
    scenario: hunted,
    placement: options.placement,
    workers: options.workers,
    totals,
    groups: reduction.groups,
    sometimes: one.sometimes,
    reached: reduction.reached,
    missing,
    faults: reduction.faults.byKind(),
    ...reduction.findings(isShard ? undefined : expected, { missing, ending }, rules),
    ...(isShard && expected !== undefined ? { usage: { expected, facts: reduction.usage.toArray() } } : {}),
    ending,
    confidence: reduction.confidence,
    census: reduction.census,
    ...(one.summary === undefined ? {} : { search: one.summary }),
  };
}
