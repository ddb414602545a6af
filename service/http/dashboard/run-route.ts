import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { findNotPlain, type Plain } from '../../../runtime/schema/data.js';
import { isFullTaskId, rootRunIdOf, type TaskDefinition } from '../../../scheduler/model/index.js';
import { resultOf } from '../../client/replies.js';
import type { SchedulerClient } from '../../client/scheduler-client.js';
import { postRoute, type DescribedRoute } from '../api/described-route.js';
import { acceptedResponse } from '../api/response-schemas.js';
import { failureReply, schedulerReply } from '../api/responses.js';
import { onceQuery, scheduleReply } from '../api/write-routes.js';
import { plainText, type Reply } from '../route.js';

export function runRoute(client: () => SchedulerClient): DescribedRoute {
  return postRoute('tasks/{id}/run', {
    name: 'runTask',
    summary: 'Start a new run with the definition of an earlier run or of a schedule, optionally with another input',
    query: onceQuery,
    json: z.strictObject({ input: z.unknown().optional().describe("Replaces the function's input.") }),
    response: acceptedResponse,
    async handle({ named: { id = '' } }, { submission = randomUUID() }, { input }) {
      if (rootRunIdOf(id) !== id)
        return plainText(400, `${id} is a workflow step; use its workflow run, ${rootRunIdOf(id)}`);
      const found = await findDefinition(client(), id);
      if ('status' in found) return found;
      // Only a run of the schedule's own definition counts in the schedule's results.
      if (isFullTaskId(id) && input === undefined)
        return schedulerReply(client(), { type: 'run-schedule', taskId: id, submissionId: submission }, (response) =>
          scheduleReply(id, response),
        );
      const task = input === undefined ? found : withInput(found, input);
      if (typeof task === 'string') return plainText(400, task);
      return schedulerReply(client(), {
        type: 'submit',
        submissionId: submission,
        task: { ...withoutKey(task), schedule: { kind: 'now' } },
        keepsSchedule: true,
      });
    },
  });
}

async function findDefinition(client: SchedulerClient, id: string): Promise<TaskDefinition | Reply> {
  const isSchedule = isFullTaskId(id);
  const reply = await client.ask(
    isSchedule ? { type: 'schedules', limit: 1, task: id } : { type: 'show', executionId: id },
  );
  if (!reply.ok) return failureReply(reply);
  const found = resultOf(reply, 'schedules')?.schedules[0] ?? resultOf(reply, 'shown')?.execution;
  const missing = isSchedule ? `schedule ${id}; pass the id of one of the task's runs` : `run ${id}`;
  return found?.task ?? plainText(404, `there is no ${missing}`);
}

/** With the earlier run's dedupe key, the new run would be dropped as a duplicate, or debounced. */
function withoutKey(task: TaskDefinition): TaskDefinition {
  const {
    dedupeForMs: _forMs,
    dedupeWhileOpen: _whileOpen,
    debounceMs,
    debounceMaxWaitMs: _maxMs,
    orderKey,
    ...rest
  } = task;
  // A debounced run's order key comes from its dedupe key. The new run would wait for the end of the debounce period.
  const order = debounceMs === undefined && orderKey !== undefined && { orderKey };
  // A run that sets one of its key's options gets none of them from its handler.
  return { ...rest, dedupeKey: '', dedupeWhileOpen: false, ...order };
}

/** Returns the task with another input, or the reason why it cannot take that input. */
function withInput(task: TaskDefinition, input: unknown): TaskDefinition | string {
  const { id, executor, rollout } = task;
  if (executor.kind !== 'function')
    return `input: ${id} does not call a function, so it takes no input; omit the input`;
  const other = rollout?.versions.find(({ executor: own }) => own.kind !== 'function' || own.input !== null);
  if (other !== undefined) return `input: version ${other.name} of ${id} would not get it; submit a definition instead`;
  const { inputTypes: _types, ...call } = executor;
  return findNotPlain(input, 'input') ?? { ...task, executor: { ...call, input: input as Plain } };
}
