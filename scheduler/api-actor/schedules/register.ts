import type { Operation } from '../../../protocols/coordinator/index.js';
import { transact, type Completed } from '../../../protocols/recipes/client/client.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import type { Executor, TaskDefinition } from '../../model/task.js';
import { observe } from '../../observations.js';
import { scheduleKey } from '../../store/keys.js';
import { withMissedTicks } from '../../store/tick-timing.js';
import { isPresent, isAbsent, put } from '../../store/operations.js';
import { adoptedSchedule, isEnded, isFromFile, isKnown, newSchedule, nextGeneration } from '../../store/schedule.js';
import type { ApiContext, ApiState } from '../state.js';
import { plainSizeBytes } from '../../../protocols/store/index.js';
import { askToRetry, rejectSubmission, respond } from '../../requests/responses.js';
import { entriesIn } from '../../store/pages.js';
import { readSchedule, replaceSchedule, scheduleIn } from './schedule-changes.js';
import type { Cursor } from '../../model/run/records.js';
import type { RegisterContinuation } from '../continuations.js';
import { capacityOf, hasRoom, IN_FLIGHT_SHARE } from '../../capacity/gate.js';
import { LARGE_BYTES } from '../../store/inputs.js';
import { STORE_IS_FULL } from '../submit/capacity.js';
import { scheduleToStore } from '../submit/create.js';

/** A small schedule may grow by this much in a full store, so that a deployment with a new cron expression can start. */
const SMALL_CHANGE_BYTES = 256;
/** Bounds the size of a schedule's record. A further change has to wait for the backfill in progress. */
const LATER_BACKFILLS_MAX = 16;

/**
 * Registers a schedule. If the task already has one, an identical definition is acknowledged as a duplicate, and a
 * different definition replaces it with a higher generation number.
 */
export function register(
  context: ApiContext,
  state: ApiState,
  submitter: Pick<RegisterContinuation, 'submissionId' | 'replyTo' | 'keepsSchedule'>,
  task: TaskDefinition,
): void {
  const key = scheduleKey(task.id);
  const request: RegisterContinuation = { kind: 'register', ...submitter, task, generation: 1, triesLeft: 10 };
  const cursor = newSchedule(task, clusterMs(context, state), submitter.submissionId);
  // An application registers its schedules at every start, and must be able to start in order to drain the store.
  // So without room the schedule is first only read, by a transaction that cannot succeed.
  if (!reserveRoom(state, request, key.length + plainSizeBytes(cursor)))
    return transact(
      context,
      state.store,
      { compare: [isAbsent(key), isPresent(key)], then: [], else: readSchedule(task.id) },
      request,
    );
  const then = [put(key, cursor), ...roomForTicks(state, task)];
  transact(context, state.store, { compare: [isAbsent(key)], then, else: readSchedule(task.id) }, request);
}

/** Counts the request among the submissions in flight until it gets its response. Returns false if there is no room. */
function reserveRoom({ store, intake: { inFlight } }: ApiState, request: RegisterContinuation, bytes: number): boolean {
  const capacity = capacityOf(store);
  if (capacity === Infinity || request.load !== undefined) return true;
  if (inFlight.bytes >= Math.min(capacity - store.usage!.bytes, IN_FLIGHT_SHARE * capacity)) return false;
  inFlight.bytes += bytes;
  request.load = { bytes, inFlight };
  return true;
}

function needsRoom(task: TaskDefinition, before: TaskDefinition | undefined): boolean {
  const bytes = plainSizeBytes(task);
  return before === undefined || bytes - plainSizeBytes(before) > (bytes < LARGE_BYTES ? SMALL_CHANGE_BYTES : 0);
}

