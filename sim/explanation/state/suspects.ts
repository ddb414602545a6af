import { nodeOf, type AnyAddress } from '../../../runtime/actor/address.js';
import type { ActorReads } from './end-reads.js';
import { topItems, kindOfPlace, relevanceOf } from '../story/relevance.js';
import { changesBetween, entriesOf, isCompound } from './state-changes.js';
import { pathOf, valueAt, type KeyedRead } from './state-reads.js';
import type { Holding } from '../story/story-event.js';
import type { Subjects } from '../../properties/subjects.js';
import { groupBy } from '../../../runtime/collections/lists.js';

/**
 * A field in an actor's final state. The failed property read this field, so it may explain the violation. `worth`
 * scores how likely that is.
 */
export interface Suspect extends Holding {
  readonly actor: AnyAddress;
  readonly keys: readonly unknown[];
  readonly worth: number;
  /** True if the replicas of this actor disagree about the field, and this replica is not in the majority. */
  readonly disagrees: boolean;
}

const SUSPECTS_MAX = 6;
const WORTH = Object.freeze({
  /** The value differs from the one that a majority of the nodes hold. */
  outlier: 7,
  /** The value differs from another node's, and no value has a majority. */
  disputed: 4,
  /** The value of one node in the majority, shown for comparison. */
  contrast: 4,
  plain: 1,
  /** A penalty for a value that is already shown for another node. */
  repeated: -3,
  namedNode: 4,
  /**
   * A bonus for the value that was read last, because a property usually returns right after reading the wrong value.
   */
  readLast: 1.5,
});

/** A property reads paths in the actors' final states. This ranks those paths, most suspicious first. */
export function findSuspects(actors: readonly ActorReads[], subjects: Subjects): readonly Suspect[] {
  const peersByPath = groupBy(actors, ({ actor }) => actor.slice(actor.indexOf('/')));
  const last = actors.findLast(({ reads }) => reads.length > 0);
  const all = [...peersByPath.values()].flatMap((peers) => {
    const places = new Map(peers.flatMap(({ reads }) => reads).map((read) => [read.path, read]));
    // Skip peers whose state the property did not read.
    const compared = peers.filter(({ reads }) => reads.length > 0);
    return [...places.values()].flatMap((place) => compare(compared, place));
  });
  const worthOf = ({ actor, path, value, worth }: Suspect): number =>
    worth +
    relevanceOf(subjects, path, [value]) / 2 +
    (subjects.nodes.has(nodeOf(actor)) ? WORTH.namedNode : 0) +
    (actor === last?.actor && path === last.reads.at(-1)?.path ? WORTH.readLast : 0);
  const ranked = all.map((one) => ({ ...one, worth: worthOf(one) })).filter(({ worth }) => worth > 0);
  const kindOf = (one: Suspect): string => `${one.actor} ${kindOfPlace(one)}`;
  // `topItems` subtracts a point for each further entry of the same list. Halving the scores doubles the effect of that
  // penalty, so that entries of one long log do not fill the whole result.
  return topItems(ranked, SUSPECTS_MAX, ({ worth }) => worth / 2, kindOf).toSorted((a, b) => b.worth - a.worth);
}

/** Compares the value at one path across the same actor on each node. */
function compare(peers: readonly ActorReads[], { path, keys }: Pick<KeyedRead, 'path' | 'keys'>): readonly Suspect[] {
  const groups: { readonly value: unknown; readonly actors: AnyAddress[] }[] = [];
  for (const { actor, state } of peers) {
    const value = valueAt(state, keys);
    const group = groups.find((other) => changesBetween(other.value, value).length === 0);
    if (group === undefined) groups.push({ value, actors: [actor] });
    else group.actors.push(actor);
  }
  const entries = groups.length > 1 ? differingEntries(groups.map(({ value }) => value)) : [];
  if (entries.length > 0) {
    return entries.flatMap((key) => compare(peers, { path: pathOf([...keys, key]), keys: [...keys, key] }));
  }
  const majority = groups.find(({ actors }) => 2 * actors.length > peers.length);
  return groups.flatMap((group) => {
    const disagrees = group !== majority;
    const ofMinority = majority === undefined ? WORTH.disputed : WORTH.outlier;
    const ofMajority = groups.length > 1 ? WORTH.contrast : WORTH.plain;
    return group.actors.map((actor, index) => {
      const worth = disagrees ? ofMinority : index === 0 ? ofMajority : WORTH.repeated;
      return { actor, path, keys, value: group.value, worth, disagrees };
    });
  });
}

/**
 * Given the same Map or Set from several nodes, returns the keys whose entries differ, so that the report can show
 * those entries instead of the whole collections. Returns nothing if no key is present on every node. Such collections,
 * like the pending requests of two clients, are probably not replicas of each other.
 */
function differingEntries(values: readonly unknown[]): readonly unknown[] {
  if (!values.every((value) => value instanceof Map || value instanceof Set)) return [];
  const all = [...new Set(values.flatMap((value) => entriesOf(value).map(([key]) => key)))];
  if (all.some(isCompound) || !all.some((key) => values.every((value) => value.has(key)))) return [];
  const differs = (key: unknown): boolean =>
    values.some((value) => changesBetween(valueAt(values[0], [key]), valueAt(value, [key])).length > 0);
  return all.filter(differs).slice(0, SUSPECTS_MAX);
}
