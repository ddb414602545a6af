import { z } from 'zod';
import { DEFAULT_TTL_MS, HEALTHS } from '../../../scheduler/requests/index.js';
import { CHOICE_FIELDS, LISTING_FIELDS } from '../../control/control-protocol.js';
import type { SchedulerClient } from '../../client/scheduler-client.js';
import { checkOf } from '../../client/service-instances.js';
import { getRoute, postRoute, queryCount, type DescribedRoute } from './described-route.js';
import { fieldsReply } from './responses.js';

const instanceResponse = z.strictObject({
  service: z.string(),
  instance: z.string(),
  url: z.string(),
  ttlMs: z.int(),
  load: z.int(),
  check: z.strictObject({ path: z.string(), everyMs: z.int(), timeoutMs: z.int(), failures: z.int() }).optional(),
  health: z.enum(HEALTHS),
  reason: z.string().describe('Why the instance is unhealthy.'),
});

const instanceQuery = z.strictObject({ instance: z.string() });
const registerQuery = instanceQuery.extend({
  origin: z.string().describe('The address of the instance, such as http://billing-1.example.org:8080.'),
  ttlMs: queryCount.default(DEFAULT_TTL_MS),
  load: queryCount.default(0),
  check: z.string().optional().describe('A health check path. A GET must return 2xx.'),
  checkEveryMs: queryCount.optional(),
  checkTimeoutMs: queryCount.optional(),
  checkFailures: queryCount.optional(),
});

export function serviceRoutes(client: () => SchedulerClient): readonly DescribedRoute[] {
  return [
    getRoute('services', {
      name: 'listInstances',
      summary: 'List service instances, optionally waiting for a change',
      query: z.strictObject(LISTING_FIELDS),
      awaitsChange: ({ query }) => query.has('unlike'),
      response: z.strictObject({ instances: z.array(instanceResponse), digest: z.string() }),
      handle: (_, query) => fieldsReply(client(), { type: 'instances', ...query }),
    }),
    getRoute('services/{name}/choice', {
      name: 'chooseInstance',
      summary: 'Choose a healthy instance of a service (null if there is none)',
      query: z.strictObject(CHOICE_FIELDS),
      response: z.strictObject({ chosen: instanceResponse.nullable() }),
      handle: ({ named: { name = '' } }, query) =>
        fieldsReply(client(), { type: 'choose-instance', service: name, ...query }),
    }),
    postRoute('services/{name}/register', {
      name: 'registerInstance',
      summary: 'Register an instance, or renew its registration',
      query: registerQuery,
      response: z.strictObject({ isNew: z.boolean() }),
      handle({ named: { name = '' } }, { instance, origin: url, ttlMs, load, ...query }) {
        const { check: path, checkEveryMs: everyMs, checkTimeoutMs: timeoutMs, checkFailures: failures } = query;
        const registration = {
          service: name,
          instance,
          url,
          ttlMs,
          load,
          ...checkOf({ path, everyMs, timeoutMs, failures }),
        };
        return fieldsReply(client(), { type: 'register-instance', registration });
      },
    }),
    postRoute('services/{name}/deregister', {
      name: 'deregisterInstance',
      summary: 'Deregister an instance',
      query: instanceQuery,
      response: z.strictObject({}),
      handle: ({ named: { name = '' } }, query) =>
        fieldsReply(client(), { type: 'deregister-instance', service: name, ...query }),
    }),
  ];
}
