import type { NodeId } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import { countLeading } from '../../../runtime/collections/binary-search.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { compareNames } from '../peers.js';
import { nextReading } from './clock.js';
import {
  compareVersions,
  isCounted,
  mergeRegisters,
  registerOfSiblings,
  writtenOver,
  type Register,
  type Write,
} from './register.js';
import { countOf, writeSibling, type SiblingSet, type Vector } from './siblings.js';

/** A register in a replica, with the local revisions at which it was created and last modified. */
export interface Held {
  readonly register: Register;
  readonly createRevision: number;
  readonly modRevision: number;
}

/**
 * The registers of one node. The revision increases by one with each batch of local or merged changes, and is
 * meaningful only on this node.
 */
export interface Replica {
  readonly node: NodeId;
  revision: number;
  /** The highest hybrid logical clock timestamp produced or seen on this node. */
  clock: number;
  /**
   * Each node numbers its writes to registers with concurrent values (siblings). When such a register is
   * garbage-collected, this field remembers the node's highest write number. New writes get higher numbers. Otherwise a
   * peer that still has the tombstone would mistake them for old writes.
   */
  forgottenCount: number;
  readonly held: Map<string, Held>;
  /** The keys that are not deleted, sorted. */
  readonly liveKeys: string[];
  /** Which key changed at which revision, in order. Superseded entries are skipped and periodically removed. */
  changeLog: { readonly revision: number; readonly key: string }[];
  /** Live keys, by lease id. */
  readonly keysOfLease: Map<string, Set<string>>;
}

/** Changes that are applied together at one revision. */
export interface Batch {
  readonly revision: number;
  readonly wallMs: number;
  /** The state of each changed key before the batch, in order of first change. */
  readonly before: Map<string, Held | undefined>;
}

export interface Change {
  readonly before: Held | undefined;
  readonly after: Held;
}

export function newReplica(node: NodeId): Replica {
  const kept = { held: new Map(), liveKeys: [], changeLog: [], keysOfLease: new Map() };
  return { node, revision: 0, clock: 0, forgottenCount: 0, ...kept };
}

const CELL_PREFIX = 'register/';
const POSITION_CELL = 'position';

/**
 * Returns the storage key and value under which `revision`, `clock` and `forgottenCount` are saved. Recovery normally
 * derives these from the stored registers, so they are saved only when garbage collection removes registers.
 */
export function positionCell({ revision, clock, forgottenCount }: Replica): readonly [cell: string, value: Plain] {
  return [POSITION_CELL, { revision, clock, forgottenCount }];
}

export function cellOf(key: string): string {
  return CELL_PREFIX + key;
}

export function storedForm(held: Held): Plain {
  return { register: held.register, createRevision: held.createRevision, modRevision: held.modRevision };
}

/** Rebuilds a replica from the key-value pairs stored on disk. */
export function restoreReplica(node: NodeId, cells: ReadonlyMap<string, Plain>): Replica {
  const replica = newReplica(node);
  const found: Held[] = [];
  for (const [cell, value] of cells) if (cell.startsWith(CELL_PREFIX)) found.push(value as unknown as Held);
  found.sort((a, b) => a.modRevision - b.modRevision || compareNames(a.register.key, b.register.key));
  for (const held of found) place(replica, held);
  const { revision = 0, clock = 0, forgottenCount = 0 } = (cells.get(POSITION_CELL) ?? {}) as Partial<Replica>;
  replica.forgottenCount = forgottenCount;
  replica.revision = Math.max(revision, found.at(-1)?.modRevision ?? 0);
  replica.clock = Math.max(clock, replica.clock);
  return replica;
}

/** Starts a batch. `wallMs` is this node's wall clock, which is used to timestamp its writes. */
export function startBatch(replica: Replica, wallMs: number): Batch {
  return { revision: replica.revision + 1, wallMs, before: new Map() };
}

export function writeInBatch(replica: Replica, batch: Batch, write: Write): Register {
  const before = replica.held.get(write.key)?.register;
  assert(before?.siblings === undefined, 'a register with siblings must be written with a version vector');
  const counter = isCounted(write.key) ? (before?.counter ?? 0) + 1 : nextReading(replica.clock, batch.wallMs);
  const register = writtenOver(before, replica.node, counter, write);
  change(replica, batch, register);
  return register;
}

/** Adds a local write to a register with siblings. `seen` is the client's causal context. */
export function writeSiblingInBatch(
  replica: Replica,
  batch: Batch,
  { key, value, deleted }: Pick<Write, 'key' | 'value' | 'deleted'>,
  seen: Vector,
): SiblingSet {
  const before = replica.held.get(key)?.register;
  assert(before === undefined || before.siblings !== undefined, 'an ordinary register cannot take a sibling write');
  const siblings = writeSibling(before?.siblings, replica.node, seen, { value, deleted }, replica.forgottenCount);
  change(replica, batch, registerOfSiblings(key, siblings));
  return siblings;
}

