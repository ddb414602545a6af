import { createRequire } from 'node:module';
import { onHost } from '../globals.js';
import type { OriginTracker, Process } from '../process.js';
import type * as OriginsModule from './origins.js';

/** Most runs need no owners for their accesses, so the tracker's modules load only on demand. */
export function originsFor(process: Process, takeSite: () => number): OriginTracker | undefined {
  const { host } = process.system;
  if (!host.narratesAccesses() || host.omitsOwners) return undefined;
  const { Origins } = onHost(() => createRequire(import.meta.url)('./origins.js')) as typeof OriginsModule;
  return new Origins(process, takeSite);
}
