import { readStore, type Settled } from '../../../protocols/recipes/client/client.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { Cursor } from '../../model/run/records.js';
import { isEnded, isKnown, isPaused } from '../../store/schedule.js';
import type { ApiContext, ApiState } from '../state.js';
import type { ApiContinuation, ReadBackContinuation, ScheduleWrite } from '../continuations.js';
import { readSchedule, scheduleIn } from './schedule-changes.js';
import { tagOf } from '../../../protocols/recipes/client/tags.js';

/*
 * With the gossip coordinator the last writer wins. A planner that has not seen a schedule change yet can overwrite the
 * change when it records the next tick. The API actor therefore waits for the change to propagate, reads the schedule
 * back, and responds only if the change survived.
 */

const PROPAGATION_MS = 300;

const writeTag = tagOf<ScheduleWrite>('kind');

/** If the write changed an existing schedule, sets a timer to read the schedule back and returns true. */
export function scheduleReadBack(context: ApiContext, settled: Settled<ApiContinuation>): boolean {
  const { kind, continuation: written } = settled;
  const isChange =
    written.kind === 'change' || written.kind === 'backfill' || (written.kind === 'register' && written.generation > 1);
  if (kind !== 'done' || !isChange) return false;
  context.setTimer(`back/${context.uniqueId()}`, PROPAGATION_MS, {
    type: 'read-back',
    written: writeTag.make(written),
  });
  return true;
}

export function readBack(context: ApiContext, state: ApiState, message: { readonly written: Plain }): void {
  const written = writeTag.read(message.written)!;
  const taskId = 'task' in written ? written.task.id : written.taskId;
  readStore(context, state.store, readSchedule(taskId), { kind: 'read-back', written });
}

/** Derives the result of a schedule write from re-reading it: `done` if the change survived, otherwise `lost`. */
export function resultOfWrite(read: Settled<ReadBackContinuation>): Settled<ScheduleWrite> {
  const { written } = read.continuation;
  if (read.kind === 'failed') return { ...read, continuation: written, mayHaveHappened: true };
  const cursor = scheduleIn(read.results)?.value;
  const isKept = cursor !== undefined && hasTakenEffect(written, cursor);
  return isKept ? { ...read, continuation: written } : { ...read, kind: 'lost', continuation: written };
}

/** Compares the schedule's contents. A higher generation number alone could come from another member's change. */
function hasTakenEffect(written: ScheduleWrite, cursor: Cursor): boolean {
  if (written.kind === 'register') {
    return cursor.submissions.includes(written.submissionId) || isKnown(cursor, written.task, written.submissionId);
  }
  if (written.kind === 'change') {
    return written.change === 'remove' ? isEnded(cursor) : isPaused(cursor) === (written.change === 'pause');
  }
  // A finished backfill leaves a higher generation number. A paused schedule cannot have finished one.
  return (
    written.kind === 'backfill' &&
    cursor.generation > written.generation &&
    (cursor.backfill !== undefined || !isPaused(cursor))
  );
}
