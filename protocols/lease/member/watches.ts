import type { AnyAddress } from '../../../runtime/actor/address.js';
import type { CoordinatorAnswer } from '../../coordinator/index.js';
import type { Change } from '../../store/index.js';
import type { LeaseAnswer } from '../client-messages.js';
import type { StoreAnswer, StoreRequest } from '../messages.js';
import type { MemberObservation } from '../../../runtime/observations/lease.js';
import { observedEvents } from '../observations.js';
import { changesWatching, watchingServer } from './servers.js';
import type { Member, MemberContext, MemberWatch, WatchFilter } from './state.js';

type Batch = Extract<StoreAnswer, { type: 'store-watch-batch' }>;
const ROUND_GAP_MS = 20;

/**
 * Starts a watch. The member tracks which revision the watch expects next, and reports this position to the store
 * periodically. It rejects any batch of events that would leave a gap. Every event is therefore delivered once and in
 * order, even if messages are lost or the store restarts.
 */
export function startWatch(
  context: MemberContext,
  member: Member,
  options: WatchFilter,
  fromRevision: number,
  owner: MemberWatch['owner'],
  notifiesProgress = false,
): string {
  member.counter += 1;
  const id = `w${member.counter}`;
  const watch: MemberWatch = {
    id,
    filter: options,
    notifiesProgress,
    isProgressWanted: false,
    reportedRevision: 0,
    owner,
    nextRevision: fromRevision,
    nextEvent: 0,
    partial: undefined,
    asked: '',
  };
  member.watches.set(id, watch);
  if (fromRevision !== 0) observeStart(context, member, watch);
  scheduleRound(context, member);
  return id;
}

export function stopWatch(context: MemberContext, member: Member, id: string): void {
  const watch = member.watches.get(id);
  if (watch === undefined) return;
  endWatch(context, member, watch, '');
  scheduleRound(context, member);
}

export function findClientWatch(member: Member, client: AnyAddress, watchId: string): MemberWatch | undefined {
  for (const watch of member.watches.values()) {
    const { owner } = watch;
    if (owner.for === 'client' && owner.client === client && owner.watchId === watchId) return watch;
  }
  return undefined;
}

/** A watch's name in observations, unique across all members and restarts. */
function watchName(member: Member, id: string): string {
  return `${member.name}/${id}`;
}

function observe(context: MemberContext, observation: MemberObservation): void {
  context.observe(observation);
}

function observeStart(context: MemberContext, member: Member, watch: MemberWatch): void {
  const { from, end, without, prefix } = watch.filter;
  observe(context, {
    type: 'watch-started',
    watch: watchName(member, watch.id),
    prefix,
    ...(from === undefined ? {} : { from }),
    ...(end === undefined ? {} : { end }),
    ...(without === undefined ? {} : { without }),
    fromRevision: watch.nextRevision,
  });
}

/**
 * Schedules a `store-watch` message that reports all watch positions. Calls within a few milliseconds share one
 * message.
 */
export function scheduleRound(context: MemberContext, member: Member): void {
  const delayMs = Math.max(0, member.roundSentMs + ROUND_GAP_MS - context.nowMs());
  context.setTimer('round', delayMs, { type: 'round-due' });
}

export function sendRound(context: MemberContext, member: Member): void {
  const before = watchingServer(member);
  member.round += 1;
  if (changesWatching(context, member)) {
    // Close the watches on the previous server.
    const none: StoreRequest = { type: 'store-watch', session: member.name, round: member.round, watches: [] };
    context.send(before, none);
    member.round += 1;
  }
  member.roundSentMs = context.nowMs();
  const watches = [...member.watches.values()].map((watch) => ({
    watchId: watch.id,
    ...watch.filter,
    nextRevision: watch.nextRevision,
    ...(watch.nextEvent > 0 ? { nextEvent: watch.nextEvent } : {}),
    ...(watch.isProgressWanted ? { report: true } : {}),
  }));
  const message: StoreRequest = { type: 'store-watch', session: member.name, round: member.round, watches };
  context.send(watchingServer(member), message);
  context.setTimer('round', member.options.roundEveryMs, { type: 'round-due' });
}

/**
 * Requests a watch's next batch of events, at most once per watch position. One request is enough, because the store
 * sends several batches together and the next periodic `store-watch` message recovers from any loss.
 */
function requestNextBatch(context: MemberContext, member: Member, watch: MemberWatch): void {
  const { id, nextRevision, nextEvent } = watch;
  const place = `${nextRevision}.${nextEvent}`;
  if (watch.asked === place) return;
  watch.asked = place;
  const message: StoreRequest = {
    type: 'store-watch-next',
    session: member.name,
    watchId: id,
    nextRevision,
    ...(nextEvent > 0 ? { nextEvent } : {}),
  };
  context.send(watchingServer(member), message);
}

