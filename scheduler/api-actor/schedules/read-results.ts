import { type KeyValue, type Operation } from '../../../protocols/coordinator/index.js';
import { readStore, type Completed } from '../../../protocols/recipes/client/client.js';
import type { CronSchedule } from '../../model/task.js';
import type { KnownSchedule } from '../../requests/messages.js';
import { respond } from '../../requests/responses.js';
import { KEYS, resultKey } from '../../store/keys.js';
import { entriesIn } from '../../store/pages.js';
import { nextTickOf } from '../../store/schedule.js';
import { RESULT_STATES, scheduleResultsIn } from '../../store/schedule-results.js';
import type { ListedSchedule, ResultsContinuation } from '../continuations.js';
import type { ApiContext, ApiState } from '../state.js';

export function readResults(context: ApiContext, { store, options }: ApiState, page: ResultsContinuation): void {
  const ids = page.schedules.map(({ known }) => known.task.id);
  const [first, last] = [ids[0], ids.at(-1)];
  if (first === undefined || last === undefined) return respond(context, page, { type: 'schedules', schedules: [] });
  const ranges = RESULT_STATES.map((state): Operation => {
    // The gossip coordinator cannot read a part of a prefix, but it reads a local copy.
    const part = options.assigns ? { from: resultKey(state, first), end: `${resultKey(state, last)}\u0000` } : {};
    return { kind: 'range', prefix: resultKey(state, ''), limit: 0, ...part };
  });
  readStore(context, store, [...ranges, { kind: 'get', key: KEYS.clusterVersion }], page);
}

export function resultsSettled(context: ApiContext, _state: ApiState, settled: Completed<ResultsContinuation>): void {
  const { continuation: page, results } = settled;
  const entries = new Map(entriesIn(results).entries.map((entry) => [entry.key, entry]));
  const schedules = page.schedules.map((listed) => withResults(context, listed, entries));
  respond(context, page, { type: 'schedules', schedules, ...(page.next === undefined ? {} : { next: page.next }) });
}

function withResults(
  { calendar }: ApiContext,
  { known, startMs, createRevision }: ListedSchedule,
  entries: ReadonlyMap<string, KeyValue>,
): KnownSchedule {
  const results = scheduleResultsIn(entries, known.task.id);
  const shown = { ...known, ...results };
  if (known.nextMs === null) return shown;
  // A schedule that is older than the last upgrade may have had a success that was not recorded.
  const isRecorded = createRevision > (entries.get(KEYS.clusterVersion)?.modRevision ?? 0);
  if (!isRecorded && results.lastResult === undefined) return { ...known, successDueMs: known.nextMs };
  const sinceMs = Math.max(startMs, results.lastSuccess?.endedMs ?? 0);
  const dueMs = nextTickOf(calendar, known.task.schedule as CronSchedule, sinceMs) ?? known.nextMs;
  return { ...shown, successDueMs: dueMs };
}
