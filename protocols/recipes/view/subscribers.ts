import { isWithin } from '../../../runtime/actor/address.js';
import { watchClient } from '../../coordinator/index.js';
import type { Change } from '../client/mirror.js';
import type { ViewAnswer, ViewChange } from './messages.js';
import { tooLarge } from './reads.js';
import { shownBy, type ViewContext, type ViewState } from './state.js';

const SUBSCRIBERS_MAX = 1000;

/** Subscribers must be on the same node, because only local messages are delivered exactly once and in order. */
export function subscribe(context: ViewContext, state: ViewState): void {
  const { sender, node } = context;
  if (state.subscribers.has(sender)) return;
  const error = !isWithin(node, sender)
    ? `${sender} is not on ${node}; subscribe to a view of your own node`
    : state.subscribers.size >= SUBSCRIBERS_MAX &&
      `the view already has ${SUBSCRIBERS_MAX} subscribers, which is the maximum`;
  if (error !== false) return context.reply<ViewAnswer>({ type: 'view-refused', error: 'invalid', detail: error });
  state.subscribers.set(sender, false);
  watchClient(context, sender);
  if (state.isTooLarge) context.send(sender, tooLarge(state));
  else publishSnapshot(context, state);
}

export function unsubscribe(context: ViewContext, state: ViewState): void {
  state.subscribers.delete(context.sender);
  context.unwatch(context.sender);
}

/**
 * Sends the changes to subscribers that have already received a snapshot, and sends a full snapshot to the remaining
 * subscribers.
 */
export function publishChanges(context: ViewContext, state: ViewState, changed: readonly Change[]): void {
  if (changed.length > 0) {
    const changes = changed.map(toViewChange);
    const { revision } = shownBy(state);
    for (const [subscriber, hasSnapshot] of state.subscribers) {
      if (hasSnapshot)
        context.send<ViewAnswer>(subscriber, { type: 'view-changed', revision, isWhole: false, changes });
    }
  }
  publishSnapshot(context, state);
}

export function publishTooLarge(context: ViewContext, state: ViewState): void {
  for (const subscriber of state.subscribers.keys()) context.send(subscriber, tooLarge(state));
}

function publishSnapshot(context: ViewContext, state: ViewState): void {
  const { revision, isFilled, entries } = shownBy(state);
  if (!isFilled) return;
  for (const [subscriber, hasSnapshot] of state.subscribers) {
    if (hasSnapshot) continue;
    const changes = [...entries.values()].map((after) => ({ key: after.key, before: null, after }));
    context.send<ViewAnswer>(subscriber, { type: 'view-changed', revision, isWhole: true, changes });
    state.subscribers.set(subscriber, true);
  }
}

function toViewChange({ key, before, after }: Change): ViewChange {
  return { key, before: before ?? null, after: after ?? null };
}
