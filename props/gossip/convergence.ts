import { COORDINATOR_ACTOR } from '../../protocols/coordinator/index.js';
import {
  MEMBERSHIP_ACTOR,
  type GossipCoordinatorState,
  type MembershipState,
  type Register,
  type Standing,
} from '../../protocols/gossip/index.js';
import { plainEqual } from '../../protocols/store/index.js';
import type { NodeId } from '../../runtime/actor/address.js';
import type { EndOfRun, Monitor } from '../../sim/index.js';
import { ForgottenKeys } from './forgotten-keys.js';
import { observed } from './observed.js';
import { describeVersion, isNewer } from '../../sim/protocol-checks/gossip/registers.js';
import { ELECTION } from './workloads/replica-user.js';
import { withExemptions, type Excuses } from '../exemptions.js';
import { watching, firstViolation } from '../watching.js';

// Convergence properties of the gossip protocol, checked at the end of a simulated run. Before the end, the simulator
// repairs the faults of a subset of the nodes, called the core (`end.core`). The other nodes may still be partially
// connected and keep disturbing the core, for example by suspecting its members. The checks are therefore skipped
// unless every node outside the core is down.

function membershipOf(end: EndOfRun, node: NodeId): MembershipState | undefined {
  return end.state(node, MEMBERSHIP_ACTOR) as MembershipState | undefined;
}

function coordinatorOf(end: EndOfRun, node: NodeId): GossipCoordinatorState | undefined {
  return end.state(node, COORDINATOR_ACTOR) as GossipCoordinatorState | undefined;
}

function outsiders(end: EndOfRun): readonly NodeId[] {
  return end.nodes.filter((node) => !end.core.includes(node));
}

export function isCheckable(end: EndOfRun): boolean {
  return outsiders(end).every((node) => membershipOf(end, node) === undefined);
}

/**
 * Returns true if every node outside `end.core` is down or has left the group. Those nodes still have faults. If they
 * kept running, they could keep suspecting the others, and membership would never converge.
 */
function isMembershipCheckable(end: EndOfRun): boolean {
  return outsiders(end).every((node) => membershipOf(end, node)?.hasLeft ?? true);
}

/** Runs a check for each node in the core (the nodes whose faults were repaired) and returns the first violation. */
function forEachOfCore(
  end: EndOfRun,
  excuses: Excuses,
  check: (node: NodeId) => string | undefined,
  isChecked: (end: EndOfRun) => boolean = isCheckable,
): string | undefined {
  if (excuses('faulty node still up', !isChecked(end))) return undefined;
  return firstViolation(end.core, check);
}

/** Checks that, after the faults end, all healthy nodes see each other as alive. */
export function coreSeesCoreAlive(): Monitor {
  return ofEachView((end, node) => {
    const seen = membershipOf(end, node)?.members;
    const missing = end.core.find((other) => other !== node && seen?.get(other)?.status !== 'alive');
    if (missing === undefined) return undefined;
    const { status = 'unknown', incarnation = 0 } = seen?.get(missing) ?? {};
    return `${node} sees ${missing} as ${status} at incarnation ${incarnation}, but it is alive at incarnation ${membershipOf(end, missing)?.incarnation ?? 0}`;
  });
}

/** Builds a monitor that checks each healthy node's final view of the membership. */
function ofEachView(check: (end: EndOfRun, node: NodeId) => string | undefined): Monitor {
  return withExemptions((excuses) => ({
    end: (end) => forEachOfCore(end, excuses, (node) => check(end, node), isMembershipCheckable),
  }));
}

/**
 * Checks that all healthy nodes end up with the same status for each member. This must hold because every update
 * eventually reaches every node, and SWIM's precedence rules (section 4.2 of the paper) make the order of arrival
 * irrelevant. A node that has already deleted its record of a dead member is not compared for that member.
 */
export function viewsAgree(): Monitor {
  return withExemptions((excuses) => ({
    end(end) {
      if (excuses('faulty node still up', !isMembershipCheckable(end))) return undefined;
      const latest = new Map<NodeId, Standing & { readonly by: NodeId }>();
      for (const by of end.core) {
        for (const [member, { incarnation, status }] of membershipOf(end, by)?.members ?? []) {
          const known = latest.get(member);
          const reported = { incarnation, status, by };
          if (known === undefined || isLater(reported, known)) latest.set(member, reported);
        }
      }
      return forEachOfCore(
        end,
        excuses,
        (node) => findOlder(node, membershipOf(end, node)?.members, latest),
        isMembershipCheckable,
      );
    },
  }));
}

function findOlder(
  node: NodeId,
  seen: ReadonlyMap<NodeId, Standing> = new Map(),
  latest: ReadonlyMap<NodeId, Standing & { readonly by: NodeId }>,
): string | undefined {
  for (const [member, known] of latest) {
    const own = seen.get(member);
    if (own === undefined || !isLater(known, own)) continue;
    return `${node} sees ${member} as ${own.status} at incarnation ${own.incarnation}, but ${known.by} sees it as ${known.status} at incarnation ${known.incarnation}`;
  }
  return undefined;
}

/** The precedence order from the SWIM paper, defined independently of the implementation. */
const ORDER: readonly Standing['status'][] = Object.freeze(['alive', 'suspect', 'dead', 'left'] as const);

function isLater(one: Standing, other: Standing): boolean {
  if (one.incarnation !== other.incarnation) return one.incarnation > other.incarnation;
  return ORDER.indexOf(one.status) > ORDER.indexOf(other.status);
}

