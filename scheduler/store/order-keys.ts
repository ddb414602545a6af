import type { Compare, Operation } from '../../protocols/coordinator/index.js';
import type { Transaction } from '../../protocols/recipes/client/client.js';
import type { RunRecord } from '../model/run/records.js';
import { namespaceOf } from '../model/namespaces/names.js';
import type { TaskDefinition } from '../model/task.js';
import { endOfQueue, inKey, orderLockOf, orderQueuePrefix, queuedKey } from './keys.js';
import { isAbsent, put } from './operations.js';

/*
 * Runs with the same order key wait in one queue, and each is appended at its end. The first run leaves the queue by
 * taking the key's lock. It keeps the lock until it ends, and is an ordinary run meanwhile. So a retry, a snooze or a
 * lost worker cannot let a later run start. The store checks every step, and no clock or cache can break the order.
 */

export function orderQueueOf({ id, orderKey }: TaskDefinition): string | undefined {
  return orderKey === undefined ? undefined : orderQueuePrefix(namespaceOf(id), orderKey);
}

export function awaitsOrderKey({ task, holdsOrderKey }: RunRecord): boolean {
  return task.orderKey !== undefined && holdsOrderKey !== true;
}

/** The run as it is once it has the lock. Its position in the queue may be a future time, but the run is due now. */
export function holdingOrderKey(run: RunRecord, nowMs: number): RunRecord {
  if (!awaitsOrderKey(run)) return run;
  // V8 is much slower at spreading an object and then adding fields.
  return Object.assign({}, run, { notBeforeMs: Math.min(run.notBeforeMs, nowMs), holdsOrderKey: true });
}

/**
 * Extends a transaction so that `run` takes its lock, if it needs to. The lock must be free, and no other run may be
 * ahead in the queue. For a run that `isNew`, every queued run is ahead.
 */
export function takingOrderKey(run: RunRecord, transaction: Transaction, isNew = false): Transaction {
  if (!awaitsOrderKey(run)) return transaction;
  const queue = orderQueueOf(run.task)!;
  const lock = orderLockOf(queue);
  const end = isNew ? endOfQueue(queue) : queuedKey(queue, run.notBeforeMs, run.executionId);
  return {
    compare: [...transaction.compare, isAbsent(lock), isEmpty(queue, end)],
    then: [...transaction.then, put(lock, run.executionId)],
    else: transaction.else,
  };
}

/** Deletes the lock of a task's order key, if it has one. Only the run that holds the lock may do so. */
export function unlockOrderKey(task: TaskDefinition): readonly Operation[] {
  const queue = orderQueueOf(task);
  return queue === undefined ? [] : [{ kind: 'delete', key: orderLockOf(queue) }];
}

/** Holds if the queue has no run at or after the position `fromMs`. */
export function endsBefore(queue: string, fromMs: number): Compare {
  return isEmpty(queue + inKey(fromMs), endOfQueue(queue));
}

function isEmpty(key: string, end: string): Compare {
  return { key, target: 'create', operator: '=', operand: 0, end };
}

/** Reads the last key of the queue, if `endsBefore` does not hold. */
export function readLastFrom(queue: string, fromMs: number): Operation {
  const sort = { by: 'key', order: 'descending' } as const;
  return { kind: 'range', prefix: queue, from: queue + inKey(fromMs), limit: 1, sort, keysOnly: true };
}
