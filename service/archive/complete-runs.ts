import type { KeyValue } from '../../protocols/coordinator/index.js';
import { plainEqual, plainSizeBytes } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import { messageIn } from '../../scheduler/durable/index.js';
import { detachedBytesIn, keys } from '../../scheduler/store/index.js';
import type { Unread } from '../journal/records.js';
import { mayBeDurable } from './database/journals.js';
import type { StoredRuns } from './database/operations.js';
import type { Feed } from './store-feed.js';
import { tunableCount } from '../../runtime/node/requests/tunable.js';

/** A group of runs ends with the one that takes it beyond this size. */
const GROUP_BYTES = 2_000_000;
/** Small journals are read this many at a time. */
const GROUP_MAX = tunableCount(32);
/** The archive keeps this much of the payloads of a run's unread signals. */
const UNREAD_BYTES = 1_000_000;

/** A run, with its data from other keys of the store. */
export type CompleteRun = {
  readonly id: string;
  readonly value: Plain;
  readonly journal: readonly Plain[];
  /** Null unless the input is detached. */
  readonly input: Plain;
};

export function sizeBytesOf({ value, journal, input }: CompleteRun): number {
  return plainSizeBytes(value) + plainSizeBytes(journal) + plainSizeBytes(input);
}

/**
 * Adds the runs' journals and detached inputs, and yields the runs in groups. A run is null if retention has removed it
 * meanwhile. The size of a journal is unknown in advance, so each group is also sized by the one before.
 */
export async function* completeRuns(
  feed: Feed,
  { ids, values }: StoredRuns,
): AsyncGenerator<readonly (CompleteRun | null)[]> {
  const [partial, whole]: [CompleteRun[], CompleteRun[]] = [[], []];
  for (const [at, value] of values.entries()) {
    (mayBeDurable(value) || detachedBytesIn(value) > 0 ? partial : whole).push({
      id: ids[at]!,
      value,
      journal: [],
      input: null,
    });
  }
  yield whole;
  for (let at = 0, journalsMax = 2; at < partial.length;) {
    const group: CompleteRun[] = [];
    for (
      let bytes = 0, journals = 0;
      at < partial.length && group.length < GROUP_MAX && journals < journalsMax && bytes < GROUP_BYTES;
    ) {
      const run = partial[at++]!;
      group.push(run);
      bytes += plainSizeBytes(run.value) + detachedBytesIn(run.value);
      journals += Number(mayBeDurable(run.value));
    }
    const completed = await complete(feed, group);
    const largestBytes = Math.max(...completed.map((run) => plainSizeBytes(run?.journal ?? null)));
    journalsMax = Math.min(4 * journalsMax, Math.ceil(GROUP_BYTES / largestBytes));
    yield completed;
  }
}

/** The records are read again last. If a record is unchanged, nothing else of its run had been deleted. */
async function complete(feed: Feed, runs: readonly CompleteRun[]): Promise<readonly (CompleteRun | null)[]> {
  const durable = runs.filter(({ value }) => mayBeDurable(value));
  const detached = runs.filter(({ value }) => detachedBytesIn(value) > 0);
  const journals = await readJournals(feed, durable);
  const found = await feed.get([
    ...runs.map(({ id }) => keys.doneKey(id)),
    ...detached.map(({ id }) => keys.inputKey(id)),
  ]);
  const inputs = new Map(detached.map((run, at) => [run, found[runs.length + at]]));
  return runs.map((run, at) =>
    plainEqual(found[at] ?? null, run.value)
      ? { id: run.id, value: run.value, journal: journals.get(run) ?? [], input: inputs.get(run) ?? null }
      : null,
  );
}

/** Returns the values of each journal's keys. The run's unread signals follow, because a retry needs them. */
async function readJournals(feed: Feed, runs: readonly CompleteRun[]): Promise<Map<CompleteRun, readonly Plain[]>> {
  const found = await feed.scanShort(runs.map(({ id }) => keys.durablePrefix(id)));
  const journals = runs.map(async (run, at) => {
    const entries = found[at] ?? (await Array.fromAsync(feed.scan(keys.durablePrefix(run.id)))).flat();
    const under = (prefix: string): KeyValue[] => entries.filter(({ key }) => key.startsWith(prefix));
    const values = under(keys.journalPrefix(run.id)).map(({ value }) => value);
    return [run, [...values, ...unreadIn(under(keys.inboxPrefix(run.id)))]] as const;
  });
  return new Map(await Promise.all(journals));
}

function unreadIn(inbox: readonly KeyValue[]): Unread[] {
  let bytes = 0;
  return inbox
    .toSorted((a, b) => a.createRevision - b.createRevision)
    .flatMap((entry): Unread | [] => {
      const message = messageIn(entry);
      if (message?.body.kind !== 'signal') return [];
      bytes += plainSizeBytes(entry.value);
      if (bytes <= UNREAD_BYTES) return { type: 'unread', message };
      const body = { kind: 'signal', name: message.body.name, value: null } as const;
      return { type: 'unread', message: { ...message, body }, isOmitted: true };
    });
}
