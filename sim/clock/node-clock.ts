import { assert } from '../../runtime/assert.js';
import type { Clock } from '../../runtime/ports.js';
import { drawFate, hashText, scaleFate } from '../fate.js';
import { DRIFT_MAX_PPM, DRIFT_MIN_PPM, gainUs, trueSpanUs } from './drift.js';

/**
 * The monotonic clock and the wall clock of one simulated node. The simulator sets `nowUs` to the true (virtual) time.
 * Both clocks advance at the same rate, which can be faster or slower than true time. The monotonic clock restarts at 0
 * whenever the node starts. Only the wall clock can jump.
 */
export class NodeClock implements Clock {
  nowUs = 0;
  /** The current drift, in parts per million. Positive means fast. */
  ratePpm = 0;
  /**
   * `rateSinceUs` is the virtual time of the last `setRate` call. `aheadUs` is how far the clock had drifted ahead of
   * virtual time by then.
   */
  private rateSinceUs = 0;
  private aheadUs = 0;
  private originUs = 0;
  private wallOffsetUs = 0;

  /** @param epochUs The wall-clock time at virtual time 0, in microseconds since 1970. */
  constructor(private readonly epochUs: number) {}

  monotonicUs(): number {
    return this.quartzUs() - this.originUs;
  }

  wallUs(): number {
    return this.epochUs + this.quartzUs() + this.wallOffsetUs;
  }

  startIncarnation(): void {
    this.originUs = this.quartzUs();
  }

  shiftWall(byUs: number): void {
    this.wallOffsetUs += byUs;
  }

  /** Changes the drift from now on. The offset accumulated so far is kept. */
  setRate(ppm: number): void {
    assert(ppm >= DRIFT_MIN_PPM && ppm <= DRIFT_MAX_PPM, `a clock drift of ${ppm} ppm is out of range`);
    this.aheadUs = this.quartzUs() - this.nowUs;
    this.rateSinceUs = this.nowUs;
    this.ratePpm = ppm;
  }

  /** How far this clock will advance during the next `spanUs` of virtual time. */
  ownSpanUs(spanUs: number): number {
    if (this.ratePpm === 0) return spanUs;
    const goneUs = this.nowUs - this.rateSinceUs;
    return spanUs + gainUs(goneUs + spanUs, this.ratePpm) - gainUs(goneUs, this.ratePpm);
  }

  /** How much virtual time must pass for this clock to advance by `ownUs`. */
  untilUs(ownUs: number): number {
    if (this.ratePpm === 0) return ownUs;
    // Compute from the last rate change, so that rounding errors do not accumulate.
    const goneUs = this.nowUs - this.rateSinceUs;
    // A slow clock shows the same reading for several microseconds of virtual time. It may therefore have first shown
    // the requested reading in the past, which would make the result negative.
    return Math.max(0, trueSpanUs(goneUs + gainUs(goneUs, this.ratePpm) + ownUs, this.ratePpm) - goneUs);
  }

  private quartzUs(): number {
    const { nowUs, ratePpm } = this;
    return nowUs + this.aheadUs + (ratePpm === 0 ? 0 : gainUs(nowUs - this.rateSinceUs, ratePpm));
  }
}

const FIRST_EPOCH_MS = 1_704_067_200_000; // 2024-01-01T00:00:00Z
const EPOCH_MINUTES = 4 * 366 * 24 * 60;

/** The wall-clock time at the start of a run: a millisecond in the four years from 2024, chosen by the seed. */
export function drawEpochUs(seedHash: number): number {
  const key = seedHash ^ hashText('epoch');
  const minutes = scaleFate(drawFate(key, 1, 0, 0), EPOCH_MINUTES);
  const milliseconds = scaleFate(drawFate(key, 2, 0, 0), 60_000);
  return (FIRST_EPOCH_MS + minutes * 60_000 + milliseconds) * 1000;
}
