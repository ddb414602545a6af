import type { NodeId } from '../../../runtime/actor/address.js';
import type { StandingObservation } from '../../../runtime/observations/gossip.js';
import type { Monitor } from '../../properties/property.js';
import { MEMBERSHIP_ACTOR, watching } from '../watching.js';
import { describeNode, observed } from './observed.js';

// Safety properties of membership, checked from observations only. The precedence rules are reimplemented here from the
// paper (SWIM section 4.2), so that the check does not share bugs with the implementation.

const ORDER = Object.freeze(['member-alive', 'member-suspect', 'member-dead', 'member-left'] as const);

function isStatusChange(seen: ReturnType<typeof observed>): seen is StandingObservation {
  return (ORDER as readonly string[]).includes(seen.type);
}

/**
 * Returns true if `later` overrides `earlier`. The higher incarnation wins. On a tie, the order is alive < suspect <
 * dead < left.
 */
function overrides(later: StandingObservation, earlier: StandingObservation): boolean {
  if (later.incarnation !== earlier.incarnation) return later.incarnation > earlier.incarnation;
  return ORDER.indexOf(later.type) > ORDER.indexOf(earlier.type);
}

/**
 * Builds a monitor that calls `check` whenever a node changes its view of a member's status, with the new and the
 * previous status. A restarted node starts with no previous statuses.
 */
function checkChanges(
  check: (later: StandingObservation, earlier: StandingObservation | undefined) => string | undefined,
): Monitor {
  const known = new Map<string, { readonly node: NodeId; readonly status: StandingObservation }>();
  return {
    observe(record) {
      const seen = observed(record);
      // The actor can start again while its node stays up.
      if (seen.type === 'member-started') forgetNode(known, record.node);
      // Once a node has deleted its record of a dead member, any status is acceptable for that member.
      if (seen.type === 'member-forgotten') known.delete(`${describeNode(record)} for ${seen.member}`);
      if (!isStatusChange(seen)) return undefined;
      const name = `${describeNode(record)} for ${seen.member}`;
      const problem = check(seen, known.get(name)?.status);
      known.set(name, { node: record.node, status: seen });
      return problem === undefined ? undefined : `on ${name}: ${problem}`;
    },
  };
}

function isGone({ type }: StandingObservation): boolean {
  return type === 'member-dead' || type === 'member-left';
}

function describe({ type, incarnation }: StandingObservation): string {
  return `${type} at incarnation ${incarnation}`;
}

/** Checks that a member's status is replaced only by a status with higher precedence. */
export function precedenceHolds(): Monitor {
  return checkChanges((later, earlier) => {
    if (earlier === undefined || overrides(later, earlier)) return undefined;
    return `${describe(earlier)} was replaced by ${describe(later)}, which does not take precedence`;
  });
}

/** Checks that a member that was declared dead or has left can come back only with a higher incarnation. */
export function noResurrection(): Monitor {
  return checkChanges((later, earlier) => {
    if (earlier === undefined || !isGone(earlier) || isGone(later)) return undefined;
    if (later.incarnation > earlier.incarnation) return undefined;
    return `${describe(earlier)} was followed by ${describe(later)}, without a higher incarnation`;
  });
}

/**
 * Checks that a member's SWIM incarnation number strictly increases, even across restarts. No node reports an
 * incarnation number that the member never had.
 */
export function incarnationsGrow(): Monitor {
  const own = new Map<NodeId, number>();
  return {
    observe(record) {
      const seen = observed(record);
      if (seen.type === 'member-started' || seen.type === 'refuted' || seen.type === 'group-rejoined') {
        const last = own.get(record.node);
        own.set(record.node, seen.incarnation);
        if (last === undefined || seen.incarnation > last) return undefined;
        return `${describeNode(record)} chose incarnation ${seen.incarnation}, but had already used ${last}`;
      }
      if (!isStatusChange(seen)) return undefined;
      const highest = own.get(seen.member) ?? 0;
      if (seen.incarnation <= highest) return undefined;
      return `${describeNode(record)} reports ${describe(seen)} for ${seen.member}, whose highest incarnation is ${highest}`;
    },
  };
}

