import type { MissingHistory } from '../../service/backup/take-backup.js';
import type { Gap } from '../../service/client/node-archive.js';
import type { Output } from '../../terminal/output.js';
import { stripControls } from './format.js';

export function noteGaps(output: Output, gaps: readonly Gap[] = []): void {
  for (const { fromMs, toMs, reason } of gaps) {
    const range = `${fromMs === 0 ? 'before' : `between ${new Date(fromMs).toISOString()} and`} ${new Date(toMs).toISOString()}`;
    output.note(`runs that ended ${range} may be missing: ${stripControls(reason)}`);
  }
}

export function noteMissingHistory(output: Output, { archiveError, gaps }: MissingHistory): void {
  noteGaps(output, gaps);
  if (archiveError === undefined) return;
  output.note(
    `the backup has all open runs and schedules, but lacks older history and logs, because the archive could not be read: ${stripControls(archiveError)}`,
  );
}
