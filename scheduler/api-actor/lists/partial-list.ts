import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { isIn } from '../../model/namespaces/names.js';
import { isRememberedKey, isTerminal } from '../../model/run/run.js';
import { isPlace, KEYS, lastPartOf } from '../../store/keys.js';
import { decodePlaced } from '../../store/places.js';
import { cursorType, decode, type Cursor, type RunRecord } from '../../model/run/records.js';
import { isEnded } from '../../store/schedule.js';
import { opaqueRunIn } from '../../store/stored-run.js';
import type { ListQuery, SchedulerAnswer } from '../../requests/messages.js';
import { comparePlaces, inOrder, placeInList } from '../../requests/list-order.js';
import { plainSizeBytes } from '../../../protocols/store/index.js';
import { attachInput, detachedBytesOf } from '../../store/inputs.js';
import { mergedEntries } from '../../store/workflow/updates.js';

/** A page ends after the run that takes it beyond this size. Parsed inputs take several times as much memory. */
const PAGE_BYTES = 16_000_000;
const OMITTED = Object.freeze({
  value: Object.freeze({ notKept: 'the list is too large; list by state, or show the run' }),
});

/** The results of a list request so far: up to `limit` items of each kind, plus one run to detect that more exist. */
export type PartialList = {
  readonly query: ListQuery;
  /** The store revision of the first page, or null until that page has been read. */
  readonly firstRevision: number | null;
  /** `open` and `done` are kept in list order. */
  readonly open: readonly RunRecord[];
  readonly done: readonly RunRecord[];
  readonly schedules: readonly Cursor[];
};

export function isTruncated({ query, open }: PartialList): boolean {
  return open.length > query.limit;
}

export function isSinceFirstPage({ firstRevision }: PartialList, revision: number): boolean {
  return firstRevision !== null && revision > firstRevision;
}

export function idsOf(runs: readonly RunRecord[]): ReadonlySet<string> {
  return new Set(runs.map(({ executionId }) => executionId));
}

export function withPage(partial: PartialList, prefix: string, entries: readonly KeyValue[]): PartialList {
  if (prefix.startsWith(KEYS.schedules)) return withSchedules(partial, entries);
  if (prefix.startsWith(KEYS.doneRuns)) return withEnded(partial, entries);
  const found = isPlace(prefix)
    ? mergedEntries(entries).flatMap((entry) => decodePlaced(entry)?.value.execution ?? [])
    : runsIn(entries);
  return withRuns(partial, 'open', found);
}

/** Decodes the entries that are stored under run ids. Index entries are skipped. */
export function runsIn(entries: readonly KeyValue[]): readonly RunRecord[] {
  return entries.flatMap((entry) => opaqueRunIn(entry)?.value ?? []);
}

function withSchedules(partial: PartialList, entries: readonly KeyValue[]): PartialList {
  const { query, schedules } = partial;
  const found = entries.flatMap((entry) => decode(cursorType, entry)?.value ?? []);
  const isMeant = ({ task }: Cursor): boolean => query.task === undefined || task.id === query.task;
  const wanted = found.filter((cursor) => isMeant(cursor) && !isEnded(cursor));
  return { ...partial, schedules: [...schedules, ...wanted].slice(0, query.limit) };
}

/**
 * Adds finished runs to the list. A run may finish after the scan has listed it as open. If the open list is truncated,
 * that run stays in it. Otherwise the caller would get fewer than `limit` open runs and assume that there are no more.
 */
function withEnded(partial: PartialList, entries: readonly KeyValue[]): PartialList {
  const shown = idsOf(isTruncated(partial) ? partial.open.slice(0, -1) : []);
  const staysOpen = ({ key, createRevision }: KeyValue): boolean =>
    isSinceFirstPage(partial, createRevision) && shown.has(lastPartOf(key));
  return withRuns(partial, 'done', runsIn(entries.filter((entry) => !staysOpen(entry))));
}

/**
 * Adds runs to the list. The scan can find a run twice if the run changes meanwhile. Only the copy that sorts first is
 * kept. The later copy could become the pagination cursor, and the client's next request would then skip runs.
 */
export function withRuns(partial: PartialList, kind: 'open' | 'done', found: readonly RunRecord[]): PartialList {
  const { query } = partial;
  const wanted = found.filter((run) => isWanted(query, run));
  if (wanted.length === 0) return partial;
  const byId = new Map<string, RunRecord>();
  for (const run of [...wanted, ...partial[kind]].sort(inOrder)) {
    if (!byId.has(run.executionId)) byId.set(run.executionId, run);
  }
  return { ...partial, [kind]: [...byId.values()].slice(0, query.limit + 1) };
}

function isWanted({ state, task, before, workflows, namespace }: ListQuery, run: RunRecord): boolean {
  if (isRememberedKey(run) || !isIn(namespace, run.executionId)) return false;
  if (workflows === true && run.task.executor.kind !== 'workflow') return false;
  if (state !== undefined && run.state !== state) return false;
  if (task !== undefined && run.task.id !== task) return false;
  if (before === undefined) return true;
  return comparePlaces(run.state, before, placeInList(run)) < 0;
}

function countFitting(runs: readonly RunRecord[], limit: number): number {
  let bytes = 0;
  const last = runs.findIndex((run) => (bytes += plainSizeBytes(run) + detachedBytesOf(run)) > PAGE_BYTES);
  return last < 0 ? limit : Math.min(limit, last + 1);
}

export type Listed = Extract<SchedulerAnswer, { type: 'listed' }>;

export function responseOf({ query: { limit, state }, open, done, schedules }: PartialList): Listed {
  const ended = idsOf(done);
  const paged = state === undefined || isTerminal(state) ? done : open;
  const count = countFitting(paged, limit);
  const last = paged.length > count ? paged[count - 1] : undefined;
  const stillOpen = open.filter(({ executionId }) => !ended.has(executionId)).slice(0, paged === open ? count : limit);
  // Without a state, the open runs have no cursor, so the list must include them all.
  const whole = countFitting(stillOpen, limit);
  return {
    type: 'listed',
    open: stillOpen.map((run, index) => (index < whole ? run : attachInput(run, OMITTED))),
    done: done.slice(0, count),
    schedules,
    ...(last === undefined ? {} : { next: placeInList(last) }),
  };
}
