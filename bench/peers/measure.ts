import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Place, type Peer, type PeerKind } from './peer.js';
import { Starts } from './starts.js';

export interface Plan {
  /** So long each peer works before anything is measured. */
  readonly warmUpSeconds: number;
  /** How long each figure is measured. */
  readonly seconds: number;
  readonly inFlight: readonly number[];
  /** Delayed tasks that wait meanwhile, upwards. */
  readonly pending: readonly number[];
  readonly steadyPerSecond: number;
}

/** What a figure is called, and its value: tasks per second, or milliseconds. */
export type Figures = Readonly<Record<string, number>>;

const HOUR_MS = 3_600_000;
/** So long a peer may take to accept the delayed tasks. */
const SUBMISSIONS_MS = 120_000;
const WARM_UP_MS = 1_000;
/** A task that has not begun after so long is lost. */
const PATIENCE_MS = 60_000;
/** A peer that has not begun what came in the last seconds does not keep up. */
const BEHIND_SECONDS = 2;

/**
 * Starts a peer in a folder of its own, measures all of the plan, and ends it, also where this process is told to end.
 */
export async function measurePeer(kind: PeerKind, plan: Plan, tell: (what: string) => void): Promise<Figures> {
  const directory = mkdtempSync(join(tmpdir(), 'orrery-peer-'));
  const clientSocket = join(directory, 'client.sock');
  const starts = await Starts.listen(clientSocket);
  const place = new Place(directory, clientSocket);
  const interruption = new Interruption();
  let peer: Peer | undefined;
  try {
    peer = await interruption.race(kind.start(place));
    const tellOfIt = (what: string): void => tell(`${kind.name}: ${what}`);
    return await interruption.race(measureAll(new Client(peer, starts, tellOfIt), place, plan, tellOfIt));
  } finally {
    interruption.close();
    await peer?.close();
    await place.stop();
    starts.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** Turns the signals that would end this process into an error, so that it can end first what it has started. */
class Interruption {
  #reject: (error: Error) => void = () => undefined;
  readonly #interrupted = new Promise<never>((_, reject) => (this.#reject = reject));
  readonly #onSignal = (signal: string): void => this.#reject(new Error(`ended by ${signal}`));

  constructor() {
    for (const signal of SIGNALS) process.on(signal, this.#onSignal);
  }

  race<T>(work: Promise<T>): Promise<T> {
    return Promise.race([work, this.#interrupted]);
  }

  close(): void {
    for (const signal of SIGNALS) process.off(signal, this.#onSignal);
  }
}

async function measureAll(client: Client, place: Place, plan: Plan, tell: (what: string) => void): Promise<Figures> {
  const figures: Record<string, number> = {};
  const note = (name: string, value: number): void => {
    figures[name] = value;
    tell(`${name}: ${Number.isNaN(value) ? 'behind' : value.toFixed(1)}`);
  };
  if (plan.warmUpSeconds > 0) await client.tasksPerSecond(Math.min(...plan.inFlight), plan.warmUpSeconds);
  const latencies = await client.latenciesMs(plan.steadyPerSecond, 3 * plan.seconds);
  // The first third warms up.
  const steady = latencies.slice(latencies.length / 3);
  note(`ms to start, half of them, ${plan.steadyPerSecond}/s`, percentile(steady, 50));
  note(`ms to start, 99 %, ${plan.steadyPerSecond}/s`, percentile(steady, 99));
  let waiting = 0;
  for (const pending of [0, ...plan.pending]) {
    const areThere = await client.submitDelayed(pending - waiting);
    waiting = pending;
    for (const inFlight of plan.inFlight) {
      const load = `${inFlight} in flight${pending === 0 ? '' : `, ${pending} delayed`}`;
      const before = { tasks: client.submitted, processorMs: place.processorMs };
      note(`tasks/s, ${load}`, areThere ? await client.tasksPerSecond(inFlight, plan.seconds) : NaN);
      const processorMs = place.processorMs - before.processorMs;
      if (processorMs > 0)
        note(`µs of processor a task, ${load}`, (1000 * processorMs) / (client.submitted - before.tasks));
    }
  }
  return figures;
}

class Client {
  #tasks = 0;

  constructor(
    private readonly peer: Peer,
    private readonly starts: Starts,
    private readonly tell: (what: string) => void,
  ) {}

  get submitted(): number {
    return this.#tasks;
  }

  /** Keeps so many tasks between submission and start, and counts those that have begun. */
  async tasksPerSecond(inFlight: number, seconds: number): Promise<number> {
    const fromMs = performance.now() + WARM_UP_MS;
    const untilMs = fromMs + 1000 * seconds;
    let begun = 0;
    const submitOn = async (): Promise<void> => {
      while (performance.now() < untilMs) {
        const atMs = await this.#run();
        if (atMs >= fromMs && atMs < untilMs) begun++;
      }
    };
    await Promise.all(Array.from({ length: inFlight }, submitOn));
    return begun / seconds;
  }

  /**
   * From submission to start, for tasks that come at a steady pace, however long the others take. Empty where the peer
   * does not keep up: the latency would only tell how long that was watched.
   */
  async latenciesMs(perSecond: number, seconds: number): Promise<readonly number[]> {
    const startMs = performance.now();
    const count = Math.round(perSecond * seconds);
    const runs: Promise<number>[] = [];
    let ended = 0;
    const isBehind = (): boolean => runs.length - ended > BEHIND_SECONDS * perSecond;
    while (runs.length < count && !isBehind()) {
      const due = Math.min(((performance.now() - startMs) * perSecond) / 1000, count);
      while (runs.length < Math.floor(due)) {
        const submittedMs = performance.now();
        const run = this.#run().then((atMs) => atMs - submittedMs);
        // All are awaited below; until then a failure must not end this process, which has others to end first.
        run.then(() => ended++).catch(() => undefined);
        runs.push(run);
      }
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    const hasKeptUp = !isBehind();
    const latencies = await Promise.all(runs);
    return hasKeptUp ? latencies : [];
  }

  /** False where the peer has not taken them in time. */
  async submitDelayed(count: number): Promise<boolean> {
    const untilMs = performance.now() + SUBMISSIONS_MS;
    let left = count;
    const submitOn = async (): Promise<void> => {
      while (left > 0 && performance.now() < untilMs) {
        left--;
        await this.peer.submit(++this.#tasks, HOUR_MS);
      }
    };
    await Promise.all(Array.from({ length: 100 }, submitOn));
    return left === 0;
  }

  /**
   * Answers when the task began, once it is acknowledged as well; for one that is lost, never as far as any figure is
   * concerned.
   */
  async #run(): Promise<number> {
    const number = ++this.#tasks;
    const begun = this.starts.of(number);
    let timer: NodeJS.Timeout | undefined;
    const lost = new Promise<readonly [number]>((resolve) => {
      timer = setTimeout(() => {
        this.tell(`task ${number} has not begun within ${PATIENCE_MS} ms`);
        resolve([Infinity]);
      }, PATIENCE_MS);
    });
    try {
      const [atMs] = await Promise.race([Promise.all([begun, this.peer.submit(number, 0)]), lost]);
      return atMs;
    } finally {
      clearTimeout(timer);
    }
  }
}

function percentile(values: readonly number[], percent: number): number {
  const sorted = [...values].sort((left, right) => left - right);
  return sorted[Math.min(sorted.length - 1, Math.floor((sorted.length * percent) / 100))] ?? NaN;
}
