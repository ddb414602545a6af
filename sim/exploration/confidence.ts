/** Estimates how much of the state space a hunt has not covered. */
export interface Confidence {
  /** The number of runs whose states were counted. */
  readonly runs: number;
  /** The number of distinct abstract states over all runs. */
  readonly statesSeen: number;
  /** The number of states that only one run reached. */
  readonly statesSeenOnce: number;
  /**
   * Estimates how likely a state in the next run is to be new, in parts per million. This is the Good–Turing estimate
   * (Good, Biometrika 1953). It divides `statesSeenOnce` by the sum of the state counts of all runs. Undefined if no
   * run reached any state.
   */
  readonly unseenPpm: number | undefined;
  /** The estimated number of new states in the next hundred runs. */
  readonly newStatesPerHundredRuns: number;
  /**
   * The rarely satisfied `sometimes` properties, each with its number of runs. Rare means at least once, but in fewer
   * than 2% of the runs.
   */
  readonly rare: Readonly<Record<string, number>>;
}

/** The state counts needed to compute the `Confidence` of several hunts together. */
export interface Census {
  readonly runs: number;
  /** The number of distinct states in each run, summed over all runs. */
  readonly sightings: number;
  /** The states reached by exactly one run, in ascending order. `more` holds the states reached by several runs. */
  readonly once: readonly number[];
  readonly more: readonly number[];
}

/** The maximum number of distinct states to count. Further states are ignored, to bound memory use. */
const STATES_MAX = 1_000_000;
const RARE_PERCENT = 2;

export class StateCounts {
  private readonly counts = new Map<number, number>();
  private runs = 0;
  private sightings = 0;

  /** Adds one run. Returns how many of its states are new. */
  add(states: readonly number[]): number {
    const { counts } = this;
    let fresh = 0;
    this.runs++;
    for (const state of states) {
      const count = counts.get(state) ?? 0;
      if (count === 0 && counts.size >= STATES_MAX) continue;
      if (count === 0) fresh++;
      counts.set(state, count + 1);
      this.sightings++;
    }
    return fresh;
  }

  /** Adds the counts of another hunt. */
  merge({ runs, sightings, once, more }: Census): void {
    this.runs += runs;
    this.sightings += sightings;
    for (const state of once) this.raise(state, 1);
    for (const state of more) this.raise(state, 2);
  }

  get census(): Census {
    const { counts, runs, sightings } = this;
    const ascending = [...counts.keys()].sort((a, b) => a - b);
    return {
      runs,
      sightings,
      once: ascending.filter((state) => counts.get(state) === 1),
      more: ascending.filter((state) => counts.get(state) !== 1),
    };
  }

  countOf(state: number): number {
    return this.counts.get(state) ?? 0;
  }

  /** @param reached For each `sometimes` property, the number of runs in which its condition occurred. */
  confidence(reached: Readonly<Record<string, number>>): Confidence {
    const { counts, runs, sightings } = this;
    let once = 0;
    for (const count of counts.values()) if (count === 1) once++;
    const isRare = (count: number): boolean => count > 0 && count * 100 < runs * RARE_PERCENT;
    return {
      runs,
      statesSeen: counts.size,
      statesSeenOnce: once,
      unseenPpm: sightings === 0 ? undefined : Math.round((once * 1_000_000) / sightings),
      newStatesPerHundredRuns: runs === 0 ? 0 : Math.round((once * 100) / runs),
      rare: Object.fromEntries(Object.entries(reached).filter(([, count]) => isRare(count))),
    };
  }

  private raise(state: number, by: number): void {
    const count = this.counts.get(state);
    if (count !== undefined || this.counts.size < STATES_MAX) this.counts.set(state, (count ?? 0) + by);
  }
}
