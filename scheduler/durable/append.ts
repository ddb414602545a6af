import type { Operation, OperationResult } from '../../protocols/coordinator/index.js';
import type { Transaction } from '../../protocols/recipes/client/client.js';
import { packedText } from '../../protocols/store/index.js';
import { isPlain } from '../../runtime/schema/data.js';
import { findDefinitionFault } from '../definitions/validate/validate-definition.js';
import { childRunId } from '../model/durable/child-ids.js';
import { scopeOf } from '../model/durable/durable-run.js';
import { DURABLE_LIMITS } from '../model/durable/limits.js';
import type { JournalCallOf } from '../model/durable/protocol.js';
import { newExecution } from '../model/execution/execution.js';
import type { Execution } from '../model/execution/records.js';
import { LIMITS } from '../model/limits.js';
import { isFullTaskId, namespaceOf } from '../model/namespaces/names.js';
import type { TaskDefinition } from '../model/task.js';
import { jsonLength } from '../model/values/value-types.js';
import { CANCEL_CHILD, CANCEL_MESSAGE, putMarker } from '../store/inbox.js';
import { idKeys, inboxKey, journalKey, openKey } from '../store/keys.js';
import { foundIn, isAbsent, isUnchanged, put } from '../store/operations.js';
import { putInPlace, type StoredPlaced } from '../store/places.js';

type Append = JournalCallOf<'append'>;

const MESSAGE_ID = /^[\w.:-]{1,200}$/;
/** A record wraps a value in a few levels of its own. */
const RECORDS_DEPTH = LIMITS.storedDepth + 6;

/**
 * Builds the transaction of an append, or returns why the append is invalid. The transaction commits only while the
 * attempt owns the run, and at most once.
 */
export function appendTransaction(assignment: StoredPlaced, append: Append, nowMs: number): Transaction | string {
  const { execution } = assignment.value;
  const { executionId, at, records, consume = [], children = [], cancel = [] } = append;
  const packed = packedText(records, DURABLE_LIMITS.appendLength);
  const error = validateRecords(append, packed !== undefined) ?? validateChanges(execution, append);
  if (error !== undefined) return error;
  const [open, key] = [openKey(executionId), journalKey(executionId, at)];
  const compare = [isUnchanged(open, assignment.revision), isAbsent(key)];
  const then = [put(key, packed ?? records)];
  const reads = [readKey(open), readKey(key)];
  for (const id of consume) if (id !== CANCEL_MESSAGE) then.push({ kind: 'delete', key: inboxKey(executionId, id) });
  for (const { step, task } of children) {
    const child = newChild(execution, step, task, nowMs);
    const keys = idKeys(child.executionId);
    compare.push(isAbsent(keys.open), isAbsent(keys.done));
    then.push(...putInPlace(child, 1, 0, 'packed'));
    reads.push(readKey(keys.open), readKey(keys.done));
  }
  for (const { step, taskId } of cancel)
    then.push(putMarker(childRunId(scopeOf(execution), step, taskId), CANCEL_CHILD));
  return { compare, then, else: reads };
}

/**
 * Explains a failed comparison. An append that is already `stored` was sent twice. `lost` means that the attempt was
 * fenced. `conflict` means that the journal position or a child's step was already in use.
 */
export function whyNotAppended(
  { revision }: StoredPlaced,
  results: readonly OperationResult[],
): 'stored' | 'lost' | 'conflict' {
  const [open, entry, ...children] = results.map(foundIn);
  if (open?.modRevision !== revision) return 'lost';
  if (entry !== undefined) return entry.modRevision > revision ? 'stored' : 'conflict';
  return children.some((child) => child !== undefined) ? 'conflict' : 'lost';
}

function readKey(key: string): Operation {
  return { kind: 'get', key, keysOnly: true };
}

function newChild(parent: Execution, step: string, task: TaskDefinition, createdMs: number): Execution {
  const executionId = childRunId(scopeOf(parent), step, task.id);
  const notBeforeMs = createdMs + (task.schedule.kind === 'delay' ? task.schedule.delayMs : 0);
  return {
    ...newExecution({ executionId, task, generation: 0, nominalMs: 0, createdMs, notBeforeMs }),
    parent: { executionId: parent.executionId, step },
    ...(parent.trace !== undefined && { trace: parent.trace }),
  };
}

function validateRecords({ at, records }: Append, isKnownToFit: boolean): string | undefined {
  const { recordsWithCompensations, appendLength } = DURABLE_LIMITS;
  if (at < 0 || records.length === 0) return 'an append needs at least one record, and "at" must not be negative';
  if (at + records.length > recordsWithCompensations)
    return `the journal would have ${at + records.length} records, and the limit is ${recordsWithCompensations}; continue the run as new`;
  if (!isPlain(records, RECORDS_DEPTH)) return `a record is nested more than ${RECORDS_DEPTH - 1} levels deep`;
  return isKnownToFit ? undefined : validateLength('records', jsonLength(records), appendLength);
}

function validateChanges(parent: Execution, { consume = [], children = [], cancel = [] }: Append): string | undefined {
  const { appendChanges, childrenLength, stepLength } = DURABLE_LIMITS;
  const count = consume.length + children.length + cancel.length;
  if (count === 0) return undefined;
  if (count > appendChanges)
    return `the append consumes, creates and cancels ${count} messages and children, and the limit is ${appendChanges}; split it`;
  const id = consume.find((one) => !MESSAGE_ID.test(one)) ?? cancel.find(({ taskId }) => !isFullTaskId(taskId))?.taskId;
  if (id !== undefined) return `${JSON.stringify(id.slice(0, 100))} is not a valid message id or task id`;
  for (const { step, task } of children) {
    const error =
      step.length > stepLength
        ? `the name has more than ${stepLength} characters`
        : validateChild(parent.executionId, parent.task.orderKey, task);
    if (error !== undefined) return `the child of step ${JSON.stringify(step.slice(0, 100))} is invalid: ${error}`;
  }
  return validateLength('children', jsonLength(children), childrenLength);
}

/** A worker's token may not allow submissions, so a child can only call a function, within its parent's namespace. */
export function validateChild(
  parentId: string,
  parentOrderKey: string | undefined,
  task: TaskDefinition,
): string | undefined {
  const namespace = namespaceOf(parentId);
  const works = [task, task.onFailure ?? task, ...(task.rollout?.versions ?? [])];
  if (works.some(({ executor }) => executor.kind !== 'function')) return 'a child must call a function';
  if (task.schedule.kind === 'cron' || task.dedupeKey !== '') return 'a child cannot have a schedule or a dedupe key';
  if (task.debounceMs !== undefined) return 'a child cannot be debounced; submit the task from a step instead';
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
