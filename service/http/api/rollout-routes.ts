import { z } from 'zod';
import { isIn, qualified } from '../../../scheduler/model/index.js';
import type { RolloutStatus, SchedulerAnswer } from '../../../scheduler/requests/index.js';
import { namespaceName, taskId } from '../../control/control-protocol.js';
import type { SchedulerClient } from '../../client/scheduler-client.js';
import { jsonReply } from '../route.js';
import { getRoute, postRoute, type DescribedRoute } from './described-route.js';
import { fieldsReply, schedulerReply } from './responses.js';

const rolloutSchema = z.strictObject({
  name: z.string(),
  stable: z.string(),
  versions: z.array(
    z.strictObject({
      name: z.string(),
      attempts: z.int(),
      failures: z.int(),
      totalMs: z.int().describe('The total duration of the attempts.'),
      recent: z.string().describe('Recent attempts, newest last: . succeeded, s slow, f failed.'),
      rolledBack: z.strictObject({ atMs: z.int(), reason: z.string() }).nullable(),
    }),
  ),
  sinceStable: z
    .int()
    .exactOptional()
    .describe('The number of attempts of other versions since the last attempt of the stable one.'),
}) satisfies z.ZodType<RolloutStatus>;
const changed = z.strictObject({ isDuplicate: z.boolean().describe('True if the version was already in this state.') });

export function rolloutRoutes(client: () => SchedulerClient): readonly DescribedRoute[] {
  return [
    getRoute('rollouts', {
      name: 'listRollouts',
      summary: 'List rollouts, with statistics for each version',
      query: z.strictObject({ name: taskId.optional(), after: taskId.optional(), namespace: namespaceName.optional() }),
      response: z.strictObject({
        rollouts: z.array(rolloutSchema),
        next: z.string().optional().describe('The "after" cursor of the next page.'),
      }),
      handle(_, { name, namespace, after = qualified(namespace ?? '', '') }) {
        const request = { type: 'rollouts', after, ...(name !== undefined && { name }) } as const;
        return schedulerReply(client(), request, (response) => {
          const { rollouts, next = '' } = response as Extract<SchedulerAnswer, { type: 'rollouts' }>;
          // The names of a namespace are adjacent, so its list ends at the first name of another namespace.
          const own = rollouts.filter((rollout) => isIn(namespace, rollout.name));
          return jsonReply({ rollouts: own, ...(next !== '' && isIn(namespace, next) && { next }) });
        });
      },
    }),
    postRoute('rollouts/{name}/roll-back', {
      name: 'rollBackVersion',
      summary: 'Roll a version back, sending its share of runs to the stable version',
      query: z.strictObject({
        version: taskId,
        force: z.stringbool().default(false).describe('Roll back even a version that the cluster does not know yet.'),
      }),
      response: changed,
      handle: ({ named: { name = '' } }, query) =>
        fieldsReply(client(), { type: 'change-version', name, change: 'roll-back', ...query }),
    }),
    postRoute('rollouts/{name}/resume', {
      name: 'resumeVersion',
      summary: 'Resume a rolled-back version, restoring its share of runs',
      query: z.strictObject({ version: taskId }),
      response: changed,
      handle: ({ named: { name = '' } }, query) =>
        fieldsReply(client(), { type: 'change-version', name, change: 'resume', ...query }),
    }),
  ];
}
