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
import { slowSinksOf } from '../../faults/aiming/process-plan.js';
import { NO_ACCESSES } from '../access/access.js';
import { logActivities, settleMsOf } from '../ordering/messages.js';
import { paletteOf } from '../../faults/palette.js';
import type { FaultPlan } from '../../faults/plan.js';
import type { Scenario } from '../../scenario.js';
import type { Setup } from '../../setup.js';
import { lastNames, trialName, type SearchFacts } from '../../usage/coverage.js';
import { databaseOf } from '../../process-nodes.js';
import type { Observe, SearchedSeed } from '../../world/inputs/searched-run.js';
import type { RunHooks } from '../../world/run-hooks.js';
import { firstOf, groupBy, itemAt } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import { TIER } from './candidate.js';
import { requestsOf, type ObservedRun, type Routing } from './timeline.js';
import { timeoutTrialsOf } from './timeouts.js';
import { trialsOf, type Trial } from './trials.js';
import { Workload, type SearchOptions } from './workload.js';

/** Seeds 1 to 40 are block 0. The best trials have the same places in every block, so any 40 consecutive seeds run them. */
const BLOCK_SEEDS = 40;
/**
 * An order is a number that selects a permutation (see `RequestQueue.admit`). Orders 0 to 5 are all permutations of three
 * requests.
 */
const SHARED_ORDERS = [2, 3, 4, 5] as const;
const WORKLOADS_MAX = 3;
/**
 * How long a hold may wait for a key to expire, if the scenario injects only delays or also failures. A longer wait would make
 * the clients of correct programs time out. A scenario with failures can pause a node for 40 s anyway.
 */
const EXPIRY_MAX_MS = Object.freeze({ delays: 5_000, failures: 40_000 });
/**
 * Which of every five seeds stay random: `[0, 2]` means the first and the third. More stay random if the scenario has
 * failures or scripted faults, because the search injects only one failure at a time, and no scripted ones.
 */
const RANDOM_PLACES = Object.freeze({ delays: [0], failures: [0, 2], scripted: [0, 1, 2, 4] });
/** At most this share of the planned seeds runs the same trials in every block. */
const FIXED_SHARE_MAX = 0.75;

interface SeededTrial extends Trial {
  /** The seed on which its run was observed. Another seed of the block may run it. */
  readonly seed: number;
  /** The name under which the coverage counts the trial. A spare trial, which has no known conflict, has none. */
  readonly name: string | undefined;
}

interface ObservedWorkload {
  readonly workload: Workload;
  /** The trials with a late reply. Deriving them takes further runs. */
  readonly timeouts: readonly Trial[];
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
  /** Without a database, the search tries only late replies, and requests do not take turns. */
  private readonly hasDatabase: boolean;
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
    const { losesConnections } = this.optionsFor(setup);
    const random = RANDOM_PLACES[isScripted(scenario) ? 'scripted' : faultKindOf(losesConnections)];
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
    const { scenario, firstSeed, seeds } = this;
    const trials: SeededTrial[] = [];
    const requests: string[] = [];
    const unreadSchemas: string[] = [];
    let hasStatements = false;
    for (let seed = firstSeed; seed < firstSeed + WORKLOADS_MAX; seed++) {
      const { workload, timeouts, isRandom } = this.observeWorkload(seed, observe);
      unreadSchemas.push(...workload.timelines.flatMap(({ log }) => log.unreadSchemas ?? []));
      requests.push(...workload.concurrentRequests);
      hasStatements ||= workload.timelines.some(({ statements }) => statements.length > 0);
      for (const trial of named([...timeouts, ...trialsOf(workload)], seed, isRandom)) trials.push(trial);
      // Stop once the trials of the first two tiers fill more than half of the seeds.
      const hasEnough = trials.filter(({ rank }) => rank < TIER.third).length > seeds.length / 2;
      if (!isRandom || hasEnough) break;
    }

