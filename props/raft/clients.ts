import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import {
  isVoter,
  lastIndex,
  lastTerm,
  membersOf,
  RAFT_ACTOR,
  type Configuration,
  type RaftParameters,
  type RaftState,
} from '../../protocols/raft/index.js';
import type { Journal } from './workloads/journal.js';
import { awaitsItsTurn } from './workloads/journal-client.js';
import type { ClientState } from './workloads/journal-operations.js';
import { withExemptions } from '../exemptions.js';

/** The id prefix of the operations that the workload proposes after the faults are healed. */
export const PROBE = 'probe';

const OPERATION_TYPES = Object.freeze(['client-invoked', 'client-completed', 'client-abandoned']);

export function journals(end: EndOfRun): Map<string, readonly string[]> {
  return new Map(statesOf(end).map(({ node, state }) => [node, (state.replica.machine as Journal).ids]));
}

/** Builds a check, at the end of the run, of the acknowledged appends. `check` gets the log index of each, by id. */
function ofAcknowledged(check: (end: EndOfRun, indexes: ReadonlyMap<string, number>) => string | undefined): Monitor {
  const indexes = new Map<string, number>();
  return {
    watches: ['client-completed'],
    observe({ observation }): undefined {
      if (observation['kind'] === 'append') indexes.set(String(observation['id']), Number(observation['index']));
    },
    end: (end) => check(end, indexes),
  };
}

/**
 * Checks that an acknowledged append is never lost: it is in the longest journal of a healthy member. A restarted member
 * applies its log again only when a leader tells it the commit index. Until then, the append must be in the most
 * up-to-date log of a healthy member. A healthy minority need not have an append at an index that it has not applied.
 */
export function acknowledgedSurvives(): Monitor {
  return withExemptions((excuses) =>
    ofAcknowledged((end, indexes) => {
      const { voters, outgoing } = finalConfiguration(end);
      const isMinority = [voters, outgoing].some(
        (all) => 2 * all.filter((one) => end.core.includes(one)).length < all.length,
      );
      let longest: readonly string[] = [];
      for (const ids of journals(end).values()) if (ids.length > longest.length) longest = ids;
      const present = new Set(longest);
      const states = statesOf(end).map(({ state }) => state);
      const applied = Math.max(0, ...states.map((state) => state.applied));
      const [newest] = states
        .map(({ log }) => log)
        .sort((a, b) => lastTerm(b) - lastTerm(a) || lastIndex(b) - lastIndex(a));
      for (const [id, index] of indexes) {
        if (excuses('ahead of a minority', isMinority && index > applied) || present.has(id)) continue;
        if (index > applied && newest?.entries[index - newest.firstIndex]?.command === id) continue;
        return `${id} was acknowledged, but is lost`;
      }
      return undefined;
    }),
  );
}

function statesOf(end: EndOfRun): { readonly node: string; readonly state: RaftState }[] {
  return end.core.flatMap((node) => {
    const state = end.state(node, RAFT_ACTOR) as RaftState | undefined;
    return state === undefined ? [] : [{ node, state }];
  });
}

/** Returns the configuration of the member with the highest commit index. */
function finalConfiguration(end: EndOfRun): Configuration {
  const states = statesOf(end).map(({ state }) => state);
  const [first, ...others] = states;
  if (first === undefined) return { voters: [], outgoing: [], learners: [], learnersNext: [], autoLeave: false };
  return others.reduce((most, state) => (state.commit > most.commit ? state : most), first).configuration;
}

/** Checks that, after the faults are healed, every healthy member has all acknowledged appends. */
export function coreConverges(): Monitor {
  return ofAcknowledged((end, indexes) => {
    const found = journals(end);
    const members = membersOf(finalConfiguration(end));
    for (const node of end.core) {
      if (!members.includes(node)) continue;
      const ids = new Set(found.get(node));
      for (const id of indexes.keys()) if (!ids.has(id)) return `${node} is missing ${id} at the end of the run`;
    }
    return undefined;
  });
}

/** A `maxUncommittedBytes` up to this size admits one request at a time. */
const ONE_REQUEST_BYTES = 100;
/** Such a group commits a request about every 10 ms. It counts as busy at half that rate. */
const BUSY_PER_SECOND = 50;
const BUSY_SECONDS = 5;

/** Whether the group may commit only one request per round trip, and has worked off its backlog in each of the run's last seconds. */
function isDrainingBacklog(
  { setup, simulatedMs }: EndOfRun,
  completedMs: readonly number[],
  invokedMs: readonly number[],
): boolean {
  const { maxUncommittedBytes = Infinity } = (setup.nodes[0]?.params ?? {}) as Partial<RaftParameters>;
  if (maxUncommittedBytes > ONE_REQUEST_BYTES) return false;
  const countIn = (times: readonly number[], ago: number): number =>
    times.filter((atMs) => Math.floor((simulatedMs - atMs) / 1000) === ago).length;
  const shrinkage = Array.from(
    { length: BUSY_SECONDS },
    (_, ago) => countIn(completedMs, ago) - countIn(invokedMs, ago),
  );
  return shrinkage.every((count) => count >= BUSY_PER_SECOND);
}

/**
 * Checks that every client operation completes once the faults are healed. This includes operations proposed after
 * healing. There are two exceptions. If a session expires, its client may abandon an operation without learning the
 * outcome. And after a long outage, a group that commits one request at a time may have more of them than fit in the run.
 * That excuses only the operations that wait for their turn, and none that keeps failing for another reason.
 */
