import type { Operation, OperationResult } from '../../protocols/coordinator/index.js';
import type { Transaction } from '../../protocols/recipes/client/client.js';
import { packedText, plainSizeBytes } from '../../protocols/store/index.js';
import { isPlain } from '../../runtime/schema/data.js';
import { findDefinitionFault } from '../definitions/validate/validate-definition.js';
import { childRunId, familyIdOf, scopeOf, withStableKeys } from '../model/durable/durable-run.js';
import { DURABLE_LIMITS } from '../model/durable/limits.js';
import type { JournalCallOf } from '../model/durable/protocol.js';
import { newRun } from '../model/run/run.js';
import type { RunRecord } from '../model/run/records.js';
import { LIMITS } from '../model/limits.js';
import { isFullTaskId, namespaceOf } from '../model/namespaces/names.js';
import { hasReusableKey, type TaskDefinition } from '../model/task.js';
import { hashOf } from '../model/user-key.js';
import { withOpaqueInput } from '../model/values/opaque.js';
import { jsonLength } from '../model/values/value-types.js';
import { CANCEL_CHILD, CANCEL_MESSAGE, closeInbox, putMarker } from '../store/inbox.js';
import {
  childrenPrefix,
  dueMsOf,
  idKeys,
  inboxKey,
  journalKey,
  submissionsPrefix,
  successorKey,
  TIME_DIGITS,
} from '../store/keys.js';
import { foundIn, isAbsent, isUnchanged, put } from '../store/operations.js';
import { endsBefore, orderQueueOf, readLastFrom } from '../store/order-keys.js';
import { putInPlace, type StoredPlaced } from '../store/places.js';
import { withAncestry } from '../capacity/runs.js';

type Append = JournalCallOf<'append'>;

/**
 * The HTTP layer knows a worker's token, and gives this dedupe key to a child whose `onFailure` the token may not set.
 * No child may have a dedupe key, so the member that holds the worker's session refuses the append.
 */
export const FORBIDDEN_NOTIFICATION = 'forbidden-on-failure';

const MESSAGE_ID = /^[\w.:-]{1,200}$/;
const RUN_ID_LENGTH = 500;
/** A record wraps a value in a few levels of its own. */
const RECORDS_DEPTH = LIMITS.storedDepth + 6;
const RECORD_BYTES = LIMITS.valueBytes + 8_192;

interface Circumstances {
  /** The run's `openKey`. */
  readonly open: string;
  readonly nowMs: number;
  /** The first position that may be free in the queues of the children's order keys. */
  readonly positionMs: number;
  /** The size of the journals of the run and its ancestors. */
  readonly heldBytes: number;
  /** Whether every member can read `RunRecord.isInSaga`, `familyId` and a closed inbox. */
  readonly marksSagas: boolean;
}

/**
 * Builds the transaction of an append, or returns why the append is invalid. The transaction commits only while the
 * attempt owns the run, and at most once.
 */
export function appendTransaction(
  assignment: StoredPlaced,
  append: Append,
  circumstances: Circumstances,
): Transaction | string {
  const { execution: run } = assignment.value;
  const { executionId, at, records, consume, children, cancel } = append;
  const packed = packedText(records, DURABLE_LIMITS.appendLength);
  const error = validateRecords(append, packed !== undefined);
  if (error !== undefined) return error;
  const { open } = circumstances;
  const key = journalKey(executionId, at);
  const write = {
    compare: [isUnchanged(open, assignment.revision), isAbsent(key)],
    then: [put(key, packed ?? records)],
    else: [readKey(open), readKey(key)],
  };
  if (append.closesInbox === true && circumstances.marksSagas) write.then.push(closeInbox(run));
  if ((consume ?? children ?? cancel) === undefined) return write;
  return validateChanges(run, append) ?? withChanges(write, run, append, circumstances);
}

