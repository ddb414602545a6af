import { z } from 'zod';
import { omittedField } from './brief-reply.js';
import { EXECUTION_STATES } from '../../../scheduler/model/index.js';
import type { NodeOverview } from './node-overview.js';

const ms = z.int().describe('Milliseconds since the epoch.');
const count = z.int().min(0);

export const taskRowResponse = z.strictObject({
  executionId: z.string(),
  task: z.string(),
  state: z.enum(EXECUTION_STATES),
  attempt: count.describe('The number of attempts started so far.'),
  worker: z.string().describe('The current or last worker. Empty if there is none.'),
  createdMs: ms,
  dueMs: ms.nullable().describe('When the next attempt may start, if the run is pending.'),
  startedMs: ms.nullable().describe('When the running or last attempt started.'),
  endedMs: ms.nullable(),
  durationMs: count.nullable().describe('How long the last attempt of a finished run took.'),
  reason: z.string().describe('Why the last finished attempt did not succeed. Empty if it did.'),
  output: z.string().describe('The tail of the output of that attempt.'),
  wait: z
    .strictObject({ reason: z.string(), untilMs: ms.nullable() })
    .exactOptional()
    .describe('Set while a durable run waits. untilMs is null if the wait has no timeout.'),
});
export type TaskRow = z.infer<typeof taskRowResponse>;

const workflowRow = taskRowResponse.extend({ steps: count, succeeded: count.describe('Steps that have succeeded.') });
export type WorkflowRow = z.infer<typeof workflowRow>;
const next = z.string().nullable().describe('The "before" or "after" cursor of the next page. Null on the last page.');
export const gapsField = {
  gaps: z
    .array(z.strictObject({ fromMs: ms, toMs: ms, reason: z.string() }))
    .exactOptional()
    .describe('Runs that ended in these ranges may be missing. Omitted if there is no gap.'),
};
const rest = {
  next,
  ...gapsField,
  nextRunning: z.string().exactOptional().describe('The "before" cursor for more runs with state=running.'),
  nextPending: z.string().exactOptional().describe('The "before" cursor for more runs with state=pending.'),
};

export const taskListResponse = z.strictObject({ tasks: z.array(taskRowResponse), ...rest });
export const workflowListResponse = z.strictObject({ workflows: z.array(workflowRow), ...rest });
export type TaskList = z.infer<typeof taskListResponse>;
export type WorkflowList = z.infer<typeof workflowListResponse>;

const scheduleRow = z.strictObject({
  task: z.string(),
  when: z.string().describe('The cron expression, or @manual.'),
  timeZone: z.string(),
  isPaused: z.boolean(),
  isDisabled: z.boolean().describe('Whether the definition has `enabled: false`.'),
  nextMs: ms.nullable().describe('The next tick. Null if the schedule is paused, disabled or manual, or has ended.'),
  lastMs: ms.nullable().describe('The last tick that ran, if any.'),
  lastExecutionId: z.string().describe('The run of that tick. Empty if there is none.'),
  lastResult: z
    .strictObject({ executionId: z.string(), state: z.enum(EXECUTION_STATES), endedMs: ms, reason: z.string() })
    .nullable()
    .describe('The run that ended last. It is remembered even after the run has left the history.'),
  lastSuccess: z.strictObject({ executionId: z.string(), endedMs: ms }).nullable(),
  consecutiveFailures: count.describe('The number of runs that have failed since the last success.'),
});
export type ScheduleRow = z.infer<typeof scheduleRow>;
export const scheduleListResponse = z.strictObject({ schedules: z.array(scheduleRow), next });
export const scheduleResponse = scheduleRow.extend({
  definition: z.looseObject({ id: z.string() }),
  upcomingMs: z.array(ms).describe('The times of the next ticks.'),
  ticks: z
    .array(
      z.strictObject({
        nominalMs: ms,
        outcome: z.string(),
        executionId: z.string(),
        state: z.enum(EXECUTION_STATES).nullable().describe("The state of the tick's run, if it is in the history."),
      }),
    )
    .nullable()
    .describe('The outcomes of recent ticks, newest first. Null if the cluster did not respond in time.'),
  backfill: z
    .strictObject({ throughMs: ms, endMs: ms })
    .nullable()
    .describe('The remaining range of a backfill in progress.'),
});
export const scheduleDiffResponse = z.strictObject({
  changes: z.array(z.strictObject({ taskId: z.string(), change: z.string(), fields: z.array(z.string()) })),
});

