import type { SchedulerOptions } from '../../scheduler/index.js';
import type { NodeConfig } from './config.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const MEGABYTE = 1_000_000;

/** The limits on finished runs in the replicated store. */
export function storeLimitsOf({
  history,
}: Pick<NodeConfig, 'history'>): Pick<
  SchedulerOptions,
  `retention${'Ms' | 'Count' | 'Bytes'}` | `dedupeKey${'Ms' | 'Count'}`
> {
  const { hours = 24, count = 10_000, megabytes = 128, dedupeKeyDays, dedupeKeyCount } = history;
  return {
    retentionMs: hours * HOUR_MS,
    retentionCount: count,
    retentionBytes: megabytes * MEGABYTE,
    dedupeKeyMs: dedupeKeyDays * DAY_MS,
    dedupeKeyCount,
  };
}

/** The limits of an archive. A schedule's last runs are exempt from all of them. */
export type ArchiveLimits = {
  readonly successMs: number;
  /** The maximum age of failed and cancelled runs. */
  readonly failureMs: number;
  readonly count: number;
  readonly bytes: number;
};

/**
 * A limit under `history` also bounds the archive, if it is set. The archive's own defaults never make it keep less
 * than such a limit, because lists must include every run that the store has.
 */
export function archiveLimitsOf({ history, archive = {} }: Pick<NodeConfig, 'history' | 'archive'>): ArchiveLimits {
  const limitOf = (shared: number | undefined, own: number | undefined, fallback: number): number =>
    shared === undefined ? (own ?? fallback) : Math.min(shared, own ?? shared);
  const days = history.hours === undefined ? undefined : history.hours / 24;
  return {
    successMs: Math.round(limitOf(days, archive.successDays, 7) * DAY_MS),
    failureMs: Math.round(limitOf(days, archive.failureDays, 30) * DAY_MS),
    count: history.count ?? Infinity,
    bytes: limitOf(history.megabytes, archive.megabytes, 2_000) * MEGABYTE,
  };
}
