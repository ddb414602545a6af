import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { expiringKeyIn, RETRY_WINDOW_MS } from '../store/expiring-key.js';
import { putMarker, RUN_ENDED } from '../store/inbox.js';
import {
  isReceiptKey,
  isSignalDedupeKey,
  KEYS,
  lastPartOf,
  openKey,
  rolledBackKey,
  signalDedupeKey,
  signalKeysHoldKey,
} from '../store/keys.js';
import { ifUnchanged, isAbsent, isUnchanged, put } from '../store/operations.js';
import { DURABLE_LIMITS } from '../model/durable/limits.js';
import { decode, decodeCursor, tickType } from '../model/run/records.js';
import { endedMsOf, isEnded } from '../store/schedule.js';
import { deleteResults } from '../store/schedule-results.js';
import { addMarker } from './key-space.js';
import { measuredMsIn, noteExpiry, type RetentionState, type Round } from './state.js';
import { decodeRollout } from '../rollouts/record.js';
import { rolledBackIn } from '../rollouts/status.js';

/** Returns the cleanup write for an expired dedupe key, schedule, rollout or tick. Unreadable records are kept. */
export function removalOfOther(state: RetentionState, round: Round, entry: KeyValue): Operation | undefined {
  const { options } = state;
  const { key } = entry;
  if (key.startsWith(KEYS.expiringKeys)) return removalOfExpired(state, round, entry);
  // Keep the record of a removed schedule this long. It blocks late duplicates of the registration, and must outlive
  // the schedule's tick records.
  const keptMs = Math.max(options.dedupeKeyMs, options.retentionMs);
  if (key.startsWith(KEYS.schedules)) return removalOfEnded(state, round, entry, keptMs);
  if (key.startsWith(KEYS.rollouts)) {
    if (round.scheduledRollouts.has(lastPartOf(key))) return undefined;
    noteExpiry(round, rolloutExpiryMs(entry, keptMs));
    return changeOfIdleRollout(entry, round.nowMs, keptMs);
  }
  const tick = decode(tickType, entry)?.value;
  const isOld = tick !== undefined && hasExpired(state, round, entry, tick.recordedMs, options.retentionMs);
  return isOld ? { kind: 'delete', key } : undefined;
}

/** Whether a record is older than `keptMs`, both by its timestamp and by the monotonic clock. If not, notes its expiry. */
function hasExpired(
  { ages }: RetentionState,
  round: Round,
  entry: KeyValue,
  timestampMs: number,
  keptMs: number,
): boolean {
  const measuredMs = measuredMsIn(round, ages, entry.modRevision);
  const expiryMs = Math.max(timestampMs + keptMs, measuredMs + Math.min(keptMs, RETRY_WINDOW_MS));
  noteExpiry(round, expiryMs);
  return expiryMs < round.nowMs;
}

function removalOfExpired({ options, ages }: RetentionState, round: Round, entry: KeyValue): Operation | undefined {
  const keptMs = options.retentionLeastMs;
  const key = expiringKeyIn(entry);
  if (key === undefined) return undefined;
  // A signal key that lasts more than a day is kept like a dedupe marker, and shares that space.
  if (isSignalDedupeKey(entry.key) && key.untilMs > round.nowMs + DURABLE_LIMITS.signalKeyMs)
    addMarker(round.markers, entry.key);
  noteExpiry(round, key.untilMs + keptMs);
  if (key.untilMs > round.nowMs - keptMs) return undefined;
  // After a jump in cluster time, a receipt can look expired while its request is still being resent.
  const mustStay = isReceiptKey(entry.key) && entry.modRevision > (ages.oldRevision ?? 0);
  if (mustStay) return void noteExpiry(round, round.nowMs);
  const owner = key.hasInbox === true ? key.executionId : key.preparedFor;
  const removals = [removalOf(entry), ...(owner === undefined ? [] : [putMarker(owner, RUN_ENDED)])];
  const compare = [
    isUnchanged(entry.key, entry.modRevision),
    ...(key.whileOpen === true || key.isAddress === true ? [isAbsent(openKey(key.executionId))] : []),
  ];
  // A long run can have thousands of signal keys. Renewing them spares each scan a transaction for every key.
  // A link to a retry is renewed too, so that it outlasts a retry of any length.
  const isRenewed = key.whileOpen === true && (key.isAddress === true || isSignalDedupeKey(entry.key));
  if (!isRenewed) return { kind: 'txn', compare, then: removals, else: [] };
  const { executionId } = key;
  const untilMs = round.nowMs + DURABLE_LIMITS.signalKeyMs;
  // A key that stops a duplicate from starting the next run is not stored under its own run, and must outlast that run.
  const isShared = !entry.key.startsWith(signalDedupeKey(executionId, ''));
  const then = isShared ? [put(entry.key, { executionId, untilMs })] : removals;
  if (!isShared) compare.push(isAbsent(signalKeysHoldKey(executionId)));
  // A newer retry may have taken over a link since the scan.
  const renewal: Operation =
    key.isAddress === true
      ? ifUnchanged(entry, [put(entry.key, { ...key, untilMs })])
      : put(entry.key, { ...key, untilMs });
  return { kind: 'txn', compare, then, else: [renewal] };
}

function removalOfEnded(state: RetentionState, round: Round, entry: KeyValue, keptMs: number): Operation | undefined {
  const cursor = decodeCursor(entry)?.value;
  if (cursor === undefined) return undefined;
  if (cursor.task.rollout !== undefined && !isEnded(cursor)) round.scheduledRollouts.add(cursor.task.rollout.name);
  if (!hasExpired(state, round, entry, endedMsOf(cursor), keptMs)) return undefined;
  return ifUnchanged(entry, [removalOf(entry), ...deleteResults(cursor.task.id)]);
}

function removalOf({ key }: KeyValue): Operation {
  return { kind: 'delete', key };
}

/**
 * How long a rollback is remembered. After that, the bad version can run again. So this exceeds both the longest delay
 * of a run and the interval of a yearly task.
 */
const ROLLBACK_KEPT_MS = 400 * 86_400_000;

/** When a rollout's record can be deleted. Infinity if it is unreadable or is not marked as idle. */
function rolloutExpiryMs(entry: KeyValue, keptMs: number): number {
  const record = decodeRollout(entry)?.value;
  if (record?.idleSinceMs === undefined) return Infinity;
  return record.idleSinceMs + Math.max(keptMs, rolledBackIn(record.standing).length > 0 ? ROLLBACK_KEPT_MS : 0);
}

/**
 * Marks a rollout's record as idle, or deletes it once it has been idle for `keptMs`. Any counted attempt or command
 * clears the mark. Returns undefined if there is nothing to do or the record is unreadable.
 */
function changeOfIdleRollout(entry: KeyValue, nowMs: number, keptMs: number): Operation | undefined {
  const record = decodeRollout(entry)?.value;
  if (record === undefined) return undefined;
  const { key } = entry;
  // An `idleSinceMs` in the future was written by a node whose clock was ahead.
  const { idleSinceMs = Infinity } = record;
  if (idleSinceMs > nowMs) return ifUnchanged(entry, [put(key, { ...record, idleSinceMs: nowMs })]);
  if (nowMs <= rolloutExpiryMs(entry, keptMs)) return undefined;
  const rolledBack: Operation = { kind: 'delete', key: rolledBackKey(lastPartOf(key)) };
  return ifUnchanged(entry, [{ kind: 'delete', key }, rolledBack]);
}
