// Replaces runtime/node/requests/tunable.ts. It shrinks the product's batches and timeouts, so that a short seed
// exceeds them.
import { application } from '../environment.js';

export function tunableCount(count: number): number {
  return application.batchSize ?? count;
}

export function tunableMs(ms: number): number {
  return application.hasShortTimeouts ? ms / 8 : ms;
}
