import { randomBytes } from 'node:crypto';
import { copyIfPlain, findNotPlain, NOT_PLAIN, type Plain } from '../../runtime/data.js';
import { schedulerRequests, type SchedulerAnswer, type SchedulerRequest } from '../../scheduler/api/messages.js';
import { LIMITS, type TaskDefinition } from '../../scheduler/index.js';
import type { RequestFailure, SchedulerClient } from '../scheduler/scheduler-client.js';
import { SchedulerUnavailable, TaskRejected } from './failures.js';

/** How often a submission is sent of which nobody knows whether it was taken. Its id makes it one. */
const TRIES = 3;

/** Tells the submissions of this process from those of any other. */
const ID_PREFIX = randomBytes(9).toString('base64url').replace(/^[-_]/, '0');
let submissions = 0;

/** Ids rise, so that a store files each next to the last: random ones would send it all over its memory. */
function nextSubmissionId(): string {
  return ID_PREFIX + (submissions++).toString(36).padStart(6, '0');
}

/** Hands a task in. Answers the id of the execution, '' for a schedule. */
export function submitTask(client: () => SchedulerClient, task: TaskDefinition): Promise<string> {
  return handIn(client, task.id, { type: 'submit', submissionId: nextSubmissionId(), task, keepsSchedule: true });
}

/** Has an execution run again. Answers the id of the new one. */
export function retryRun(client: () => SchedulerClient, executionId: string, input: unknown): Promise<string> {
  const changes = input === undefined ? {} : { input: plainOf(input) };
  return handIn(client, executionId, { type: 'retry-run', submissionId: nextSubmissionId(), executionId, ...changes });
}

/** Has the work of a schedule run once. Answers the id of the execution. */
export function runSchedule(client: () => SchedulerClient, taskId: string): Promise<string> {
  return handIn(client, taskId, { type: 'run-schedule', submissionId: nextSubmissionId(), taskId });
}

async function handIn(client: () => SchedulerClient, name: string, request: SchedulerRequest): Promise<string> {
  for (let triesLeft = TRIES; ; triesLeft--) {
    try {
      const reply = await client().ask(request);
      if (!reply.ok) requireWellFormed(name, request);
      const answer = taken(reply);
      if (answer.type === 'accepted') return answer.executionId;
      throw new TaskRejected(`${name}: ${refusalIn(answer)}`);
    } catch (error) {
      if (!(error instanceof SchedulerUnavailable) || !error.mayHaveHappened || triesLeft === 1) throw error;
    }
  }
}

/** Why a request was not carried out, by an answer that is not the one it hoped for. */
export function refusalIn(answer: SchedulerAnswer): string {
  if (answer.type === 'no-schedule')
    return `there is no schedule ${answer.taskId}; schedules.list() names those that there are`;
  return 'reason' in answer ? answer.reason : `the scheduler answered ${answer.type}`;
}

/** The node has checked the request, so this is asked only where it has not taken it. */
function requireWellFormed(name: string, request: SchedulerRequest): void {
  const fault = schedulerRequests.check(request);
  if (fault !== undefined) throw new TaskRejected(`${name}: ${fault.replace(/^[\w-]+\.submit\.task\./, '')}`);
}

/** What the scheduler answered. Throws SchedulerUnavailable where it did not. */
export function taken<Result>(reply: { readonly ok: true; readonly result: Result } | RequestFailure): Result {
  if (!reply.ok) throw new SchedulerUnavailable(reply.error, reply.mayHaveHappened);
  return reply.result;
}

/** The input as the scheduler keeps it: a copy. */
export function plainOf(input: unknown): Plain {
  const copy = copyIfPlain(input ?? null, LIMITS.inputDepth);
  if (copy !== NOT_PLAIN) return copy as Plain;
  const fault = findNotPlain(input, 'input') ?? `input: more than ${LIMITS.inputDepth} levels of objects and lists`;
  throw new TaskRejected(`${fault}; give numbers, texts, booleans, null, and lists and objects of these`);
}
