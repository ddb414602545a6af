// Gives each seed its trial. See decision 0098.
//
// Seeds come in blocks of 40. A block first observes a few runs in which the requests take turns. From their conflicts it
// derives trials, such as "hold A's UPDATE while B runs", and gives the best ones to its seeds. So a seed's plan depends only
// on the scenario and the seed, whichever thread runs it.
//
// `derive` does the expensive work, once for each block. `search` then looks up one seed's plan. Some seeds keep their random
// faults, to find what the search does not look for. A *workload* is the requests that a seed's clients send.
import type { Plain } from '../../../runtime/schema/data.js';
import { omitsDuration } from '../../define-scenario.js';
import { drawSetup } from '../../draw-setup.js';
import type { PlacedActivity } from '../../faults/aiming/activity.js';
import { NO_ACCESSES } from '../access/access.js';
import { logActivities } from '../ordering/messages.js';
import type { FaultPlan } from '../../faults/plan.js';
import type { Scenario } from '../../scenario.js';
import type { Setup } from '../../setup.js';
import { lastNames, trialName, type SearchFacts } from '../../usage/coverage.js';
import { databaseOf } from '../../process-nodes.js';
import type { Observe, SearchedSeed } from '../../world/inputs/searched-run.js';
import type { RunHooks } from '../../world/run-hooks.js';
import { firstOf, itemAt } from '../../../runtime/collections/lists.js';
import { TIER } from './candidate.js';
import { isScripted, searchOptionsOf } from './options.js';
import { assignSeeds } from './assign-seeds.js';
import { secondHoldsOf } from './second-holds.js';
import { largestBatchOf, type ObservedRun, type Routing, type RunWith } from './timeline.js';
import { timeoutTrialsOf } from './timeouts.js';
import { byRank, FAILED_RUN_RANK, failedRunsOf, ioTrialsOf, trialsOf, type Trial } from './trials.js';
import { Workload } from './workload.js';

/** Seeds 1 to 40 are block 0. The best trials have the same places in every block, so any 40 consecutive seeds run them. */
const BLOCK_SEEDS = 40;
/**
 * An order is a number that selects a permutation (see `RequestQueue.admit`). Orders 0 to 5 are all permutations of three
 * requests.
 */
const SHARED_ORDERS = [2, 3, 4, 5] as const;
const WORKLOADS_MAX = 3;
/**
 * Which of every five seeds stay random: `[0, 2]` means the first and the third. More stay random if the scenario has
 * failures or scripted faults, because the search injects only one failure at a time, and no scripted ones. Without a
 * database, it loses no connections and crashes no server, so that is left to the random seeds.
 */
const RANDOM_PLACES = Object.freeze({
  delays: [0],
  failures: [0, 2],
  failuresWithoutDatabase: [0, 2, 4],
  scripted: [0, 1, 2, 4],
});

interface SeededTrial extends Trial {
  /** The seed on which its run was observed. Another seed of the block may run it. */
  readonly seed: number;
  /** The name under which the coverage counts the trial. A spare trial, which has no known conflict, has none. */
  readonly name: string | undefined;
}

interface ObservedWorkload {
  readonly workload: Workload;
  readonly trials: readonly Trial[];
  /** The trials that get only a reserve of seeds, and half of the leftover ones (`assign-seeds.ts`). */
  readonly extras: readonly Trial[];
  /** Whether other seeds may send other requests. */
  readonly isRandom: boolean;
}

/** Plain data, so that threads can share it. */
export interface BlockPlans {
  /** One for each seed that the search may plan. Without a plan, the seed stays random. */
  readonly trials: readonly { readonly plan?: FaultPlan; readonly name?: string | undefined }[];
  readonly facts: SearchFacts;
}

export function blockOf(seed: number): number {
  return Math.floor((seed - 1) / BLOCK_SEEDS);
}

export class Block {
  private readonly firstSeed: number;
  /** The seeds that the search may plan. */
  private readonly seeds: readonly number[];
  private readonly hasDatabase: boolean;
  private readonly maxFaults: number;
  /** The result of `derive`, once a seed has needed it. */
  private plans: BlockPlans | undefined;

