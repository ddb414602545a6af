import type { DirectAnomaly } from './anomalies.js';

/** An anomaly that is not a cycle. */
export interface Finding {
  readonly name: DirectAnomaly;
  /** The transactions involved. The explanation refers to them as T1, T2 and so on. */
  readonly transactions: readonly number[];
  readonly explanation: string;
}

/** The maximum number of instances reported per anomaly. Further instances are only counted. */
export const SHOWN_MAX = 8;

/** Collects findings. An explanation is built only for those that are shown. */
export class Findings {
  private readonly counts = new Map<DirectAnomaly, number>();
  private readonly reported: Finding[] = [];

  add(name: DirectAnomaly, transactions: readonly number[], explain: () => string): void {
    const count = this.countOf(name) + 1;
    this.counts.set(name, count);
    if (count <= SHOWN_MAX) this.reported.push({ name, transactions, explanation: explain() });
  }

  countOf(name: DirectAnomaly): number {
    return this.counts.get(name) ?? 0;
  }

  /** The first few findings of each kind. */
  get all(): readonly Finding[] {
    return this.reported;
  }
}
