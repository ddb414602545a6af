import { randomStream } from '../../../runtime/random.js';
import type { Random } from '../../../runtime/ports.js';
import { hashText } from '../../fate.js';
import type { ArrivalStrategy } from '../../network/latency.js';
import { arrivalStrategyOf } from '../../network/arrival-strategies.js';
import { arrivalsOf } from '../../network/scenario-latency.js';
import type { RunSpec, Scenario } from '../../scenario.js';
import type { Setup } from '../../setup.js';
import { randomSeedOf } from '../../world/inputs/prepared-run.js';
import { NameTable } from '../../world/name-table.js';
import type { RunHooks } from '../../world/run-hooks.js';
import { watchedPrograms, type AnyContext, type TurnWatcher } from '../capture/watched-programs.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';

/**
 * Uses the original seed up to a point in time. After that, another seed decides the latencies, the random numbers of
 * actors and processes, the order of ready actors, and the random decisions of faults, disks and simulated work. The
 * planned faults and the workload stay the same.
 */
export class OtherFuture implements TurnWatcher {
  private nowUs = 0;
  private readonly streams = new Map<string, Random>();

  /** @param untilUs The run is unchanged up to and including this time. */
  constructor(
    private readonly scenario: Scenario,
    private readonly spec: RunSpec & { readonly setup: Setup },
    private readonly untilUs: number,
    private readonly otherSeed: number,
  ) {}

  hooks(): Pick<RunHooks, 'effects' | 'programsOf' | 'onSend' | 'arrivals' | 'machineRandom' | 'saltAt'> {
    const { scenario, spec } = this;
    const programs = watchedPrograms(scenario.programs, this);
    const own = this.latenciesOf(randomSeedOf(spec));
    const other = this.latenciesOf(this.otherSeed);
    const arrivals = spec.arrivals === undefined ? own : arrivalStrategyOf(spec.arrivals, own);
    const salt = hashText(`seed ${this.otherSeed}`);
    return {
      saltAt: (atUs) => (atUs > this.untilUs ? salt : 0),
      programsOf: () => programs,
      machineRandom: (name, own) => this.switching(name, own),
      effects: ({ kind, atUs }) => {
        if (kind === 'turn') this.nowUs = atUs;
      },
      onSend: ({ sentAtUs }) => {
        this.nowUs = sentAtUs;
      },
      arrivals: {
        latencyUs: (from, to, type, occurrence) => {
          const sameUs = arrivals.latencyUs(from, to, type, occurrence);
          return this.isOther ? other.latencyUs(from, to, type, occurrence) : sameUs;
        },
        healWithin: (core) => arrivals.healWithin?.(core),
      },
    };
  }

  methods(context: AnyContext): Partial<AnyContext> {
    return {
      random: (purpose) => this.switching(`${context.self}/${context.incarnation}/${purpose}`, context.random(purpose)),
    };
  }

  startTurn(): void {}
  end(): void {}

  private get isOther(): boolean {
    return this.nowUs > this.untilUs;
  }

  private latenciesOf(seed: number): ArrivalStrategy {
    const { scenario, spec } = this;
    const { nodeHashes } = new NameTable(spec.setup.nodes.map(({ id }) => id));
    return arrivalsOf(scenario, spec.setup, hashText(`seed ${seed}`), nodeHashes);
  }

  private switching(name: string, own: Random): Random {
    const chosen = (): Random => (this.isOther ? this.otherStream(name) : own);
    return { uint32: () => chosen().uint32(), between: (low, high) => chosen().between(low, high) };
  }

  private otherStream(name: string): Random {
    return getOrInsert(this.streams, name, () => randomStream(`${this.otherSeed}/${name}`));
  }
}
