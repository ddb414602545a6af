import type { ActorCell } from './actor-cell.js';

/**
 * Chooses which ready actor runs next. Returns an index below `readyCount`, where 0 is the actor that has waited
 * longest. Production uses `firstInFirstOut`, and the simulator picks at random.
 */
export type PickPolicy = (readyCount: number) => number;

export const firstInFirstOut: PickPolicy = () => 0;

/**
 * A node's run queue of ready actors. Simulation and production differ only in the `PickPolicy` that chooses the next
 * actor.
 */
export class Dispatcher {
  private ready: ActorCell[] = [];
  private head = 0;

  constructor(private readonly pick: PickPolicy) {}

  get size(): number {
    return this.ready.length - this.head;
  }

  markReady(cell: ActorCell): void {
    if (cell.isReady) return;
    cell.isReady = true;
    this.ready.push(cell);
  }

  next(): ActorCell | undefined {
    const count = this.size;
    if (count === 0) return undefined;
    if (this.ready.length === 1) {
      const only = this.ready.pop();
      if (only !== undefined) only.isReady = false;
      return only;
    }
    const offset = count === 1 ? 0 : this.pick(count);
    const cell = offset === 0 ? this.ready[this.head++] : this.ready.splice(this.head + offset, 1)[0];
    if (this.head === this.ready.length) {
      this.ready = [];
      this.head = 0;
    } else if (this.head > 256) {
      // Compact the array, so that it does not grow without bound when one event causes a long chain of handler calls.
      this.ready = this.ready.slice(this.head);
      this.head = 0;
    }
    if (cell !== undefined) cell.isReady = false;
    return cell;
  }

  clear(): void {
    this.ready = [];
    this.head = 0;
  }
}
