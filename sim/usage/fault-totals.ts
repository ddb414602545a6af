/** How often one kind of fault was injected in a hunt. */
export interface InjectedFaults {
  readonly count: number;
  /** The number of runs in which at least one such fault was injected. */
  readonly seeds: number;
}

/** Adds up the faults that the runs of a hunt injected. */
export class FaultTotals {
  private readonly totals = new Map<string, InjectedFaults>();

  /** @param counts The fault counts of one run, by kind. */
  add(counts: Readonly<Record<string, number>>): void {
    for (const [kind, added] of Object.entries(counts)) {
      const { count, seeds } = this.totals.get(kind) ?? { count: 0, seeds: 0 };
      this.totals.set(kind, { count: count + added, seeds: seeds + 1 });
    }
  }

  /** By kind, in alphabetical order. */
  byKind(): Readonly<Record<string, InjectedFaults>> {
    return Object.fromEntries([...this.totals].sort(([a], [b]) => (a < b ? -1 : 1)));
  }
}
