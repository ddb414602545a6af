import type { ComparedCoordinator } from '../../../props/trials/cluster/coordinators.js';
import {
  simulateSeed,
  UnfinishedRun,
  type Simulate,
  type SimulatedRun,
} from '../../../props/trials/compare/simulated-run.js';
import { totalsOf } from '../../../props/trials/compare/totals.js';
import { madeByThis } from '../../../sim/artifact/made-by.js';
import type { HuntPool } from '../../../sim/hunt/pool.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import type { RunResult } from '../../../sim/run.js';
import { writeFailure } from '../../../sim/saved-run/failure-artifact.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { slowestOf } from '../../../web/report/compare/summary.js';
import type { CoordinatorFigures, SituationName } from '../../../web/report/comparison.js';

const LIMITS = Object.freeze({ timeoutMs: 120_000 });

/** One coordinator in a comparison: it simulates seeds on the pool's threads, and collects their runs. */
export class Contestant {
  /** The seeds that gave no result, each with the reason. */
  readonly unfinished = new Map<number, string>();
  /** The seeds that gave another fingerprint when they were repeated. */
  readonly nondeterministic = new Set<number>();
  readonly #runs: SimulatedRun[] = [];

  /** @param params The scenario's parameters, which hold the user's tasks. */
  constructor(
    readonly coordinator: ComparedCoordinator,
    private readonly opened: OpenedScenario,
    private readonly params: Plain,
    private readonly pool: HuntPool,
  ) {}

  get scenario(): OpenedScenario {
    return { ...this.opened, reference: { ...this.opened.reference, params: this.params } };
  }

  /** In the order of the seeds, however many threads ran them. */
  get runs(): readonly SimulatedRun[] {
    return this.#runs.toSorted((a, b) => a.sample.seed - b.sample.seed);
  }

  /** The run with the longest outage, which the report also draws. */
  get worst(): SimulatedRun | undefined {
    const { runs } = this;
    const slowest = slowestOf(runs.map(({ sample }) => sample));
    return runs.find(({ sample }) => sample === slowest);
  }

  get failedSeeds(): readonly number[] {
    const failed = this.#runs.flatMap(({ failure }) => failure?.seed ?? []);
    return [...new Set([...failed, ...this.unfinished.keys(), ...this.nondeterministic])].sort((a, b) => a - b);
  }

  get figures(): CoordinatorFigures {
    return totalsOf(this.coordinator, this.opened.name, this.runs, this.failedSeeds);
  }

  /** Rejects with `UnfinishedRun` if the run hangs, ends its thread or is interrupted. */
  readonly simulate: Simulate = async (spec) => {
    const result = await this.pool.rerun({
      // Without the parameters, this is the reference that the pool has preloaded.
      scenario: this.opened.reference,
      spec: { ...spec, params: this.params },
      placement: { kind: 'inline' },
      isGuarded: true,
      limits: LIMITS,
      settings: {},
    });
    if ('reason' in result) throw new UnfinishedRun(result.reason);
    return result;
  };

  /** Returns the simulated time. A seed that is interrupted leaves nothing behind. */
  async runSeed(seed: number, situations: readonly SituationName[], signal: AbortSignal): Promise<number> {
    try {
      const runs = await Array.fromAsync(simulateSeed(this.simulate, seed, situations));
      this.#runs.push(...runs);
      return runs.reduce((sum, { simulatedMs }) => sum + simulatedMs, 0);
    } catch (error) {
      if (!(error instanceof UnfinishedRun)) throw error;
      if (!signal.aborted) this.unfinished.set(seed, error.message);
      return 0;
    }
  }

  /** Writes a run's artifact, and returns its path. */
  save(folder: string, result: RunResult): string {
    return writeFailure(folder, this.scenario, { placement: 'inline' }, madeByThis(), result, result);
  }
}
