import { readStore, type Completed } from '../../protocols/recipes/client/client.js';
import { KEYS, lastPartOf } from '../store/keys.js';
import { announcementType, decode } from '../model/run/records.js';
import type { ApiContext, ApiState } from './state.js';
import { respond } from '../requests/responses.js';
import { entriesIn } from '../store/pages.js';
import type { WorkersContinuation } from './continuations.js';

export function listWorkers(context: ApiContext, { store }: ApiState): void {
  const continuation: WorkersContinuation = { kind: 'workers', replyTo: context.replyTo() };
  readStore(context, store, [{ kind: 'range', prefix: KEYS.workers, limit: 0 }], continuation);
}

export function workersSettled(context: ApiContext, _state: ApiState, settled: Completed<WorkersContinuation>): void {
  const workers = entriesIn(settled.results).entries.flatMap((entry) => {
    const { slots = 0, offer = {}, host } = decode(announcementType, entry)?.value ?? {};
    return slots === 0 ? [] : [{ node: lastPartOf(entry.key), slots, offer, ...(host && { member: host.node }) }];
  });
  respond(context, settled.continuation, { type: 'workers', workers });
}