/** Adds the changes that an append makes together with its records. */
function withChanges(
  write: Transaction,
  run: RunRecord,
  { executionId, consume = [], children = [], cancel = [] }: Append,
  { nowMs, positionMs, heldBytes, marksSagas }: Circumstances,
): Transaction {
  const [compare, then, reads] = [[...write.compare], [...write.then], [...write.else]];
  const listed = childrenPrefix(executionId);
  for (const id of consume) {
    if (id === CANCEL_MESSAGE) continue;
    then.push({ kind: 'delete', key: inboxKey(executionId, id) });
    then.push({ kind: 'delete', key: listed + id.slice(TIME_DIGITS + 1) });
    if (hasReusableKey(run.task)) then.push({ kind: 'delete', key: submissionsPrefix(executionId) + id });
  }
  const positions = new Map<string, number>();
  const familyId = familyIdOf(run);
  for (const { step, task, retryOf, isInSaga } of children) {
    const queue = orderQueueOf(task);
    const created = newChild(run, step, withOpaqueInput(task), nowMs);
    let child = withAncestry(retryOf === undefined ? withStableKeys(created) : { ...created, retryOf }, run, heldBytes);
    if (marksSagas && isInSaga === true) child = { ...child, isInSaga };
    // Otherwise the child's own record implies its family.
    if (marksSagas && (familyId !== executionId || retryOf !== undefined))
      child = { ...child, familyId: childRunId(familyId, step, task.id) };
    if (queue !== undefined) {
      child = { ...child, notBeforeMs: positions.get(queue) ?? positionMs };
      positions.set(queue, child.notBeforeMs + 1);
    }
    const keys = idKeys(child.executionId);
    compare.push(isAbsent(keys.open), isAbsent(keys.done));
    then.push(...putInPlace(child, 1, 0));
    then.push(put(listed + hashOf(child.executionId), child.executionId));
    // The function sees `retryOf` as its `run.id`, so signals for that id must reach this child.
    if (retryOf !== undefined && task.durable === true)
      then.push(
        put(successorKey(retryOf), {
          executionId: child.executionId,
          untilMs: nowMs,
          whileOpen: true,
          ...(marksSagas && { isAddress: true }),
        }),
      );
    reads.push(readKey(keys.open), readKey(keys.done));
  }
  for (const queue of positions.keys()) {
    compare.push(endsBefore(queue, positionMs));
    reads.push(readLastFrom(queue, positionMs));
  }
  for (const { step, taskId } of cancel) then.push(putMarker(childRunId(scopeOf(run), step, taskId), CANCEL_CHILD));
  return { compare, then, else: reads };
}

/**
 * Explains a failed comparison. An append that is already `stored` was sent twice. `lost` means that the attempt was
 * fenced. `conflict` means that the journal position or a child's step was already in use. A number is the position
 * at which to try again, because the queue of a child's order key was longer.
 */
export function whyNotAppended(
  { revision }: StoredPlaced,
  results: readonly OperationResult[],
): 'stored' | 'lost' | 'conflict' | number {
  const [open, entry, ...children] = results.filter(({ kind }) => kind !== 'range').map(foundIn);
  if (open?.modRevision !== revision) return 'lost';
  if (entry !== undefined) return entry.modRevision > revision ? 'stored' : 'conflict';
  if (children.some((child) => child !== undefined)) return 'conflict';
  const queued = results.flatMap((result) => (result.kind === 'range' ? result.found : []));
  return queued.length === 0 ? 'lost' : Math.max(...queued.map(({ key }) => dueMsOf(key))) + 1;
}

function readKey(key: string): Operation {
  return { kind: 'get', key, keysOnly: true };
}

function newChild(parent: RunRecord, step: string, given: TaskDefinition, createdMs: number): RunRecord {
  const { fairnessKey, fairnessWeight } = parent.task;
  const inherits = fairnessKey !== undefined && given.fairnessKey === undefined;
  const task = inherits ? { ...given, fairnessKey, ...(fairnessWeight !== undefined && { fairnessWeight }) } : given;
  const executionId = childRunId(scopeOf(parent), step, task.id);
  const notBeforeMs = createdMs + (task.schedule.kind === 'delay' ? task.schedule.delayMs : 0);
  return {
    ...newRun({ executionId, task, generation: 0, nominalMs: 0, createdMs, notBeforeMs }),
    parent: { executionId: parent.executionId, step },
    ...(parent.trace !== undefined && { trace: parent.trace }),
  };
}

