import { warnOfBug } from '../../../runtime/actor/turn.js';
import { assert } from '../../../runtime/assert.js';
import type { Plain } from '../../../runtime/schema/data.js';
import {
  doubtAbout,
  findMultiVersionField,
  isLate,
  LATE_REQUEST,
  positionIn,
  recordAttempt,
  validateRequestId,
  type Compare,
  type CoordinatorAnswer,
  type Operation,
  type OperationResult,
} from '../../coordinator/index.js';
import { findDuplicateKey, plainEqual } from '../../store/index.js';
import { registersWhenFull } from '../capacity.js';
import { validateRegister } from '../registers/exchange.js';
import { OWN_PREFIX } from '../registers/register.js';
import { startBatch, liveAt, liveWithPrefix, type Batch, type Change } from '../registers/replica.js';
import { commit, remove, write } from './applying.js';
import { keyOfLease } from './keys.js';
import type { Received } from './messages.js';
import { validateWritableKey, SIBLING_PREFIXES_DIFFER } from './registers.js';
import { keyValueOf, reply, type CoordinatorContext, type CoordinatorState } from './state.js';

const OPERATIONS_MAX = 1024;
const ANSWERS_KEPT = 1024;

type Failure = Extract<CoordinatorAnswer, { type: 'failed' }>;

/** Runs a transaction against the local replica, without consulting other replicas. */
export function onTxn(context: CoordinatorContext, state: CoordinatorState, txn: Received<'txn'>): Change[] {
  const { requestId } = txn;
  const detail = state.sent && validateRequestId(context, state.peers.all, state.sent, txn);
  if (detail !== undefined) {
    warnOfBug(context, 'request-id', detail);
    reply(context, { type: 'failed', requestId, error: 'invalid', detail });
    return [];
  }
  if (replyIfDuplicate(context, state, requestId, 'txn-done')) return [];
  const problem = refuseIfLate(context, state, requestId) ?? validateRequest(state, txn);
  if (problem !== undefined) {
    reply(context, problem);
    return [];
  }
  const succeeded = txn.compare.every((compare) => holds(state, compare));
  const operations = succeeded ? txn.then : txn.else;
  const lost = findLostLease(state, requestId, operations);
  if (lost !== undefined) {
    reply(context, lost);
    return [];
  }
  const batch = startBatch(state.replica, context.wallMs());
  const results = operations.map((operation) => perform(context, state, batch, operation));
  const changes = commit(context, state, batch);
  replyAndCache(context, state, requestId, {
    type: 'txn-done',
    requestId,
    succeeded,
    revision: state.replica.revision,
    results,
    ...(state.replica.held.size >= registersWhenFull(state.options) && { isFull: true }),
  });
  return changes;
}

/**
 * Sends the cached response to a duplicate request, or rejects a request with an empty id. Returns false if the request
 * is new and should be executed.
 */
export function replyIfDuplicate(
  context: CoordinatorContext,
  state: CoordinatorState,
  requestId: string,
  type: 'txn-done' | 'lease-granted',
): boolean {
  const known = state.answered.get(requestId);
  if (requestId !== '' && known === undefined) return false;
  const detail =
    requestId === ''
      ? 'requestId is empty; give each request a unique id'
      : `requestId "${requestId}" was already used for another kind of request; give each request a unique id`;
  reply(context, known?.type === type ? known : { type: 'failed', requestId, error: 'invalid', detail });
  return true;
}

/** Replies, and caches the response in memory for duplicates of the request. */
export function replyAndCache(
  context: CoordinatorContext,
  state: CoordinatorState,
  requestId: string,
  answer: CoordinatorAnswer,
): void {
  state.answered.set(requestId, answer);
  for (const [oldestId, oldest] of state.answered) {
    if (state.answered.size <= ANSWERS_KEPT) break;
    state.answered.delete(oldestId);
    if (oldest.type === 'txn-done') state.forgottenRevision = oldest.revision;
  }
  reply(context, answer);
}

export function onRead(context: CoordinatorContext, state: CoordinatorState, { operations }: Received<'read'>): void {
  const isChanging = operations.some(({ kind }) => kind !== 'get' && kind !== 'range');
  if (isChanging || operations.length > OPERATIONS_MAX) {
    const detail = isChanging
      ? 'operations: a read accepts only get and range; use a txn for writes'
      : `operations: got ${operations.length}, but the limit is ${OPERATIONS_MAX}`;
    reply(context, { type: 'failed', requestId: '', error: 'invalid', detail });
    return;
  }
  const unknown = findUnknownFeature(operations);
  if (unknown !== undefined) {
    reply(context, { type: 'failed', requestId: '', error: 'invalid', detail: unknown });
    return;
  }
  const results = operations.map((operation) => readOperation(state, operation));
  reply(context, { type: 'read-done', revision: state.replica.revision, results });
}

/** A revision serves as the position: a forgotten request that made no revision had no effect. */
function refuseIfLate(context: CoordinatorContext, state: CoordinatorState, requestId: string): Failure | undefined {
  const { sent, replica, forgottenRevision } = state;
  if (isLate(positionIn(requestId), forgottenRevision))
    return { type: 'failed', requestId, error: 'unavailable', detail: LATE_REQUEST };
  if (sent === undefined) return undefined;
  const after = recordAttempt(context, sent, requestId, replica.revision);
  return isLate(after, forgottenRevision) ? doubtAbout(context, sent, requestId) : undefined;
}

