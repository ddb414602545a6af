import type { Origin, QueueRecord } from '../../races/access/records.js';
import { NO_SITE } from '../modules/source-places.js';
import type { Process } from '../process.js';
import type { Context } from './context.js';

/** A task's owner can be corrected within its step, until this many later contexts exist. */
const RECENT_MAX = 256;
/** In `Origin.delivered`, marks code that has settled only other requests' promises from a site. */
const OTHERS_ONLY = -1;

/**
 * The loop of a queue in memory inherits the request that started it, whichever request's task it runs. This finds the
 * task's real owner from the promise that gets its result.
 */
export class MemoryQueues {
  private readonly recent: Context[] = [];
  private step = -1;

  constructor(private readonly system: Process['system']) {}

  created(context: Context): void {
    const { id, creator, awaited, site = NO_SITE } = context;
    const step = this.system.host.step();
    if (step !== this.step) [this.step, this.recent.length] = [step, 0];
    if (this.recent.push(context) === 2 * RECENT_MAX) this.recent.splice(0, RECENT_MAX);
    if (creator === undefined) return;
    creator.firstChild ??= id;
    if (creator.isPlain && awaited !== undefined && awaited.id > creator.id) this.adopt(awaited, creator.origin);
    // Code that waits in a line itself is a user of a pool, and not the loop of a queue.
    if (site !== NO_SITE && creator.origin.delivered?.[site]) creator.origin = withDelivery(creator.origin, site, 0);
  }

  /**
   * A loop settles its own request's promise, runs the next task, and settles another request's promise from the same site.
   * Code that releases a mutex or a connection only does the latter.
   */
  settled({ id, site = NO_SITE, origin: { request } }: Context, settler: Context): void {
    const { origin, served, firstChild } = settler;
    const { request: own, after = 0 } = origin;
    if (request === undefined || own === undefined || id > after) return;
    const delivered = origin.delivered?.[site] ?? 0;
    const isBatch = served?.site === site && served.request !== request;
    // A priority queue may run other tasks before the task of the request that started its loop.
    const wasOvertaken = request === own && delivered === OTHERS_ONLY;
    if (site !== NO_SITE && (isBatch || wasOvertaken)) this.narrate({ type: 'process-batch', after, since: id });
    [settler.served, settler.firstChild] = [{ site, request }, undefined];
    if (request !== own) {
      if (delivered === 0 && site !== NO_SITE) settler.origin = withDelivery(origin, site, OTHERS_ONLY);
      if (delivered <= 0) return;
      this.narrate({ type: 'process-queued', delivered, request });
    }
    settler.origin = withDelivery(origin, site, id);
    // The queue may have started its next task already.
    if (site !== NO_SITE && firstChild !== undefined)
      this.correct(settler, firstChild, Infinity, (earlier) => withDelivery(earlier, site, firstChild));
  }

  /** After `resolve(task())`, the caller's promise subscribes to the task's result. */
  private adopt(result: Context, { request }: Origin): void {
    const { creator, origin, isPlain } = result;
    if (request === undefined || request === origin.request || !creator || !this.recent.includes(result)) return;
    let first = result;
    while (first.awaited?.creator === creator) first = first.awaited;
    // An async function creates its promise first. Only the queue's `await` shows where its call has ended.
    const next = this.recent.findLast((one) => one.creator === creator && one.awaited === result);
    if (isPlain && next === undefined) return;
    const lastId = isPlain ? next!.id - 1 : result.id;
    this.correct(creator, first.id, lastId, (earlier) => ({ ...earlier, request, delivered: {} }));
  }

  private narrate(record: QueueRecord): void {
    this.system.narrate(record);
  }

  /** Changes the origin of the contexts that a callback created within a range of ids, and of their descendants. */
  private correct(creator: Context, firstId: number, lastId: number, change: (origin: Origin) => Origin): void {
    const corrected = new Set<Context | undefined>();
    for (const context of this.recent.slice(this.recent.findLastIndex(({ id }) => id < firstId) + 1)) {
      // A driver may also have sent another caller's statement in that range.
      const isInRange = context.creator === creator && context.id <= lastId;
      if (!isInRange && !corrected.has(context.creator)) continue;
      corrected.add(context);
      context.origin = change(context.origin);
      if (context.isReported) this.narrate({ type: 'process-origin', id: context.id, origin: context.origin });
    }
  }
}

function withDelivery(origin: Origin, site: number, id: number): Origin {
  return { ...origin, delivered: { ...origin.delivered, [site]: id } };
}
