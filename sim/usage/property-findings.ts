import { nearest } from '../../runtime/parsing/did-you-mean.js';
import type { PropertyFact, Usage } from '../properties/usage.js';
import type { Expectations } from './expectations.js';
import type { FindingKind, Noticed } from './findings.js';
import { isTypo, withSuggestion } from './spelling.js';

/** A built-in scenario has rare exemptions, so only a hunt of this many seeds must get past each of them. */
const BUILT_IN_EXEMPTION_SEEDS = 100;

/** Finds the properties that checked nothing, and the names in properties that matched nothing. */
export function findingsOfProperties(expected: Expectations, usage: Usage, seeds: number): readonly Noticed[] {
  const { properties, lookouts, sets, isBuiltIn } = expected;
  const checks = properties.map((property) => new PropertyUsage(usage, property));
  const ofCheck = (check: PropertyUsage): readonly Noticed[] => {
    if (expected.hasDefaultProperties) return check.gaps().map(asAdvice);
    if (sets[check.property] === undefined) return [...check.mistakes(), ...check.excuses(), ...check.gaps()];
    // A built-in set covers more features than one workload uses.
    const mustGetPastExemptions = isBuiltIn && seeds >= BUILT_IN_EXEMPTION_SEEDS;
    const excuses = mustGetPastExemptions ? check.excuses() : check.excuses().map(asAdvice);
    return [...check.mistakes(), ...excuses, ...check.gaps().map(asAdvice)];
  };
  const idleSets = [...new Set(Object.values(sets))].filter((set) =>
    isIdleSet(checks.filter(({ property }) => sets[property] === set)),
  );
  return [
    ...idleSets.map((name): Noticed => ({ kind: 'idle-check', name, problem: `none of the ${name} saw anything` })),
    ...checks.filter(({ property }) => !idleSets.includes(sets[property] ?? '')).flatMap(ofCheck),
    ...lookouts.flatMap((property) => new PropertyUsage(usage, property).mistakes()),
  ];
}

/** A member without `watches` is called in any run, which does not show that the run had anything for it to check. */
function isIdleSet(members: readonly PropertyUsage[]): boolean {
  const checks = members.filter(({ isTripwire }) => !isTripwire);
  const selective = checks.filter((member) => member.facts('watches').length > 0);
  if (selective.length > 0) return selective.every((member) => !member.hasSeenWatchedType);
  return checks.length > 0 && checks.every((member) => member.hasCheckedNothing);
}

function asAdvice(noticed: Noticed): Noticed {
  return { ...noticed, kind: 'advice' };
}

/** What the runs have recorded about one property. */
export class PropertyUsage {
  /** @param property A name with its section, such as `always.movedOnce`. */
  constructor(
    private readonly usage: Usage,
    readonly property: string,
  ) {}

  facts(fact: PropertyFact): readonly string[] {
    return this.usage.factsOf(this.property, fact);
  }

  get isTripwire(): boolean {
    return this.has('tripwire');
  }

  get hasCheckedNothing(): boolean {
    return !this.isTripwire && !this.has('exercised');
  }

  /** The simulator's own observations about nodes occur in every run, so they do not count. */
  get hasSeenWatchedType(): boolean {
    const seen = this.usage.names('observation');
    return this.facts('watches').some((type) => seen.includes(type) && !type.startsWith('node-'));
  }

  mistakes(): readonly Noticed[] {
    return [
      ...this.facts('mistake').map((text) => this.notice('broken-check', text)),
      ...this.facts('suspicion').map((text) => this.notice(this.hasCheckedNothing ? 'idle-check' : 'advice', text)),
    ];
  }

  excuses(): readonly Noticed[] {
    const excused = this.facts('excused').filter((name) => !this.facts('checked').includes(name));
    return this.list('idle-check', 'excused everything that it saw', excused, []);
  }

  /** The names that matched nothing. If they do not explain an idle property, it gets a finding of its own. */
  gaps(): readonly Noticed[] {
    const gaps = [...this.unseenTypes(), ...this.unknownStates()];
    const isExplained = [...this.mistakes(), ...gaps].some(({ kind }) => kind !== 'advice');
    if (isExplained || !this.hasCheckedNothing) return gaps;
    return [...gaps, this.notice('idle-check', 'checked nothing in any run')];
  }

  /**
   * If the property saw none of its observation types, all are listed. Otherwise a missing type may just be rare, and is
   * only listed if it resembles a type that did occur.
   */
  private unseenTypes(): readonly Noticed[] {
    const text = 'looks for observations that no run emitted';
    const [seen, messages] = [this.usage.names('observation'), this.usage.names('message')];
    const [watched, compared] = [this.facts('watches'), this.facts('compares-type')];
    const named = watched.length > 0 ? watched : compared;
    if (!this.isTripwire && named.length > 0 && !named.some((type) => seen.includes(type))) {
      // A comparison in the source may concern something else, and `end` may have other things to check.
      const isOnlyInput = watched.length > 0 && !this.has('finds-actor') && !this.has('has-other-input');
      const isIdle = isOnlyInput || named.some((type) => isTypo(type, seen));
      return this.list(isIdle ? 'idle-check' : 'advice', text, named, seen);
    }
    const all = [...new Set([...watched, ...compared])];
    // Code like `type === 'vote'` may be testing the type of a message and not of an observation.
    const suspects = all.filter((type) => watched.includes(type) || !messages.includes(type));
    const typos = suspects.filter((type) => {
      const siblings = watched.includes(type) ? all : compared;
      const others = seen.filter((other) => !siblings.includes(other));
      return !seen.includes(type) && isTypo(type, others);
    });
    return this.list('advice', text, typos, seen);
  }

  private unknownStates(): readonly Noticed[] {
    const [nodes, actors] = [this.usage.names('node'), this.usage.names('actor')];
    const unknown = (fact: PropertyFact, known: readonly string[]): readonly string[] =>
      this.facts(fact).filter((name) => !known.includes(name));
    const [askedNodes, askedActors] = [unknown('asks-node', nodes), unknown('asks-actor', this.facts('finds-actor'))];
    const misspeltActors = unknown('compares-actor', actors).filter((path) => nearest(path, actors) !== undefined);
    // A property that has other input may be checking that an actor is gone.
    const isOnlyInput = !this.has('observed') && !this.has('has-other-input');
    const otherActors = (path: string): readonly string[] => actors.filter((other) => other !== path);
    const isMisspelt = askedActors.some((path) => isTypo(path, otherActors(path)));
    const isIdle = !this.isTripwire && !this.has('finds-actor') && (isOnlyInput || isMisspelt);
    const kindOf = (asked: readonly string[]): FindingKind => (isIdle && asked.length > 0 ? 'idle-check' : 'advice');
    const allNodes = [...askedNodes, ...unknown('compares-node', nodes)];
    const allActors = [...askedActors, ...misspeltActors];
    return [
      ...this.list(kindOf(askedNodes), 'refers to nodes that no run had', allNodes, nodes),
      ...this.list(kindOf(askedActors), 'refers to actors that it never found', allActors, actors),
    ];
  }

  private has(fact: PropertyFact): boolean {
    return this.facts(fact).length > 0;
  }

  private notice(kind: FindingKind, text: string): Noticed {
    const { property } = this;
    return { kind, name: property.slice(property.indexOf('.') + 1), problem: `property ${property} ${text}` };
  }

  private list(kind: FindingKind, text: string, names: readonly string[], known: readonly string[]): Noticed[] {
    return names.map((name) => ({ ...this.notice(kind, text), subject: withSuggestion(name, known, names) }));
  }
}
