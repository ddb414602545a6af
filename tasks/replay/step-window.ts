import { getHeapStatistics } from 'node:v8';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import { DURABLE_LIMITS } from '../../scheduler/durable/index.js';
import { jsonLength } from '../../scheduler/model/index.js';
import type { JournalRecord } from '../../service/journal/records.js';
import type { Operation } from './operation.js';

/** The window's initial size while the store has room, and how long it waits for a step to end before it doubles. */
const WITH_ROOM = { size: 64, stallMs: 1_000 };
const WITHOUT_ROOM = { size: 8, stallMs: 10_000 };
/** A result can take about 1 MB, and the worker may share its heap with the store. */
const HEAP_BYTES_PER_STEP = 2_000_000;
const HEAP_BYTES = getHeapStatistics().heap_size_limit;

/**
 * Limits a run's steps in flight, because all their results must be stored. If a function starts 1,000 steps together,
 * 64 run and the others wait. Each small result then widens the window by one step, and each large one narrows it.
 *
 * If no step ends for a while, the window doubles, because the running steps may be waiting for the others. They may
 * also just be slow, so it doubles only as far as the heap can hold their results.
 */
export class StepWindow {
  /** The steps that have started, and whose outcome is not durable yet. */
  readonly #inFlight = new Set<Operation>();
  #limits = WITH_ROOM;
  /** How far the window has grown beyond its initial size. */
  #growth = 0;
  /** Whether the latest step had to wait. */
  #isHolding = false;
  #timer: NodeJS.Timeout | undefined;

  /** @param isRecording Whether outcomes are waiting for the store. */
  constructor(
    private readonly isRecording: () => boolean,
    private readonly widened: () => void,
    private readonly heapBytes = HEAP_BYTES,
  ) {}

  get #size(): number {
    return this.#limits.size + this.#growth;
  }

  /** Returns false if the step must wait. */
  admit(step: Operation, hasRoom: boolean): boolean {
    const limits = hasRoom ? WITH_ROOM : WITHOUT_ROOM;
    // The results of an earlier group of steps say nothing about the next group.
    if (limits !== this.#limits || (this.#inFlight.size === 0 && !this.#isHolding)) this.#growth = 0;
    this.#limits = limits;
    this.#isHolding = this.#inFlight.size >= this.#size;
    if (this.#isHolding) this.#timer ??= setTimeout(() => this.#stalled(), limits.stallMs);
    else this.#inFlight.add(step);
    return !this.#isHolding;
  }

  /** Called when a record of the step is durable, which frees its place. */
  recorded(step: Operation, outcome: JournalRecord): void {
    if (!this.#inFlight.delete(step)) return;
    this.cancelTimer();
    if (!this.#isHolding) return;
    // A result is small if a whole window of such results would fit in a journal.
    const isSmall = this.#size * jsonLength(outcome) < DURABLE_LIMITS.journalLength;
    this.#growth = isSmall && this.#limits === WITH_ROOM ? this.#growth + 1 : Math.max(0, this.#growth - 1);
  }

  cancelTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #stalled(): void {
    this.#timer = undefined;
    const spare = Math.floor(this.heapBytes / HEAP_BYTES_PER_STEP) - this.#size;
    if (!this.isRecording() && spare > 0) this.#growth += Math.min(this.#size, spare);
    this.widened();
  }
}
