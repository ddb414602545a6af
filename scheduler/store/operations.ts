import { assert } from '../../runtime/assert.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { Compare, KeyValue, Operation, OperationResult } from '../../protocols/coordinator/index.js';
import type { Transaction } from '../../protocols/recipes/client/client.js';
import { isTerminal } from '../model/run/run.js';
import { notificationOf } from './failure-notification.js';
import { claimKey, doneKey, idKeys, openKey, type IdKeys } from './keys.js';
import type { RunRecord, Stored } from '../model/run/records.js';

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

/** Writes only if the key is unchanged, because another request can reuse it between the read and the write. */
export function ifUnchanged(entry: KeyValue, then: readonly Operation[], others: readonly Compare[] = []): Operation {
  return { kind: 'txn', compare: [isUnchanged(entry.key, entry.modRevision), ...others], then, else: [] };
}

/** Reads a run's `open/` key and then its `done/` key. */
export function readRun(runId: string): readonly Operation[] {
  return readAt(idKeys(runId));
}

export function readAt({ open, done }: IdKeys): readonly Operation[] {
  return [
    { kind: 'get', key: open },
    { kind: 'get', key: done },
  ];
}

/** Creates a run unless an open or finished run has the same id. */
export function createRun(run: RunRecord): Transaction {
  const { executionId } = run;
  assert(run.state === 'PENDING', `${executionId} must be created as PENDING, not ${run.state}`);
  return {
    compare: [isAbsent(openKey(executionId)), isAbsent(doneKey(executionId))],
    then: [put(openKey(executionId), run)],
    else: readRun(executionId),
  };
}

/**
 * Claims a PENDING run if it has not changed since it was read. The revision of this transaction is the attempt's
 * fencing token. The claim is deleted when the lease expires.
 */
export function claimRun(before: Stored<RunRecord>, after: RunRecord, leaseId: string): Transaction {
  const { executionId, claim } = after;
  assert(after.state === 'RUNNING' && claim !== null, `${executionId} is ${after.state} after being claimed`);
  return {
    compare: [isUnchanged(openKey(executionId), before.revision), isAbsent(doneKey(executionId))],
    then: [put(openKey(executionId), after), { kind: 'put', key: claimKey(executionId), value: claim, leaseId }],
    else: readRun(executionId),
  };
}

/**
 * Ends the attempt whose fencing token is `token`. The transaction fails if the run has changed since the claim. It
 * also fails if the worker's lease has expired.
 */
export function endAttempt(after: RunRecord, token: number, leaseId: string): Transaction {
  const { executionId } = after;
  return {
    compare: [
      isUnchanged(openKey(executionId), token),
      { key: claimKey(executionId), target: 'lease', operator: '=', operand: leaseId },
    ],
    then: replaceOpen(after),
    else: readRun(executionId),
  };
}

/**
 * Reclaims a run whose claim is gone. `otherClaim` is the revision of a claim from another attempt, or 0 if there is
 * none. Gossip replicas merge key by key, so they can end up with one worker's record and another worker's claim.
 */
export function reapRun(before: Stored<RunRecord>, after: RunRecord, otherClaim: number): Transaction {
  const { executionId } = after;
  return {
    compare: [isUnchanged(openKey(executionId), before.revision), isUnchanged(claimKey(executionId), otherClaim)],
    then: replaceOpen(after),
    else: readRun(executionId),
  };
}

export function cancelRun(before: Stored<RunRecord>, after: RunRecord): Transaction {
  const { executionId } = after;
  assert(after.state === 'CANCELLED', `${executionId} is ${after.state} after being cancelled`);
  return {
    compare: [isUnchanged(openKey(executionId), before.revision)],
    then: replaceOpen(after),
    else: readRun(executionId),
  };
}

/** Deletes the leftover `open/` entry and claim of a run that also has a `done/` entry. */
export function forgetOpen(runId: string): Transaction {
  return {
    compare: [isPresent(doneKey(runId))],
    then: [
      { kind: 'delete', key: openKey(runId) },
      { kind: 'delete', key: claimKey(runId) },
    ],
    else: [],
  };
}

function replaceOpen(after: RunRecord): readonly Operation[] {
  const { executionId } = after;
  const release: Operation = { kind: 'delete', key: claimKey(executionId) };
  if (!isTerminal(after.state)) return [put(openKey(executionId), after), release];
  const notification = notificationOf(after);
  const notify = notification === undefined ? [] : [put(openKey(notification.executionId), notification)];
  return [{ kind: 'delete', key: openKey(executionId) }, release, put(doneKey(executionId), after), ...notify];
}

export function foundIn(result: OperationResult): KeyValue | undefined {
  return result.kind === 'get' && result.found !== null ? result.found : undefined;
}
