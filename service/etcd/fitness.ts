import type { Outcome, StoreCommand } from '../../protocols/store/index.js';
import { NO_SPACE } from './failures.js';

/** Why an etcd that answers is of no use. */
export interface Unfitness {
  readonly kind: 'full' | 'went-back';
  /** With the remedy. */
  readonly reason: string;
}

/** Notices what no single answer tells its reader, so that a node would stand still without a word. */
export class Fitness {
  #highestRevision = 0;
  #unfitness: Unfitness | undefined;

  /** @param changed told of each change; undefined is that etcd is fit again. */
  constructor(private readonly changed: (unfitness: Unfitness | undefined) => void) {}

  /** A full etcd still takes some transactions, but grants no lease. Whoever needs one asks until he has it. */
  executed({ kind }: StoreCommand, outcome: Outcome): void {
    if (outcome.kind === 'txn-done') this.#highestRevision = Math.max(this.#highestRevision, outcome.revision);
    if (kind !== 'lease-grant') return;
    if (outcome.kind !== 'failed') this.#become(undefined);
    else if (outcome.detail.includes(NO_SPACE)) this.#become({ kind: 'full', reason: outcome.detail });
  }

  /** A reading is linearizable, so one that is older than what was known when it began comes from another history. */
  async reading<Reading extends { readonly revision: number }>(read: () => Promise<Reading>): Promise<Reading> {
    const known = this.#highestRevision;
    const reading = await read();
    this.#highestRevision = Math.max(this.#highestRevision, reading.revision);
    if (reading.revision < known) {
      const reason = `etcd has gone back from revision ${known} to ${reading.revision}, as after a restore; restart all nodes`;
      this.#become({ kind: 'went-back', reason });
    }
    return reading;
  }

  /** What a node holds in memory of the other history stays wrong until it is restarted. */
  #become(unfitness: Unfitness | undefined): void {
    if (this.#unfitness?.kind === unfitness?.kind || this.#unfitness?.kind === 'went-back') return;
    this.#unfitness = unfitness;
    this.changed(unfitness);
  }
}
