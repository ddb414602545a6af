import { randomBytes } from 'node:crypto';
import { copyIfPlain, findNotPlain, NOT_PLAIN, type Plain } from '../../runtime/data.js';
import { LIMITS, type TaskDefinition } from '../../scheduler/index.js';
import type { SchedulerClient } from '../scheduler/scheduler-client.js';
import { SchedulerUnavailable, TaskRejected } from './failures.js';
import { taken } from './runs.js';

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
export async function submitTask(client: () => SchedulerClient, task: TaskDefinition): Promise<string> {
  const submissionId = nextSubmissionId();
  for (let triesLeft = TRIES; ; triesLeft--) {
    try {
      const answer = taken(await client().ask({ type: 'submit', submissionId, task }));
      if (answer.type === 'accepted') return answer.executionId;
      const reason = answer.type === 'rejected' ? answer.reason : `the scheduler answered ${answer.type}`;
      throw new TaskRejected(`${task.id}: ${reason}`);
    } catch (error) {
      if (!(error instanceof SchedulerUnavailable) || !error.mayHaveHappened || triesLeft === 1) throw error;
    }
  }
}

/** The input as the scheduler keeps it: a copy. */
export function plainOf(input: unknown): Plain {
  const copy = copyIfPlain(input ?? null, LIMITS.inputDepth);
  if (copy !== NOT_PLAIN) return copy as Plain;
  const fault = findNotPlain(input, 'input') ?? `input: more than ${LIMITS.inputDepth} levels of objects and lists`;
  throw new TaskRejected(`${fault}; give numbers, texts, booleans, null, and lists and objects of these`);
}
