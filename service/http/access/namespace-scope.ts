import { inNamespace, namespaceOf, qualified, type TaskDefinition } from '../../../scheduler/model/index.js';
import { rowOf, type FieldScope } from '../../client/request-table.js';
import { includesRole, type Caller } from '../../client/roles.js';
import type { StreamRequestBody, ControlReply } from '../../control/control-protocol.js';
import { REMOTE_PATH } from '../../control/endpoints.js';
import { plainText, type RouteRequest, type Reply, type Route } from '../route.js';

/* The allow list for a token that is confined to a namespace. Routes that are not listed here are denied. */

/** Routes that take a namespace in their query. */
const COLLECTIONS =
  /^\/api\/v1\/(tasks|workflows|schedules|schedules\/diff|quotas|paused-tasks|breakers|queue-depth|bulk\/\w+-matching|history\/\w+)$/;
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
  const { scope } = rowOf(request.verb);
  if (scope === undefined) return undefined;
  const confined: Record<string, unknown> = { ...request };
  for (const [field, rule] of Object.entries(scope)) {
    // A request without its optional name covers all names, so only a filter can confine it.
    if (rule !== 'filter' && confined[field] === undefined && Object.values(scope).includes('filter')) continue;
    confined[field] = confineField(confined[field], rule, namespace);
    if (confined[field] === undefined) return undefined;
  }
  return confined as StreamRequestBody;
}

function confineField(value: unknown, rule: FieldScope, namespace: string): unknown {
  if (rule === 'filter') return (value ?? namespace) === namespace ? namespace : undefined;
  if (value === undefined) return undefined;
  if (rule === 'id') return namespaceOf(value as string) === namespace ? value : undefined;
  if (rule === 'name') return confineName(value as string, namespace);
  const task = value as TaskDefinition;
  return confineName(task.id, namespace) === undefined ? undefined : inNamespace(task, namespace);
}

function confineName(name: string, namespace: string): string | undefined {
  return ['', namespace].includes(namespaceOf(name)) ? qualified(namespace, name) : undefined;
}

/** Whether a status may show run ids to the caller. */
export function readsAllRuns({ role, namespace }: Caller): boolean {
  return includesRole(role, 'reader') && namespace === undefined;
}

/** Adds the caller's namespace to a status response. In a `Diagnosis`, hides the limit keys and runs of others. */
export function confineReply(reply: ControlReply, caller: Caller): ControlReply {
  if (reply.ok && reply.result.type === 'diagnosis' && reply.result.reserveHolders && !readsAllRuns(caller)) {
    const { reserveHolders: _hidden, ...result } = reply.result;
    return confineReply({ ok: true, result }, caller);
  }
  const { namespace } = caller;
  if (namespace === undefined || !reply.ok) return reply;
  if (reply.result.type === 'status') return { ok: true, result: { ...reply.result, confinedTo: namespace } };
  if (reply.result.type !== 'diagnosis') return reply;
  const openBreakers = reply.result.openBreakers.filter((key) => namespaceOf(key) === namespace);
  const { backlogAgeMs: _ofAnyNamespace, ...diagnosis } = reply.result;
  return { ok: true, result: { ...diagnosis, openBreakers } };
}
