import { itemAt } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import { httpCallOf, type Write } from './messages.js';

/** A request waits at most this long for its turn, because the running one may be a long poll that waits for it. */
export const WAIT_MAX_US = 1_500_000;

export function inCallOrder(a: Write, b: Write): number {
  return a.nodeIndex - b.nodeIndex || httpCallOf(a).number - httpCallOf(b).number;
}

/**
 * Lets the HTTP requests of a run's clients take turns: one runs while the others wait in a line. It holds the requests that
 * have no response yet, each known by its connection.
 */
export class RequestQueue {
  private readonly open = new Set<string>();
  private readonly running = new Set<string>();
  /** The requests that were sent since the last turn began. They have no place in `line` yet. */
  private arrivals: Write[] = [];
  private readonly line: Write[] = [];

  get isRunning(): boolean {
    return this.running.size > 0;
  }

  /** When the next request started to wait, or Infinity. */
  get waitingSinceUs(): number {
    return (this.line[0] ?? this.arrivals[0])?.atUs ?? Infinity;
  }

  /** Returns whether the request waits. */
  add(request: Write, mustWait: boolean): boolean {
    const { connection } = request;
    if (this.open.has(connection)) return false;
    this.open.add(connection);
    if (mustWait) this.arrivals.push(request);
    else this.running.add(connection);
    return mustWait;
  }

  /** Returns whether the connection had a request. */
  end(connection: string): boolean {
    this.running.delete(connection);
    return this.open.delete(connection);
  }

  /**
   * Starts the next request's turn. `order` permutes the new requests: for A, B and C, the orders 0 to 3 give ABC, CBA, BCA
   * and BAC. So an odd order reverses them, and every second order rotates them further.
   */
  admit(order: number): Write {
    const batch = this.arrivals.sort((a, b) => (order % 2 === 0 ? inCallOrder(a, b) : inCallOrder(b, a)));
    for (const index of batch.keys()) this.line.push(itemAt(batch, (index + Math.floor(order / 2)) % batch.length));
    this.arrivals = [];
    const request = required(this.line.shift(), 'a waiting request');
    this.running.clear();
    this.resume([request.connection]);
    return request;
  }

  /** Ends the turn of the running requests, and returns them. */
  suspend(): string[] {
    const connections = [...this.running];
    this.running.clear();
    return connections;
  }

  resume(connections: readonly string[]): void {
    for (const connection of connections) if (this.open.has(connection)) this.running.add(connection);
  }
}
