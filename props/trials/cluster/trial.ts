import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster } from './cluster.js';
import { Ledger } from './ledger.js';
import type { Namespaces } from './namespaces.js';
import { OpenLoop, type Offer } from './open-loop.js';
import { TrialFailure } from './waiting.js';

const DELIVER_EVERY_MS = 100;

export interface Verdict {
  /** The failure messages. Empty if the test passed. */
  readonly failures: readonly string[];
  /** If the test failed, the folder that contains its configurations, logs and data. */
  readonly folder?: string;
}

/** One test on real processes. It owns the processes' folder, the load generators and the list of failures. */
export class Trial {
  readonly folder = mkdtempSync(join(tmpdir(), 'orrery-trial-'));
  readonly ledger = new Ledger();
  /** Aborted at the first failure, and when the user interrupts. */
  readonly signal: AbortSignal;
  readonly #failed = new AbortController();
  readonly #failures: string[] = [];
  readonly #clusters: Cluster[] = [];
  readonly #loops: OpenLoop[] = [];

  private constructor(interrupted: AbortSignal) {
    this.signal = AbortSignal.any([interrupted, this.#failed.signal]);
  }

  /**
   * Runs an experiment and always kills the experiment's processes afterwards. `result` is absent if the experiment was
   * aborted.
   */
  static async run<T>(
    interrupted: AbortSignal,
    experiment: (trial: Trial) => Promise<T>,
  ): Promise<Verdict & { readonly result?: T }> {
    const trial = new Trial(interrupted);
    const deliveries = setInterval(() => trial.#deliver(), DELIVER_EVERY_MS);
    const killAll = (): void => void trial.#close();
    process.once('exit', killAll);
    try {
      return { result: await experiment(trial), ...trial.#verdict() };
    } catch (error) {
      if (!(error instanceof TrialFailure)) throw error;
      trial.fail(error.message);
      return trial.#verdict();
    } finally {
      clearInterval(deliveries);
      process.off('exit', killAll);
      await trial.#close();
      if (trial.#failures.length === 0) rmSync(trial.folder, { recursive: true, force: true });
    }
  }

  newCluster(network?: Namespaces): Cluster {
    const cluster = new Cluster(this.folder, this.ledger, (reason) => this.fail(reason), network);
    this.#clusters.push(cluster);
    return cluster;
  }

  startLoad(offer: Offer): OpenLoop {
    const loop = new OpenLoop(this.ledger, offer);
    this.#loops.push(loop);
    return loop;
  }

  /** Stops the load and waits for the tasks already sent. The test fails if any of them never completes. */
  async settle(): Promise<void> {
    for (const loop of this.#loops) for (const reason of await loop.settle()) this.fail(reason);
    this.#deliver();
  }

  fail(reason: string): void {
    if (!this.#failures.includes(reason)) this.#failures.push(reason);
    this.#failed.abort();
  }

  #deliver(): void {
    for (const { observations } of this.#clusters) {
      try {
        observations.deliver();
      } catch (error) {
        this.fail(`cannot read the journals: ${(error as Error).message}`);
        observations.close();
      }
    }
  }

  #verdict(): Verdict {
    return { failures: this.#failures, ...(this.#failures.length > 0 && { folder: this.folder }) };
  }

  async #close(): Promise<void> {
    for (const loop of this.#loops) loop.close();
    await Promise.all(this.#clusters.map((cluster) => cluster.close()));
  }
}
