import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { JournalTail } from './journal-tail.js';
import { nowMs } from './waiting.js';

/** Merges the observations of a running cluster's processes into one stream, in causal order. */
export class ObservationStream {
  readonly #tails = new Map<string, JournalTail>();
  readonly #listeners: ((record: ObservedRecord) => void)[] = [];
  #held: ObservedRecord[] = [];

  listen(listener: (record: ObservedRecord) => void): void {
    this.#listeners.push(listener);
  }

  follow(node: string, dataDirectory: string): void {
    if (!this.#tails.has(node)) this.#tails.set(node, new JournalTail(dataDirectory));
  }

  /** Delivers everything that the node has written so far, then stops following it. */
  leave(node: string): void {
    this.deliver();
    this.#tails.get(node)?.close();
    this.#tails.delete(node);
  }

  /** Adds an observation that a node cannot record itself, such as its crash. */
  add(node: string, observation: ObservedRecord['observation']): void {
    const atUs = Math.round(nowMs() * 1000);
    this.#held.push({ node, incarnation: 0, step: 0, atUs, actor: '', lamport: 0, observation });
  }

  /**
   * Reads new records from all journals, and passes them to the listeners in timestamp order. Records that were written
   * during this call wait for the next one: the journals are read one by one, so their causes may not have been read
   * yet. The cause of an older record has been read, because a node writes a record before it sends the resulting
   * messages.
   */
  deliver(): void {
    const startedUs = nowMs() * 1000;
    const records = [...this.#held, ...[...this.#tails.values()].flatMap((tail) => tail.read())];
    const { ready = [], held = [] } = Object.groupBy(records, ({ atUs }) => (atUs <= startedUs ? 'ready' : 'held'));
    this.#held = held;
    ready.sort((a, b) => a.atUs - b.atUs);
    for (const record of ready) for (const listener of this.#listeners) listener(record);
  }

  close(): void {
    for (const tail of this.#tails.values()) tail.close();
    this.#tails.clear();
  }
}