/** Continues after the write. If the write lost a race, the store has returned the existing schedule. */
export function registerSettled(context: ApiContext, state: ApiState, settled: Completed<RegisterContinuation>): void {
  const { continuation: request, results } = settled;
  const isDone = settled.kind === 'done';
  const { submissionId, task, triesLeft } = request;
  const taskId = task.id;
  const found = scheduleIn(results);
  const adopted = found && adoptedSchedule(found.value, task, submissionId);
  if (isDone || (found !== undefined && adopted === undefined && isKnown(found.value, task, submissionId))) {
    const isDuplicate = !isDone;
    const generation = isDuplicate && found !== undefined ? found.value.generation : request.generation;
    observe(context, { type: 'task-accepted', submissionId, taskId, executionId: '', isDuplicate });
    const accepted = { submissionId, taskId, executionId: '', generation, isDuplicate };
    return respond(context, request, { type: 'accepted', ...accepted });
  }
  const conflict = found && findOtherTask(found.value, task, request.keepsSchedule === true);
  if (conflict !== undefined) return rejectSubmission(context, request, conflict);
  if (adopted === undefined && needsRoom(task, found?.value.task)) {
    if (!hasRoom(state.store, 'intake'))
      return respond(context, request, { type: 'rejected', submissionId, reason: STORE_IS_FULL, awaitsRoom: true });
    if (!reserveRoom(state, request, plainSizeBytes(task))) return askToRetry(context, request);
  }
  if (entriesIn(results).entries.length === 0) return askToRetry(context, request);
  if (found === undefined) {
    const reason =
      "this node cannot read the task's existing schedule; submit the task to a node that runs the newest release";
    return respond(context, request, { type: 'rejected', submissionId, reason });
  }
  const nowMs = clusterMs(context, state);
  const next = adopted ?? nextGeneration(found.value, task, nowMs, submissionId);
  // The planner is still applying the previous schedule change, or this write has conflicted too often.
  if (next === undefined || triesLeft === 0) return askToRetry(context, request);
  // The old definition may have missed some ticks, which the new one takes over.
  const stored =
    adopted ?? scheduleToStore(context, state, withMissedTicks(context.calendar, found.value, next) ?? next);
  const laterMax = state.clusterVersion > OLDEST_VERSION ? LATER_BACKFILLS_MAX : 0;
  if ((stored.laterBackfills?.length ?? 0) > laterMax) return askToRetry(context, request);
  const write = replaceSchedule(taskId, found.revision, stored);
  const transaction = { ...write, then: [...write.then, ...roomForTicks(state, task)] };
  transact(context, state.store, transaction, { ...request, generation: next.generation, triesLeft: triesLeft - 1 });
}

/**
 * Returns the reason to reject `task` if the schedule runs another handler. A file names its tasks by their ids, so it
 * may change the work of a schedule, unless an application may have created that schedule.
 */
function findOtherTask(cursor: Cursor, task: TaskDefinition, isFromLibrary: boolean): string | undefined {
  const [before, after] = [handlersOf(cursor.task.executor), handlersOf(task.executor)];
  if (isEnded(cursor) || before.some((name) => after.includes(name))) return undefined;
  if ((before.length === 0 || isFromFile(cursor)) && (!isFromLibrary || after.length === 0)) return undefined;
  return `the schedule ${task.id} already runs ${before[0] ?? 'a task from a file'}; use another id, or remove that schedule first`;
}

/** The names of a workflow's functions start with its own name. Those of a sub-workflow may be shared with others. */
function handlersOf(executor: Executor): readonly string[] {
  if (executor.kind === 'function') return executor.name.split('+', 1);
  if (executor.kind !== 'workflow') return [];
  const own = executor.steps.filter((step) => step.executor.kind === 'function');
  return (own.length > 0 ? own : executor.steps).flatMap((step) => handlersOf(step.executor));
}

/** A task definition below this size fits easily in any reasonable store request limit, so it needs no size check. */
const LARGE_TASK_BYTES = 32 * 1024;

/**
 * Returns a no-op that pads the registration with a second copy of the task definition. A tick's transaction also holds
 * two copies: one in the schedule and one in the run. That may exceed the store's request limit (etcd's
 * `--max-request-bytes`), which only the store knows. With the padding, the registration fails instead of every tick,
 * so the caller sees the error.
 */
function roomForTicks({ options }: ApiState, task: TaskDefinition): readonly Operation[] {
  // Gossip has no nested transactions, and limits only the size of single values.
  if (!options.assigns || plainSizeBytes(task) < LARGE_TASK_BYTES) return [];
  const compare = [{ key: scheduleKey(task.id), target: 'value', operator: '=', operand: task }] as const;
  return [{ kind: 'txn', compare, then: [], else: [] }];
}
