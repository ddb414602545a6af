import type { Outcome } from './command.js';
import { failed } from './command.js';
import type { ClientRequests, Store } from './store.js';

/**
 * Returns the stored outcome if `requestId` has been seen before, or undefined for a new request. Only a limited number
 * of outcomes are stored, depending on the form of the id:
 * - `<client>#<number>`, with increasing numbers: the last `resultsPerClient` outcomes of each of the last `maxClients`
 *   clients. If outcomes up to number 40 have been evicted, a request numbered 40 or lower that has no stored outcome
 *   fails with `unknown`. A client with fewer than `resultsPerClient` requests in flight never sees this.
 * - Any other id: the last `unnumberedResults` outcomes in total.
 * A duplicate whose client or unnumbered outcome has been evicted is treated as new, unless its id has a position (see
 * `isLate`).
 */
export function repeatedOutcome(store: Store, requestId: string): Outcome | undefined {
  if (requestId === '') return undefined;
  const { client, number } = ownerOf(requestId);
  const known = store.requests.clients.get(client);
  if (known === undefined) return undefined;
  const first = known.results.get(requestId);
  if (first !== undefined) return first;
  if (number < 0 || number > known.forgotten) return undefined;
  return failed(
    'unknown',
    `requestId: results of "${client}" up to ${known.forgotten} are no longer stored; the request may have taken effect`,
  );
}

/** How many of the latest log entries the store is sure to remember the unnumbered requests of. */
export function unnumberedWindow({ requests, limits }: Store): number {
  // The unnumbered requests count as one client, so `maxClients` other clients can evict them all.
  const kept = requests.clients.get('')?.results.size ?? 0;
  return Math.max(kept, Math.min(limits.unnumberedResults, limits.maxClients - 1));
}

export function rememberOutcome(store: Store, requestId: string, outcome: Outcome): void {
  if (requestId === '') return;
  const { client, number } = ownerOf(requestId);
  const { clients } = store.requests;
  const known: ClientRequests = clients.get(client) ?? { results: new Map(), forgotten: -1 };
  clients.delete(client);
  clients.set(client, known);
  known.results.set(requestId, outcome);
  const kept = number < 0 ? store.limits.unnumberedResults : store.limits.resultsPerClient;
  while (known.results.size > kept) forgetFirst(known);
  for (const oldest of clients.keys()) {
    if (clients.size <= store.limits.maxClients) break;
    clients.delete(oldest);
  }
}

function forgetFirst(known: ClientRequests): void {
  for (const oldest of known.results.keys()) {
    known.results.delete(oldest);
    known.forgotten = Math.max(known.forgotten, ownerOf(oldest).number);
    return;
  }
}

const NUMBERED = /^(.+)#([0-9]{1,15})$/;

function ownerOf(requestId: string): { client: string; number: number } {
  const match = NUMBERED.exec(requestId);
  const client = match?.[1];
  return client === undefined ? { client: '', number: -1 } : { client, number: Number(match?.[2]) };
}
