import { inNamespace, namespaceOf, qualified } from '../../../scheduler/model/index.js';
import { REMOTE_PATH, type StreamRequestBody, type ControlReply } from '../../control/control-protocol.js';
import { plainText, type RouteRequest, type Reply, type Route } from '../route.js';

/* The allow list for a token that is confined to a namespace. Routes that are not listed here are denied. */

/** Routes that take a namespace in their query. */
const COLLECTIONS =
  /^\/api\/v1\/(tasks|workflows|schedules|schedules\/diff|quotas|paused-tasks|breakers|queue-depth|history\/\w+)$/;
/** Routes whose path names one run, task, schedule or rollout. */
const ITEMS = /^\/api\/v1\/((tasks|workflows)\/\{id\}|schedules\/\{task\}|(rollouts|tasks)\/\{name\})(\/[\w-]+)?$/;
/** The routes that describe the API (OpenAPI and proto). Their responses are the same for every caller. */
const DESCRIPTIONS = /^\/api\/v1\/(openapi\.json|orrery\.proto)$/;

/** The dashboard's files, and the routes that check the caller's namespace themselves. */
const DASHBOARD = /^\/(dashboard\/[\w.-]+|api\/v1\/(caller|bulk\/\w+))?$/;

export function outsideOf(namespace: string): string {
  return `this token is confined to the tasks and schedules of the namespace ${namespace}, whose ids start with "${namespace}:"`;
}

/** Restricts a request to the caller's namespace, or returns a 403 response. */
export function confineRequest({ path, remote }: Route, asked: RouteRequest): RouteRequest | Reply {
  const { namespace } = asked.caller;
  // Control requests name their target in the body, so `confineControlRequest` checks them. A worker's session
  // carries the namespace with it.
  if (namespace === undefined || remote !== undefined || path.startsWith(REMOTE_PATH)) return asked;
  if (DESCRIPTIONS.test(path) || DASHBOARD.test(path)) return asked;
  const areOwn = (ids: readonly string[]): boolean =>
    ids.length > 0 && ids.every((id) => namespaceOf(id) === namespace);
  if (ITEMS.test(path) && areOwn(Object.values(asked.named))) return asked;
  if (path === '/api/v1/rollouts' && areOwn(asked.query.getAll('name'))) return asked;
  const isOwn = asked.query.getAll('namespace').every((named) => named === namespace);
  const isCollection = COLLECTIONS.test(path) || (path === '/api/v1/rollouts' && asked.query.has('namespace'));
  if (!isCollection || !isOwn) return plainText(403, outsideOf(namespace));
  const query = new URLSearchParams(asked.query);
  query.set('namespace', namespace);
  return { ...asked, query };
}

/** Restricts a control request to a namespace. Undefined if the request targets anything outside that namespace. */
export function confineControlRequest(request: StreamRequestBody, namespace: string): StreamRequestBody | undefined {
  if (isOneOf(request, 'hello', 'status', 'diagnose', 'workers')) return request;
  if (isOneOf(request, 'submit')) return confineSubmission(request, namespace);
  if (isOneOf(request, 'submit-row', 'outbox-rows', 'forget-rows')) {
    if (!['', namespace].includes(namespaceOf(request.outbox))) return undefined;
    const own = { ...request, outbox: qualified(namespace, request.outbox) };
    return own.verb === 'submit-row' ? confineSubmission(own, namespace) : own;
  }
  if (isOneOf(request, 'paused-tasks') && request.name !== undefined) {
    return namespaceOf(request.name) === namespace ? request : undefined;
  }
  if (isOneOf(request, 'list', 'task-stats', 'schedules', 'quotas', 'paused-tasks')) {
    return (request.namespace ?? namespace) === namespace ? { ...request, namespace } : undefined;
  }
  if (isOneOf(request, 'show', 'logs', 'read-journal', 'read-inbox', 'result', 'held-back', 'cancel', 'retry-run')) {
    return namespaceOf(request.executionId) === namespace ? request : undefined;
  }
  if (isOneOf(request, 'signal')) {
    // A client derives the run id from a task's name and a key, and need not know the namespace of its token.
    const isOwn = ['', namespace].includes(namespaceOf(request.executionId));
    return isOwn ? { ...request, executionId: qualified(namespace, request.executionId) } : undefined;
  }
  if (isOneOf(request, 'rollouts', 'change-version', 'change-task')) {
    return namespaceOf(request.name ?? '') === namespace ? request : undefined;
  }
  const isOfSchedule = isOneOf(request, 'ticks', 'change-schedule', 'backfill-schedule', 'run-schedule');
  return isOfSchedule && namespaceOf(request.taskId) === namespace ? request : undefined;
}

function confineSubmission(
  request: Extract<StreamRequestBody, { verb: 'submit' | 'submit-row' }>,
  namespace: string,
): StreamRequestBody | undefined {
  const isOwn = ['', namespace].includes(namespaceOf(request.task.id));
  return isOwn ? { ...request, task: inNamespace(request.task, namespace) } : undefined;
}

function isOneOf<Verb extends StreamRequestBody['verb']>(
  request: StreamRequestBody,
  ...verbs: readonly Verb[]
): request is Extract<StreamRequestBody, { verb: Verb }> {
  return verbs.includes(request.verb as Verb);
}

/** Adds the caller's namespace to a status response. In a `Diagnosis`, hides the limit keys of other namespaces. */
export function confineReply(reply: ControlReply, namespace: string | undefined): ControlReply {
  if (namespace === undefined || !reply.ok) return reply;
  if (reply.result.type === 'status') return { ok: true, result: { ...reply.result, confinedTo: namespace } };
  if (reply.result.type !== 'diagnosis') return reply;
  const openBreakers = reply.result.openBreakers.filter((key) => namespaceOf(key) === namespace);
  return { ok: true, result: { ...reply.result, openBreakers } };
}
