import { plainSizeBytes } from '../../protocols/store/index.js';
import { performance } from '../../runtime/node/real-time.js';
import { isTerminal, storedKey, type RunRecord } from '../../scheduler/model/index.js';
import {
  comparePlaces,
  LIST_LIMIT,
  NEWEST,
  placeInList,
  type ListQuery,
  type PlaceInList,
  type SchedulerAnswer,
} from '../../scheduler/requests/index.js';
import type { NodeArchive, RunPage, RunSearch, SearchQuery, WithGaps } from './node-archive.js';
import { searchedError } from './run-facts.js';

/** The response to a list request. */
export type Listed = WithGaps<Extract<SchedulerAnswer, { type: 'listed' }>>;

type ListStore = (query: ListQuery) => Promise<Listed>;

/** A search that has not filled its page after this long returns the runs that it has found, and a cursor. */
const SEARCH_MS = 3_000;
/** So does a search whose runs have reached this size. */
const SEARCH_BYTES = 8_000_000;

function split(query: SearchQuery): [ListQuery, hasFilter: boolean] {
  const { name, key, error, attributes, fromMs, toMs, openFromMs, ...list } = query;
  return [list, (name ?? key ?? error ?? attributes ?? fromMs ?? toMs ?? openFromMs) !== undefined];
}

/** Whether the query has a filter that the store does not support. */
export function isSearch(query: SearchQuery): boolean {
  return split(query)[1];
}

/** Lists the open runs from the store, and the finished runs from the archive and the store. */
export async function searchRuns(
  store: ListStore,
  archive: NodeArchive | undefined,
  asked: SearchQuery,
): Promise<Listed> {
  const query = { ...asked, limit: Math.max(1, Math.min(asked.limit, LIST_LIMIT)) };
  const { state, before, limit } = query;
  if (state !== undefined && !isTerminal(state)) {
    if (!isSearch(query)) return store(query);
    const { runs, ...paged } = await searchStore(store, query);
    return { type: 'listed', open: runs, done: [], schedules: [], ...paged };
  }
  // Open runs are read first, so that a run that finishes meanwhile is still found.
  const head = state === undefined && before === undefined ? await openRuns(store, query) : undefined;
  const inStore = async (): Promise<RunPage> =>
    head === undefined || isSearch(query) ? searchStore(store, query) : { runs: head.done, ...nextOf(head) };
  const { runs, ...paged } = await finishedRuns(inStore, archive, query);
  const { open = [], schedules = [] } = head ?? {};
  // Callers take a short list of open runs to be complete, so a full one must not lose a run.
  const [stillOpen, done] = open.length === limit ? [open, without(runs, open)] : [without(open, runs), runs];
  return { type: 'listed', open: stillOpen, done, schedules, ...paged };
}

async function openRuns(store: ListStore, query: SearchQuery): Promise<Listed> {
  if (!isSearch(query)) return store(query);
  const pending = await searchStore(store, { ...query, state: 'PENDING' });
  const running = await searchStore(store, { ...query, state: 'RUNNING' });
  const open = [...running.runs, ...without(pending.runs, running.runs)].slice(0, query.limit);
  return { type: 'listed', open, done: [], schedules: [] };
}

async function finishedRuns(
  inStore: () => Promise<RunPage>,
  archive: NodeArchive | undefined,
  query: SearchQuery,
): Promise<WithGaps<RunPage>> {
  if (archive === undefined) return inStore();
  const { isCurrent, gaps, ...first } = await archive.search(query);
  const page = await filled(first, query, (rest) => archive.search(rest));
  return { ...(isCurrent ? page : merged(await inStore(), page, query.limit)), ...(gaps && { gaps }) };
}

async function searchStore(store: ListStore, query: SearchQuery): Promise<RunPage> {
  const [list, hasFilter] = split(query);
  const isOfFinished = query.state === undefined || isTerminal(query.state);
  const read = async ({ before = isOfFinished ? NEWEST : undefined }: SearchQuery): Promise<RunPage> => {
    const listed = await store({ ...list, ...(before && { before }), ...(hasFilter && { limit: LIST_LIMIT }) });
    const runs = (isOfFinished ? listed.done : listed.open).filter((run) => matches(run, query));
    const isPastRange = isOfFinished && (listed.next?.atMs ?? 0) < (query.fromMs ?? 0);
    return { runs, ...(!isPastRange && nextOf(listed)) };
  };
  const first = await read(query);
  return hasFilter ? filled(first, query, read) : first;
}

/** Reads further pages until there are `limit` runs. Only a filtered search needs to. */
async function filled(
  first: RunPage,
  query: SearchQuery,
  read: (query: SearchQuery) => Promise<RunPage>,
): Promise<RunPage> {
  const deadlineMs = performance.now() + SEARCH_MS;
  let { runs, next } = first;
  while (next !== undefined && runs.length < query.limit && isSearch(query) && performance.now() < deadlineMs) {
    if (plainSizeBytes(runs) > SEARCH_BYTES) break;
    const page = await read({ ...query, before: next, limit: query.limit - runs.length });
    [runs, next] = [[...runs, ...page.runs], page.next];
  }
  return cut(runs, query.limit, next);
}

/** Merges two pages. The result ends where the shorter page ends, because that source may have more runs there. */
function merged(left: RunPage, right: RunPage, limit: number): RunPage {
  const compare = (one: PlaceInList, other: PlaceInList): number => comparePlaces('SUCCEEDED', one, other);
  const [next] = [left.next, right.next].filter((place) => place !== undefined).sort(compare);
  const runs = [...left.runs, ...without(right.runs, left.runs)]
    .filter((run) => next === undefined || compare(placeInList(run), next) <= 0)
    .sort((one, other) => compare(placeInList(one), placeInList(other)));
  return cut(runs, limit, next);
}

function cut(runs: readonly RunRecord[], limit: number, next: PlaceInList | undefined): RunPage {
  if (runs.length <= limit) return { runs, ...nextOf({ next }) };
  return { runs: runs.slice(0, limit), next: placeInList(runs[limit - 1]!) };
}

function nextOf({ next }: { readonly next?: PlaceInList | undefined }): Pick<RunPage, 'next'> {
  return next === undefined ? {} : { next };
}

function without(runs: readonly RunRecord[], others: readonly RunRecord[]): readonly RunRecord[] {
  const nameOf = ({ executionId, createdMs }: RunRecord): string => `${createdMs} ${executionId}`;
  const names = new Set(others.map(nameOf));
  return runs.filter((run) => !names.has(nameOf(run)));
}

function matches(
  run: RunRecord,
  { name, key, error, attributes = {}, fromMs = 0, toMs = Infinity, openFromMs = 0 }: RunSearch,
): boolean {
  const { task, state, createdMs, finishedMs } = run;
  return (
    (isTerminal(state) ? finishedMs >= fromMs && finishedMs < toMs : createdMs >= openFromMs && createdMs < toMs) &&
    (name === undefined || task.id.toLowerCase().includes(name.toLowerCase())) &&
    (key === undefined || task.dedupeKey === storedKey(key)) &&
    (error === undefined || searchedError(run).includes(error.toLowerCase())) &&
    Object.entries(attributes).every(([attribute, value]) => task.attributes?.[attribute] === value)
  );
}
