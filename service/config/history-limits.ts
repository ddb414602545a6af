import type { SchedulerOptions } from '../../scheduler/index.js';
import type { NodeConfig } from './config.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const MEGABYTE = 1_000_000;
const ARCHIVE_MEGABYTES = 2_000;

/** A field of `history` that only a `TestScheduler` sets. See `SchedulerOptions.keysEndRuns`. */
export const KEYS_END_RUNS = 'keysEndRuns';

/** The limits on finished runs in the replicated store. */
export function storeLimitsOf({
  history,
}: Pick<NodeConfig, 'history'>): Pick<
  SchedulerOptions,
  `retention${'Ms' | 'Count' | 'Bytes'}` | 'dedupeKeyMs' | 'keysEndRuns'
> {
  const { hours = 24, count = 10_000, megabytes = 128, dedupeKeyDays } = history;
  return {
    retentionMs: hours * HOUR_MS,
    retentionCount: count,
    retentionBytes: megabytes * MEGABYTE,
    dedupeKeyMs: dedupeKeyDays * DAY_MS,
    ...(KEYS_END_RUNS in history && { keysEndRuns: true }),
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
 * A limit under `history` replaces the archive's default, because it limited all history before there was an archive.
 * It never cuts short what the user has set under `archive`.
 */
export function archiveLimitsOf({ history, archive = {} }: Pick<NodeConfig, 'history' | 'archive'>): ArchiveLimits {
  const days = history.hours === undefined ? undefined : history.hours / 24;
  const hasOwnLimit = (archive.successDays ?? archive.failureDays ?? archive.megabytes) !== undefined;
  const { count = Infinity, megabytes = ARCHIVE_MEGABYTES } = history;
  return {
    successMs: Math.round((archive.successDays ?? days ?? 7) * DAY_MS),
    failureMs: Math.round((archive.failureDays ?? days ?? 30) * DAY_MS),
    count: hasOwnLimit ? Infinity : count,
    bytes: (archive.megabytes ?? (hasOwnLimit ? Math.max(megabytes, ARCHIVE_MEGABYTES) : megabytes)) * MEGABYTE,
  };
}