/** The schema of a run in a response. It lists only some of the fields. `task` holds the task's definition. */
export const runRecordResponse = z.looseObject({
  executionId: z.string(),
  task: z.looseObject({ id: z.string() }),
  state: z.enum(EXECUTION_STATES),
  attempt: count,
  createdMs: ms,
  finishedMs: ms.describe('This and `createdMs` are 0 if only the key and the state of the run are left.'),
  result: z.unknown().describe('The value that the task returned, or null.'),
  retriedBy: z.string().exactOptional().describe('The id of the run that retries this one.'),
  resultNotKept: z.string().exactOptional().describe('Why the result is null although the task returned a value.'),
  history: z.array(
    z.looseObject({
      attempt: count,
      worker: z.string(),
      startedMs: ms,
      endedMs: ms,
      outcome: z.string(),
      detail: z.string(),
    }),
  ),
  ...omittedField,
});
export const heldBackResponse = z.strictObject({
  reason: z
    .string()
    .nullable()
    .describe('A human-readable reason. Null if the run is not due, or is only waiting for a free slot.'),
});
export const runResponse = runRecordResponse.extend({
  steps: z.array(z.looseObject({ id: z.string(), state: z.string(), executionId: z.string(), reason: z.string() })),
});

export const overviewResponse = z.strictObject({
  node: z.string(),
  incarnation: count,
  version: count,
  releases: z
    .array(z.strictObject({ node: z.string(), release: z.string().nullable() }))
    .describe('The releases of this node and its connected peers. Null if a peer has not named a valid one.'),
  coordinator: z.string(),
  plannerToken: z.int().nullable(),
  role: z.string(),
  members: z.array(z.string()).exactOptional(),
  learners: z.array(z.string()).exactOptional(),
  diskProblems: z
    .array(z.strictObject({ node: z.string(), problem: z.enum(['disk-lost', 'not-restored']) }))
    .exactOptional()
    .describe('Peers that are reachable but do not vote.'),
  leader: z.string().nullable(),
  behind: z
    .array(z.strictObject({ node: z.string(), entries: count }))
    .describe('Members that lag behind the log. Only the leader reports this.'),
  loweredSlots: count.nullable(),
  openBreakers: z.array(z.string()),
  remoteWorkers: z
    .strictObject({
      count,
      slots: count,
      listed: z.array(
        z.strictObject({ worker: z.string(), member: z.string(), slots: count, given: count.nullable() }),
      ),
    })
    .exactOptional(),
  capacity: z
    .strictObject({ used: count, limit: count, unit: z.enum(['bytes', 'registers']) })
    .exactOptional()
    .describe('The store refuses new runs while used is at least limit.'),
  backlogAgeMs: count.exactOptional().describe('How long the oldest due run has been waiting, or 0 if none is.'),
  archiveStall: z.strictObject({ sinceMs: ms, reason: z.string() }).exactOptional(),
  recoveries: z.array(z.strictObject({ cause: z.string(), action: z.string(), count, lastMs: ms })).exactOptional(),
  cluster: z.string(),
  serves: z.boolean(),
  advice: z.string().nullable(),
  nodes: z.array(
    z.strictObject({
      node: z.string(),
      address: z.string(),
      state: z.enum(['this node', 'answers', 'does not answer', 'no member']),
    }),
  ),
  workers: z.array(z.strictObject({ worker: z.string(), slots: count, given: count.nullable() })),
  knowsWorkers: z
    .boolean()
    .describe('False if workers may be missing, because the node is starting or the store did not respond.'),
  waiting: count.nullable(),
  mayChange: z.boolean(),
}) satisfies z.ZodType<NodeOverview>;

export const membersResponse = z.strictObject({ members: z.array(z.string()), learners: z.array(z.string()) });
export const handedOverResponse = z.strictObject({ type: z.literal('handed-over'), leader: z.string() });
export const membersChangedResponse = z.strictObject({
  type: z.literal('members-changed'),
  voters: z.array(z.string()),
});

export const acceptedResponse = z.strictObject({
  type: z.literal('accepted'),
  submissionId: z.string(),
  taskId: z.string(),
  executionId: z.string(),
  generation: z.int(),
  isDuplicate: z.boolean(),
});
export const submittedResponse = z.strictObject({ accepted: z.array(acceptedResponse) });
export const cancelledResponse = z.strictObject({
  type: z.literal('cancelled'),
  executionId: z.string(),
  isRequested: z.boolean().exactOptional().describe('Set for a durable run, which ends after its compensations.'),
});
export const scheduleChangedResponse = z.strictObject({
  type: z.literal('schedule-changed'),
  taskId: z.string(),
  change: z.string(),
  isDuplicate: z.boolean(),
});
export const backfillResponse = z.strictObject({
  type: z.literal('backfill-begun'),
  taskId: z.string(),
  generation: z.int(),
  ticks: count,
});
