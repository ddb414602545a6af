import { isMainThread } from 'node:worker_threads';
import { branchOf, type BranchPoint } from '../exploration/branch.js';
import { isSeedStrategy, roundStrategy, type ExhaustiveBounds } from '../exploration/choose-strategy.js';
import {
  specOfSeed,
  type Candidate,
  type SeedStrategyName,
  type StrategyName,
  type StrategySummary,
} from '../exploration/strategy.js';
import type { FaultPlan } from '../faults/plan.js';
import type { Placement } from '../run.js';
import type { Scenario, ScenarioReference } from '../scenario.js';
import { expectationsOf, type Expectations } from '../usage/expectations.js';
import { sampleSetups } from '../usage/sample-setups.js';
import { abandonSearchMemory, SEARCH_MEMORY_BYTES } from '../world/inputs/searched-run.js';
import { diedAt } from './outcomes/died-seed.js';
import type { Job, JobResult, RunLimits } from './job.js';
import { endingOf, missingOf, sometimesOf, type Sometimes } from './outcomes/ending.js';
import type { LostJob } from './pool.js';
import { Reduction, type Ending, type FindingRules, type Totals } from './outcomes/reduction.js';
import { RoundDispatcher } from './round-dispatcher.js';
import { within } from '../placement/run-within.js';
import { numbered, resumable, type SeedOutcome } from './outcomes/seed-outcome.js';
import { countSeeds, type SeedRange } from './seed-range.js';
import { shardRange, type Shard } from './shard.js';

/**
 * The target duration of a job. It is long enough to amortise the cost of sending the job to a worker, and short enough
 * for the hunt to stop promptly.
 */
const JOB_MS = 250;
const SEEDS_PER_JOB_MAX = 50;
const EVERY_NTH_VERIFIED = 10;
/**
 * The time allowed for a search strategy to generate its next batch of runs, including the calls to the user's `setup`.
 */
const DRAWING_MS = 30_000;
/**
 * To detect state that leaks from one run to the next, the hunt repeats one seed in a new thread and compares the
 * results. It uses the first seed plus this number, so that earlier runs have had a chance to leave state behind.
 */
const SEEDS_BEFORE_ALONE = 50;

/** The settings that apply to every scenario of a hunt. */
export interface HuntRules extends FindingRules {
  readonly seeds: SeedRange;
  /** Run only this shard of the seeds. */
  readonly shard?: Shard;
  readonly placement: Placement;
  readonly plan?: FaultPlan;
  /** How runs are chosen. Default: swarm. */
  readonly explore?: StrategyName;
  /** Makes every run identical to this run up to a given time. Each seed then continues differently from there. */
  readonly from?: BranchPoint;
  /**
   * Group failures by their cause: the failing handler and the faults needed to reproduce them. By default, failures
   * are grouped by the nodes' final state.
   */
  readonly isByCause?: boolean;
  /** The limits of an exhaustive search. */
  readonly bounds?: ExhaustiveBounds;
  /** The hunt of a scenario stops after this many distinct failures. Use Infinity to run all seeds. */
  readonly failuresWanted: number;
  /** Which seeds are run twice to check determinism. */
  readonly verify: 'tenth' | 'all' | 'none';
  readonly isGuarded: boolean;
  readonly limits: RunLimits;
}

/** Runs the hunt for one scenario. It splits the seeds into jobs and collects the outcomes. */
export class ScenarioHunt {
  readonly reduction: Reduction;
  readonly sometimes: Sometimes;
  /** The validation error, once a worker has found the scenario or plan invalid. */
  fault: string | undefined;
  /** When set, no more jobs are started. */
  isOutOfTime = false;
  /** The seeds to run: the whole range, or this hunt's shard. */
  private range: SeedRange;
  private readonly rounds: RoundDispatcher | undefined;
  private wakeLanes: () => void = () => undefined;
  private finished = Promise.resolve();
  private nextSeed: number;
  private readonly known = new Set<number>();
  /**
   * Seeds to retry because a worker thread died during their job. Each is retried in a job of its own, to find out
   * which seed kills the thread.
   */
  private readonly alone: number[] = [];
  private searchMemory = new SharedArrayBuffer(SEARCH_MEMORY_BYTES);
  private seedsMeasured = 0;
  private wallMsMeasured = 0;

