import { batchLimit, type Settled } from '../../../protocols/recipes/client/client.js';
import { BATCH_BYTES } from '../../../protocols/recipes/client/lanes.js';
import { plainSizeBytes } from '../../../protocols/store/index.js';
import { dueMsOf } from '../../store/keys.js';
import { foundIn } from '../../store/operations.js';
import { orderQueueOf } from '../../store/order-keys.js';
import type { CreateContinuation, FurtherWrites } from '../continuations.js';
import type { ApiContext, ApiState, OrderLine } from '../state.js';

/*
 * Keeps the submissions with one order key in their order of arrival. The API actor writes one group of them at a time,
 * and the rest wait in a line. The runs of a group get consecutive positions, and all require that the queue ends
 * before the first position. If it does not, the group is written again after the queue's last run.
 */

/** A group should fit in one batch. If it is split, its second part is rejected and is written again. */
const GROUP_MAX = 48;
const GROUP_BYTES = BATCH_BYTES / 2;

function lineOf({ orderLines }: ApiState, { execution }: CreateContinuation): OrderLine {
  const queue = orderQueueOf(execution.task)!;
  let line = orderLines.get(queue);
  if (line === undefined)
    orderLines.set(queue, (line = { queue, waiting: [], conflicted: [], inFlight: 0, nextMs: 0 }));
  return line;
}

/** Lets a submission go alone, so that it may wait for a worker slot. Returns undefined if its key has a line. */
export function goFirst(state: ApiState, submission: CreateContinuation): CreateContinuation | undefined {
  const line = lineOf(state, submission);
  if (line.inFlight > 0) return undefined;
  line.inFlight = 1;
  // V8 is much slower at spreading an object and then adding fields.
  return Object.assign({}, submission, { inOrder: { fromMs: submission.execution.notBeforeMs, isAlone: true } });
}

/** Adds a submission to its line. Returns the submissions to write now. */
export function joinLine(
  context: ApiContext,
  state: ApiState,
  submission: CreateContinuation,
  further: FurtherWrites,
): readonly CreateContinuation[] {
  const line = lineOf(state, submission);
  line.waiting.push(Object.assign({}, submission, { inOrder: { fromMs: 0, isAlone: true, further } }));
  return takeGroup(context, state, line);
}

/**
 * Call with the result of a write. `isSettled` is false if the submission went back into its line, because its key was
 * in use. `next` has the submissions to write now.
 */
export function orderedWriteSettled(
  context: ApiContext,
  state: ApiState,
  settled: Settled<CreateContinuation>,
): { readonly isSettled: boolean; readonly next: readonly CreateContinuation[] } {
  const { continuation: submission } = settled;
  const line = lineOf(state, submission);
  line.inFlight--;
  const results = settled.kind === 'lost' ? settled.results : [];
  const [, , , read] = results;
  const last = read?.kind === 'range' ? read.found[0] : undefined;
  const isNew = settled.kind === 'lost' && results.slice(0, 2).every((result) => foundIn(result) === undefined);
  const wasSeparated = results.length === 0 && submission.refusal === undefined;
  const hasConflict = isNew && (wasSeparated || last !== undefined || submission.slotFrom !== null);
  if (hasConflict) line.conflicted.push({ ...submission, slotFrom: null });
  line.nextMs = Math.max(line.nextMs, (last ? dueMsOf(last.key) : submission.execution.notBeforeMs) + 1);
  return { isSettled: !hasConflict, next: takeGroup(context, state, line) };
}

function takeGroup(context: ApiContext, { orderLines }: ApiState, line: OrderLine): readonly CreateContinuation[] {
  const { waiting, conflicted } = line;
  if (line.inFlight > 0) return [];
  if (conflicted.length > 0)
    waiting.unshift(
      ...conflicted.splice(0).sort((left, right) => left.execution.notBeforeMs - right.execution.notBeforeMs),
    );
  if (waiting[0] === undefined) {
    orderLines.delete(line.queue);
    return [];
  }
  const fromMs = Math.max(line.nextMs, waiting[0].execution.createdMs);
  const group = waiting.splice(0, batchLimit(context, groupSize(waiting)));
  line.inFlight = group.length;
  return group.map((submission, index) => ({
    ...submission,
    execution: { ...submission.execution, notBeforeMs: fromMs + index },
    inOrder: { ...submission.inOrder, fromMs, isAlone: group.length === 1 },
  }));
}

function groupSize(waiting: readonly CreateContinuation[]): number {
  const most = Math.min(GROUP_MAX, waiting.length);
  let bytes = 0;
  for (let size = 0; size < most && most > 1; size++) {
    bytes += plainSizeBytes(waiting[size]!.execution.task.executor);
    if (bytes > GROUP_BYTES) return Math.max(1, size);
  }
  return most;
}
