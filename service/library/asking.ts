import { schedulerRequests, type SchedulerAnswer, type SchedulerRequest } from '../../scheduler/api/messages.js';
import type { SchedulerClient } from '../scheduler/scheduler-client.js';
import { TaskRejected } from './failures.js';
import { refusalIn, taken } from './submitting.js';

/** The answer of that type. Rejects with `TaskRejected` where the request is refused, and with `SchedulerUnavailable`. */
export async function answerOf<Type extends SchedulerAnswer['type']>(
  client: SchedulerClient,
  request: SchedulerRequest,
  type: Type,
): Promise<Extract<SchedulerAnswer, { type: Type }>> {
  const fault = schedulerRequests.check(request);
  if (fault !== undefined) throw new TaskRejected(fault);
  const answer = taken(await client.ask(request));
  if (answer.type === type) return answer as Extract<SchedulerAnswer, { type: Type }>;
  throw new TaskRejected(refusalIn(answer));
}