  /** @param onFinished Called with outcomes as they arrive, in any order. */
  constructor(
    private readonly scenario: Scenario,
    private readonly reference: ScenarioReference,
    private readonly rules: HuntRules,
    emit: (outcome: SeedOutcome) => void,
    private readonly onFinished: (outcomes: readonly SeedOutcome[]) => void = () => undefined,
  ) {
    this.range = rules.shard === undefined ? rules.seeds : shardRange(rules.seeds, rules.shard);
    this.nextSeed = this.range.first;
    // With `from`, all runs branch from one original run, so they are not expected to satisfy every `sometimes`
    // property.
    this.sometimes = { ...sometimesOf(scenario), ...(rules.from === undefined ? {} : { names: [] }) };
    this.reduction = new Reduction(this.range, rules.failuresWanted, emit);
    this.rounds = this.roundDispatcher();
    this.awaitNext();
  }

  /** Adds the outcomes of an earlier, interrupted hunt. Those seeds are not run again. */
  resume(outcomes: Iterable<SeedOutcome>): void {
    for (const outcome of outcomes) {
      this.known.add(outcome.run.seed);
      this.reduction.add(outcome);
    }
  }

  /** Returns the next job, undefined if there are no more, or 'wait' if the next job depends on one in flight. */
  nextJob(): Job | 'wait' | undefined {
    if (this.fault !== undefined || this.isOutOfTime) return undefined;
    const alone = this.alone.shift();
    if (alone !== undefined) return this.jobOf([alone]);
    if (this.rounds !== undefined) return this.nextOfRound(this.rounds);
    const { known, reduction } = this;
    const seeds: number[] = [];
    const count = this.seedsPerJob();
    for (; seeds.length < count && this.nextSeed <= reduction.lastWanted; this.nextSeed++) {
      if (!known.has(this.nextSeed)) seeds.push(this.nextSeed);
    }
    return seeds.length === 0 ? undefined : this.jobOf(seeds);
  }

  finish(job: Job, result: JobResult | LostJob, wallMs: number): void {
    if ('reason' in result) {
      this.takeLoss(job, result, wallMs);
    } else {
      this.fault ??= result.fault;
      this.seedsMeasured += result.outcomes.length;
      this.wallMsMeasured += wallMs;
      this.takeIn(result.outcomes);
    }
    this.wakeLanes();
    this.awaitNext();
  }

  get nextFinish(): Promise<void> {
    return this.finished;
  }

  get summary(): StrategySummary | undefined {
    return this.rounds?.summary;
  }

  get totals(): Totals {
    return this.reduction.totals;
  }

  get ending(): Ending {
    return endingOf(this.reduction, this.range, this.isOutOfTime);
  }

  /**
   * The `sometimes` properties that no run satisfied. A shard reports none, because another shard may have satisfied
   * them.
   */
  missing(): readonly string[] {
    // An exhaustive search drops messages on purpose, so it is not expected to satisfy the `sometimes` properties.
    const isAsked = this.rules.shard === undefined && this.rules.explore !== 'exhaustive';
    return isAsked ? missingOf(this.sometimes, this.totals.seeds, this.reduction.reached, this.ending) : [];
  }

  /**
   * The faults and properties that the hunt was meant to exercise. Undefined if a seed failed or the runs do not use
   * the scenario's faults.
   */
  expectations(): Expectations | undefined {
    const { scenario, reference, rules } = this;
    if (!this.reduction.hasPassed || rules.from !== undefined) return undefined;
    // An exhaustive search injects its own faults.
    const plan = rules.explore === 'exhaustive' ? { faults: [] } : rules.plan;
    const setups = sampleSetups(scenario, reference.params, rules.seeds.first, rules.seeds.last);
    const expected = this.drawHere(() => expectationsOf(scenario, setups, plan));
    // A shard passes its `accept` on to the merge.
    return expected && { ...expected, accept: [...expected.accept, ...(rules.accept ?? [])] };
  }

  get seedsWanted(): number {
    return countSeeds({ first: this.range.first, last: this.reduction.lastWanted });
  }

  private takeIn(outcomes: readonly SeedOutcome[]): void {
    this.onFinished(outcomes.map(resumable));
    for (const outcome of outcomes) {
      this.rounds?.takeIn(outcome);
      this.reduction.add(outcome);
    }
  }

  private roundDispatcher(): RoundDispatcher | undefined {
    const { rules, scenario, reference, range } = this;
    const { explore = 'swarm', bounds = {} } = rules;
    if (isSeedStrategy(explore)) return undefined;
    const options = { scenario, params: reference.params, firstSeed: range.first, lastSeed: range.last, bounds };
    const strategy = this.drawHere(() => roundStrategy(explore, options));
    return strategy === undefined ? undefined : new RoundDispatcher(strategy, range.first);
  }

  /**
   * Calls `draw`, which runs the user's `setup`, in this thread. A timeout is needed because `setup` blocks the event
   * loop until it returns.
   */
  private drawHere<T>(draw: () => T): T | undefined {
    const timeoutMs = Math.min(DRAWING_MS, this.rules.limits.timeoutMs);
    const came = within(draw, timeoutMs, isMainThread);
    if (typeof came === 'object') return came.ended;
    if (came === 'interrupted') process.emit('SIGINT');
    else this.fault ??= `setup() did not return within ${timeoutMs / 1000} s; check it for an endless loop`;
    return undefined;
  }

