import type { NodeId } from '../../../runtime/actor/address.js';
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

/**
 * Checks that, on each node, a register's version only increases, even across restarts. The version recovered after a
 * crash is at least as new as the last one observed.
 */
export function versionsGrow(): Monitor {
  const held = new Map<string, SeenVersion>();
  const forgotten = new Set<string>();
  return watching([...VERSION_TYPES, 'register-collected'], (seen, record) => {
    const name = `${record.node} ${seen.key}`;
    if (seen.type === 'register-collected') return void forgotten.add(name);
    const before = held.get(name);
    const { counter, writer } = seen;
    held.set(name, { counter, writer });
    // A node that has garbage-collected a tombstone can receive the same tombstone again from another node.
    const mayBeSame = seen.type === 'register-recovered' || forgotten.has(name);
    if (before === undefined || isNewer(seen, before) || (mayBeSame && !isNewer(before, seen))) return undefined;
    return `${describeNode(record)}: register ${seen.key} went from version ${describeVersion(before)} to ${describeVersion(seen)}`;
  });
}

/**
 * Checks that each version is written once, by the node named in it. No node holds a version that was never written.
 */
export function versionsAreWrittenOnce(): Monitor {
  const written = new Set<string>();
  return watching(VERSION_TYPES, (seen, record) => {
    const isRecovered = seen.type === 'register-recovered';
    const version = `version ${describeVersion(seen)} of register ${seen.key}`;
    if (seen.type === 'register-merged' || (isRecovered && seen.writer !== record.node)) {
      return written.has(version) ? undefined : `${describeNode(record)} holds ${version}, which was never written`;
    }
    if (seen.writer !== record.node)
      return `${describeNode(record)} wrote ${version}, which names another node as its writer`;
    if (!isRecovered && written.has(version)) return `${describeNode(record)} wrote ${version} a second time`;
    written.add(version);
    return undefined;
  });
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
