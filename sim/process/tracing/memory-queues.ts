// Finds out which request a task of an in-memory queue, such as p-queue, belongs to.
//
// Code inherits the request that started it. That is wrong for the loop of a queue:
//
//   const enqueue = (task) => new Promise((resolve) => line.push({ task, resolve }) === 1 && drain());
//   async function drain() { for (; line.length > 0; line.shift()) line[0].resolve(await line[0].task()); }
//
// If request A starts `drain` and request B adds a task, then B's task inherits A.
//
// The rule: a task belongs to the request whose promise gets its result. Settling a caller's promise is called a
// *delivery*, and the statement that created the promise is its *site*. Here the loop delivers to A, runs more code, and
// delivers to B at the same site. So the code between the two deliveries was B's.
import type { Delivery, Origin, QueueRecord } from '../../races/access/records.js';
import { NO_SITE } from '../modules/source-places.js';
import type { Process } from '../process.js';
import type { Context } from './context.js';

/** A task's owner can be corrected within its step, until this many later contexts exist. */
const RECENT_MAX = 256;

export class MemoryQueues {
  /** The latest contexts of the step `recentStep`, oldest first. */
  private recent: Context[] = [];
  private recentStep: number | undefined;

  constructor(private readonly system: Process['system']) {}

  created(context: Context): void {
    this.remember(context);
    const { id, creator, awaited, site = NO_SITE } = context;
    if (creator === undefined) return;
    creator.firstChild ??= id;
    // After `resolve(task())`, the caller's promise subscribes to the task's promise, which is younger.
    if (creator.isPlain && awaited !== undefined && awaited.id > creator.id) this.giveTaskTo(creator.origin, awaited);
    // Code that creates such a promise itself waits in the line. It is a user of a pool, and not the loop of a queue.
    if (site !== NO_SITE && creator.origin.delivered?.[site] !== undefined)
      creator.origin = withDelivery(creator.origin, site, undefined);
  }

  /** Called when the code of `settler` settles a promise. Applies the rule if that is a delivery. */
  settled(promise: Context, settler: Context): void {
    const { id, site = NO_SITE } = promise;
    const { origin, served, firstChild } = settler;
    const { request: starter, after: lastReply = 0 } = origin;
    const receiver = promise.origin.request;
    // A promise that is younger than the settler's last reply has not waited for a task with statements.
    if (receiver === undefined || starter === undefined || id > lastReply) return;
    const hasSite = site !== NO_SITE;
    const previous = origin.delivered?.[site];
    settler.served = { site, request: receiver };
    settler.firstChild = undefined;

    // The owners stay unknown if one callback delivers to several requests, or if a priority queue served others first.
    const isBatch = served?.site === site && served.request !== receiver;
    const wasOvertaken = receiver === starter && previous === 'others-only';
    if (hasSite && (isBatch || wasOvertaken)) this.narrate({ type: 'process-batch', after: lastReply, since: id });

    if (receiver !== starter) {
      // Releasing a mutex also settles another request's promise. Unlike a loop, it has not delivered to its own before.
      if (typeof previous !== 'number') {
        if (hasSite && previous === undefined) settler.origin = withDelivery(origin, site, 'others-only');
        return;
      }
      this.narrate({ type: 'process-queued', delivered: previous, request: receiver });
    }
    settler.origin = withDelivery(origin, site, id);
    // In `next(); resolve();`, the next task starts before this delivery. It counts as if it had started afterwards.
    if (hasSite && firstChild !== undefined)
      this.correct(settler, firstChild, Infinity, (inherited) => withDelivery(inherited, site, firstChild));
  }

  private remember(context: Context): void {
    const step = this.system.host.step();
    if (step !== this.recentStep) {
      this.recentStep = step;
      this.recent = [];
    }
    this.recent.push(context);
    if (this.recent.length === 2 * RECENT_MAX) this.recent.splice(0, RECENT_MAX);
  }

  /** Assigns everything that a task's call has started to the caller's request. `result` is the promise that it returned. */
  private giveTaskTo({ request }: Origin, result: Context): void {
    const { creator: loop, origin, isPlain } = result;
    if (request === undefined || request === origin.request || !loop || !this.recent.includes(result)) return;
    // A task that returns `query().then(…)` starts with the head of that chain, and ends with its result.
    let head = result;
    while (head.awaited?.creator === loop) head = head.awaited;
    let lastId = result.id;
    if (isPlain) {
      // An async function creates its promise first. Only the loop's `await` shows where its call has ended.
      const loopAwait = this.recent.findLast(({ creator, awaited }) => creator === loop && awaited === result);
      if (loopAwait === undefined) return;
      lastId = loopAwait.id - 1;
    }
    this.correct(loop, head.id, lastId, (inherited) => ({ ...inherited, request, delivered: {} }));
  }

  /** Changes the origin of the contexts that a callback created within a range of ids, and of their descendants. */
  private correct(creator: Context, firstId: number, lastId: number, change: (inherited: Origin) => Origin): void {
    const corrected = new Set<Context | undefined>();
    const firstIndex = this.recent.findLastIndex(({ id }) => id < firstId) + 1;
    for (const context of this.recent.slice(firstIndex)) {
      // The creator matters, because a driver may also have sent another caller's statement in that range.
      const isInRange = context.creator === creator && context.id <= lastId;
      if (!isInRange && !corrected.has(context.creator)) continue;
      corrected.add(context);
      context.origin = change(context.origin);
      if (context.isReported) this.narrate({ type: 'process-origin', id: context.id, origin: context.origin });
    }
  }

  private narrate(record: QueueRecord): void {
    this.system.narrate(record);
  }
}

/** Replaces the last delivery at a site. Undefined forgets it. */
function withDelivery(origin: Origin, site: number, delivery: Delivery | undefined): Origin {
  const { [site]: _replaced, ...others } = origin.delivered ?? {};
  return { ...origin, delivered: delivery === undefined ? others : { ...others, [site]: delivery } };
}