  private awaitNext(): void {
    this.finished = new Promise((resolve) => {
      this.wakeLanes = resolve;
    });
  }

  private nextOfRound(rounds: RoundDispatcher): Job | 'wait' | undefined {
    if (this.reduction.isComplete) return undefined;
    const candidates = this.drawHere(() => rounds.take(this.reduction.lastWanted));
    if (candidates === undefined) return undefined;
    const { lastNumber } = rounds;
    if (lastNumber !== undefined) {
      this.range = { first: this.range.first, last: lastNumber };
      this.reduction.endAt(lastNumber);
      return undefined;
    }
    return candidates.length === 0 ? 'wait' : this.jobOf(candidates.map(({ number }) => number));
  }

  private takeLoss(job: Job, { reason, position, isHang }: LostJob, wallMs: number): void {
    abandonSearchMemory(this.searchMemory);
    this.searchMemory = new SharedArrayBuffer(SEARCH_MEMORY_BYTES);
    const [only] = job.seeds;
    const hanging = isHang && position.runs > 0 && job.candidates === undefined ? position.seed : undefined;
    const culprit = hanging ?? (job.seeds.length === 1 ? only : undefined);
    if (culprit !== undefined) {
      const { plan } = this.rules;
      // `specOfSeed` calls the user's `setup` for every strategy except `swarm`. If the worker died before any node
      // ran, `setup` itself may have hung. Use `swarm` in that case, so that the main thread does not call `setup`.
      const strategy = position.isPrepared ? this.seedStrategy : 'swarm';
      const drawn =
        this.candidateOf(culprit)?.spec ?? specOfSeed(strategy, this.scenario, culprit, this.reference.params);
      const spec = { ...drawn, ...(plan === undefined ? {} : { plan }) };
      this.takeIn([numbered(diedAt(this.scenario, spec, position, reason, wallMs), culprit)]);
    }
    this.alone.push(...job.seeds.filter((seed) => seed !== culprit));
  }

  /**
   * Returns the inputs of run `number` if they were built in this thread, by a search strategy or by branching from
   * `rules.from`. Returns undefined if the worker generates the run from the seed.
   */
  private candidateOf(number: number): Candidate | undefined {
    const { from } = this.rules;
    if (from === undefined) return this.rounds?.candidateOf(number);
    return { number, spec: branchOf(this.scenario, from, number), needsSends: false };
  }

  private get seedStrategy(): SeedStrategyName {
    const { explore = 'swarm' } = this.rules;
    return isSeedStrategy(explore) ? explore : 'swarm';
  }

  private seedsPerJob(): number {
    if (this.seedsMeasured === 0) return 1;
    const perSeedMs = Math.max(0.01, this.wallMsMeasured / this.seedsMeasured);
    return Math.max(1, Math.min(SEEDS_PER_JOB_MAX, Math.round(JOB_MS / perSeedMs)));
  }

  private jobOf(seeds: readonly number[]): Job {
    const { reference, rules } = this;
    const { plan, placement, isGuarded, verify, limits, failuresWanted, isByCause = false } = rules;
    const candidates = seeds.flatMap((seed) => this.candidateOf(seed) ?? []);
    // Count from the start of the whole range, so that shards verify the same seeds as a single hunt.
    const isVerified = (seed: number): boolean =>
      verify === 'all' || (verify === 'tenth' && (seed - rules.seeds.first) % EVERY_NTH_VERIFIED === 0);
    return {
      scenario: reference,
      seeds,
      placement,
      isGuarded,
      limits,
      searchMemory: this.searchMemory,
      verified: seeds.filter(isVerified),
      alone: seeds.filter((seed) => seed === this.aloneSeed()),
      stopsAtFailure: failuresWanted === 1,
      explore: this.seedStrategy,
      isByCause,
      ...(candidates.length === 0 ? {} : { candidates }),
      ...(plan === undefined ? {} : { plan }),
    };
  }

  /**
   * The one seed that is rerun in a fresh thread, to detect state that leaks between runs. It is chosen so that enough
   * other seeds run before it for a leak to show. Short hunts skip this check unless `verify` is 'all'.
   */
  private aloneSeed(): number | undefined {
    const { seeds, verify } = this.rules;
    if (verify === 'none') return undefined;
    const seed = seeds.first + SEEDS_BEFORE_ALONE;
    if (seed <= seeds.last) return seed;
    return verify === 'all' ? seeds.last : undefined;
  }
}
