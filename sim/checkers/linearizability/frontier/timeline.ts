import { required } from '../../../../runtime/assert.js';
import { itemAt } from '../../../../runtime/collections/lists.js';
import { NONE, type CompiledHistory } from '../compiled-history.js';

/** The moment just before one operation completes. Level n comes after n completions. */
export interface Level {
  /** The operation that completes next. */
  readonly returning: number;
  /** The operations that are in flight and will complete, in invocation order. */
  readonly inFlight: readonly number[];
  /** The completed operations with a lower number have been invoked. */
  readonly completedEnd: number;
  /** The pending operations with a lower number have been invoked. */
  readonly pendingEnd: number;
}

/** Divides a history into levels, and gives each operation a bit for use in sets. */
export class Timeline<State> {
  private readonly levels: Level[] = [];
  /** A completed operation's bit is used again after its completion, which keeps sets of such operations short. */
  private readonly bits: bigint[] = [];
  private readonly freeBits: bigint[] = [];
  private highestBit = 1n;
  private inFlight: readonly number[] = [];
  private nextEvent = 0;
  private completedEnd = 0;
  private pendingEnd: number;

  constructor(private readonly history: CompiledHistory<State>) {
    this.pendingEnd = history.completedCount;
  }

  /** Levels are built on demand, because a search may never reach the later ones. */
  at(level: number): Level {
    const { events } = this.history;
    while (this.levels.length <= level) this.pass(required(events[this.nextEvent++], 'the completion of a level'));
    return itemAt(this.levels, level);
  }

  /** The bit of a completed operation that is in flight at a level which has been built. */
  bitOf(operation: number): bigint {
    return itemAt(this.bits, operation);
  }

  /** The set of the pending operations that have been invoked at a level, with one bit each in invocation order. */
  pendingAt(level: number): bigint {
    if (level === NONE) return 0n;
    const invokedCount = this.at(level).pendingEnd - this.history.completedCount;
    return (1n << BigInt(invokedCount)) - 1n;
  }

  /** Takes one of `CompiledHistory.events`: `n` is the invocation of operation n, and `~n` is its completion. */
  private pass(event: number): void {
    if (event < 0) {
      const { inFlight, completedEnd, pendingEnd } = this;
      this.levels.push({ returning: ~event, inFlight, completedEnd, pendingEnd });
      this.inFlight = inFlight.filter((operation) => operation !== ~event);
      this.freeBits.push(this.bitOf(~event));
    } else if (this.history.isOpen(event)) this.pendingEnd = event + 1;
    else {
      if (this.freeBits.length === 0) this.highestBit <<= 1n;
      this.bits[event] = this.freeBits.pop() ?? this.highestBit;
      this.inFlight = [...this.inFlight, event];
      this.completedEnd = event + 1;
    }
  }
}
