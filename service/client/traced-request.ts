import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';
import { isTracing, startSpan } from '../tracing/spans.js';

type Reply = { readonly ok: true; readonly result: SchedulerAnswer } | { readonly ok: false; readonly error: string };
type Submission = Extract<SchedulerRequest, { type: 'submit' }>;

/** Sends a request. If tracing is enabled, a submission gets a span, which becomes the parent of its attempts. */
export function askTraced<R extends Reply>(
  request: SchedulerRequest,
  send: (request: SchedulerRequest) => Promise<R>,
): Promise<R> {
  return request.type === 'submit' && isTracing() ? submitTraced(request, send) : send(request);
}

async function submitTraced<R extends Reply>(
  request: Submission,
  send: (request: Submission) => Promise<R>,
): Promise<R> {
  const span = startSpan('send', request.task.id, request.trace);
  const reply = await send({ ...request, ...span.headers });
  if (reply.ok && reply.result.type === 'accepted')
    span.end(undefined, { 'messaging.message.id': reply.result.executionId });
  else span.end(reply.ok ? 'the task was rejected' : reply.error);
  return reply;
}
