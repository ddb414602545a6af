import type { Scaling } from '../config/scaling-config.js';

/** A node's load, measured over one second. */
export type Load = {
  readonly cpuPercent: number;
  readonly memoryPercent: number;
  readonly busySlots: number;
  /** The number of due runs in the cluster. Undefined if the store did not respond. */
  readonly waiting: number | undefined;
};

type Cause = 'pressure' | 'backlog' | 'idle';

/** Adjusts a node's number of slots (concurrent attempts) when its load stays above or below a threshold. */
export class Scaler {
  #slots: number;
  #cause: Cause | undefined;
  #seconds = 0;
  /** While true, the slot count grows by 1/8 instead of doubling. High CPU or memory use sets it; idling clears it. */
  #isCautious = false;

  constructor(
    readonly scaling: Scaling,
    private readonly maxSlots: number,
    slots = scaling.minSlots,
  ) {
    this.#slots = this.#bounded(slots);
  }

  get slots(): number {
    return this.#slots;
  }

  /** Records one second of load. Returns the cause if the slot count changed. */
  update(load: Load): Cause | undefined {
    const cause = this.#causeIn(load);
    this.#seconds = (cause === this.#cause ? this.#seconds : 0) + 1;
    this.#cause = cause;
    if (cause === undefined || this.#seconds < this.scaling.forSeconds) return undefined;
    this.#seconds = 0;
    const before = this.#slots;
    if (cause === 'backlog') this.#slots = this.#bounded(before + (this.#isCautious ? Math.ceil(before / 8) : before));
    else {
      this.#slots = this.#bounded(before - Math.ceil(before / 4));
      this.#isCautious = cause === 'pressure';
    }
    return this.#slots === before ? undefined : cause;
  }

  #causeIn({ cpuPercent, memoryPercent, busySlots, waiting }: Load): Cause | undefined {
    const marks = this.scaling;
    if (cpuPercent >= marks.cpuPercent.high || memoryPercent >= marks.memoryPercent.high) return 'pressure';
    if (waiting === undefined) return undefined;
    if (waiting <= marks.waiting.low && 2 * busySlots <= this.#slots) return 'idle';
    const hasRoom = cpuPercent <= marks.cpuPercent.low && memoryPercent <= marks.memoryPercent.low;
    // If runs are waiting although a slot is free, they are blocked for another reason, and more slots would not help.
    return hasRoom && waiting >= marks.waiting.high && busySlots >= this.#slots ? 'backlog' : undefined;
  }

  #bounded(slots: number): number {
    return Math.min(this.maxSlots, Math.max(this.scaling.minSlots, slots));
  }
}