function validateRecords({ at, records }: Append, isPacked: boolean): string | undefined {
  const { recordsWithCompensations, appendLength } = DURABLE_LIMITS;
  if (at < 0 || records.length === 0) return 'an append needs at least one record, and "at" must not be negative';
  if (at + records.length > recordsWithCompensations)
    return `the journal would have ${at + records.length} records, and the limit is ${recordsWithCompensations}; continue the run as new`;
  // Packing has stricter limits than the ones below.
  if (isPacked) return undefined;
  if (!isPlain(records, RECORDS_DEPTH)) return `a record is nested more than ${RECORDS_DEPTH - 1} levels deep`;
  if (records.length === 1 && plainSizeBytes(records) <= RECORD_BYTES) return undefined;
  return validateLength('records', jsonLength(records), appendLength);
}

function validateChanges(parent: RunRecord, { consume = [], children = [], cancel = [] }: Append): string | undefined {
  const { appendChanges, childrenLength, stepLength } = DURABLE_LIMITS;
  const count = consume.length + children.length + cancel.length;
  if (count > appendChanges)
    return `the append consumes, creates and cancels ${count} messages and children, and the limit is ${appendChanges}; split it`;
  const id = consume.find((one) => !MESSAGE_ID.test(one)) ?? cancel.find(({ taskId }) => !isFullTaskId(taskId))?.taskId;
  if (id !== undefined) return `${JSON.stringify(id.slice(0, 100))} is not a valid message id or task id`;
  for (const { step, task, retryOf = '' } of children) {
    const error =
      step.length > stepLength || retryOf.length > RUN_ID_LENGTH
        ? `the name has more than ${stepLength} characters, or retryOf is no run id`
        : validateChild(parent.executionId, parent.task.orderKey, task);
    if (error !== undefined) return `the child of step ${JSON.stringify(step.slice(0, 100))} is invalid: ${error}`;
  }
  if (children.length === 1) return undefined;
  return validateLength('children', jsonLength(children), childrenLength);
}

/**
 * A worker's token may not allow submissions, so a child can only call a function, within its parent's namespace. The
 * HTTP layer knows the token, and checks the child's `onFailure`.
 */
export function validateChild(
  parentId: string,
  parentOrderKey: string | undefined,
  task: TaskDefinition,
): string | undefined {
  const namespace = namespaceOf(parentId);
  const works = [task, ...(task.rollout?.versions ?? [])];
  if (task.executor.kind === 'workflow')
    return 'a child cannot be sharded or broadcast; submit the task from a step instead';
  if (works.some(({ executor }) => executor.kind !== 'function')) return 'a child must call a function';
  if (task.dedupeKey === FORBIDDEN_NOTIFICATION)
    return "onFailure: this worker's token may not run a command or call a webhook; name a task, or give the token the role worker+producer";
  if (task.schedule.kind === 'cron' || task.dedupeKey !== '') return 'a child cannot have a schedule or a dedupe key';
  if (task.debounceMs !== undefined)
    return 'debounceMs: a child cannot be debounced; submit the task from a step instead';
  if (task.orderKey !== undefined && task.orderKey === parentOrderKey && namespaceOf(task.id) === namespace)
    return `a child with its parent's order key, ${task.orderKey}, could never start; give it another key or none`;
  if (namespace !== '' && namespaceOf(task.id) !== namespace) return `${task.id} is not in namespace ${namespace}`;
  return findDefinitionFault(task, null);
}

function validateLength(subject: string, length: number, lengthMax: number): string | undefined {
  return length <= lengthMax
    ? undefined
    : `the append's ${subject} have ${length} characters of JSON, and the limit is ${lengthMax}; split it`;
}
