import { z } from 'zod';
import { isIn } from '../../../scheduler/model/index.js';
import { readOpenBreakers } from '../../client/node-queries.js';
import { namespaceName } from '../../control/control-protocol.js';
import type { ControlVerbs } from '../../control/control-verbs.js';
import { includesRole, ROLES } from '../../client/roles.js';
import { getRoute, type DescribedRoute } from '../api/described-route.js';
import { cached } from '../api/response-cache.js';
import { jsonReply, plainText } from '../route.js';

const callerResponse = z.strictObject({
  name: z.string().describe('The name of the token, or "(this machine)" if the node has no tokens.'),
  role: z.enum(ROLES),
  namespace: z.string().nullable().describe('The namespace that the token is restricted to, or null.'),
  mayChange: z.boolean().describe('Whether the role includes operator.'),
  cluster: z.string(),
});
export type CallerResponse = z.infer<typeof callerResponse>;

export function callerRoute(cluster: string): DescribedRoute {
  return getRoute('caller', {
    name: 'showCaller',
    summary: "Show the name, role and namespace of the request's token",
    role: 'monitor',
    response: callerResponse,
    handle: ({ caller: { name, role, namespace = null } }) =>
      jsonReply({ name, role, namespace, mayChange: includesRole(role, 'operator'), cluster }),
  });
}

export function breakersRoute(verbs: () => ControlVerbs): DescribedRoute {
  return cached(
    getRoute('breakers', {
      name: 'listOpenBreakers',
      summary: 'List the limits whose circuit breakers are open',
      query: z.strictObject({ namespace: namespaceName.optional() }),
      response: z.strictObject({ open: z.array(z.string()).describe('The keys of the limits.') }),
      async handle(_, { namespace }) {
        const open = await readOpenBreakers(verbs().node);
        if (open === undefined) return plainText(503, 'the cluster did not respond; see /api/v1/status for the cause');
        return jsonReply({ open: open.filter((key) => isIn(namespace, key)) });
      },
    }),
  );
}