/** If a node is down or has left, every healthy node has marked that node as dead or left, or has forgotten it. */
export function coreSeesDownDead(): Monitor {
  return ofEachView((end, node) => {
    const seen = membershipOf(end, node)?.members;
    const present = outsiders(end).find((other) => ['alive', 'suspect'].includes(seen?.get(other)?.status ?? ''));
    if (present === undefined) return undefined;
    const truth = membershipOf(end, present) === undefined ? 'is down' : 'has left';
    return `${node} sees ${present} as ${seen?.get(present)?.status ?? ''}, but it ${truth}`;
  });
}

/**
 * Checks that, after `atMs`, no healthy node declares another healthy node dead. By then, all suspicions that were
 * caused by faults have been refuted or have timed out.
 */
export function accurateAfter(atMs: number): () => Monitor {
  return () => {
    const declared: { readonly by: NodeId; readonly member: NodeId; readonly atMs: number }[] = [];
    return withExemptions((excuses) => ({
      ...watching(['member-dead'], ({ member }, { node, atUs }): undefined => {
        if (atUs >= atMs * 1000) declared.push({ by: node, member, atMs: atUs / 1000 });
      }),
      end(end) {
        if (excuses('faulty node still up', !isMembershipCheckable(end))) return undefined;
        const wrong = declared.find(({ by, member }) => end.core.includes(by) && end.core.includes(member));
        return wrong && `${wrong.by} declared ${wrong.member} dead at ${wrong.atMs} ms, but it is alive`;
      },
    }));
  };
}

function registersOf(end: EndOfRun, node: NodeId): ReadonlyMap<string, Register> {
  const held = coordinatorOf(end, node)?.replica.held;
  return new Map([...(held ?? [])].map(([key, { register }]) => [key, register]));
}

/** Returns true if the key is absent or deleted in `held`, and some node has garbage-collected the key's tombstone. */
function mayBeAbsent(forgotten: ForgottenKeys, end: EndOfRun, key: string, held: Register | undefined): boolean {
  return (held === undefined || held.deleted) && forgotten.has(key, end);
}

/**
 * Checks that, after the faults end, all healthy nodes hold the same registers, including tombstones that have not
 * expired.
 */
export function registersConverge(): Monitor {
  const forgotten = new ForgottenKeys();
  return withExemptions((excuses) => ({
    observe: (record) => void forgotten.observe(record),
    end: (end) => {
      const first = end.core[0];
      if (first === undefined) return undefined;
      const expected = registersOf(end, first);
      return forEachOfCore(end, excuses, (node) => {
        const held = registersOf(end, node);
        for (const key of new Set([...expected.keys(), ...held.keys()])) {
          const [mine, theirs] = [expected.get(key), held.get(key)];
          if (mayBeAbsent(forgotten, end, key, mine) && mayBeAbsent(forgotten, end, key, theirs)) continue;
          if (plainEqual(expected.get(key) ?? null, held.get(key) ?? null)) continue;
          return `register ${key} differs: ${JSON.stringify(expected.get(key)) ?? 'nothing'} at ${first}, ${JSON.stringify(held.get(key)) ?? 'nothing'} at ${node}`;
        }
        return undefined;
      });
    },
  }));
}

/**
 * Checks that acknowledged writes survive, provided that the acknowledging node ends up healthy. Every healthy node
 * must have the write or a newer one.
 */
export function writesSurvive(): Monitor {
  const forgotten = new ForgottenKeys();
  const newest = new Map<string, Map<NodeId, { readonly counter: number; readonly writer: NodeId }>>();
  return withExemptions((excuses) => ({
    observe(record) {
      forgotten.observe(record);
      const seen = observed(record);
      if (seen.type !== 'register-written') return undefined;
      const byNode = newest.get(seen.key) ?? new Map<NodeId, { counter: number; writer: NodeId }>();
      newest.set(seen.key, byNode.set(record.node, { counter: seen.counter, writer: seen.writer }));
      return undefined;
    },
    end: (end) =>
      forEachOfCore(end, excuses, (node) => {
        const held = registersOf(end, node);
        for (const [key, byNode] of newest) {
          for (const writer of end.core) {
            const write = byNode.get(writer);
            const mine = held.get(key);
            if (mine === undefined && forgotten.has(key, end)) continue;
            if (write === undefined || (mine !== undefined && !isNewer(write, mine))) continue;
            return `${node} holds version ${mine === undefined ? 'none' : describeVersion(mine)} of ${key}, but version ${describeVersion(write)} was acknowledged`;
          }
        }
        return undefined;
      }),
  }));
}

/** Checks that, after the faults end, exactly one healthy node is the leader. */
export function oneLeads(): Monitor {
  return withExemptions((excuses) => ({
    end: (end) => {
      if (excuses('faulty node still up', !isCheckable(end))) return undefined;
      const leading = end.core.filter((node) => (coordinatorOf(end, node)?.stands.get(ELECTION)?.token ?? 0) > 0);
      return leading.length === 1
        ? undefined
        : `expected one leader among the core nodes, found ${leading.length}: ${leading.join(', ')}`;
    },
  }));
}

/**
 * Checks that a lease expires on every node when it is no longer renewed. Its keys must be deleted too, even if the
 * owner is down.
 */
export function leasesEnd(): Monitor {
  return withExemptions((excuses) => ({
    end: (end) =>
      forEachOfCore(end, excuses, (node) => {
        for (const { key, deleted, leaseId } of registersOf(end, node).values()) {
          if (deleted) continue;
          if (leaseId !== '') return `${node} still holds ${key}, attached to lease ${leaseId}`;
          if (key.startsWith('!lease/')) return `${node} still holds the lease ${key}, which is not being renewed`;
        }
        return undefined;
      }),
  }));
}
