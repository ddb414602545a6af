import { itemAt } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import { httpCallOf, type Write } from './messages.js';

/** Sorts HTTP requests by client, and then by the sequence in which that client's code made the calls. */
export function inCallOrder(a: Write, b: Write): number {
  return a.nodeIndex - b.nodeIndex || httpCallOf(a).number - httpCallOf(b).number;
}

/** The clients' HTTP requests that have no response yet, each known by its connection. One runs while the others wait. */
export class RequestQueue {
  /** All requests without a response: those that wait, run or are suspended. */
  private readonly open = new Set<string>();
  private readonly running = new Set<string>();
  /** The requests that were sent since the last turn began. They have no place in `line` yet. */
  private arrivals: Write[] = [];
  /** The waiting requests whose sequence is decided. The first one gets the next turn. */
  private readonly line: Write[] = [];

  get isRunning(): boolean {
    return this.running.size > 0;
  }

  get hasWaiting(): boolean {
    return this.waitingSinceUs !== undefined;
  }

  /** When the next request started to wait, if any waits. */
  get waitingSinceUs(): number | undefined {
    return (this.line[0] ?? this.arrivals[0])?.atUs;
  }

  has(connection: string): boolean {
    return this.open.has(connection);
  }

  addWaiting(request: Write): void {
    this.open.add(request.connection);
    this.arrivals.push(request);
  }

  /** Adds a request that starts without waiting, because the run does not make requests take turns. */
  addRunning({ connection }: Write): void {
    this.open.add(connection);
    this.running.add(connection);
  }

  end(connection: string): void {
    this.running.delete(connection);
    this.open.delete(connection);
  }

  /**
   * Starts the next request's turn. `order` permutes the new requests: for A, B and C, the orders 0 to 3 give ABC, CBA, BCA
   * and BAC. So an odd order reverses them, and every second order rotates them further.
   */
  admit(order = 0): Write {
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

  resume(connections: Iterable<string>): void {
    for (const connection of connections) if (this.open.has(connection)) this.running.add(connection);
  }
}
