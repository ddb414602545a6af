import { pickOne } from '../faults/draws.js';
import type { SlowKind } from '../faults/plan.js';
import type { Device, OperatingSystem } from './process.js';

/** For each kind of work, a node picks one of the percentages of slow operations. A slow operation picks one of the scales. */
const TAILS: Readonly<
  Record<SlowKind, { readonly percents: readonly number[]; readonly scalesUs: readonly number[] }>
> = {
  'thread-pool': { percents: [0, 30, 60, 90], scalesUs: [1_000, 4_000, 15_000, 60_000, 250_000] },
  imports: { percents: [0, 30, 60, 90], scalesUs: [1_000, 4_000, 15_000, 60_000, 250_000] },
  files: { percents: [0, 25, 60, 100], scalesUs: [1_500, 1_500, 3_000, 3_000, 10_000, 60_000] },
  sockets: { percents: [0, 0, 15, 40], scalesUs: [1_000, 4_000, 15_000, 60_000, 150_000] },
  callbacks: { percents: [0, 0, 20, 60], scalesUs: [200, 800, 2_000, 2_000, 5_000, 30_000] },
};
/** Hashing a password is slow on purpose. */
const HEAVY_WORK = /pbkdf2|scrypt|argon2|derive|generateKeyPair|Prime/;
const HEAVY_SCALES_US = [4_000, 30_000, 120_000, 400_000, 1_500_000];
/** Node's `fetch` loses a request if its socket closes while its parser compiles, which no program can guard against. */
const NEVER_SLOW = 'WebAssembly.';
/** After this many operations with one cause, slow ones get rarer, so that they add little to a long loop. */
const FREQUENT_COUNT = 8;
const CAUSES_MAX = 200;
const BETWEEN_TIMERS_MAX_US = 3_000;
/** Each node picks how often, in percent, a socket event and a thread-pool wake-up arrive together. */
const POOL_WAKE_UP_PERCENTS = [0, 0, 0, 50];

/** Gives the durations of a node's work a long tail. The plan says which kinds of work can be slow. */
export class Durations implements Device {
  private readonly percents = new Map<SlowKind, number>();
  private readonly counts = new Map<string, number>();
  private hasSetTimer = false;
  private poolWakeUpPercent: number | undefined;

  constructor(private readonly system: OperatingSystem) {
    for (const kind of system.host.processPlan.slow ?? [])
      this.percents.set(kind, pickOne(system.random(`slow ${kind}`), TAILS[kind].percents));
  }

  /** Returns how much longer than usual an operation takes, which is mostly 0. `cause` names it in explanations. */
  extraUs(kind: SlowKind, cause: string, maxUs = Infinity): number {
    const { system } = this;
    const extraUs = Math.min(maxUs, this.draw(kind, cause));

    if (extraUs > 0) system.narrate({ type: 'process-slow', kind, cause, extraUs });
    return extraUs;
  }

  crash(): void {
    this.hasSetTimer = false;
  }

  afterCallback(cause: string): void {
    this.hasSetTimer = false;
    const extraUs = this.extraUs('callbacks', cause);
    if (extraUs > 0) this.system.block(extraUs);
  }

  /** The clock can tick between two calls of `setTimeout`, and then a longer timer can fire before a shorter one. */
  extraUsBeforeTimer(): number {
    const extraUs = this.hasSetTimer ? this.extraUs('callbacks', 'timers', BETWEEN_TIMERS_MAX_US) : 0;
    this.hasSetTimer = true;
    return extraUs;
  }

  /** Whether the thread pool has woken the event loop together with a socket. */
  wakesForPool(): boolean {
    if (!this.percents.get('callbacks')) return false;
    const random = this.system.random('pool wake-up');
    this.poolWakeUpPercent ??= pickOne(random, POOL_WAKE_UP_PERCENTS);
    return this.poolWakeUpPercent > 0 && random.between(0, 99) < this.poolWakeUpPercent;
  }

  private draw(kind: SlowKind, cause: string): number {
    const percent = this.percents.get(kind) ?? 0;
    if (percent === 0 || (kind === 'thread-pool' && cause.startsWith(NEVER_SLOW))) return 0;
    const { counts } = this;
    const key = counts.size < CAUSES_MAX || counts.has(kind + cause) ? kind + cause : kind;
    const count = (counts.get(key) ?? 0) + 1;
    counts.set(key, count);
    const random = this.system.random(`slow ${kind}`);
    if (random.between(0, 99_999) * Math.max(1, count / FREQUENT_COUNT) >= percent * 1000) return 0;
    const scaleUs = pickOne(
      random,
      kind === 'thread-pool' && HEAVY_WORK.test(cause) ? HEAVY_SCALES_US : TAILS[kind].scalesUs,
    );
    return random.between(scaleUs / 4, scaleUs);
  }
}