/** Applies the new part of a batch and advances the watch. Returns the complete revisions to deliver, in order. */
export function acceptBatch(
  context: MemberContext,
  member: Member,
  watch: MemberWatch,
  batch: Batch,
): readonly Change[] {
  if (watch.nextRevision === 0) {
    watch.nextRevision = batch.fromRevision;
    observeStart(context, member, watch);
    announceStart(context, watch);
  }
  if (!isContiguous(watch, batch)) {
    // An earlier batch was lost or delayed.
    requestNextBatch(context, member, watch);
    return [];
  }
  if (!isBefore(watch, batch.nextRevision, batch.nextEvent ?? 0)) return [];
  const cutRevision = watch.partial?.revision;
  const fresh = assemble(watch, batch);
  for (const { revision, events } of fresh) {
    const cut = revision === cutRevision ? { fragments: true as const } : {};
    const observed = observedEvents(events);
    observe(context, {
      type: 'watch-delivered',
      watch: watchName(member, watch.id),
      revision,
      ...cut,
      events: observed,
    });
  }
  if (watch.nextRevision <= batch.revision) requestNextBatch(context, member, watch);
  // Emit `watch-caught-up` only if it adds information. The `watch-delivered` observation for revision `last` already
  // implies that the watch is complete up to that revision.
  const last = fresh.at(-1)?.revision ?? 0;
  if (watch.nextRevision > last + 1) {
    const { nextRevision } = watch;
    observe(context, { type: 'watch-caught-up', watch: watchName(member, watch.id), nextRevision });
  }
  return fresh;
}

/** Whether the batch continues from the watch's position without a gap. */
function isContiguous(watch: MemberWatch, { fromRevision, fromEvent = 0 }: Batch): boolean {
  if (fromRevision === watch.nextRevision && fromEvent === watch.nextEvent) return true;
  // The batch does not start exactly at the watch's position. It is usable only if it includes the expected revision
  // from its first event. In that case, discard the events already buffered for that revision.
  if (fromEvent > 0 || fromRevision > watch.nextRevision) return false;
  watch.nextEvent = 0;
  watch.partial = undefined;
  return true;
}

function isBefore(watch: MemberWatch, revision: number, event: number): boolean {
  return watch.nextRevision < revision || (watch.nextRevision === revision && watch.nextEvent < event);
}

/** Reassembles fragments and advances the watch. Returns the complete revisions and buffers an incomplete one. */
function assemble(watch: MemberWatch, batch: Batch): readonly Change[] {
  const whole: Change[] = [];
  let last = watch.partial;
  for (const change of batch.changes) {
    if (change.revision < watch.nextRevision) continue;
    if (last?.revision === change.revision) {
      last = { revision: last.revision, events: [...last.events, ...change.events] };
    } else {
      if (last !== undefined) whole.push(last);
      last = change;
    }
  }
  watch.nextRevision = batch.nextRevision;
  watch.nextEvent = batch.nextEvent ?? 0;
  const isWhole = last !== undefined && last.revision < batch.nextRevision;
  watch.partial = isWhole ? undefined : last;
  if (last !== undefined && isWhole) whole.push(last);
  return whole;
}

/** Sends a progress notification if the client wants one. Call it after delivering the batch's events. */
export function notifyProgress(context: MemberContext, watch: MemberWatch, lastGiven: number, batch: Batch): void {
  const { owner, nextRevision } = watch;
  if (owner.for !== 'client') return;
  const isChanged = watch.notifiesProgress && nextRevision > lastGiven + 1 && nextRevision > watch.reportedRevision;
  const isWanted = watch.isProgressWanted && nextRevision > batch.revision;
  if (!isChanged && !isWanted) return;
  if (isWanted) watch.isProgressWanted = false;
  watch.reportedRevision = nextRevision;
  context.send<LeaseAnswer>(owner.client, {
    type: 'watch-progress',
    watchId: owner.watchId,
    revision: nextRevision - 1,
  });
}

export function announceStart(context: MemberContext, watch: MemberWatch): void {
  if (watch.owner.for !== 'client') return;
  const { watchId, reply } = watch.owner;
  context.answer<CoordinatorAnswer>(reply, { type: 'watch-started', watchId, revision: watch.nextRevision });
}

export function endWatch(context: MemberContext, member: Member, watch: MemberWatch, error: string): void {
  member.watches.delete(watch.id);
  observe(context, { type: 'watch-ended', watch: watchName(member, watch.id), error });
}