/** A tolerance for rounding. Observed times are whole milliseconds, while the clock has microsecond resolution. */
const ROUNDING_MS = 2;

/**
 * Checks that a suspicion never lasts longer than its timeout. Confirmations from other members can only shorten it.
 */
export function suspicionsEnd(): Monitor {
  const started = new Map<string, { readonly atMs: number; timeoutMs: number }>();
  return watching(['suspicion-timed'], (seen, record) => {
    const name = `${describeNode(record)} for ${seen.member} at incarnation ${seen.incarnation}`;
    const atMs = record.atUs / 1000;
    const suspicion = started.get(name);
    if (seen.confirmations === 0 || suspicion === undefined) {
      started.set(name, { atMs, timeoutMs: seen.timeoutMs });
      return undefined;
    }
    const endsMs = atMs + seen.remainingMs;
    if (seen.timeoutMs > suspicion.timeoutMs) {
      return `on ${name}: a confirmation raised the suspicion timeout from ${suspicion.timeoutMs} to ${seen.timeoutMs} ms`;
    }
    suspicion.timeoutMs = seen.timeoutMs;
    const latestMs = Math.max(atMs, suspicion.atMs + seen.timeoutMs) + ROUNDING_MS;
    if (endsMs <= latestMs) return undefined;
    return `on ${name}: the suspicion started at ${suspicion.atMs} ms and will end at ${endsMs} ms, later than its timeout of ${seen.timeoutMs} ms allows`;
  });
}

/**
 * Returns the shortest time that a timer of `ms` can appear to take, in simulated microseconds. The result is 0.2% plus
 * 2 ms less than `ms`. This allows for clock drift and for delays in emitting observations.
 */
function shortestUs(ms: number): number {
  return ms * 998 - 2000;
}

/** Garbage collection of a tombstone may be this late, because its timer can be queued behind other work. */
const COLLECTED_LATE_US = 3_000_000;

/** The parts of the membership actor's state that the check reads. */
interface MembershipState {
  readonly seeds: ReadonlySet<NodeId>;
  readonly members: ReadonlyMap<NodeId, unknown>;
  readonly options: { readonly tombstoneMs: number };
}

function forgetNode(entries: Map<string, { readonly node: NodeId }>, node: NodeId): void {
  for (const [name, entry] of entries) if (entry.node === node) entries.delete(name);
}

/**
 * Checks how long nodes remember a member after it dies or leaves. The time must be `tombstoneMs`, no shorter and no
 * longer. Seed members are remembered forever.
 */
export function tombstonesKept(): Monitor {
  const gone = new Map<string, { readonly node: NodeId; readonly member: NodeId; readonly atUs: number }>();
  return {
    observe(record) {
      const seen = observed(record);
      // A restart discards all membership state.
      if (seen.type === 'member-started') forgetNode(gone, record.node);
      if (!isStatusChange(seen) && seen.type !== 'member-forgotten') return undefined;
      const name = `${describeNode(record)} for ${seen.member}`;
      const last = gone.get(name);
      if (seen.type === 'member-forgotten') {
        gone.delete(name);
        if (last === undefined) return `on ${name}: the member was forgotten, although it had not died or left`;
        const heldUs = record.atUs - last.atUs;
        if (heldUs >= shortestUs(seen.tombstoneMs)) return undefined;
        return `on ${name}: the member was forgotten after ${heldUs / 1000} ms, but tombstoneMs is ${seen.tombstoneMs}`;
      }
      if (!isGone(seen)) gone.delete(name);
      else gone.set(name, { node: record.node, member: seen.member, atUs: record.atUs });
      return undefined;
    },
    end(end) {
      for (const { node, member, atUs } of gone.values()) {
        const state = end.state(node, MEMBERSHIP_ACTOR) as MembershipState | undefined;
        if (!end.core.includes(node) || state === undefined || state.seeds.has(member)) continue;
        if (!state.members.has(member)) continue;
        const heldUs = end.simulatedMs * 1000 - atUs;
        const longestUs = state.options.tombstoneMs * 1002 + COLLECTED_LATE_US;
        if (heldUs > longestUs)
          return `${node} still has a tombstone for ${member}, which died or left ${heldUs / 1000} ms ago`;
      }
      return undefined;
    },
  };
}
