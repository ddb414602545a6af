import type { NodeId } from '../../../runtime/actor/address.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { Monitor } from '../../properties/property.js';
import { watching } from '../watching.js';
import { describeNode } from './observed.js';

// Safety properties of registers, checked from observations. A write is observed only once it is durable.

/** The observations that say which version of a register a node holds. */
const VERSION_TYPES = ['register-recovered', 'register-written', 'register-merged'] as const;

interface SeenVersion {
  readonly counter: number;
  readonly writer: NodeId;
}

/** Compares versions by counter, then by writer. It is defined independently of the implementation. */
export function isNewer(a: SeenVersion, b: SeenVersion): boolean {
  return a.counter !== b.counter ? a.counter > b.counter : a.writer > b.writer;
}

export function describeVersion({ counter, writer }: SeenVersion): string {
  return `${counter} by ${writer}`;
}

/** A version that a node holds, or has held. */
interface HeldVersion extends SeenVersion {
  readonly sinceUs: number;
  readonly previous: HeldVersion | undefined;
  /** Set once the node has garbage-collected this tombstone: the time by which every replica had to have it. */
  spreadByUs?: number;
}

/** The share of `registerTombstoneMs` within which a deletion must reach every replica. */
const SPREAD_SHARE = 0.75;

/** Whether a node, whose newest version is `latest`, has held `version` at any time after `afterUs`. */
function hasHeldAfter(latest: HeldVersion | undefined, version: SeenVersion, afterUs: number): boolean {
  for (let held = latest; held !== undefined; held = held.sinceUs > afterUs ? held.previous : undefined)
    if (held.counter === version.counter && held.writer === version.writer) return true;
  return false;
}

/**
 * Checks that, on each node, a register's version only increases, even across restarts. The version recovered after a
 * crash is at least as new as the last one observed. Only a replica that a deletion has not reached in time may bring
 * an older version back, once the tombstone is gone.
 */
export function versionsGrow(): Monitor {
  const held = new Map<string, HeldVersion>();
  const forgotten = new Set<string>();
  const deletedUs = new Map<string, number>();
  const merges = { checked: 0, excused: 0 };
  const monitor = watching([...VERSION_TYPES, 'register-collected'], (seen, record) => {
    const { key, counter, writer } = seen;
    const name = `${record.node} ${key}`;
    const before = held.get(name);
    if (seen.type === 'register-collected') {
      const atUs = deletedUs.get(`${key} ${describeVersion(seen)}`);
      if (before !== undefined && atUs !== undefined) before.spreadByUs = atUs + SPREAD_SHARE * seen.tombstoneMs * 1000;
      return void forgotten.add(name);
    }
    if (seen.deleted) getOrInsert(deletedUs, `${key} ${describeVersion(seen)}`, () => record.atUs);
    held.set(name, { counter, writer, sinceUs: record.atUs, previous: before });
    if (seen.type === 'register-merged') {
      const isExcused =
        before?.spreadByUs !== undefined &&
        isNewer(before, seen) &&
        hasHeldAfter(held.get(`${seen.from} ${key}`), seen, before.spreadByUs);
      merges[isExcused ? 'excused' : 'checked']++;
      if (isExcused) return undefined;
    }
    // A node that has garbage-collected a tombstone can receive the same tombstone again from another node.
    const mayBeSame = seen.type === 'register-recovered' || forgotten.has(name);
    if (before === undefined || isNewer(seen, before) || (mayBeSame && !isNewer(before, seen))) return undefined;
    return `${describeNode(record)}: register ${key} went from version ${describeVersion(before)} to ${describeVersion(seen)}`;
  });
  return { ...monitor, exemptionCounts: () => ({ 'replica missed a deletion': merges }) };
}

/**
 * Checks that each version is written once, by the node named in it. No node holds a version that was never written.
 * A lease's versions are counted, so the owner of a resurrected lease deletes it with the same tombstone as before.
 * `versionsGrow` checks that the lease was allowed to come back.
 */
export function versionsAreWrittenOnce(): Monitor {
  const written = new Set<string>();
  const collected = new Set<string>();
  /** The registers that have a value, by node and key. */
  const live = new Set<string>();
  const writes = { checked: 0, excused: 0 };
  const monitor = watching([...VERSION_TYPES, 'register-collected'], (seen, record) => {
    const isRecovered = seen.type === 'register-recovered';
    const version = `version ${describeVersion(seen)} of register ${seen.key}`;
    if (seen.type === 'register-collected') return void (seen.writer === record.node && collected.add(version));
    const name = `${record.node} ${seen.key}`;
    const wasLive = live.delete(name);
    if (!seen.deleted) live.add(name);
    if (seen.type === 'register-merged' || (isRecovered && seen.writer !== record.node)) {
      return written.has(version) ? undefined : `${describeNode(record)} holds ${version}, which was never written`;
    }
    if (seen.writer !== record.node)
      return `${describeNode(record)} wrote ${version}, which names another node as its writer`;
    const isRepeated = !isRecovered && written.has(version);
    const isExcused = isRepeated && seen.deleted && wasLive && collected.delete(version);
    writes[isExcused ? 'excused' : 'checked']++;
    written.add(version);
    return isRepeated && !isExcused ? `${describeNode(record)} wrote ${version} a second time` : undefined;
  });
  return { ...monitor, exemptionCounts: () => ({ 'resurrected register deleted again': writes }) };
}

/** Checks that each node's election tokens increase, even across restarts. */
export function tokensGrow(): Monitor {
  const last = new Map<string, number>();
  return watching(['elected'], (seen, record) => {
    const name = `${record.node} ${seen.election}`;
    const before = last.get(name) ?? 0;
    last.set(name, seen.token);
    if (seen.token > before) return undefined;
    return `${describeNode(record)} won the election ${seen.election} with token ${seen.token}, but previously had token ${before}`;
  });
}
