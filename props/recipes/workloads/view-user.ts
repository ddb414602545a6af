import { actor, type Actor } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import {
  COORDINATOR_ACTOR,
  coordinatorAnswers,
  viewAnswers,
  type CoordinatorRequest,
  type KeyValue,
  type ViewAnswer,
  type ViewRequest,
} from '../../../protocols/recipes/index.js';

export const VIEW = 'view';
export const VIEW_USER = 'view-user';
export const VIEW_PREFIX = 'viewed/';

const understood = combineMessages(
  VIEW_USER,
  messages(VIEW_USER, { write: { key: t.string, deletes: t.bool }, look: { key: t.string }, 'subscribe-again': {} }),
  viewAnswers,
  coordinatorAnswers,
);
type UserMessage = MessageOf<typeof understood>;
type UserContext = Context<UserMessage>;

/** The observations of the view workload. A `value` of '' means a deletion or a missing key. */
export type ViewObservation =
  | { readonly type: 'view-write-asked'; readonly key: string; readonly value: string }
  | { readonly type: 'view-write-done'; readonly key: string; readonly value: string; readonly revision: number }
  | {
      readonly type: 'view-shown';
      readonly key: string;
      readonly value: string;
      readonly modRevision: number;
      readonly revision: number;
      readonly atLeast: number;
    }
  | { readonly type: 'view-late'; readonly revision: number; readonly atLeast: number }
  | { readonly type: 'view-told-wrong'; readonly detail: string };

export interface ViewUserState {
  /** A copy of the view, built from change notifications. */
  copy: Map<string, KeyValue>;
  revision: number;
  /** False until the first full snapshot arrives. */
  hasSnapshot: boolean;
}

type Tag = { readonly key: string; readonly value: string; readonly atLeast: number };

const ASK_MS = 3000;
const WAIT_MS = 2500;
const SUBSCRIBE_EVERY_MS = 1000;

/**
 * Writes keys under the view's prefix and reads its own writes from the view. It also maintains a copy from change
 * notifications only.
 */
export const viewUser: Actor<ViewUserState, UserMessage, null> = actor(understood, {
  init: (): ViewUserState => ({ copy: new Map(), revision: 0, hasSnapshot: false }),
  start: subscribe,
  on: {
    'subscribe-again': subscribe,
    write(context, _state, { key, deletes }) {
      const value = deletes ? '' : context.uniqueId();
      observe(context, { type: 'view-write-asked', key, value });
      const request: CoordinatorRequest = {
        type: 'txn',
        requestId: context.uniqueId(),
        compare: [],
        then: [deletes ? { kind: 'delete', key } : { kind: 'put', key, value, leaseId: '' }],
        else: [],
      };
      const tag: Tag = { key, value, atLeast: 0 };
      context.ask(addressOf(context.node, COORDINATOR_ACTOR), request, { timeoutMs: ASK_MS, tag });
    },
    'txn-done'(context, _state, { revision, results }) {
      const { key, value } = context.answerTag as Tag;
      const [result] = results;
      const isChange = result?.kind === 'put' || (result?.kind === 'delete' && result.deleted > 0);
      if (isChange) observe(context, { type: 'view-write-done', key, value, revision });
      askView(context, key, revision);
    },
    look: (context, _state, { key }) => askView(context, key, 0),
    'view-found'(context, _state, { revision, found }) {
      const { key, atLeast } = context.answerTag as Tag;
      const value = String(found?.value ?? '');
      const modRevision = found?.modRevision ?? 0;
      observe(context, { type: 'view-shown', key, value, modRevision, revision, atLeast });
    },
    'view-behind'(context, _state, { revision }) {
      const { atLeast } = context.answerTag as Tag;
      observe(context, { type: 'view-late', revision, atLeast });
    },
    'view-changed': takeChanges,
  },
  signals: {
    // Nothing to do. The properties allow for a write that may or may not have taken effect.
    askTimedOut() {},
  },
});

function observe(context: UserContext, observation: ViewObservation): void {
  context.observe(observation);
}

function subscribe(context: UserContext): void {
  context.send(addressOf(context.node, VIEW), { type: 'view-subscribe' } satisfies ViewRequest);
  context.setTimer('subscribe', SUBSCRIBE_EVERY_MS, { type: 'subscribe-again' });
}

function askView(context: UserContext, key: string, atLeast: number): void {
  const question: ViewRequest = {
    type: 'view-get',
    key,
    ...(atLeast === 0 ? {} : { atLeast: { revision: atLeast, waitMs: WAIT_MS } }),
  };
  const tag: Tag = { key, value: '', atLeast };
  context.ask(addressOf(context.node, VIEW), question, { timeoutMs: ASK_MS, tag });
}

/**
 * Applies change notifications. The old value in each change must match the previous notification. Otherwise a change
 * was lost, duplicated or reordered.
 */
function takeChanges(
  context: UserContext,
  state: ViewUserState,
  { revision, isWhole, changes }: Extract<ViewAnswer, { type: 'view-changed' }>,
): void {
  const wrong = (detail: string): void => observe(context, { type: 'view-told-wrong', detail });
  if (revision < state.revision) wrong(`revision ${revision} came after ${state.revision}`);
  if (!isWhole && !state.hasSnapshot) wrong('changes arrived before the first snapshot');
  if (isWhole) state.copy = new Map();
  for (const { key, before, after } of changes) {
    const known = state.copy.get(key)?.modRevision ?? 0;
    if ((before?.modRevision ?? 0) !== known) {
      wrong(
        `${key} was at revision ${known}, but got a change from revision ${before?.modRevision ?? 0} to ${after?.modRevision ?? 0}`,
      );
    }
    if (before?.modRevision === after?.modRevision) wrong(`${key}: a notification contains no change`);
    if (after === null) state.copy.delete(key);
    else state.copy.set(key, after);
  }
  state.revision = revision;
  state.hasSnapshot = true;
}
