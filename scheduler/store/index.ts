export { holdIn } from './cancellation-hold.js';
export { prunedRunsIn, type PrunedRuns } from './ended-runs.js';
export { expiringKeyIn } from './expiring-key.js';
export {
  doneKey,
  dueMsOf,
  endOfQueue,
  instancesPrefix,
  isPlace,
  KEYS,
  lastPartOf,
  openKey,
  queueOf,
  scheduleKey,
  WAITING_PLACES,
  workPrefix,
} from './keys.js';
export { foundIn, isUnchanged, put } from './operations.js';
export { awaitsOrderKey, orderQueueOf } from './order-keys.js';
export { consumePage, nextPage, startScan, withoutPages } from './pages.js';
export { pauseNamesOf } from './paused-tasks.js';
export { decodePlaced, placeIn, POSITIONS, revisionOfToken, tokenOf } from './places.js';
export { isPaused, pausedInBackup, NEVER_MS, nextTickOf } from './schedule.js';
export { attachInput, detachedBytesIn, detachedBytesOf, inputAmong, inputIn, readInput } from './inputs.js';
export { headOf, packRun } from './packed-run.js';
export { decodeRun, runIn, opaqueRunIn } from './stored-run.js';
export { mergedEntries } from './workflow/updates.js';
export * as keys from './keys.js';
