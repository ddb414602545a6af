// Runs inside a simulated process. Passes the requests of a test's `workload` to its client.
import { once } from 'node:events';
import type { ClientWorkload } from '../messages.js';

const { count, received } = Reflect.get(globalThis, Symbol.for('orrery.workload')) as ClientWorkload;
let readCount = 0;

/** Yields each request when its time has come, and ends after the last one. */
export async function* requests(): AsyncGenerator<unknown, void> {
  while (readCount < count) {
    if (readCount < received.length) yield received[readCount++];
    else await once(process, 'message');
  }
}

/** Call this when the client has returned. */
export function requireWorkloadRead(): void {
  if (count > 0 && readCount === 0)
    throw new Error(
      'the client returned without reading its workload; write client(requests), and loop over them with for await',
    );
}
