import type { Latency } from './latency.js';

/** A network fault applied to the directed links from any node in `from` to any node in `to` (by index). Plain data. */
export interface LinkRule {
  /** The name of the planned fault, which seeds its random choices. */
  readonly name: string;
  readonly effect: LinkEffect;
  readonly from: readonly number[];
  readonly to: readonly number[];
  /** Only affects messages of this type. */
  readonly type?: string;
  /** Only affects the nth message of a type on each link, counted from 1 over the whole run. */
  readonly occurrence?: number;
  /** Stops after hitting this many messages on each link. */
  readonly mostPerLink?: number;
  /** The times at which the fault is due to end, in ascending order. Healing can spare some of its links. */
  readonly endsUs?: readonly number[];
}

export type LinkEffect =
  | { readonly kind: 'cut' }
  /** Cuts the links between a fraction of the node pairs, in both directions, for as long as the fault lasts. */
  | { readonly kind: 'cut-pairs'; readonly ppm: number }
  | { readonly kind: 'drop'; readonly ppm: number }
  | { readonly kind: 'duplicate'; readonly ppm: number }
  /** Delays a fraction of the messages by up to `extraUs`, so that later messages overtake them. */
  | { readonly kind: 'reorder'; readonly ppm: number; readonly extraUs: number }
  /** Delivers a fraction of the messages again, `minUs` to `maxUs` later. */
  | { readonly kind: 'replay'; readonly ppm: number; readonly minUs: number; readonly maxUs: number }
  | { readonly kind: 'slow'; readonly extraUs: number }
  /** Adds a sampled delay to the normal latency. */
  | { readonly kind: 'latency'; readonly latency: Latency }
  /** Limits each link's throughput. Messages wait in a queue and are dropped if it is full. */
  | { readonly kind: 'bandwidth'; readonly bytesPerS: number; readonly queueBytes: number }
  /** Holds messages back until the fault ends. The messages then travel with their normal latency. */
  | { readonly kind: 'clog' }
  /** Holds messages back until the fault ends. The messages then arrive in a burst. */
  | { readonly kind: 'hold'; readonly order: 'sent' | 'drawn' }
  /** Flips a bit in a fraction of the messages, which breaks the connection. */
  | { readonly kind: 'corrupt'; readonly ppm: number }
  /** The connection is being reopened, and messages wait for it. */
  | { readonly kind: 'reconnect' }
  /** The sender keeps using a dead connection for `timeoutUs`. */
  | { readonly kind: 'half-open'; readonly timeoutUs: number };
