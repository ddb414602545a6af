import { z } from 'zod';
import { isNamespace, NAMESPACE_FORM, type Quota } from '../../../scheduler/model/index.js';
import { namespaceName } from '../../control/control-protocol.js';
import type { SchedulerClient } from '../../client/scheduler-client.js';
import { plainText } from '../route.js';
import { schedulerReply } from './responses.js';
import { getRoute, postRoute, queryCount, type DescribedRoute } from './described-route.js';

const count = (meaning: string) => queryCount.describe(meaning).exactOptional();
const quota = z.strictObject({
  atOnce: count('The maximum number of concurrent attempts.'),
  starts: count('The maximum number of attempts that start within perMs.'),
  perMs: count('milliseconds'),
  open: count('The maximum number of pending and running runs. Further submissions are rejected.'),
  weight: count('The share of the starts while several namespaces wait for slots. 1 to 1,000, default 1.'),
});
const quotasQuery = z.strictObject({ namespace: namespaceName.exactOptional(), after: namespaceName.exactOptional() });
const quotasResponse = z.strictObject({
  type: z.literal('quotas'),
  quotas: z.array(z.strictObject({ namespace: z.string(), quota, openNow: z.int() })),
  next: z.string().optional(),
});
const quotaSetResponse = z.strictObject({ type: z.literal('quota-set'), namespace: z.string(), quota });

const texts = z.array(z.string()).optional();
const offer = z.strictObject({ labels: texts, queues: texts, types: texts, namespace: z.string().optional() });
const workersResponse = z.strictObject({
  type: z.literal('workers'),
  workers: z.array(z.strictObject({ node: z.string(), slots: z.int(), offer, member: z.string().optional() })),
});

export function routingRoutes(client: () => SchedulerClient): readonly DescribedRoute[] {
  return [
    getRoute('workers', {
      name: 'listWorkers',
      summary: 'List workers with their labels, queues and task types',
      response: workersResponse,
      handle: () => schedulerReply(client(), { type: 'workers' }),
    }),
    getRoute('quotas', {
      name: 'listQuotas',
      summary: 'List namespace quotas',
      query: quotasQuery,
      response: quotasResponse,
      handle: (_, query) => schedulerReply(client(), { type: 'quotas', ...query }),
    }),
    postRoute('quotas/{namespace}', {
      name: 'setQuota',
      summary: 'Replace the quota of a namespace (omitted fields are unlimited)',
      role: 'admin',
      query: quota,
      response: quotaSetResponse,
      handle({ named: { namespace = '' } }, given: Quota) {
        if (!isNamespace(namespace)) return plainText(400, `namespace: use ${NAMESPACE_FORM}`);
        return schedulerReply(client(), { type: 'set-quota', namespace, quota: given });
      },
    }),
  ];
}
