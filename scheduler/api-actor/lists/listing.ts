import type { Operation } from '../../../protocols/coordinator/index.js';
import { readStore, type Completed, type Settled } from '../../../protocols/recipes/client/client.js';
import { shorterPage } from '../../../protocols/recipes/client/page-size.js';
import { withinNamespace } from '../../model/namespaces/names.js';
import { endOfUpdates, isPlace, KEYS, openKey } from '../../store/keys.js';
import { startScan, isTooShort, nextPage, consumePage, withoutPages, type Reading } from '../../store/pages.js';
import { LIST_LIMIT, type ListQuery } from '../../requests/messages.js';
import type { ApiContext, ApiState } from '../state.js';
import { idPrefixesOf, nextPrefix, prefixesOf, readingAfter } from './scan-plan.js';
import { responseOf, isTruncated, isSinceFirstPage, withRuns, withPage } from './partial-list.js';
import { cutWorkflow, movedAmong, movedResults, readMoved } from './moved.js';
import {
  areAllNewerThanScan,
  isWaitingPlace,
  readIndexEntries,
  readKeysAhead,
  skipNewerKeys,
  withIndexedPlaces,
} from './shortcuts.js';
import { askToRetry, fail } from '../../requests/responses.js';
import type { ListingContinuation } from '../continuations.js';
import { respondWithInputs } from './listed-inputs.js';

const PASSED_MAX = 2_000;

export function list(context: ApiContext, state: ApiState, asked: ListQuery): void {
  const query = { ...withinNamespace(asked), limit: Math.max(1, Math.min(asked.limit, LIST_LIMIT)) };
  proceed(context, state, {
    kind: 'list',
    partial: { query, firstRevision: null, open: [], done: [], schedules: [] },
    reading: startScan(prefixesOf(query), KEYS.doneRuns),
    placesRevision: null,
    moved: [],
    skipsNewerKeys: false,
    passed: 0,
    replyTo: context.replyTo(),
  });
}

export function listingSettled(context: ApiContext, state: ApiState, settled: Settled<ListingContinuation>): void {
  const { continuation: scan } = settled;
  const { reading, moved } = scan;
  const next =
    reading === null || moved.length > 0 ? afterMovedRead(scan, settled) : afterScanRead(scan, reading, settled);
  if (next !== undefined) return proceed(context, state, next);
  if (settled.kind === 'failed') fail(context, scan, settled);
  else askToRetry(context, scan);
}

function proceed(context: ApiContext, state: ApiState, scan: ListingContinuation): void {
  const { partial, reading, placesRevision, moved, passed } = scan;
  const read = (operations: readonly Operation[]): void => readStore(context, state.store, operations, scan);
  if (moved.length > 0) return read(readMoved(partial, moved));
  if (reading === null) return respondWithInputs(context, state, scan, responseOf(partial));
  if (passed === 'reads-index') return read(readIndexEntries(idPrefixesOf(partial.query).map(openKey)));
  if (scan.skipsNewerKeys) return read(readKeysAhead(partial, reading));
  if (!isIdPrefix(reading)) return read(nextPage(reading));
  // With a dispatcher, this prefix holds only index entries. They are read only to find runs that have moved.
  const seeksMoved = placesRevision !== null && isSinceFirstPage(partial, placesRevision) && !isTruncated(partial);
  if (seeksMoved || (placesRevision === null && !state.options.assigns)) return read(nextPage(reading));
  proceed(context, state, { ...scan, reading: nextPrefix(partial.query, reading) ?? null });
}

function isIdPrefix({ prefixes: [prefix = ''] }: Reading): boolean {
  return prefix.startsWith(KEYS.openRuns);
}

function afterMovedRead(scan: ListingContinuation, settled: Settled): ListingContinuation | undefined {
  if (settled.kind === 'failed') return undefined;
  const { found, left } = movedResults(scan.moved, settled.results);
  const partial = withRuns(scan.partial, 'open', found);
  // The scan of running workflows looks up a run that may belong among the first of a full list.
  const moved = isTruncated(partial) && scan.reading?.prefixes[0] !== KEYS.runs ? [] : left;
  return moved.some(({ triesLeft }) => triesLeft === 0) ? undefined : { ...scan, partial, moved };
}

function afterScanRead(scan: ListingContinuation, reading: Reading, settled: Settled): ListingContinuation | undefined {
  if (scan.passed === 'reads-index') {
    const indexed = withIndexedPlaces(reading, settled.kind === 'done' ? settled.results : []);
    const placesRevision = settled.kind === 'done' ? settled.revision : scan.placesRevision;
    return { ...scan, reading: indexed.prefixes.length === 0 ? null : indexed, placesRevision, passed: 'has-index' };
  }
  if (settled.kind === 'failed') {
    const whole = settled.error === 'invalid' ? withoutPages(reading) : undefined;
    return whole && { ...scan, reading: whole };
  }
  if (scan.skipsNewerKeys) {
    const ahead = skipNewerKeys(scan.partial, reading, settled.results) ?? null;
    return { ...scan, reading: ahead, placesRevision: settled.revision, skipsNewerKeys: false };
  }
  if (!isTooShort(reading, settled.results)) return afterPage(scan, reading, settled);
  return reading.size === 1 ? undefined : { ...scan, reading: { ...reading, size: shorterPage(reading.size) } };
}

function afterPage(scan: ListingContinuation, reading: Reading, { results, revision }: Completed): ListingContinuation {
  const before = { ...scan.partial, firstRevision: scan.partial.firstRevision ?? revision };
  const [prefix = ''] = reading.prefixes;
  const { entries, rest } = consumePage(reading, results);
  const cut = cutWorkflow(entries, rest);
  const partial = withPage(before, prefix, cut === undefined ? entries : entries.filter(({ key }) => key < cut.place));
  const next = { ...scan, partial, reading: readingAfter(partial, reading, entries, rest) ?? null };
  if (isPlace(prefix)) {
    const passed = passedAfter(next, entries.length);
    const walksOn = isWaitingPlace(prefix) && next.reading?.prefixes[0] === prefix && passed !== 'reads-index';
    const skipsNewerKeys = walksOn && areAllNewerThanScan(before, entries);
    const scanned = { ...next, placesRevision: revision, passed, skipsNewerKeys };
    if (cut === undefined) return scanned;
    return { ...scanned, moved: [cut], reading: { ...rest!, after: endOfUpdates(cut.place) } };
  }
  return isIdPrefix(reading) && scan.placesRevision !== null ? { ...next, moved: movedAmong(partial, entries) } : next;
}

/** Updates `passed`, the number of waiting runs scanned so far. At `PASSED_MAX`, the scan switches to lookups by id. */
function passedAfter(scan: ListingContinuation, pageLength: number): ListingContinuation['passed'] {
  const { partial, reading, passed } = scan;
  const walksOn = partial.query.task !== undefined && isWaitingPlace(reading?.prefixes[0] ?? '');
  if (!walksOn || typeof passed !== 'number') return passed;
  return passed + pageLength < PASSED_MAX ? passed + pageLength : 'reads-index';
}
