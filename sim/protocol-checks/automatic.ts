import { IS_BUILT_IN } from '../define-scenario.js';
import type { AutomaticProperties } from '../properties/judge.js';
import type { Scenario } from '../scenario.js';
import { GOSSIP_ASSUMPTIONS, GOSSIP_CHECKS, GOSSIP_TYPES, GossipGroups } from './gossip/groups.js';
import { originalName, perGroup, type Assumption, type Group, type Groups, type MakeMonitor } from './groups.js';
import { LEASE_ASSUMPTIONS, LEASE_CHECKS, LEASE_WATCHES, LeaseGroups } from './lease/groups.js';
import { RAFT_ASSUMPTIONS, RAFT_CHECKS, RAFT_TYPES, RaftGroups } from './raft/groups.js';

interface Protocol {
  readonly groups: new () => Groups;
  /** The `watches` of `groups`. */
  readonly watches: readonly string[];
  readonly checks: Readonly<Record<string, MakeMonitor>>;
  /** For each check, what it assumes in addition to `ALWAYS_ASSUMED`. */
  readonly assumptions: Readonly<Record<string, readonly Assumption[] | undefined>>;
}

const PROTOCOLS: readonly Protocol[] = Object.freeze([
  { groups: RaftGroups, watches: RAFT_TYPES, checks: RAFT_CHECKS, assumptions: RAFT_ASSUMPTIONS },
  { groups: LeaseGroups, watches: LEASE_WATCHES, checks: LEASE_CHECKS, assumptions: LEASE_ASSUMPTIONS },
  { groups: GossipGroups, watches: GOSSIP_TYPES, checks: GOSSIP_CHECKS, assumptions: GOSSIP_ASSUMPTIONS },
]);

const ALWAYS_ASSUMED: readonly Assumption[] = Object.freeze(['own-actors', 'disks']);

/** The faults that break an assumption. Storage detects bit rot and halts the node, so rot breaks none. */
const BROKEN_BY: Readonly<Partial<Record<Assumption, readonly string[]>>> = Object.freeze({
  disks: ['wipe', 'replace', 'lying-sync', 'phantom-write', 'misdirected-write'],
  timing: ['clock-drift', 'pause', 'slow-node', 'slow-disk', 'stalled-disk'],
  'same-results': ['switch-program', 'rolling-upgrade'],
});

/**
 * Applies a protocol's safety properties to one run, from that protocol's first observation on.
 * @param faultCounts How often each kind of fault has been injected so far. The run keeps it up to date.
 */
export function automaticProperties(
  scenario: Scenario,
  faultCounts: Readonly<Record<string, number>>,
): AutomaticProperties {
  const unseen = new Set(PROTOCOLS);
  const isMet = (assumption: Assumption, group: Group): boolean => {
    if (assumption === 'same-results' && scenario.toleratesActorFailures === true) return false;
    const isBroken = BROKEN_BY[assumption]?.some((fault) => faultCounts[fault] !== undefined) === true;
    return !isBroken && !group.unmet.has(assumption);
  };
  return (type) => {
    const properties: Record<string, MakeMonitor> = {};
    for (const protocol of unseen) {
      if (!protocol.watches.includes(type)) continue;
      unseen.delete(protocol);
      for (const [name, make] of Object.entries(protocol.checks)) {
        if (!isAutomatic(scenario, name)) continue;
        const assumed = [...ALWAYS_ASSUMED, ...(protocol.assumptions[name] ?? [])];
        const appliesTo = (group: Group): boolean => assumed.every((assumption) => isMet(assumption, group));
        properties[name] = (setup, shared) => shared.the(protocol.groups).monitor(setup, make, appliesTo);
      }
    }
    return properties;
  };
}

/**
 * Whether the simulator adds this property to the scenario's. A built-in scenario gets none, because each planted bug
 * names the listed property that must catch it.
 */
export function isAutomatic(scenario: Scenario, name: string): boolean {
  if (IS_BUILT_IN in scenario || protocolOf(name) === undefined) return false;
  const listed = Object.entries(scenario.properties.always ?? {});
  return !listed.some(([listedName, property]) => listedName === name || originalName(Object(property)) === name);
}

/** Returns a protocol's safety property, as a scenario would list it. */
export function protocolProperty(name: string): MakeMonitor | undefined {
  const protocol = protocolOf(name);
  return protocol && perGroup(protocol.groups, protocol.checks)[name];
}

function protocolOf(name: string): Protocol | undefined {
  return PROTOCOLS.find(({ checks }) => Object.hasOwn(checks, name));
}
