import type { Peer } from './peer.js';
import type { Starts } from './starts.js';

const HOUR_MS = 3_600_000;
/** So long a peer may take to accept the delayed tasks. */
const SUBMISSIONS_MS = 120_000;
const WARM_UP_MS = 1_000;
/** A task that has not begun after so long is lost. */
const PATIENCE_MS = 60_000;
/** A peer that has not begun what came in the last seconds does not keep up. */
const BEHIND_SECONDS = 2;

/** The one program that submits tasks to a peer, and hears when they begin. */
export class Client {
  #tasks = 0;

  constructor(
    private readonly peer: Peer,
    private readonly starts: Starts,
    readonly tell: (what: string) => void,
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
