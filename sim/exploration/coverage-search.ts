import { assert } from '../../runtime/assert.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { Random } from '../../runtime/ports.js';
import { randomStream } from '../../runtime/random.js';
import { drawSetup } from '../draw-setup.js';
import { paletteOf } from '../faults/palette.js';
import type { FaultPlan } from '../faults/plan.js';
import { drawPlan } from '../faults/swarm.js';
import { findPlanFault } from '../faults/validate-plan.js';
import { validateArrivalPlan } from '../network/arrival-plan.js';
import type { RunSpec, Scenario } from '../scenario.js';
import type { Setup } from '../setup.js';
import { StateCounts } from './confidence.js';
import { Corpus, type Kept } from './corpus.js';
import { mutatePlan, splicePlans } from './mutate-plan.js';
import { borrowWorkload, mutateWorkload } from './mutate-workload.js';
import {
  specOfSeed,
  type Candidate,
  type ExploredRun,
  type RoundStrategy,
  type SeedStrategyName,
  type StrategySummary,
} from './strategy.js';

/**
 * The number of runs in each round of the search. Larger rounds would delay coverage feedback, and smaller rounds would
 * leave workers idle.
 */
export const ROUND_SIZE = 16;
/** The percentage of runs that use a fresh seed, which supplies new material to mutate. */
const FRESH_PERCENT = 30;
const MUTATIONS_MAX = 4;
/**
 * A mutated run can replace its parent in the corpus if it reaches the same rare states. This happens one time in this
 * many.
 */
const REPLACES_PARENT_ONE_IN = 3;

interface Running {
  readonly spec: RunSpec;
  /** The corpus entry that this run can replace. */
  readonly parent: Kept | undefined;
}

export interface CoverageOptions {
  readonly scenario: Scenario;
  readonly params: Plain;
  readonly firstSeed: number;
  readonly lastSeed: number;
}

/**
 * Coverage-guided search. It keeps the runs that reach new abstract states and mutates them. A mutation adds, removes,
 * shifts or retargets a fault, splices two plans, changes the workload, or runs the same plan with another seed. The
 * hunt's first seed determines the whole search.
 */
export class CoverageSearch implements RoundStrategy {
  private readonly counts = new StateCounts();
  private readonly corpus = new Corpus(this.counts);
  private readonly running = new Map<number, Running>();
  private nextNumber: number;
  private mutants = 0;
  private fresh = 0;

  constructor(private readonly options: CoverageOptions) {
    this.nextNumber = options.firstSeed;
  }

  get summary(): StrategySummary & { readonly kind: 'coverage' } {
    const { corpus, mutants, fresh } = this;
    return { kind: 'coverage', corpus: corpus.size, mutants, fresh };
  }

  nextRound(): readonly Candidate[] {
    const count = Math.min(ROUND_SIZE, this.options.lastSeed - this.nextNumber + 1);
    return Array.from({ length: Math.max(0, count) }, () => this.nextCandidate(this.nextNumber++));
  }

  /** Creates the run with this number, from a fresh seed or by mutating a corpus entry. */
  nextCandidate(number: number, freshStrategy: SeedStrategyName = 'swarm', freshPercent = FRESH_PERCENT): Candidate {
    const { scenario, params, firstSeed } = this.options;
    const random = randomStream(`${firstSeed}/coverage/${number}`);
    const isFresh = random.between(0, 99) < freshPercent;
    const parent = isFresh ? undefined : this.corpus.choose(random);
    if (parent === undefined) this.fresh++;
    else this.mutants++;
    const spec =
      parent === undefined
        ? this.withoutSearch(specOfSeed(freshStrategy, scenario, number, params))
        : this.mutate(parent.spec, number, random);
    const replacesParent = random.between(0, REPLACES_PARENT_ONE_IN - 1) === 0;
    this.running.set(number, { spec, parent: replacesParent ? parent : undefined });
    return { number, spec, needsSends: false };
  }

  takeIn(runs: readonly ExploredRun[]): void {
    for (const { number, states } of runs) {
      const candidate = this.running.get(number);
      assert(candidate !== undefined, 'received the result of a run that was not requested');
      this.running.delete(number);
      this.counts.add(states);
      this.corpus.offer(candidate.spec, states);
      if (candidate.parent !== undefined) this.corpus.replace(candidate.parent, candidate.spec, states);
    }
  }

  private mutate(parent: RunSpec, number: number, random: Random): RunSpec {
    let spec = this.drawn(parent);
    const count = random.between(1, MUTATIONS_MAX);
    for (let n = 0; n < count; n++) spec = this.mutateOnce(spec, number, random);
    return spec;
  }

  private mutateOnce(spec: DrawnSpec, number: number, random: Random): DrawnSpec {
    const { scenario } = this.options;
    const palette = paletteOf(scenario, spec.setup);
    const kind = random.between(0, 9);
    if (kind < 6 && palette !== undefined) {
      const plan = mutatePlan(spec.plan, palette, random);
      return this.isUsable(plan, spec.setup) ? { ...spec, plan } : spec;
    }
    if (kind === 6 && palette !== undefined) return this.splice(spec, random);
    if (kind === 7) return this.reseed(spec, number);
    if (kind === 8) return { ...spec, setup: borrowWorkload(spec.setup, this.setupOf(number)) };
    const workload = mutateWorkload(spec.setup.workload, scenario.faultMs, random);
    return { ...spec, setup: { ...spec.setup, workload } };
  }

  /** Mutations start from the seed's random plan, so the search for races must not replace it. */
  private withoutSearch(spec: RunSpec): RunSpec {
    const { plan } = this.drawn(spec);
    return plan.processes === undefined ? spec : { ...spec, plan };
  }

  private splice(spec: DrawnSpec, random: Random): DrawnSpec {
    const { scenario } = this.options;
    const other = this.corpus.choose(random);
    const palette = paletteOf(scenario, spec.setup);
    if (other === undefined || palette === undefined) return spec;
    const plan = splicePlans(spec.plan, this.drawn(other.spec).plan, palette, random);
    return this.isUsable(plan, spec.setup) ? { ...spec, plan } : spec;
  }

  /**
   * Keeps the faults but changes the seed, which changes the latencies and the actors' random numbers. Also switches to
   * the new seed's cluster if the plan is valid for it.
   */
  private reseed(spec: DrawnSpec, number: number): DrawnSpec {
    const setup = this.setupOf(number);
    const isFitting =
      this.isUsable(spec.plan, setup) &&
      // A fault with `outlastsHealing` is never undone. Its own cluster can survive that, but another cluster might
      // lose its quorum.
      spec.plan.faults.every(({ outlastsHealing }) => outlastsHealing !== true) &&
      (spec.arrivals === undefined || validateArrivalPlan(spec.arrivals, setup, 1) === undefined);
    return isFitting ? { ...spec, seed: number, setup } : { ...spec, seed: number };
  }

  private isUsable(plan: FaultPlan, setup: Setup): boolean {
    return findPlanFault(plan, setup, { programs: Object.keys(this.options.scenario.programs) }) === undefined;
  }

  private setupOf(seed: number): Setup {
    const { scenario, params } = this.options;
    return drawSetup(scenario, seed, params);
  }

  /** Fills in the setup and plan that the seed would generate. */
  private drawn(spec: RunSpec): DrawnSpec {
    const { scenario } = this.options;
    const setup = spec.setup ?? this.setupOf(spec.seed);
    return { ...spec, setup, plan: spec.plan ?? drawPlan(scenario, setup, spec.seed) };
  }
}

type DrawnSpec = RunSpec & Required<Pick<RunSpec, 'setup' | 'plan'>>;
