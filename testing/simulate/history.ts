import { t } from '../../runtime/schema/schema.js';
import { LIST_LIMIT } from '../../scheduler/requests/index.js';
import { runRecordType, type RunRecord } from '../../scheduler/model/index.js';
import { readLimited } from '../../sim/artifact/limited-file.js';
import { UsageError } from '../../terminal/usage-error.js';

const FILE_BYTES = 128 * 1024 * 1024;

/** Reads files with saved lists of runs. Lists saved on different days overlap, so runs are deduplicated by id. */
export function readHistories(files: readonly string[]): readonly RunRecord[] {
  const all = files.flatMap((file) => parseHistory(file, readLimited(file, FILE_BYTES)));
  return [...new Map(all.map((run) => [run.executionId, run])).values()];
}

/** Parses saved output of `orrery task list --json`. Throws `UsageError` if it is invalid. */
export function parseHistory(file: string, text: string): readonly RunRecord[] {
  const invalid = (problem: string): UsageError =>
    new UsageError(`${file}: ${problem}. Save a history with "orrery task list --json --limit ${LIST_LIMIT}".`);
  let done: unknown;
  try {
    done = (JSON.parse(text) as { readonly done?: unknown } | null)?.done;
  } catch {
    throw invalid('not valid JSON');
  }
  const problem = t.array(runRecordType).check(done, 'done');
  if (problem !== undefined) throw invalid(problem);
  return done as readonly RunRecord[];
}
