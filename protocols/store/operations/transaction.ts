import { assert } from '../../../runtime/assert.js';
import type { KeyValue, NestedTransaction, Operation, OperationResult, WatchEvent } from '../../coordinator/index.js';
import { FIRST_REVISION_KEY } from '../../coordinator/index.js';
import { DELETED_ONE, failed, PUT_RESULT, type Outcome, type Transaction } from '../command.js';
import { compareHolds } from './compare.js';
import { entriesWithin, entryOf } from '../data/entries.js';
import { saveBeforeChange } from '../snapshots/frozen-entries.js';
import { commitEvents } from '../history/history.js';
import { validateRevision, readOne, spanOf } from './range.js';
import { addKey, removeKey } from '../data/sorted-keys.js';
import type { Store } from '../store.js';
import { recordCreated, supersede } from '../history/versions.js';
import { bytesOfEntry } from '../size.js';

type Failure = Extract<Outcome, { kind: 'failed' }>;
type Put = Extract<Operation, { kind: 'put' }>;
type Delete = Extract<Operation, { kind: 'delete' | 'delete-prefix' }>;

/** The branch that a transaction takes, and the branches of its nested transactions, in order. */
interface Branch {
  readonly succeeded: boolean;
  readonly operations: readonly Operation[];
  readonly nested: readonly Branch[];
}

/** Applies a validated transaction atomically. It creates one revision if it changes anything. */
export function applyTransaction(store: Store, command: Transaction): Outcome {
  const branch = chooseBranch(store, command);
  const failure = findBranchFailure(store, branch);
  if (failure !== undefined) return failure;
  skipRevisions(store, branch.operations[0]);
  const events: WatchEvent[] = [];
  const results = executeBranch(store, branch, store.revision + 1, events);
  commitEvents(store, events);
  return { kind: 'txn-done', succeeded: branch.succeeded, revision: store.revision, results };
}

/** See `FIRST_REVISION_KEY`. The key may be in a namespace. */
function skipRevisions(store: Store, first: Operation | undefined): void {
  if (first?.kind !== 'put' || !first.key.endsWith(FIRST_REVISION_KEY)) return;
  const { revision } = (first.value ?? {}) as { readonly revision?: number };
  if (revision !== undefined && Number.isSafeInteger(revision)) store.revision = Math.max(store.revision, revision - 1);
}

/** Evaluates all comparisons, including nested ones, against the state before the transaction. */
function chooseBranch(store: Store, txn: Pick<NestedTransaction, 'compare' | 'then' | 'else'>): Branch {
  const succeeded = txn.compare.every((compare) => compareHolds(store, compare));
  const operations = succeeded ? txn.then : txn.else;
  const nested: Branch[] = [];
  for (const operation of operations) if (operation.kind === 'txn') nested.push(chooseBranch(store, operation));
  return { succeeded, operations, nested };
}

