import { isSurelyAfter } from '../clock/cluster-time-user.js';

/**
 * Tells whether time-outs and graces are over. One that has begun at a time that is still to come was noted before the
 * clocks were put back. It is over when they have gone on for its length since, so it is never cut short, whether they
 * were wrong then or are now.
 */
export class Spans {
  /** When the first ends of those that were asked about and do not end at their noted time. */
  nextEndMs = Infinity;

  /** For `steadyForMs` the clocks have not been put back, and nobody else has begun a span. */
  constructor(
    private readonly nowMs: number,
    private readonly steadyForMs = 0,
  ) {}

  isOver(notedEndMs: number, lengthMs: number): boolean {
    if (!isSurelyAfter(notedEndMs - lengthMs, this.nowMs)) return this.nowMs >= notedEndMs;
    const leftMs = lengthMs - this.steadyForMs;
    if (leftMs > 0) this.nextEndMs = Math.min(this.nextEndMs, this.nowMs + leftMs);
    return leftMs <= 0;
  }
}