  constructor(
    private readonly scenario: Scenario,
    private readonly params: Plain | undefined,
    private readonly index: number,
  ) {
    this.firstSeed = index * BLOCK_SEEDS + 1;
    const setup = this.setupOf(this.firstSeed);
    this.hasDatabase = setup.nodes.some((node) => databaseOf(scenario, node));
    const { losesConnections, maxFaults } = searchOptionsOf(scenario, setup);
    this.maxFaults = maxFaults;
    const withFailures = this.hasDatabase ? RANDOM_PLACES.failures : RANDOM_PLACES.failuresWithoutDatabase;
    const unscripted = losesConnections ? withFailures : RANDOM_PLACES.delays;
    const random = isScripted(scenario) ? RANDOM_PLACES.scripted : unscripted;
    const all = Array.from({ length: BLOCK_SEEDS }, (_, place) => this.firstSeed + place);
    this.seeds = all.filter((_, place) => !random.includes(place % 5));
  }

  /**
   * Returns the plan of one seed, unless the seed stays random.
   * @param load Gets the result of `derive`, from any thread. It is called at most once.
   */
  search(seed: number, load: () => BlockPlans): SearchedSeed {
    if (!this.seeds.includes(seed)) return {};
    this.plans ??= load();
    const { trials, facts } = this.plans;
    const { plan, name } = trials[this.seeds.indexOf(seed)] ?? {};
    if (!facts.hasDatabase && facts.trials.length === 0) return {};
    return plan === undefined ? { facts } : { plan, facts: { ...facts, trial: name } };
  }

  /**
   * Observes a workload, and derives the plans of the block. If each seed draws another workload, it observes up to three,
   * until it has enough trials.
   */
  derive(observe: Observe): BlockPlans {
    const { firstSeed, seeds } = this;
    const trials: SeededTrial[] = [];
    const extras: SeededTrial[] = [];
    const requests: string[] = [];
    const unreadSchemas: string[] = [];
    let hasStatements = false;
    for (let seed = firstSeed; seed < firstSeed + WORKLOADS_MAX; seed++) {
      const observed = this.observeWorkload(seed, observe);
      const { workload, isRandom } = observed;
      unreadSchemas.push(...workload.timelines.flatMap(({ log }) => log.unreadSchemas ?? []));
      requests.push(...workload.concurrentRequests);
      hasStatements ||= workload.timelines.some(({ statements }) => statements.length > 0);
      for (const trial of named(observed.trials, seed, isRandom)) trials.push(trial);
      for (const trial of named(observed.extras, seed, isRandom)) extras.push(trial);
      // Stop once the trials of the first two tiers fill more than half of the seeds.
      const hasEnough = trials.filter(({ rank }) => rank < TIER.third).length > seeds.length / 2;
      if (!isRandom || hasEnough) break;
    }

    // Give the trials that the scenario allows to the seeds. The coverage report lists the others as impossible.
    const namesOf = (list: readonly SeededTrial[]): string[] => list.flatMap(({ name }) => name ?? []);
    const all = [...trials, ...extras];
    const ranked = (list: readonly SeededTrial[]): SeededTrial[] => list.filter(this.isPossible).sort(byRank);
    const assigned = assignSeeds(ranked(trials), ranked(extras), seeds.length, this.index);
    return {
      // A trial must repeat the observed run, whichever seed runs it. So its plan has a `seedOffset`: if seed 7 runs a
      // trial that was observed on seed 1, the offset is -6.
      trials: assigned.map((trial, place) =>
        trial?.faults
          ? { plan: planOf(trial.faults, trial.routing, trial.seed - itemAt(seeds, place)), name: trial.name }
          : {},
      ),
      facts: {
        unreadSchemas,
        hasDatabase: this.hasDatabase,
        hasStatements,
        requests,
        trials: lastNames(namesOf(all)),
        impossible: namesOf(all.filter((one) => !this.isPossible(one))),
      },
    };
  }

  private readonly isPossible = ({ faults, atUs }: Trial): boolean => {
    const { scenario } = this;
    const isInFaultPhase = omitsDuration(scenario, 'faultMs') || atUs < scenario.faultMs * 1000;
    return faults !== undefined && faults.length <= this.maxFaults && isInFaultPhase;
  };

