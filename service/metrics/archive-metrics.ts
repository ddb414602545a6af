import type { NodeArchive } from '../client/node-archive.js';
import { settledWithin } from '../client/settled-within.js';
import type { ScrapedMetrics } from './scraped-metrics.js';

const READ_TIMEOUT_MS = 2_000;

export function archiveMetrics(metrics: ScrapedMetrics, archive: NodeArchive | undefined): void {
  if (archive === undefined) return;
  metrics.gauge('orrery_archive_stalled', '1 while finished runs or logs cannot be written to the archive.', () =>
    Number(archive.stall !== undefined),
  );
  metrics.gauge(
    'orrery_archive_last_gap_timestamp_seconds',
    'The end of the newest gap in the archive, or 0.',
    async () => {
      const gaps = await settledWithin(archive.gaps(), READ_TIMEOUT_MS);
      return gaps && (gaps.at(-1)?.toMs ?? 0) / 1000;
    },
  );
}
