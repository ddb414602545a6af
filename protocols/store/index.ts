export { applyCommand, hasSkipped, skipToClock, type Applied } from './apply.js';
export { findCommandFault, findOperationsFault } from './operations/validation.js';
export { findDuplicateKey } from './operations/duplicate-keys.js';
export { outcomeType, storeCommandType, type Outcome, type StoreCommand, type Transaction } from './command.js';
export { repeatedOutcome, unnumberedWindow } from './requests.js';
export { forgetDeadline, leaseClockMs, rearm, setDeadline, type LeaseTimes } from './leases/deadlines.js';
export { compactChanges, firstKeptRevision, recordChange } from './history/history.js';
export { freezeEntries, readFrozenPage, thawEntries } from './snapshots/frozen-entries.js';
export { imageOfStore, imageWithoutEntries, stateHash, storeOfImage, type StoreImage } from './snapshots/image.js';
export { fingerprintOf, plainEqual, plainSizeBytes } from '../../runtime/schema/plain-value.js';
export { checkpointLeases, type LeaseCheckpoint, type StoreEntry } from './leases/leases.js';
export {
  awaitNextCheckpoint,
  CHECKPOINT_EVERY_MS,
  dueLeases,
  isCheckpointDue,
  rearmCheckpoint,
  timeLeftMs,
  timesLeft,
  timesToNote,
} from './leases/lease-times.js';
export { defaultStoreLimits, LISTED_MAX, type StoreLimits } from './limits.js';
export { emptyStore, type Change, type ChangeHistory, type Store } from './store.js';
export { DEFAULT_MAX_STATE_BYTES, isExhausted, revisionToCompact } from './size.js';
export { readStore } from './operations/range.js';
export {
  addWatch,
  emptyHub,
  isCompacted,
  isOfInterest,
  removeWatch,
  takeBatch,
  watchesOf,
  type Watch,
  type WatchBatch,
  type WatchHub,
  type WatchInterest,
} from './watch-hub.js';
export { addKey, emptyKeys, keysFrom, keysWithin, removeKey, type SortedKeys, type Span } from './data/sorted-keys.js';
export { versionBefore } from './history/versions.js';
export { boundsInto, compareOutOf, eventsOutOf, operationsInto, resultsOutOf, transactionInto } from './namespace.js';
export { countEntries } from './data/entries.js';
export { packEntry } from './packing/packed-entry.js';
export { packOutcome, unpackOutcome, type PackedOutcome } from './packing/packed-outcome.js';
export { packedText } from './packing/packed-text.js';
export { packTransaction, unpackTransaction, type PackedTransaction } from './packing/packed-transaction.js';
