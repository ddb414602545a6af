import { assert } from '../../runtime/assert.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { Compare, KeyValue, Operation, OperationResult } from '../../protocols/coordinator/index.js';
import type { Transaction } from '../../protocols/recipes/client/client.js';
import { isTerminal } from '../model/execution/execution.js';
import { notificationOf } from './failure-notification.js';
import { claimKey, doneKey, idKeys, openKey, type IdKeys } from './keys.js';
import type { Execution, Stored } from '../model/execution/records.js';

export function isAbsent(key: string): Compare {
  return { key, target: 'create', operator: '=', operand: 0 };
}

export function isPresent(key: string): Compare {
  return { key, target: 'create', operator: '>', operand: 0 };
}

export function isUnchanged(key: string, revision: number): Compare {
  return { key, target: 'mod', operator: '=', operand: revision };
}

export function put(key: string, value: Plain): Operation {
  return { kind: 'put', key, value, leaseId: '' };
}

/** Reads a run's `open/` key and then its `done/` key. */
export function readExecution(executionId: string): readonly Operation[] {
  return readAt(idKeys(executionId));
}

export function readAt({ open, done }: IdKeys): readonly Operation[] {
  return [
    { kind: 'get', key: open },
    { kind: 'get', key: done },
  ];
}

/** Creates a run unless an open or finished run has the same id. */
export function createExecution(execution: Execution): Transaction {
  const { executionId } = execution;
  assert(execution.state === 'PENDING', `${executionId} must be created as PENDING, not ${execution.state}`);
  return {
    compare: [isAbsent(openKey(executionId)), isAbsent(doneKey(executionId))],
    then: [put(openKey(executionId), execution)],
    else: readExecution(executionId),
  };
}

/**
 * Claims a PENDING run if it has not changed since it was read. The revision of this transaction is the attempt's
 * fencing token. The claim is deleted when the lease expires.
 */
export function claimExecution(before: Stored<Execution>, after: Execution, leaseId: string): Transaction {
  const { executionId, claim } = after;
  assert(after.state === 'RUNNING' && claim !== null, `${executionId} is ${after.state} after being claimed`);
  return {
    compare: [isUnchanged(openKey(executionId), before.revision), isAbsent(doneKey(executionId))],
    then: [put(openKey(executionId), after), { kind: 'put', key: claimKey(executionId), value: claim, leaseId }],
    else: readExecution(executionId),
  };
}

/**
 * Ends the attempt whose fencing token is `token`. The transaction fails if the run has changed since the claim. It
 * also fails if the worker's lease has expired.
 */
export function endAttempt(after: Execution, token: number, leaseId: string): Transaction {
  const { executionId } = after;
  return {
    compare: [
      isUnchanged(openKey(executionId), token),
      { key: claimKey(executionId), target: 'lease', operator: '=', operand: leaseId },
    ],
    then: replaceOpen(after),
    else: readExecution(executionId),
  };
}

/**
 * Reclaims a run whose claim is gone. `otherClaim` is the revision of a claim from another attempt, or 0 if there is
 * none. Gossip replicas merge key by key, so they can end up with one worker's record and another worker's claim.
 */
export function reapExecution(before: Stored<Execution>, after: Execution, otherClaim: number): Transaction {
  const { executionId } = after;
  return {
    compare: [isUnchanged(openKey(executionId), before.revision), isUnchanged(claimKey(executionId), otherClaim)],
    then: replaceOpen(after),
    else: readExecution(executionId),
  };
}

export function cancelExecution(before: Stored<Execution>, after: Execution): Transaction {
  const { executionId } = after;
  assert(after.state === 'CANCELLED', `${executionId} is ${after.state} after being cancelled`);
  return {
    compare: [isUnchanged(openKey(executionId), before.revision)],
    then: replaceOpen(after),
    else: readExecution(executionId),
  };
}

/** Deletes the leftover `open/` entry and claim of a run that also has a `done/` entry. */
export function forgetOpen(executionId: string): Transaction {
  return {
    compare: [isPresent(doneKey(executionId))],
    then: [
      { kind: 'delete', key: openKey(executionId) },
      { kind: 'delete', key: claimKey(executionId) },
    ],
    else: [],
  };
}

function replaceOpen(after: Execution): readonly Operation[] {
  const { executionId } = after;
  const release: Operation = { kind: 'delete', key: claimKey(executionId) };
  if (!isTerminal(after.state)) return [put(openKey(executionId), after), release];
  const notification = notificationOf(after);
  const notify = notification === undefined ? [] : [put(openKey(notification.executionId), notification)];
  return [{ kind: 'delete', key: openKey(executionId) }, release, put(doneKey(executionId), after), ...notify];
}

/** The entry that a `get` returned, if any. */
export function foundIn(result: OperationResult): KeyValue | undefined {
  return result.kind === 'get' && result.found !== null ? result.found : undefined;
}