  /** Runs a seed's requests one at a time, in several orders. Also finds out whether other seeds send other requests. */
  private observeWorkload(seed: number, observe: Observe): ObservedWorkload {
    const setup = this.setupOf(seed);
    const options = searchOptionsOf(this.scenario, setup);
    const { holdsFiles } = options;
    const textOf = ({ nodes, workload }: Setup): string => JSON.stringify([nodes, workload]);
    const text = textOf(setup);
    let isRandom = this.seeds.some((other) => textOf(this.setupOf(other)) !== text);
    // The workload is also random if a client calls `Math.random`.
    const machineRandom = watchMathRandom(options.clients, () => (isRandom = true));
    const hasReplicas = setup.nodes.some(({ hostName }) => hostName !== undefined);
    const runWith: RunWith = (routing, ...faults) => {
      const activities: PlacedActivity[] = [];
      const hooks = { machineRandom, onActivity: (activity: PlacedActivity) => void activities.push(activity) };
      const { accessLog: log = NO_ACCESSES, verdict } = observe(planOf(faults, routing, seed), hooks);
      return { routing, log, activities: logActivities(activities, setup), hasFailed: verdict === 'failed' };
    };
    const run = (order: number, replicas: 'first' | 'rotate' = 'rotate'): ObservedRun =>
      runWith({ order, ...(holdsFiles && { holdsFiles }), ...(hasReplicas && { replicas }) });
    const runs = [run(0)];
    const { activities } = firstOf(runs);
    const canBeHeld = this.hasDatabase || activities.some(({ sender }) => sender !== undefined);
    const concurrency = canBeHeld ? largestBatchOf(activities, options.clients) : 1;
    for (const order of this.furtherOrders(concurrency)) runs.push(run(order));
    // Requests on one replica share its memory, pool and Redis connection, which hides some races and causes others.
    if (hasReplicas && concurrency > 1) runs.push(run(0, 'first'), run(1, 'first'));
    const workload = new Workload(runs, options);
    return { workload, ...this.trialsFrom(workload, runWith, seed === this.firstSeed), isRandom };
  }

  /** Some trials take further runs to derive. So only the block's first workload gets second holds. */
  private trialsFrom(
    workload: Workload,
    runWith: RunWith,
    isFirst: boolean,
  ): Pick<ObservedWorkload, 'trials' | 'extras'> {
    const timeouts = timeoutTrialsOf(workload, runWith);
    const atCalls = ioTrialsOf(workload.timelines, workload.options);
    const usual = this.hasDatabase ? trialsOf(workload) : atCalls;
    // With a database, most races are between statements, so the holds at I/O calls are extras.
    const others = this.hasDatabase ? atCalls.map((one): Trial => ({ ...one, kind: 'call' })) : [];
    const failed = failedRunsOf(workload);
    const goesDeeper = isFirst && failed.length === 0 && this.maxFaults > 1;
    const bases = goesDeeper ? [...usual, ...others].filter(this.isPossible) : [];
    const deep = secondHoldsOf(bases, runWith).filter(this.isPossible);
    const trials = [...timeouts, ...failed, ...usual];
    // An extra may get no seed, but a failure that has been seen must get one.
    if (deep[0]?.rank === FAILED_RUN_RANK) return { trials: [...trials, ...deep], extras: others };
    return { trials, extras: [...others, ...deep] };
  }

  /**
   * The orders to observe after order 0, if up to this many requests wait together. More than three have too many orders,
   * so the blocks share them: each takes order 1, and then block 0 takes 2 to 5, block 1 takes 6 to 9, and so on.
   */
  private furtherOrders(concurrency: number): readonly number[] {
    if (concurrency === 1) return [];
    if (concurrency === 2) return [1];
    const share = concurrency === 3 ? 0 : Math.abs(this.index) % concurrency;
    return [1, ...SHARED_ORDERS.map((order) => order + share * SHARED_ORDERS.length)];
  }

  private setupOf(seed: number): Setup {
    return drawSetup(this.scenario, seed, this.params);
  }
}

/** A hook that reports each call of `Math.random` on these nodes, and leaves the values as they are. */
function watchMathRandom(nodes: ReadonlySet<string>, onCall: () => void): NonNullable<RunHooks['machineRandom']> {
  return (name, own) => {
    if (!nodes.values().some((id) => name === `${id}/machine/Math.random`)) return own;
    const uint32 = (): number => {
      onCall();
      return own.uint32();
    };
    return Object.assign(Object.create(own) as typeof own, { uint32 });
  };
}

function planOf(faults: FaultPlan['faults'], routing: Routing, seedOffset: number): FaultPlan {
  return { faults, processes: { ...routing, seedOffset } };
}

/** Gives each trial the name under which the coverage counts it. If workloads differ, the name includes the seed. */
function named(trials: readonly Trial[], seed: number, isRandom: boolean): readonly SeededTrial[] {
  const counts = new Map<string, number>();
  return trials.map((trial) => {
    if (trial.isSpare === true || trial.isUncounted === true) return { ...trial, seed, name: undefined };
    const number = (counts.get(trial.description) ?? 0) + 1;
    counts.set(trial.description, number);
    return { ...trial, seed, name: trialName(trial, isRandom ? seed : 0, number) };
  });
}