function validateRequest(
  state: CoordinatorState,
  { requestId, compare, then, else: otherwise }: Received<'txn'>,
): Failure | undefined {
  const invalid = (detail: string): Failure => ({ type: 'failed', requestId, error: 'invalid', detail });
  if (compare.length + then.length + otherwise.length > OPERATIONS_MAX) {
    return invalid(`txn: more than ${OPERATIONS_MAX} compares and operations; split it`);
  }
  const unknown = findUnknownFeature([...compare, ...then, ...otherwise]);
  if (unknown !== undefined) return invalid(unknown);
  for (const operation of [...then, ...otherwise]) {
    const problem = validateOperation(state, operation);
    if (problem !== undefined) return invalid(problem);
  }
  const duplicate = findDuplicateKey('then', then) ?? findDuplicateKey('else', otherwise);
  return duplicate === undefined ? undefined : invalid(duplicate);
}

/**
 * Returns an error if a request needs a multi-version store. Gossip replicas keep only one version per key, and each
 * replica numbers its revisions independently.
 */
function findUnknownFeature(asked: readonly (Operation | Compare)[]): string | undefined {
  for (const one of asked) {
    const field = findMultiVersionField(one);
    if (field !== undefined)
      return `${field}: requires a multi-version store; omit it, or use the "raft" or "lease" coordinator`;
  }
  return undefined;
}

function validateOperation(state: CoordinatorState, operation: Operation): string | undefined {
  if (operation.kind === 'get' || operation.kind === 'range' || operation.kind === 'txn') return undefined;
  const key = operation.kind === 'delete-prefix' ? operation.prefix : operation.key;
  const forbidden = validateWritableKey(state, key) ?? findSiblingsUnder(state, operation);
  if (forbidden !== undefined) return `key "${key.slice(0, 100)}": ${forbidden}`;
  if (operation.kind !== 'put') return undefined;
  const refusal = validateRegister(state, { key, counter: 0, value: operation.value });
  return refusal === undefined ? undefined : `key "${key.slice(0, 100)}": ${refusal}`;
}

/** Returns an error if a prefix deletion would include registers that keep concurrent values (siblings). */
function findSiblingsUnder({ options, replica }: CoordinatorState, operation: Operation): string | undefined {
  if (operation.kind !== 'delete-prefix') return undefined;
  const reached = options.siblingPrefixes.find((kept) => kept.startsWith(operation.prefix));
  if (reached !== undefined) return `keys that start with ${reached} keep siblings; delete them with siblings-delete`;
  for (const [key, { register }] of replica.held) {
    if (register.siblings !== undefined && key.startsWith(operation.prefix))
      return `${key}: ${SIBLING_PREFIXES_DIFFER}`;
  }
  return undefined;
}

/** A key can be attached only to a lease that is live on this replica. */
function findLostLease(
  state: CoordinatorState,
  requestId: string,
  operations: readonly Operation[],
): Failure | undefined {
  for (const operation of operations) {
    if (operation.kind !== 'put' || operation.leaseId === '') continue;
    if (liveAt(state.replica, keyOfLease(operation.leaseId)) !== undefined) continue;
    const detail = `lease ${operation.leaseId} has ended or is not known at ${state.node}; grant another`;
    return { type: 'failed', requestId, error: 'lease-not-found', detail };
  }
  return undefined;
}

function perform(
  context: CoordinatorContext,
  state: CoordinatorState,
  batch: Batch,
  operation: Operation,
): OperationResult {
  switch (operation.kind) {
    case 'put':
      write(context, state, batch, operation);
      return { kind: 'put' };
    case 'delete':
      return { kind: 'delete', deleted: remove(context, state, batch, operation.key) };
    case 'delete-prefix': {
      const keys = visible(state, operation.prefix).map(({ key }) => key);
      for (const key of keys) remove(context, state, batch, key);
      return { kind: 'delete', deleted: keys.length };
    }
    default:
      return readOperation(state, operation);
  }
}

function readOperation(state: CoordinatorState, operation: Operation): OperationResult {
  if (operation.kind === 'get') {
    const held = liveAt(state.replica, operation.key);
    return { kind: 'get', found: held === undefined ? null : keyValueOf(held) };
  }
  assert(operation.kind === 'range', 'only get and range are read-only operations');
  const found = visible(state, operation.prefix);
  const more = operation.limit > 0 && found.length > operation.limit;
  return { kind: 'range', found: more ? found.slice(0, operation.limit) : found, more };
}

/** Returns the live keys under a prefix. Reserved keys are included only if the prefix is itself reserved. */
function visible(state: CoordinatorState, prefix: string): ReturnType<typeof keyValueOf>[] {
  const seesOwn = prefix.startsWith(OWN_PREFIX);
  const found = liveWithPrefix(state.replica, prefix).map(keyValueOf);
  return seesOwn ? found : found.filter(({ key }) => !key.startsWith(OWN_PREFIX));
}

/** Evaluates a comparison. Revisions are local, so it detects only changes that have reached this replica. */
function holds(state: CoordinatorState, { key, target, operator, operand }: Compare): boolean {
  const held = liveAt(state.replica, key);
  switch (target) {
    case 'create':
      return relates(held?.createRevision ?? 0, operator, operand);
    case 'mod':
      return relates(held?.modRevision ?? 0, operator, operand);
    case 'version':
      return relates(held?.register.changes ?? 0, operator, operand);
    case 'lease':
      return relates(held?.register.leaseId ?? '', operator, operand);
    case 'value':
      // As in etcd, a value comparison on a missing key is false.
      return held !== undefined && relates(held.register.value, operator, operand);
  }
}

function relates(actual: Plain, operator: Compare['operator'], operand: Plain): boolean {
  if (operator === '=') return plainEqual(actual, operand);
  if (operator === '!=') return !plainEqual(actual, operand);
  const areNumbers = typeof actual === 'number' && typeof operand === 'number';
  const areStrings = typeof actual === 'string' && typeof operand === 'string';
  if (!areNumbers && !areStrings) return false;
  return operator === '<' ? actual < operand : actual > operand;
}
