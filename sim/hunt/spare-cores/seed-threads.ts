import { rmSync } from 'node:fs';
import { MessageChannel, receiveMessageOnPort, threadId, Worker, type MessagePort } from 'node:worker_threads';
import { bundleTypeScript } from '../../loading/bundle.js';
import { testExportName } from '../../loading/test-file.js';
import type { GuardedResult } from '../../placement/placed-run.js';
import type { TestPlace } from '../../process/inline-client/servers-scenario.js';
import type { Scenario, ScenarioReference } from '../../scenario.js';
import { abandonSearchMemory, reserveSearchMemory, SEARCH_MEMORY_BYTES } from '../../world/inputs/searched-run.js';
import { watchIdleCores } from './idle-cores.js';
import { describeScenario, hasPassed, SeedClaims, type SeedWorkerData } from './shared-seeds.js';

const CHECK_INTERVAL_MS = 1_000;
/** A new thread loads the simulator and the application, which takes a few seconds. */
const WORTHWHILE_MS = 8_000;
const STOP_TIMEOUT_MS = 30_000;
const THREADS_MAX = 8;

interface SharedTest extends Pick<SeedWorkerData, 'hasOwnProperties' | 'range' | 'plan'> {
  readonly place: TestPlace;
  readonly scenario: Scenario;
}

/**
 * Runs the later seeds of a long `simulateServers` test on idle cores. The test's thread runs every seed for which it
 * has no pass, so a thread that fails, hangs or cannot load the test changes no result. It also makes the search's
 * observed runs, because it could not notice the death of another thread while it waited for them.
 */
export class SeedThreads {
  private readonly claims: SeedClaims;
  private readonly workers: { worker: Worker; port: MessagePort; exited: Promise<unknown> }[] = [];
  private readonly outcomes = new Map<number, GuardedResult>();
  private readonly idleCores = watchIdleCores();
  readonly searchMemory = new SharedArrayBuffer(SEARCH_MEMORY_BYTES);
  private lastCheck: { readonly atMs: number; readonly seed: number } | undefined;
  private reference: ScenarioReference | undefined;
  private canGrow = true;
  /** The number of threads that run seeds, including the test's own. */
  count = 1;

  constructor(private readonly test: SharedTest) {
    this.claims = new SeedClaims(test.range);
    reserveSearchMemory(this.searchMemory, threadId);
  }

  /** Returns the outcome of a seed. Call it for each seed in order. */
  async outcomeOf(seed: number, runHere: (seed: number) => Promise<GuardedResult>): Promise<GuardedResult> {
    await this.growIfWorthwhile(seed);
    for (this.receive(); !this.outcomes.has(seed); this.receive()) {
      const next = this.claims.next() ?? seed;
      if (next === seed) return runHere(seed);
      // If a later seed throws, it runs again in its turn, unless an earlier one has failed by then.
      const outcome = await runHere(next).catch(() => undefined);
      if (outcome !== undefined) this.outcomes.set(next, outcome);
      if (outcome === undefined || !hasPassed(outcome)) this.claims.close();
    }
    const outcome = this.outcomes.get(seed)!;
    this.outcomes.delete(seed);
    return outcome;
  }

  /** Starts one more thread, and returns it unless the test file cannot be bundled. */
  async add(): Promise<Worker | undefined> {
    const { place, scenario, ...shared } = this.test;
    const name = testExportName({ ...place, scenario: scenario.name });
    try {
      this.reference ??= { module: (await bundleTypeScript(place.file, name)).url, export: name, params: {} };
    } catch {
      this.canGrow = false;
      return undefined;
    }
    const { port1, port2: port } = new MessageChannel();
    const { reference, claims, searchMemory } = this;
    const description = describeScenario(scenario);
    const worker = new Worker(new URL('./seed-worker.js', import.meta.url), {
      workerData: {
        ...shared,
        reference,
        description,
        claims: claims.memory,
        searchMemory,
        port,
      } satisfies SeedWorkerData,
      transferList: [port],
    });
    worker.on('error', () => claims.close());
    worker.on('exit', () => {
      this.canGrow = false;
      this.count--;
    });
    this.count++;
    this.workers.push({ worker, port: port1, exited: new Promise((resolve) => worker.once('exit', resolve)) });
    return worker;
  }

  async close(): Promise<void> {
    this.claims.close();
    abandonSearchMemory(this.searchMemory);
    // Node aborts the process if a thread is terminated while it requires an ES module, so each may finish its seed.
    const timer = setTimeout(() => this.workers.forEach(({ worker }) => void worker.terminate()), STOP_TIMEOUT_MS);
    await Promise.all(this.workers.map(({ exited }) => exited));
    clearTimeout(timer);
    if (this.reference !== undefined) rmSync(new URL(this.reference.module), { force: true });
  }

  private receive(): void {
    for (const { port } of this.workers) {
      for (let item = receiveMessageOnPort(port); item !== undefined; item = receiveMessageOnPort(port)) {
        const outcome = item.message as GuardedResult;
        this.outcomes.set(outcome.result.seed, outcome);
      }
    }
  }

  private async growIfWorthwhile(seed: number): Promise<void> {
    const { first, last } = this.test.range;
    // The first seed also compiles the application and creates the database, so it predicts nothing.
    if (seed === first) return;
    const now = { atMs: performance.now(), seed };
    const before = (this.lastCheck ??= now);
    if (now.atMs - before.atMs < CHECK_INTERVAL_MS) return;
    this.lastCheck = now;
    const leftMs = ((now.atMs - before.atMs) / (seed - before.seed)) * (last - seed);
    // Other test files see the same idle cores, so each check takes only half of them.
    const wanted = Math.min(THREADS_MAX, this.count + Math.ceil(this.idleCores(this.count) / 2));
    if (leftMs < WORTHWHILE_MS) return;
    while (this.canGrow && this.count < wanted) await this.add();
  }
}