/** Checks whether any operation in the branch would fail, before the store is changed. */
function findBranchFailure(store: Store, { operations, nested }: Branch): Failure | undefined {
  let next = 0;
  for (const operation of operations) {
    const failure =
      operation.kind === 'txn'
        ? findBranchFailure(store, branchAt(nested, next++))
        : findOperationFailure(store, operation);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

function branchAt(nested: readonly Branch[], index: number): Branch {
  const branch = nested[index];
  assert(branch !== undefined, 'every nested transaction must have a branch');
  return branch;
}

function findOperationFailure(store: Store, operation: Exclude<Operation, { kind: 'txn' }>): Failure | undefined {
  if (operation.kind === 'put') return findPutFailure(store, operation);
  if (operation.kind !== 'get' && operation.kind !== 'range') return undefined;
  return validateRevision(store, operation.revision ?? 0);
}

function findPutFailure(store: Store, { key, leaseId, ignoreValue, ignoreLease }: Put): Failure | undefined {
  if (leaseId !== '' && !store.leases.has(leaseId)) {
    return failed('lease-not-found', `leaseId: there is no lease "${leaseId}"; it has ended or never was`);
  }
  const keeps = ignoreValue === true ? 'value' : ignoreLease === true ? 'lease' : undefined;
  if (keeps === undefined || entryOf(store, key) !== undefined) return undefined;
  return failed('key-not-found', `key: "${key}" is not there, and has no ${keeps} to keep; put it with one`);
}

function executeBranch(store: Store, branch: Branch, revision: number, events: WatchEvent[]): OperationResult[] {
  let next = 0;
  return branch.operations.map((operation) => {
    if (operation.kind !== 'txn') return executeOperation(store, operation, revision, events);
    const inner = branchAt(branch.nested, next++);
    const results = executeBranch(store, inner, revision, events);
    return { kind: 'txn', succeeded: inner.succeeded, results };
  });
}

function executeOperation(
  store: Store,
  operation: Exclude<Operation, { kind: 'txn' }>,
  revision: number,
  events: WatchEvent[],
): OperationResult {
  switch (operation.kind) {
    case 'put':
      return putKey(store, operation, revision, events);
    case 'delete':
    case 'delete-prefix':
      return deleteKeys(store, operation, revision, events);
    case 'get':
    case 'range':
      return readOne(store, operation);
  }
}

function putKey(store: Store, put: Put, revision: number, events: WatchEvent[]): OperationResult {
  const { key } = put;
  const before = entryOf(store, key);
  saveBeforeChange(store, key, before);
  if (before === undefined) {
    addKey(store.keys, key);
    recordCreated(store, key);
  } else {
    detach(store, before);
    supersede(store, before, revision);
  }
  const leaseId = put.ignoreLease === true ? (before?.leaseId ?? '') : put.leaseId;
  // The lease was checked before the transaction started.
  store.leases.get(leaseId)?.keys.add(key);
  const entry: KeyValue = {
    key,
    value: put.ignoreValue === true ? (before?.value ?? null) : put.value,
    createRevision: before?.createRevision ?? revision,
    modRevision: revision,
    version: (before?.version ?? 0) + 1,
    leaseId,
  };
  store.entries.set(key, entry);
  countBytes(store, bytesOfEntry(entry), before === undefined ? 0 : bytesOfEntry(before));
  events.push({ kind: 'put', entry });
  return put.previous === true ? { kind: 'put', previous: before ?? null } : PUT_RESULT;
}

function deleteKeys(store: Store, operation: Delete, revision: number, events: WatchEvent[]): OperationResult {
  if (operation.kind === 'delete' && operation.previous !== true) {
    return deleteKey(store, operation.key, revision, events) === undefined
      ? { kind: 'delete', deleted: 0 }
      : DELETED_ONE;
  }
  const named = operation.kind === 'delete' ? [operation] : entriesWithin(store, spanOf(operation));
  const previous: KeyValue[] = [];
  for (const { key } of named) {
    const before = deleteKey(store, key, revision, events);
    if (before !== undefined) previous.push(before);
  }
  const deleted = previous.length;
  return operation.previous === true ? { kind: 'delete', deleted, previous } : { kind: 'delete', deleted };
}

/** Deletes a key and returns its previous entry. */
export function deleteKey(store: Store, key: string, revision: number, events: WatchEvent[]): KeyValue | undefined {
  const before = entryOf(store, key);
  if (before === undefined) return undefined;
  saveBeforeChange(store, key, before);
  detach(store, before);
  supersede(store, before, revision);
  store.entries.delete(key);
  removeKey(store.keys, key);
  countBytes(store, 0, bytesOfEntry(before));
  const { createRevision, version, leaseId } = before;
  events.push({ kind: 'delete', entry: { key, value: null, createRevision, modRevision: revision, version, leaseId } });
  return before;
}

function countBytes(store: Store, addedBytes: number, removedBytes: number): void {
  store.entryBytes += addedBytes - removedBytes;
  store.pendingBytes += addedBytes + removedBytes;
}

function detach(store: Store, entry: KeyValue): void {
  if (entry.leaseId === '') return;
  const lease = store.leases.get(entry.leaseId);
  assert(lease !== undefined && lease.keys.has(entry.key), "an attached key must be in its lease's key set");
  lease.keys.delete(entry.key);
}
