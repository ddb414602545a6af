export { validateInput } from '../definitions/validate/validate-definition.js';
export {
  childRunId,
  isChildRunId,
  isLaterScope,
  runIdOfScope,
  scopeOf,
  stableScope,
} from '../model/durable/durable-run.js';
export { DURABLE_LIMITS } from '../model/durable/limits.js';
export type {
  DurableEnd,
  DurableWork,
  InboxMessage,
  JournalCall,
  JournalCallOf,
  JournalCursor,
  JournalReply,
  LeftEffects,
  Past,
  Shortage,
} from '../model/durable/protocol.js';
export { untilRetryMs } from '../model/retry/backoff.js';
export { journalReplies, type JournalReplies } from '../model/worker-messages.js';
export { isPlainSignal, mustBeRead, notRequired } from '../model/durable/protocol.js';
export { CANCEL_MESSAGE, keyHashIn, messageIn } from '../store/inbox.js';
export { FORBIDDEN_NOTIFICATION, validateChild } from './append.js';
export { hasUnreadSignal, unreadSignalReason, type UnreadSignal } from './attempt-end.js';
