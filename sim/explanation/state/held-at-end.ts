import { nodeOf, type AnyAddress } from '../../../runtime/actor/address.js';
import type { Failure } from '../story/failure.js';
import { entriesOf, isCompound } from './state-changes.js';
import { pathOf } from './state-reads.js';
import type { Holding } from '../story/story-event.js';
import { findSubjects, stemsOf } from '../../properties/subjects.js';

interface Found extends Holding {
  readonly keys: readonly unknown[];
  readonly worth: number;
}

const HOLDINGS_MAX = 6;
const DEPTH_MAX = 6;
const WORTH = Object.freeze({ id: 6, node: 3, word: 2, ownNode: 1 });

/**
 * Searches the actors' final states for data mentioned in a violation's message. For "job-7 has no owner", it finds
 * entries keyed by `job-7`, fields with that value, and fields named like `owner`. Replicas of an actor often have the
 * same match. Such a match is listed once, and again for each node named in the message.
 */
export function findHeldAtEnd(
  { subjects, nodes }: Failure,
  states: ReadonlyMap<AnyAddress, unknown>,
): readonly Found[] {
  const ids = subjects.named.filter(({ value }) => typeof value === 'string');
  const worthOf = (key: unknown, value: unknown, isOwn: boolean): number => {
    if (typeof key !== 'string') return 0;
    if (findSubjects(key, ids).size > 0) return WORTH.id;
    if (isCompound(value)) return subjects.nodes.has(key) ? WORTH.node : 0;
    if (findSubjects(value, ids).size > 0) return WORTH.node;
    const words = isOwn ? stemsOf(key).filter((stem) => subjects.stems?.includes(stem)).length : 0;
    return words * WORTH.word + (words > 0 && subjects.named.some((one) => one.value === value) ? WORTH.node : 0);
  };
  const found = new Map<string, Found>();
  const search = (actor: AnyAddress, whole: unknown, way: readonly unknown[]): void => {
    // Skip lists. They usually hold logs and histories, which are easier to follow in the printed events.
    if (!isCompound(whole) || Array.isArray(whole) || way.length === DEPTH_MAX) return;
    const isOwn = nodes.has(nodeOf(actor));
    for (const [key, value] of entriesOf(whole)) {
      const keys = [...way, key];
      const own = worthOf(key, value, isOwn && way.length < 2);
      if (own === 0) {
        search(actor, value, keys);
        continue;
      }
      const [path, worth] = [pathOf(keys), own + (isOwn ? WORTH.ownNode : 0)];
      const place = `${subjects.nodes.has(nodeOf(actor)) ? actor : actor.slice(actor.indexOf('/'))} ${path}`;
      if (worth > (found.get(place)?.worth ?? 0)) found.set(place, { actor, path, keys, value, worth });
    }
  };
  for (const [actor, state] of states) search(actor, state, []);
  return [...found.values()].sort((a, b) => b.worth - a.worth).slice(0, HOLDINGS_MAX);
}
