import type { NodeId } from '../../runtime/actor/address.js';
import { COORDINATOR_ACTOR } from '../../protocols/coordinator/index.js';
import type { GossipCoordinatorState, GossipObservation, Register } from '../../protocols/gossip/index.js';
import type { EndOfRun, Monitor } from '../../sim/index.js';
import { isCheckable } from './convergence.js';
import { ForgottenKeys } from './forgotten-keys.js';
import { observed } from './observed.js';
import { withExemptions } from '../exemptions.js';

type Vector = Extract<GossipObservation, { type: 'siblings-written' }>['seen'];

/** The nth write of a node to a register. `seen` is the writer's version vector. */
interface Event {
  readonly node: NodeId;
  readonly count: number;
  readonly seen: Vector;
}

function covers(vector: Vector, { node, count }: Pick<Event, 'node' | 'count'>): boolean {
  return vector.some((entry) => entry.node === node && entry.count >= count);
}

/**
 * Returns true if `vector` includes a write that is missing from `events`. This happens when a node crashes after a
 * write and before reporting it. The check cannot know which values such a write replaced.
 */
function hasUnknown(vector: Vector, events: readonly Event[]): boolean {
  const known = new Set(events.map(({ node, count }) => `${node} ${count}`));
  return vector.some(({ node, count }) => {
    for (let n = 1; n <= count; n++) if (!known.has(`${node} ${n}`)) return true;
    return false;
  });
}

function check(register: Register | undefined, events: readonly Event[], core: readonly NodeId[]): string | undefined {
  const { vector = [], siblings = [] } = register?.siblings ?? {};
  const isHeld = (event: Event): boolean =>
    siblings.some(({ node, count }) => node === event.node && count === event.count);
  const isUnsure = hasUnknown(vector, events);
  for (const event of events) {
    const name = `write ${event.count} from ${event.node}`;
    if (!covers(vector, event)) {
      if (core.includes(event.node)) return `${name} never arrived`;
      continue;
    }
    const replacing = events.find((other) => covers(vector, other) && covers(other.seen, event));
    if (isHeld(event) && replacing !== undefined) {
      return `${name} is still a sibling, although write ${replacing.count} from ${replacing.node} superseded it`;
    }
    if (!isHeld(event) && replacing === undefined && !isUnsure)
      return `${name} is lost, although no other write superseded it`;
  }
  return undefined;
}

/**
 * Checks the siblings (concurrent values) of each key on every healthy node. Every write must appear as a sibling,
 * unless another write superseded it. A superseded write must not appear. If a healthy node acknowledged a write, that
 * write must not be lost.
 */
export function siblingsSurvive(): Monitor {
  const written = new Map<string, Event[]>();
  const forgotten = new ForgottenKeys();
  return withExemptions((excuses) => ({
    observe(record) {
      forgotten.observe(record);
      const { node } = record;
      const seen = observed(record);
      if (seen.type !== 'siblings-written') return undefined;
      written.set(seen.key, [...(written.get(seen.key) ?? []), { node, count: seen.count, seen: seen.seen }]);
      return undefined;
    },
    end(end: EndOfRun) {
      if (excuses('faulty node still up', !isCheckable(end))) return undefined;
      for (const node of end.core) {
        const state = end.state(node, COORDINATOR_ACTOR) as GossipCoordinatorState | undefined;
        for (const [key, events] of written) {
          // Skip a deleted key whose tombstone has expired, because all nodes eventually garbage-collect it.
          if (forgotten.has(key, end)) continue;
          const problem = check(state?.replica.held.get(key)?.register, events, end.core);
          if (problem !== undefined) return `on ${node}, key ${key}: ${problem}`;
        }
      }
      return undefined;
    },
  }));
}
