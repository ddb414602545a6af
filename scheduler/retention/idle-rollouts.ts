import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { decodeRollout } from '../rollouts/record.js';
import { rolledBackIn } from '../rollouts/status.js';
import { lastPartOf, rolledBackKey } from '../store/keys.js';
import { ifUnchanged, put } from '../store/operations.js';

/**
 * How long a rollback is remembered. After that, the bad version can run again. So this exceeds both the longest delay
 * of a run and the interval of a yearly task.
 */
const ROLLBACK_KEPT_MS = 400 * 86_400_000;

/** When a rollout's record can be deleted. Infinity if it is unreadable or is not marked as idle. */
export function rolloutExpiryMs(entry: KeyValue, keptMs: number): number {
  const record = decodeRollout(entry)?.value;
  if (record?.idleSinceMs === undefined) return Infinity;
  return record.idleSinceMs + Math.max(keptMs, rolledBackIn(record.standing).length > 0 ? ROLLBACK_KEPT_MS : 0);
}

/**
 * Marks a rollout's record as idle, or deletes it once it has been idle for `keptMs`. Any counted attempt or command
 * clears the mark. Returns undefined if there is nothing to do or the record is unreadable.
 */
export function changeOfIdleRollout(entry: KeyValue, nowMs: number, keptMs: number): Operation | undefined {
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
