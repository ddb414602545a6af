import type { Declared, ObservedRecord } from '../../runtime/actor/observation.js';
import type { SchedulerObservation } from '../../scheduler/index.js';
import { OLDEST_VERSION } from '../../scheduler/model/index.js';
import type { Lookout, Monitor, Setup } from '../../sim/index.js';
import { watching, type BuildObservation } from '../watching.js';

/**
 * A node may be rolled back to an older build just as the cluster version is being raised. The raise is not a violation
 * if the rollback happened less than this long before it, because requests and their retries take time to arrive.
 */
const UNNOTICED_MS = 20_000;

const VERSION_TYPES = ['build-started', 'version-reached'] as const;
type Observed = BuildObservation | Declared<SchedulerObservation, 'version-reached'>;

/** Tracks each node's build, from `build-started`, and the cluster version that the node has seen. */
class Builds {
  private readonly newest = new Map<string, number>();
  private readonly sinceMs = new Map<string, number>();
  private readonly versions = new Map<string, number>();

  constructor(private readonly nodes: readonly string[]) {}

  see(observation: Observed, { node, atUs }: ObservedRecord): void {
    if (observation.type === 'version-reached') {
      this.versions.set(node, observation.version);
      return;
    }
    if (this.newest.get(node) !== observation.newest) this.sinceMs.set(node, atUs / 1000);
    this.newest.set(node, observation.newest);
  }

  /** Returns the nodes that have been running a build without support for `version` for at least `forMs`. */
  without(version: number, atMs: number, forMs: number): readonly string[] {
    return this.nodes.filter(
      (node) => (this.newest.get(node) ?? 1) < version && atMs - (this.sinceMs.get(node) ?? -Infinity) >= forMs,
    );
  }

  /** Returns true if every node has supported `version` for at least `forMs`. */
  haveAll(version: number, atMs: number, forMs: number): boolean {
    return this.nodes.every(
      (node) => (this.newest.get(node) ?? 1) >= version && atMs - (this.sinceMs.get(node) ?? 0) >= forMs,
    );
  }

  notAt(version: number, members: readonly string[]): readonly string[] {
    return members.filter((member) => (this.versions.get(member) ?? 1) < version);
  }
}

const idsOf = (setup: Setup): readonly string[] => setup.nodes.map(({ id }) => id);

/**
 * Checks that the cluster version is not raised while a node runs a build that does not support the new version. Only
 * the first time that any node reports a version is checked. A node that is rolled back after that is not a violation,
 * because the runtime rejects such a node.
 */
export function stepsTogether(setup: Setup): Monitor {
  const builds = new Builds(idsOf(setup));
  let reached = OLDEST_VERSION;
  return watching(VERSION_TYPES, (observation, record) => {
    builds.see(observation, record);
    if (observation.type !== 'version-reached' || observation.version <= reached) return undefined;
    reached = observation.version;
    const behind = builds.without(observation.version, record.atUs / 1000, UNNOTICED_MS);
    if (behind.length === 0) return undefined;
    return `${record.node} reports cluster version ${observation.version}, which is not supported by ${behind.join(' and ')}`;
  });
}

/**
 * Once all nodes have run a build for `withinMs`, every member knows that the cluster is at that build's highest
 * version.
 */
export function goesUp(newest: number, withinMs: number): (setup: Setup) => Monitor {
  return (setup) => {
    const builds = new Builds(idsOf(setup));
    const members = setup.nodes.filter(({ role }) => role === 'server').map(({ id }) => id);
    return {
      ...watching(VERSION_TYPES, (observation, record) => {
        builds.see(observation, record);
        return undefined;
      }),
      end({ simulatedMs }) {
        if (!builds.haveAll(newest, simulatedMs, withinMs)) return undefined;
        const late = builds.notAt(newest, members);
        return late.length === 0
          ? undefined
          : `${late.join(' and ')} did not reach version ${newest} within ${withinMs} ms`;
      },
    };
  };
}

/** A node was rolled back to an older build. */
export function goesBack(): Lookout {
  const highest = new Map<string, number>();
  return watching(['build-started'], ({ newest }, { node }) => {
    const before = highest.get(node) ?? newest;
    highest.set(node, Math.max(before, newest));
    return newest < before;
  });
}

/** The cluster reached `version`. */
export function reaches(version: number): () => Lookout {
  return () => watching(['version-reached'], (observation) => observation.version === version);
}

/** Raising the cluster version had to wait for a node that did not support the new version yet. */
export function waits(): Lookout {
  return watching(['version-waits'], () => true);
}
