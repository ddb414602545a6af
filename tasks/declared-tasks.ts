import { createCalendar } from '../runtime/node/calendar.js';
import { findDefinitionFault } from '../scheduler/definitions/index.js';
import type { SchedulerRequest, TaskDefinition } from '../scheduler/index.js';
import { submittedRunId } from '../scheduler/model/index.js';
import type { SchedulerReply } from '../service/client/scheduler-client.js';
import type { Backend } from './backend/backend.js';
import { withBackend } from './backend/choose-backend.js';
import { randomSubmissionIds } from './requests.js';
import { Scheduler } from './scheduler.js';

/**
 * Collects the task definitions that an application schedules and submits. `declare` gets a stub scheduler that only
 * validates and records definitions. The stub opens no folder or port, calls no handler, and rejects requests for
 * results.
 */
export async function declaredTasks(declare: (scheduler: Scheduler) => unknown): Promise<readonly TaskDefinition[]> {
  const tasks = new Map<string, TaskDefinition>();
  const calendar = createCalendar();
  const ask = (request: SchedulerRequest): Promise<SchedulerReply> => {
    if (request.type !== 'submit') return refuse();
    const { submissionId, task } = request;
    const reason = findDefinitionFault(task, calendar);
    if (reason !== undefined) return Promise.resolve({ ok: true, result: { type: 'rejected', submissionId, reason } });
    const executionId = submittedRunId(task.id, submissionId);
    // As in a cluster, a schedule replaces an earlier one with the same id.
    tasks.set(task.schedule.kind === 'cron' ? task.id : executionId, task);
    const accepted = { submissionId, taskId: task.id, executionId, generation: 0, isDuplicate: false };
    return Promise.resolve({ ok: true, result: { type: 'accepted', ...accepted } });
  };
  const backend: Backend = {
    coordinator: '',
    log: () => undefined,
    ask,
    nextSubmissionId: randomSubmissionIds(),
    ended: refuse,
    heldBack: refuse,
    readLogs: refuse,
    functionsAdded: () => undefined,
    close: () => Promise.resolve(),
  };
  const scheduler = new Scheduler(withBackend({ folder: '' }, { start: () => Promise.resolve(backend) }));
  await scheduler.start();
  try {
    await declare(scheduler);
  } finally {
    await scheduler.close();
  }
  return [...tasks.values()];
}

function refuse(): Promise<never> {
  return Promise.reject(
    new TypeError('nothing runs while tasks are being declared; only schedule() and submit() can be used here'),
  );
}
