import { FIRST_REVISION_KEY, type KeyValue, type Operation } from '../../protocols/coordinator/index.js';
import type { Context } from '../../runtime/actor/context.js';
import { KEYS } from '../store/keys.js';
import { put } from '../store/operations.js';

/*
 * Fencing tokens come from revisions, and guarded resources outlive a cluster. So a new or restored store skips to a
 * revision that follows from the time, which is above every revision of the cluster that it replaces.
 */

const SINCE_VERSION = 15;
/** The start of 2026. */
const EPOCH_MS = 1_767_225_600_000;
/** More than a store commits on average. */
const REVISIONS_PER_MS = 10;
/** Tokens are 128 times as large, and must stay safe integers even if the clock is far ahead. */
const FIRST_REVISION_MAX = 35_000_000_000_000;

/**
 * The write that makes the store skip, if it should. It must come first in its transaction.
 * @param restored The entry `KEYS.restored`. A restore has already skipped ahead, perhaps beyond the time.
 */
export function firstRevisionWrites(
  context: Pick<Context, 'wallMs'>,
  { startsAtClock = false }: { readonly startsAtClock?: boolean },
  version: number,
  restored?: KeyValue,
): readonly Operation[] {
  if (!startsAtClock || version < SINCE_VERSION) return [];
  const afterRestore =
    restored && restored.modRevision + revisionsSince(context, (restored.value as { takenMs: number }).takenMs);
  const revision = Math.min(Math.max(revisionsSince(context, EPOCH_MS), afterRestore ?? 0), FIRST_REVISION_MAX);
  return [put(FIRST_REVISION_KEY, { revision })];
}

/** How far the store's revisions are behind its first revision. Only etcd cannot skip, so tokens add this instead. */
export function revisionsNotSkipped(clusterKeys: ReadonlyMap<string, KeyValue>): number {
  const first = clusterKeys.get(FIRST_REVISION_KEY);
  if (first === undefined) return 0;
  const { revision, baseMin = 0 } = first.value as { revision: number; baseMin?: number };
  return Math.max(baseMin, revision - first.modRevision);
}

/**
 * Moves the tokens of an etcd up to the time. It may have been restored from its own snapshot, which nothing shows.
 * `baseMin` keeps them from going down if the clock is behind.
 */
export function renewalWrites(
  context: Pick<Context, 'wallMs'>,
  version: number,
  clusterKeys: ReadonlyMap<string, KeyValue>,
): readonly Operation[] {
  if (version < SINCE_VERSION) return [];
  const revision = Math.min(revisionsSince(context, EPOCH_MS), FIRST_REVISION_MAX);
  return [put(FIRST_REVISION_KEY, { revision, baseMin: revisionsNotSkipped(clusterKeys) })];
}

function revisionsSince(context: Pick<Context, 'wallMs'>, sinceMs: number): number {
  return Math.floor(context.wallMs() - sinceMs) * REVISIONS_PER_MS;
}

/** The entry of a restore after which the store has not skipped. A restore cannot read the clock: all members must get equal stores. */
export function newRestoreIn(clusterKeys: ReadonlyMap<string, KeyValue>): KeyValue | undefined {
  const restored = clusterKeys.get(KEYS.restored);
  const skippedAt = clusterKeys.get(FIRST_REVISION_KEY)?.modRevision ?? 0;
  return restored !== undefined && restored.modRevision > skippedAt ? restored : undefined;
}
