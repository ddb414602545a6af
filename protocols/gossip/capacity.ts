import type { GossipOptions } from './options.js';

/** A replica reports that it is full from this many registers. The rest is reserved for accepted runs to finish. */
export function registersWhenFull({ registersMax }: GossipOptions): number {
  return Math.ceil((3 / 4) * registersMax);
}
