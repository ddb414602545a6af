/** Kinds of names that a run can encounter. */
export type NameKind =
  | 'node'
  | 'actor'
  | 'observation'
  | 'message'
  | 'fault-point'
  | 'injected-fault'
  | 'scripted-fault'
  // The rest concern processes. `hit` lists the connections and files that a fault hit, and the callbacks that ran.
  | 'connection'
  | 'file'
  | 'hit'
  | 'probe'
  | 'wrong-address'
  | 'unfired-timer'
  | 'periodic-timer'
  | 'abandoned-await'
  // The error, a tab and the seed.
  | 'unawaited-error'
  | 'idle-callback'
  // See `recordSearch`.
  | 'search'
  | 'concurrent-request'
  | 'trial'
  | 'impossible-trial'
  | 'tried';

/**
 * Kinds of facts about one property:
 * - `mistake`: why its monitor, or a method of it, is never called.
 * - `suspicion`: a member of its monitor that looks misspelt, but may be the monitor's own.
 * - `exercised`: its monitor checked something.
 * - `observed`: its `observe` was called.
 * - `has-other-input`: it queried a database, followed narration, or counted items that it checked.
 * - `excused`, `checked`: the name of an exemption that covered an item, or that left one to be checked.
 * - `tripwire`: its monitor expects that what it watches never occurs.
 * - `watches`: an observation type in its `watches`.
 * - `compares-*`: a string that its code compares with a record's type, node or actor.
 * - `asks-*`, `finds-actor`: an argument that it passed to `EndOfRun.state` or `states`, and whether that gave a state.
 */
export type PropertyFact =
  | 'mistake'
  | 'suspicion'
  | 'exercised'
  | 'observed'
  | 'has-other-input'
  | 'excused'
  | 'checked'
  | 'tripwire'
  | 'watches'
  | 'compares-type'
  | 'compares-node'
  | 'compares-actor'
  | 'asks-node'
  | 'asks-actor'
  | 'finds-actor';

const SEPARATOR = '\t';

/**
 * Collects the names that occurred in runs (nodes, actors, observation types and so on) and the names that properties
 * look for. A hunt compares the two lists to find typos. Each entry is stored as one string, so combining runs is a set
 * union.
 */
export class Usage {
  private readonly facts: Set<string>;

  constructor(facts: Iterable<string> = []) {
    this.facts = new Set(facts);
  }

  addNames(kind: NameKind, names: Iterable<string>): void {
    for (const name of names) this.facts.add(kind + SEPARATOR + name);
  }

  /** @param property The section and name, such as `always.movedOnce`. */
  addFact(property: string, fact: PropertyFact, value = ''): void {
    this.facts.add(fact + SEPARATOR + property + SEPARATOR + value);
  }

  /** Adds the facts of another `Usage` and returns those that were new. */
  merge(facts: readonly string[]): readonly string[] {
    const added = facts.filter((fact) => !this.facts.has(fact));
    for (const fact of added) this.facts.add(fact);
    return added;
  }

  names(kind: NameKind): readonly string[] {
    return this.withPrefix(kind + SEPARATOR);
  }

  factsOf(property: string, fact: PropertyFact): readonly string[] {
    return this.withPrefix(fact + SEPARATOR + property + SEPARATOR);
  }

  /** All facts, sorted, as plain data. */
  toArray(): readonly string[] {
    return [...this.facts].sort();
  }

  private withPrefix(prefix: string): readonly string[] {
    const found: string[] = [];
    for (const fact of this.facts) if (fact.startsWith(prefix)) found.push(fact.slice(prefix.length));
    return found.sort();
  }
}
