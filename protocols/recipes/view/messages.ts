import { messages, t, type Infer, type MessageOf } from '../../../runtime/schema/schema.js';
import { keyValueType } from '../../coordinator/index.js';

/**
 * Requires a response from this revision or later. Pass the revision of a transaction to read your own writes. If the
 * view is behind, the request waits up to `waitMs` milliseconds. If `waitMs` is 0, the view responds immediately.
 */
const atLeastType = t.object({ revision: t.int, waitMs: t.int });

/** Requests that the `cachedView` actor accepts from actors and clients on its node. */
export const viewRequests = messages('view-request', {
  /** Reads one key. The response is `view-found`, `view-behind` or `view-refused`. */
  'view-get': { key: t.string, atLeast: t.optional(atLeastType) },
  /**
   * Reads the keys under `prefix`, in key order. A `limit` of 0 means no limit. The response is `view-listed`,
   * `view-behind` or `view-refused`.
   */
  'view-range': { prefix: t.string, limit: t.int, atLeast: t.optional(atLeastType) },
  /**
   * Subscribes the sender to `view-changed`: first a full snapshot, then every change. Subscriptions are lost when the
   * view restarts. Repeating the request has no effect while the subscription exists, so you can send it on a timer.
   */
  'view-subscribe': {},
  'view-unsubscribe': {},
});
export type ViewRequest = MessageOf<typeof viewRequests>;

/** The entry of one key before and after a change. Null means that the key did not exist. */
const viewChangeType = t.object({ key: t.string, before: t.nullable(keyValueType), after: t.nullable(keyValueType) });
export type ViewChange = Infer<typeof viewChangeType>;

/** Responses of the `cachedView` actor. `revision` is the store revision that the response reflects. */
export const viewAnswers = messages('view-answer', {
  'view-found': { revision: t.int, found: t.nullable(keyValueType) },
  'view-listed': { revision: t.int, found: t.array(keyValueType), more: t.bool },
  /**
   * The view has not reached the requested revision. It is at `revision`, which is 0 before its first load. Retry the
   * request.
   */
  'view-behind': { revision: t.int },
  /**
   * `invalid`: the request is invalid, and `detail` says why. `too-large`: the prefix holds more data than the view's
   * limits allow. The view keeps reloading, and serves requests again once the data fits. Subscribers also receive
   * `too-large`, followed by a new snapshot once the data fits.
   */
  'view-refused': { error: t.oneOf('invalid', 'too-large'), detail: t.string },
  /**
   * If `isWhole` is true, this is a full snapshot that replaces the subscriber's state. Otherwise it has the changes
   * since the previous message, each once and in revision order. After a reload, several changes to one key are
   * combined into one.
   */
  'view-changed': { revision: t.int, isWhole: t.bool, changes: t.array(viewChangeType) },
});
export type ViewAnswer = MessageOf<typeof viewAnswers>;