    // Give the trials that the scenario allows to the seeds. The coverage report lists the others as impossible.
    const { maxFaults } = this.paletteFor(this.setupOf(firstSeed));
    const isInFaultPhase = (atUs: number): boolean =>
      omitsDuration(scenario, 'faultMs') || atUs < scenario.faultMs * 1000;
    const isPossible = ({ faults, atUs }: Trial): boolean =>
      faults !== undefined && faults.length <= maxFaults && isInFaultPhase(atUs);
    const namesOf = (list: readonly SeededTrial[]): string[] => list.flatMap(({ name }) => name ?? []);
    const assigned = this.assign(trials.filter(isPossible).sort((a, b) => a.rank - b.rank));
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
        trials: lastNames(namesOf(trials)),
        impossible: namesOf(trials.filter((one) => !isPossible(one))),
      },
    };
  }

  /**
   * Returns the trial of each seed, best first. Undefined leaves a seed random. If there are too few trials, the other seeds
   * alternate between random and spare. If there are too many, the less promising ones take turns from block to block.
   */
  private assign(trials: readonly SeededTrial[]): readonly (SeededTrial | undefined)[] {
    const seedCount = this.seeds.length;
    // The coverage counts all trials but the spares.
    const counted = trials.filter(({ name }) => name !== undefined);
    // Each block takes the next `size` items, and wraps around. With size 3, block 1 gets the items 3 to 5.
    const shareOfBlock = (list: readonly SeededTrial[], size: number): SeededTrial[] =>
      list.slice(0, size).map((_, n) => itemAt(list, (Math.abs(this.index) * size + n) % list.length));
    if (counted.length <= seedCount) {
      const allSpares = trials.filter(({ isSpare }) => isSpare);
      const spares = shareOfBlock(allSpares, Math.floor((seedCount - counted.length) / 2));
      return [...counted, ...spares.flatMap((spare) => [undefined, spare])];
    }
    // The promising trials are those whose rank is still within the third tier.
    const promising = counted.filter(({ rank }) => rank < TIER.third + 1);
    const fixedCount = Math.min(FIXED_SHARE_MAX * seedCount, promising.length);
    return [...counted.slice(0, fixedCount), ...shareOfBlock(counted.slice(fixedCount), seedCount - fixedCount)];
  }

  /** Runs a seed's requests one at a time, in several orders. Also finds out whether other seeds send other requests. */
  private observeWorkload(seed: number, observe: Observe): ObservedWorkload {
    const setup = this.setupOf(seed);
    const options = this.optionsFor(setup);
    const textOf = ({ nodes, workload }: Setup): string => JSON.stringify([nodes, workload]);
    const text = textOf(setup);
    let isRandom = this.seeds.some((other) => textOf(this.setupOf(other)) !== text);
    // The workload is also random if a client calls `Math.random`.
    const machineRandom = watchMathRandom(options.clients, () => (isRandom = true));
    const hasReplicas = setup.nodes.some(({ hostName }) => hostName !== undefined);
    const runWith = (routing: Routing, ...faults: FaultPlan['faults']): ObservedRun => {
      const activities: PlacedActivity[] = [];
      const hooks = { machineRandom, onActivity: (activity: PlacedActivity) => void activities.push(activity) };
      const { accessLog: log = NO_ACCESSES, verdict } = observe(planOf(faults, routing, seed), hooks);
      return { routing, log, activities: logActivities(activities, setup), hasFailed: verdict === 'failed' };
    };
    const run = (order: number, replicas: 'first' | 'rotate' = 'rotate'): ObservedRun =>
      runWith({ order, ...(hasReplicas && { replicas }) });
    const runs = [this.hasDatabase ? run(0) : runWith({})];
    // A batch is the requests that waited for their turn together. The `order` of a run picks a permutation of each.
    const batches = groupBy(requestsOf(firstOf(runs).activities, options.clients), ({ batch }) => batch);
    const concurrency = this.hasDatabase
      ? [...batches.values()].reduce((most, { length }) => Math.max(most, length), 1)
      : 1;
    for (const order of this.furtherOrders(concurrency)) runs.push(run(order));
    // Requests on one replica share its memory, pool and Redis connection, which hides some races and causes others.
    if (hasReplicas && concurrency > 1) runs.push(run(0, 'first'), run(1, 'first'));
    const workload = new Workload(runs, options);
    const timeouts = timeoutTrialsOf(workload, (routing, fault) => runWith(routing, fault).activities);
    return { workload, timeouts, isRandom };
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

  private paletteFor(setup: Setup): NonNullable<ReturnType<typeof paletteOf>> {
    return required(paletteOf(this.scenario, setup), 'the palette of a searched scenario');
  }

  private optionsFor(setup: Setup): SearchOptions {
    const { scenario } = this;
    const { nodes } = setup;
    const { entries, maxDown } = this.paletteFor(setup);
    const losesConnections = entries.some(({ name }) => name === 'reset');
    const hasCrashes = maxDown > 0 && entries.some(({ name }) => name === 'crash');
    // With scripted faults, `faultMs` covers the whole workload, so it is no limit for the length of one delay.
    const holdMaxMs = isScripted(scenario) ? Math.min(scenario.faultMs, EXPIRY_MAX_MS.delays) : scenario.faultMs;
    const usualExpiryMs = EXPIRY_MAX_MS[faultKindOf(losesConnections)];
    return {
      clients: new Set(nodes.filter(({ role }) => role === 'client').map(({ id }) => id)),
      pipelined: new Set(nodes.filter((node) => databaseOf(scenario, node) === 'redis').map(({ id }) => id)),
      settleMs: settleMsOf(scenario, setup),
      holdMaxMs,
      expiryMaxMs: omitsDuration(scenario, 'faultMs') ? Math.max(holdMaxMs, usualExpiryMs) : holdMaxMs,
      losesConnections,
      crashable: new Set(nodes.filter(({ role }) => hasCrashes && role === 'server').map(({ id }) => id)),
      sinks: new Set(slowSinksOf(scenario, setup).map(({ id }) => id)),
      callers: new Set(nodes.filter(({ role }) => role === 'server' || role === 'store').map(({ id }) => id)),
    };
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

function faultKindOf(losesConnections: boolean): 'failures' | 'delays' {
  return losesConnections ? 'failures' : 'delays';
}

function isScripted({ faults }: Scenario): boolean {
  return faults !== 'none' && faults.scripted !== undefined;
}

function planOf(faults: FaultPlan['faults'], routing: Routing, seedOffset: number): FaultPlan {
  return { faults, processes: { ...routing, seedOffset } };
}

/** Gives each trial the name under which the coverage counts it. If workloads differ, the name includes the seed. */
function named(trials: readonly Trial[], seed: number, isRandom: boolean): readonly SeededTrial[] {
  const counts = new Map<string, number>();
  return trials.map((trial) => {
    if (trial.isSpare === true) return { ...trial, seed, name: undefined };
    const number = (counts.get(trial.description) ?? 0) + 1;
    counts.set(trial.description, number);
    return { ...trial, seed, name: trialName(trial, isRandom ? seed : 0, number) };
  });
}
