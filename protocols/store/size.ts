import { estimatedBytes } from '../../runtime/codec/message-pack-size.js';
import type { KeyValue, StoreUsage } from '../coordinator/index.js';
import type { Store } from './store.js';

/*
 * A store keeps a running count of its size. The count is not replicated state: replicas can differ slightly, because
 * an entry in a page counts with its exact encoded size. So no command's outcome may depend on it.
 */

export const DEFAULT_MAX_STATE_BYTES = 1024 * 1024 * 1024;

/** The history may take this share of the store's capacity, in addition to the entries. */
const HISTORY_SHARE = 1 / 8;
/** Every snapshot writes the history again. */
const HISTORY_BYTES_MAX = 16 * 1024 * 1024;
const REVISION_BYTES = 8;

export function bytesOfEntry({ key, value }: KeyValue): number {
  return REVISION_BYTES + key.length + estimatedBytes(value);
}

export function isExhausted({ bytes, maxBytes }: StoreUsage): boolean {
  return bytes >= maxBytes;
}

/**
 * If the history is too large, returns the revision for a `compact` command that halves it. The history must be trimmed
 * by a command, because replicas that trimmed it on their own would diverge.
 */
export function revisionToCompact(store: Store, maxStateBytes: number): number | undefined {
  const { changeBytes, historyBytes, history } = store;
  const maxBytes = Math.min(HISTORY_BYTES_MAX, HISTORY_SHARE * maxStateBytes);
  if (historyBytes <= maxBytes) return undefined;
  let dropped = 0;
  for (let left = historyBytes; left > maxBytes / 2 && dropped < history.length - 1;) left -= changeBytes[dropped++]!;
  return dropped === 0 ? undefined : history[dropped]!.revision;
}
