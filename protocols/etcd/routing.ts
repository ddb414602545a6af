import { COORDINATOR_ACTOR } from '../coordinator/index.js';
import type { StoreAnswer } from '../lease/index.js';

export const ETCD_CHANGES_ACTOR = 'etcd-changes';

/**
 * The `etcd-changes` actor starts its request ids with this prefix. `addresseeOf` uses the prefix to route each
 * response back to the right actor.
 */
export const ATTEMPT = 'attempt ';

/**
 * Returns the path of the actor that should receive a store response. The etcd client uses it, because the client does
 * not know which actor sent the request.
 */
export function addresseeOf(answer: StoreAnswer): string {
  const id = 'requestId' in answer ? answer.requestId : 'readId' in answer ? answer.readId : '';
  return id.startsWith(ATTEMPT) ? ETCD_CHANGES_ACTOR : COORDINATOR_ACTOR;
}
