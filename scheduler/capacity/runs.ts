import { waitOf } from '../model/durable/durable-run.js';
import { hasStarted } from '../model/run/attempt-effect.js';
import { isUndoId, rootRunIdOf } from '../model/run/ids.js';
import type { RunRecord } from '../model/run/records.js';
import type { Account, Room } from '../model/run/room.js';
import { detachedBytesOf, LARGE_BYTES } from '../store/inputs.js';
import type { Level } from './gate.js';
import { estimatedBytes } from '../../runtime/codec/message-pack-size.js';

/** The durable run or workflow that gets this run's result. */
export function ownerOf({ executionId, parent, stepsBefore }: RunRecord): string | undefined {
  return stepsBefore === undefined ? parent?.executionId : rootRunIdOf(executionId);
}

export function ancestryOf(run: RunRecord): NonNullable<Room['ancestry']> {
  const owner = ownerOf(run);
  return run.room?.ancestry ?? { root: owner ?? run.executionId, depth: owner === undefined ? 0 : 1, bytes: 0 };
}

/** The child of a top-level run needs no field, because it names its parent anyway. */
export function withAncestry(child: RunRecord, parent: RunRecord, heldBytes: number): RunRecord {
  const { root, depth } = ancestryOf(parent);
  if (depth === 0) return child;
  return withRoom(child, { ancestry: { root, depth: depth + 1, bytes: heldBytes + estimatedBytes(child) } });
}

export function accountOf(run: RunRecord): Account {
  if (run.room?.awaits !== undefined) return run.room.awaits;
  if (run.room?.signalAccount !== undefined) return run.room.signalAccount;
  if (run.parent !== undefined && run.task.orderKey !== undefined) return 'ordered';
  if (waitOf(run) !== undefined) return 'timer';
  if (ownerOf(run) !== undefined) return 'started';
  if (run.task.durable !== true) return hasStarted(run) ? 'retry' : 'task';
  const isNew = !hasStarted(run) || (run.snooze?.isUnstarted === true && run.continued === undefined);
  return isNew ? 'new' : 'started';
}

export function signalledAccountOf(run: RunRecord, journalBytes = run.room?.bytes ?? 0): Account {
  const heldBytes = journalBytes + detachedBytesOf(run) + estimatedBytes(run.task.executor);
  return heldBytes < LARGE_BYTES ? 'signalled' : 'signalled-large';
}

/** The level from which a run needs the reserve. Undefined for compensations and cancellations, which always pass. */
export function levelOf(run: RunRecord): Level | undefined {
  if (run.room?.isStopping === true || run.resumes !== undefined || isUndoId(run.executionId)) return undefined;
  const account = accountOf(run);
  if (account === 'new' || run.task.executor.kind === 'workflow') return 'start';
  return account === 'task' || account === 'retry' ? 'task' : 'step';
}

/** Adds `changes` to the run's `room`, and removes the fields that belonged to its last wait or attempt. */
export function withRoom(run: RunRecord, changes?: Room): RunRecord {
  if (run.room === undefined && changes === undefined) return run;
  const { room: { awaits: _awaits, loan: _loan, ...kept } = {}, ...rest } = run;
  const room = { ...kept, ...changes };
  return Object.keys(room).length === 0 ? rest : { ...rest, room };
}

/** Moves a run that waits for room to the account that its messages entitle it to. */
export function afterMessages(run: RunRecord, isCancelled: boolean, isSignalled: boolean): RunRecord {
  if (run.task.durable !== true) return run;
  if (isCancelled) return withRoom(run, { isStopping: true });
  const awaits = signalledAccountOf(run);
  const stays = !isSignalled || !hasStarted(run) || accountOf(run) === 'new' || accountOf(run) === awaits;
  return stays ? run : withRoom(run, { awaits });
}