/** Merges a register from another replica. Returns true if it changed the local one. */
export function mergeInBatch(replica: Replica, batch: Batch, theirs: Register): boolean {
  const mine = replica.held.get(theirs.key)?.register;
  const merged = mergeRegisters(mine, theirs);
  if (merged === mine) return false;
  assert(mine === undefined || compareVersions(mine, merged) < 0, 'a merge must increase the version');
  change(replica, batch, merged);
  return true;
}

/**
 * Removes an expired tombstone. The replica remembers the tombstone's version counter, because later writes must use a
 * higher counter.
 */
export function collect(replica: Replica, key: string): void {
  const held = replica.held.get(key);
  assert(held !== undefined && held.register.deleted, 'only tombstones are collected');
  const { vector = [] } = held.register.siblings ?? {};
  replica.forgottenCount = Math.max(replica.forgottenCount, countOf(vector, replica.node));
  replica.held.delete(key);
}

/** Ends a batch. An empty batch does not change the revision. */
export function endBatch(replica: Replica, batch: Batch): Change[] {
  assert(batch.revision === replica.revision + 1, 'batches must not overlap');
  if (batch.before.size > 0) replica.revision = batch.revision;
  const changes: Change[] = [];
  for (const [key, before] of batch.before) {
    const after = replica.held.get(key);
    assert(after !== undefined, 'a changed key must be in the replica');
    changes.push({ before, after });
  }
  return changes;
}

/**
 * Returns about `max` registers changed after `since`, in order, without splitting a revision. `upto` is the last
 * revision included.
 */
export function changedSince(
  replica: Replica,
  since: number,
  max: number,
): { readonly changed: Held[]; readonly upto: number; readonly more: boolean } {
  const changed: Held[] = [];
  let upto = since;
  const first = countLeading(replica.changeLog, ({ revision }) => revision <= since);
  for (let i = first; i < replica.changeLog.length; i++) {
    const entry = replica.changeLog[i];
    assert(entry !== undefined, 'the index is inside the log');
    if (changed.length >= max && entry.revision > upto) return { changed, upto, more: true };
    const held = replica.held.get(entry.key);
    if (held?.modRevision === entry.revision) changed.push(held);
    upto = entry.revision;
  }
  return { changed, upto: replica.revision, more: false };
}

/** Returns the live registers under a prefix, in key order. */
export function liveWithPrefix(replica: Replica, prefix: string): Held[] {
  const found: Held[] = [];
  for (let i = countLeading(replica.liveKeys, (key) => key < prefix); i < replica.liveKeys.length; i++) {
    const key = replica.liveKeys[i] ?? '';
    if (!key.startsWith(prefix)) break;
    const held = replica.held.get(key);
    assert(held !== undefined && !held.register.deleted, 'live keys are held and not deleted');
    found.push(held);
  }
  return found;
}

/** Returns the register for a key, or undefined if it is missing or deleted. */
export function liveAt(replica: Replica, key: string): Held | undefined {
  const held = replica.held.get(key);
  return held === undefined || held.register.deleted ? undefined : held;
}

function change(replica: Replica, batch: Batch, register: Register): void {
  const before = replica.held.get(register.key);
  if (!batch.before.has(register.key)) batch.before.set(register.key, before);
  const continues = before !== undefined && !before.register.deleted && register.changes > 1;
  const createRevision = continues ? before.createRevision : batch.revision;
  place(replica, { register, createRevision, modRevision: batch.revision });
}

function place(replica: Replica, held: Held): void {
  const { key } = held.register;
  const before = replica.held.get(key);
  index(replica, before?.register, held.register);
  replica.held.set(key, held);
  const isReading = !isCounted(key) && held.register.siblings === undefined;
  if (isReading) replica.clock = Math.max(replica.clock, held.register.counter);
  if (before?.modRevision !== held.modRevision) replica.changeLog.push({ revision: held.modRevision, key });
  if (replica.changeLog.length > 2 * replica.held.size + 64) {
    replica.changeLog = replica.changeLog.filter(
      (entry) => replica.held.get(entry.key)?.modRevision === entry.revision,
    );
  }
}

function index(replica: Replica, before: Register | undefined, after: Register): void {
  const wasLive = before !== undefined && !before.deleted;
  const at = countLeading(replica.liveKeys, (key) => key < after.key);
  if (wasLive && after.deleted) replica.liveKeys.splice(at, 1);
  if (!wasLive && !after.deleted) replica.liveKeys.splice(at, 0, after.key);
  if (wasLive && before.leaseId !== '') {
    const keys = replica.keysOfLease.get(before.leaseId);
    keys?.delete(after.key);
    if (keys?.size === 0) replica.keysOfLease.delete(before.leaseId);
  }
  if (!after.deleted && after.leaseId !== '') {
    const keys = replica.keysOfLease.get(after.leaseId) ?? new Set();
    replica.keysOfLease.set(after.leaseId, keys.add(after.key));
  }
}
