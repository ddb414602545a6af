import { rowOf } from '../client/request-table.js';
import { CONTROL_VERBS, parseRequest } from '../control/control-protocol.js';
import { REMOTE_PATH } from '../control/endpoints.js';
import type { ControlVerbs } from '../control/control-verbs.js';
import { jsonReply, plainText, unready, type RouteRequest, type Reply, type Route } from './route.js';
import { namesIn } from './access/audit.js';
import { confineReply } from './access/namespace-scope.js';
import { authorizeRequest, visibleReply } from './access/verb-access.js';

/**
 * Serves the control commands to remote CLIs. Each command has its own path, so the role is checked before the body is
 * read.
 */
export function controlRoutes(verbs: () => ControlVerbs): readonly Route[] {
  return CONTROL_VERBS.flatMap((verb): Route[] => {
    const { role } = rowOf(verb);
    if (role === null) return [];
    const awaitsChange: Route['awaitsChange'] = ({ body }) => verb === 'instances' && 'unlike' in parseRequest(body);
    const path = `${REMOTE_PATH}${verb}`;
    return [{ path, purpose: 'change', role, awaitsChange, respond: (asked) => respond(verbs(), verb, asked) }];
  });
}

async function respond(verbs: ControlVerbs, verb: string, { body, caller }: RouteRequest): Promise<Reply> {
  const request = parseRequest(body);
  if ('fault' in request) return plainText(400, request.fault);
  const { id: _id, ...asked } = request;
  if (asked.verb !== verb) return plainText(400, `verb: this path accepts only ${verb}`);
  const query = authorizeRequest(asked, caller);
  if (typeof query === 'string') return plainText(403, query);
  const reply = visibleReply(confineReply(await verbs.ask(query), caller), caller);
  const about = { ...namesIn(query, reply), ...(reply.ok ? { result: reply.result.type } : {}) };
  const response = { ...jsonReply(reply), status: reply.ok ? 200 : 503, about };
  return !reply.ok && !reply.mayHaveHappened && verbs.status().outage !== undefined ? unready(response) : response;
}
