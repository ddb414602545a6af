import type { ControlVerbs } from '../../control/control-verbs.js';
import { explainRun } from '../../control/held-back.js';
import { FOLLOWS_RUNS } from '../../client/roles.js';
import { jsonReply, plainText, type Reply } from '../route.js';
import { failureReply } from './responses.js';
import { heldBackResponse } from './response-schemas.js';
import { getRoute, type DescribedRoute } from './described-route.js';
import { cached } from './response-cache.js';

/** This route explains why a run has not started. It may read every run in progress, so clients should not poll it. */
export function heldBackRoute(verbs: () => ControlVerbs): DescribedRoute {
  return cached(
    getRoute('tasks/{id}/held-back', {
      name: 'showHeldBack',
      summary: 'Explain why a due run has not started',
      role: FOLLOWS_RUNS,
      response: heldBackResponse,
      handle: ({ named: { id = '' } }) => heldBackReply(verbs(), id),
    }),
  );
}

async function heldBackReply(verbs: ControlVerbs, runId: string): Promise<Reply> {
  const reply = await explainRun((request) => verbs.ask(request), runId);
  if (!reply.ok) return failureReply(reply);
  const { reason } = reply;
  return reason === undefined ? plainText(404, `there is no run ${runId}`) : jsonReply({ reason });
}
