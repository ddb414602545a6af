import type { SchedulerRequest, Submit } from '../../scheduler/requests/index.js';
import { isTracing, startSpan } from '../tracing/spans.js';
import type { AskScheduler, SchedulerReply } from './replies.js';

/** Sends a request. If tracing is enabled, a submission gets a span, which becomes the parent of its attempts. */
export function askTraced(request: SchedulerRequest, send: AskScheduler): Promise<SchedulerReply> {
  return request.type === 'submit' && isTracing() ? submitTraced(request, send) : send(request);
}

async function submitTraced(request: Submit, send: AskScheduler): Promise<SchedulerReply> {
  const span = startSpan('send', request.task.id, request.trace);
  const reply = await send({ ...request, ...span.headers });
  if (reply.ok && reply.result.type === 'accepted')
    span.end(undefined, { 'messaging.message.id': reply.result.executionId });
  else span.end(reply.ok ? 'the task was rejected' : reply.error);
  return reply;
}
