// Draws a workload from a fast-check arbitrary. The user's copy of fast-check does the work, so nothing here imports it.
import type { Random } from '../runtime/ports.js';
import { randomStream } from '../runtime/random.js';
import { toPlain } from '../runtime/schema/data.js';
import type { WorkItem } from './setup.js';

/** The methods that Orrery uses of an `Arbitrary` of fast-check 4 or 5. */
export interface Arbitrary<T> {
  generate(random: never, biasFactor: number | undefined): { readonly value: T; readonly context: unknown };
  shrink(value: never, context: unknown): Iterable<{ readonly value: T; readonly context: unknown }>;
  map<U>(mapper: (value: T) => U): Arbitrary<U>;
}

/** One value of an arbitrary workload. */
export interface DrawnWorkload {
  /** As the arbitrary made them. Pass each through `plainItem` before a run uses it. */
  readonly items: readonly WorkItem[];
  /** The arbitrary's simpler values, boldest first. */
  shrink(): Iterable<DrawnWorkload>;
}

/** With this bias, fast-check picks small and extreme values in one of three choices, as in a test of 100 runs. */
const BIAS_FACTOR = 3;
/** The nodes have started by then. An earlier request would be lost, even if it is for a client. */
const EARLIEST_MS = 10;

export function isArbitrary(value: unknown): value is Arbitrary<unknown> {
  const { generate, shrink } = Object(value) as Partial<Arbitrary<unknown>>;
  return typeof generate === 'function' && typeof shrink === 'function';
}

/** Only half of the seeds are biased, because the bias also makes lists short and puts requests at the same time. */
export function drawWorkload(arbitrary: Arbitrary<readonly WorkItem[]>, random: Random): DrawnWorkload {
  const source = new FastCheckRandom(randomStream(`${random.uint32()}/workload`), [], 0);
  const biasFactor = random.between(0, 1) === 0 ? undefined : BIAS_FACTOR;
  return drawnFrom(arbitrary, arbitrary.generate(source as never, biasFactor));
}

function drawnFrom(
  arbitrary: Arbitrary<readonly WorkItem[]>,
  { value, context }: ReturnType<typeof arbitrary.generate>,
): DrawnWorkload {
  if (!Array.isArray(value))
    throw new TypeError('workload: the arbitrary must generate a list of requests, as fc.array(…) does');
  return {
    items: value,
    *shrink() {
      for (const simpler of arbitrary.shrink(value as never, context)) yield drawnFrom(arbitrary, simpler);
    },
  };
}

/**
 * fast-check likes to generate the time 0, and also undefined fields, -0 and objects without a prototype, which an artifact
 * cannot hold. An invalid item is kept, so that the run's validation reports it.
 */
export function plainItem(item: WorkItem): WorkItem {
  const converted = toPlain(item, '');
  if (!converted.ok) return item;
  const plain = converted.value as unknown as WorkItem;
  return plain.atMs >= 0 && plain.atMs < EARLIEST_MS ? { ...plain, atMs: EARLIEST_MS } : plain;
}

/** Stands in for fast-check's `Random`, of which versions 4 and 5 need different generators. */
class FastCheckRandom {
  /** @param words Every number taken from `source` so far. Clones share them, and read them from their own position. */
  constructor(
    private readonly source: Random,
    private readonly words: number[],
    private position: number,
  ) {}

  clone(): FastCheckRandom {
    return new FastCheckRandom(this.source, this.words, this.position);
  }

  nextBigInt(min: bigint, max: bigint): bigint {
    const span = max - min + 1n;
    let drawn = 0n;
    // With 32 spare bits, the remainder favours no value measurably.
    for (let range = 1n; range < span << 32n; range <<= 32n)
      drawn = (drawn << 32n) | BigInt((this.words[this.position++] ??= this.source.uint32()));
    return min + (drawn % span);
  }

  nextInt(min = -0x8000_0000, max = 0x7fff_ffff): number {
    return Number(this.nextBigInt(BigInt(min), BigInt(max)));
  }

  // A user's own subclass of `Arbitrary` may call these three in version 4.
  next(bits: number): number {
    return Number(this.nextBigInt(0n, (1n << BigInt(bits)) - 1n));
  }

  nextBoolean(): boolean {
    return this.next(1) === 1;
  }

  nextDouble(): number {
    return this.next(53) / (Number.MAX_SAFE_INTEGER + 1);
  }
}