export function operationsComplete(): Monitor {
  /** The node of each open operation's client, by the operation's id. */
  const open = new Map<string, string>();
  const [completedMs, invokedMs]: [number[], number[]] = [[], []];
  return withExemptions((excuses) => ({
    watches: OPERATION_TYPES,
    observe({ node, observation, atUs }) {
      if (observation.type === 'client-invoked') open.set(String(observation['id']), node);
      if (observation.type === 'client-invoked') invokedMs.push(atUs / 1000);
      if (observation.type === 'client-completed') completedMs.push(atUs / 1000);
      if (observation.type === 'client-completed' || observation.type === 'client-abandoned') {
        excuses('expired session', observation.type === 'client-abandoned');
        excuses('backlog', false);
        open.delete(String(observation['id']));
      }
      return undefined;
    },
    end(end) {
      const nodes = open.size > 0 && isDrainingBacklog(end, completedMs, invokedMs) ? [...new Set(open.values())] : [];
      const clients = new Map(nodes.map((node) => [node, end.state(node, 'client') as ClientState | undefined]));
      const stuck = [...open].filter(([id, node]) => {
        const client = clients.get(node);
        return !excuses('backlog', client !== undefined && awaitsItsTurn(client, id));
      });
      for (const [id] of stuck) return `${id} and ${stuck.length - 1} other operations were never completed`;
      return undefined;
    },
  }));
}

/**
 * Checks that the workload continues after the faults are healed. Otherwise `operationsComplete` would not show that
 * the cluster has recovered.
 */
export function askedAfterHealing(): Monitor {
  return {
    watches: [],
    observe: () => undefined,
    end: ({ setup }) =>
      setup.workload.some(({ message }) => String(message['id']).startsWith(PROBE))
        ? undefined
        : 'the workload has no operation after healing',
  };
}

/**
 * Checks that, after the faults are healed, every requested membership change has completed or been rejected as
 * invalid.
 */
export function changesComplete(): Monitor {
  const open = new Set<string>();
  return {
    watches: ['change-invoked', 'change-completed'],
    observe({ observation }) {
      if (observation.type === 'change-invoked') open.add(String(observation['id']));
      if (observation.type === 'change-completed') open.delete(String(observation['id']));
      return undefined;
    },
    end(end) {
      const { autoLeave, voters } = finalConfiguration(end);
      if (autoLeave) return `the joint configuration of ${voters.join(', ')} was not left automatically`;
      for (const id of open) return `change ${id} and ${open.size - 1} others were never completed`;
      return undefined;
    },
  };
}

/** Without faults, an election takes at most this multiple of the maximum election timeout. */
const ELECTION_TIMEOUTS = 2;

/**
 * Checks that, after the faults are healed, exactly one healthy voter is the leader in the highest term. An election
 * may still be in progress if a delayed membership change or leadership transfer arrived just before the end of the
 * run.
 */
export function oneLeads(): Monitor {
  let newest = 0;
  let configuredMs = 0;
  return withExemptions((excuses) => ({
    watches: ['raft-configured'],
    observe({ observation, atUs }) {
      const index = Number(observation['index']);
      // Ignore older configurations, which a member reports again after a restart or a snapshot.
      if (index > newest) [newest, configuredMs] = [index, atUs / 1000];
      return undefined;
    },
    end(end) {
      const configuration = finalConfiguration(end);
      const voters = statesOf(end).filter(({ node }) => isVoter(configuration, node));
      const states = voters.map(({ state }) => state);
      const highest = Math.max(0, ...states.map(({ term }) => term));
      const leaders = states.filter(({ role, term }) => role === 'leader' && term === highest);
      const longestMs = Math.max(0, ...states.map(({ parameters }) => parameters.electionTimeoutMs.max));
      const isElecting =
        (leaders.length === 0 && end.simulatedMs - configuredMs < ELECTION_TIMEOUTS * longestMs) ||
        states.some((state) => state.role === 'candidate' && state.isTransferElection);
      if (excuses('late election', isElecting) || leaders.length === 1) return undefined;
      return `term ${highest} has ${leaders.length} leaders at the end of the run`;
    },
  }));
}

/**
 * Checks that operations on the journal (an append-only list) are linearizable. An append returns its position and a
 * count returns the length, so every result reveals a length of the journal. It is then enough to check that no two
 * appends get the same position, and that no operation sees a shorter journal than one that completed before it
 * started.
 *
 * Each response also carries a Raft log index, which must not go backwards either. This catches stale reads that the
 * length does not reveal, because a new leader's no-op entry advances only the index.
 */
export function linearizable(): Monitor {
  let floor = 0;
  let floorId = '';
  let floorIndex = 0;
  const floors = new Map<string, { readonly floor: number; readonly floorId: string; readonly floorIndex: number }>();
  const positions = new Map<number, string>();
  return {
    watches: OPERATION_TYPES,
    observe({ observation }) {
      if (observation.type === 'client-invoked') {
        floors.set(String(observation['id']), { floor, floorId, floorIndex });
        return undefined;
      }
      if (observation.type !== 'client-completed') return undefined;
      const id = String(observation['id']);
      const value = Number(observation['value']);
      const index = Number(observation['index'] ?? Infinity);
      const least = floors.get(id);
      const isAppend = observation['kind'] === 'append';
      const reached = isAppend ? value + 1 : value;
      if (reached > floor) {
        floor = reached;
        floorId = id;
      }
      if (index !== Infinity) floorIndex = Math.max(floorIndex, index);
      if (least !== undefined && index < least.floorIndex) {
        return `${id} reflects the log up to index ${index}, but a response had reflected index ${least.floorIndex} before it started`;
      }
      if (least !== undefined && value < least.floor) {
        return `${id} returned ${value}, but ${least.floorId} had shown a length of ${least.floor} before it started`;
      }
      if (!isAppend) return undefined;
      const other = positions.get(value);
      positions.set(value, id);
      return other === undefined ? undefined : `${id} and ${other} got the same position ${value}`;
    },
  };
}
