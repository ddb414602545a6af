import type { Origin } from '../../races/access/records.js';

/** A promise, a timer or another asynchronous resource, a write, or the handling of one read. */
export interface Context {
  readonly id: number;
  origin: Origin;
  /** A long chain of creators is cut, so that a loop does not keep all its promises' contexts. `depth` is 0 at a cut. */
  readonly creator?: Context | undefined;
  readonly depth?: number;
  /** The application's statement that created this promise, or `NO_SITE` if it was not that statement's first promise. */
  readonly site?: number;
  /** Set for a promise that is not the result of `then`. It is current only while it subscribes to its own value. */
  readonly isPlain?: boolean;
  /** The promise whose callback this is, until that callback runs. */
  awaited?: Context | undefined;
  settler?: Context;
  /** The id of the `SettledRecord`, if a driver settled this promise. */
  reply?: number;
  /** Set while a driver handles a read, including the ticks that it schedules. */
  readonly read?: { readonly id: number; readonly connection: string; readonly step: number } | undefined;
  readonly isExact?: boolean;
  /** Whether a record with this id has the origin, and so must be corrected if the origin changes. */
  readonly isReported?: boolean;
  /** The last caller whose promise this callback has settled. */
  served?: { readonly site: number; readonly request: number };
  /** The id of the first context that this callback has created since it last served a caller. */
  firstChild?: number | undefined;
}

/** The work behind a promise starts after its creation and before it is awaited. Any other settler merely wakes the waiter. */
export function isStartedBetween(settler: Context, firstId: number, lastId: number): boolean {
  let context: Context | undefined = settler;
  for (; context !== undefined && context.id > lastId; context = context.creator) if (context.depth === 0) return true;
  return context !== undefined && context.id >= firstId;
}
