import { readStore, type Completed } from '../../../protocols/recipes/client/client.js';
import { mayBeDurable } from '../../model/durable/durable-run.js';
import { durableType } from '../../model/routing/offer.js';
import { announcementType, decode, type RunRecord } from '../../model/run/records.js';
import { respond } from '../../requests/responses.js';
import { KEYS } from '../../store/keys.js';
import { entriesIn } from '../../store/pages.js';
import type { OffersContinuation } from '../continuations.js';
import type { ApiContext, ApiState } from '../state.js';
import { isDeclaredPlain } from '../workers.js';

/*
 * Only a durable function can read a signal, and a plain handler would succeed without it. So a run that was submitted
 * by name is marked as durable before it gets a signal, and the signal is refused if no durable function would get it.
 */

type Request = OffersContinuation['request'];

const NOT_DURABLE =
  'only a durable function can read a signal, and this run does not have one; deploy the function first, or send no signal';

/** Returns true if the run may get the signal. Otherwise this refuses it, or passes the request to `offersRead` later. */
export function mayHaveReader(context: ApiContext, state: ApiState, request: Request, run: RunRecord): boolean {
  const { executionId, task, stepsBefore } = run;
  if (task.durable === true) return true;
  // A workflow's steps have no declarations, and the mark would pause a plain step for good.
  if (task.executor.kind !== 'function' || !mayBeDurable(run) || stepsBefore !== undefined) {
    refuse(context, request, executionId);
    return false;
  }
  if (!isDeclaredPlain(state, task) || (request.kind === 'signal' && request.isOffered === true)) return true;
  // The declaration may be from a worker that a deploy is replacing.
  const [{ replyTo }, workType] = [request, durableType(task.executor.name)];
  const continuation: OffersContinuation = { kind: 'offers', replyTo, executionId, workType, request };
  readStore(context, state.store, [{ kind: 'range', prefix: KEYS.workers, limit: 0 }], continuation);
  return false;
}

/** Returns the request if a worker offers the durable function, and otherwise refuses it. */
export function offersRead(context: ApiContext, settled: Completed<OffersContinuation>): Request | undefined {
  const { request, executionId, workType } = settled.continuation;
  const offers = entriesIn(settled.results).entries.map((entry) => decode(announcementType, entry)?.value.offer);
  if (offers.some((offer) => offer?.types?.includes(workType) === true)) return request;
  refuse(context, request, executionId);
  return undefined;
}

function refuse(context: ApiContext, request: Request, executionId: string): void {
  respond(context, request, { type: 'not-signalled', executionId, code: 'not-durable', reason: NOT_DURABLE });
}
