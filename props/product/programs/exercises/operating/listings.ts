// Lists and logs, compared with a model, both from the archive and from the store.
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LogPage } from '../../../../../service/run-logs/lines.js';
import type { RunFilter, RunState, Scheduler } from '../../../../../tasks/index.js';
import { itemAt, lastOf, required } from '../../../../required.js';
import { collect } from '../../host/probes.js';
import { api, open } from '../api.js';
import { expect, fail, outcomeOf, REACTION_MS, resultsOf, untilAborted, upTo } from '../expect.js';
import { sideBySide } from '../interruptions.js';
import { QUICK_RETRY } from './parts.js';

const STATES = ['SUCCEEDED', 'FAILED', 'CANCELLED', 'PENDING'] as const;

/** What the exercise knows about a run that it has created. */
interface Known {
  readonly id: string;
  readonly index: number;
  readonly state: RunState;
  readonly task: string;
  readonly namespace: string | undefined;
  readonly attributes: Record<string, string>;
}

/**
 * Creates 16 runs that a careless search would confuse. A name, key, error or attribute of one run is a prefix of
 * another's, or matches it as an SQL LIKE pattern.
 */
function createRuns(scheduler: Scheduler): Promise<Known[]> {
  const tasks = ['Found_a', 'Found_ab', 'Found-a'].map((name) =>
    scheduler.handle(
      name,
      (index: number, { attempt }) =>
        STATES[index % 4] === 'FAILED' && fail(attempt === 1 ? 'earlier' : `Ошибка ${index}%`),
      { retry: { ...QUICK_RETRY, maxAttempts: 2 } },
    ),
  );
  return Promise.all(
    upTo(16).map(async (index) => {
      const task = itemAt(tasks, index % 3);
      const state = itemAt(STATES, index % 4);
      // Three of five runs have no namespace.
      const namespace = ['found', 'found-b'][index % 5];
      const attributes = { listed: 'yes', half: index < 8 ? '1' : '1,0' };
      const run = await task.submit(index, {
        attributes,
        key: `я/${index}`,
        priority: 1 + (index % 3),
        ...(namespace && { namespace }),
        // Cancelled and pending runs are delayed. A higher index is due sooner.
        ...(index % 4 > 1 && { delayMs: 3_600_000 - 10_000 * index }),
      });
      if (state !== 'PENDING') await (state === 'CANCELLED' ? run.cancel() : resultsOf([run]));
      return {
        id: run.id,
        index,
        state,
        task: namespace ? `${namespace}:${task.name}` : task.name,
        namespace,
        attributes,
      };
    }),
  );
}

/** Checks the order of the list, and that each filter finds exactly its runs among those of `createRuns`. */
async function search(scheduler: Scheduler): Promise<void> {
  const known = await createRuns(scheduler);
  const listed = { attributes: { listed: 'yes' } };
  const all = await collect(scheduler.runs(listed));
  const endsMs = all.flatMap(({ endedAt }) => endedAt?.getTime() ?? []);
  expect(
    'the order of finished runs',
    endsMs,
    endsMs.toSorted((left, right) => right - left),
  );
  expect(
    'the order of pending runs',
    all.filter(({ endedAt }) => !endedAt).map(({ input }) => input),
    [15, 11, 7, 3],
  );
  const endOf = ({ id }: Known): Date | undefined => all.find((run) => run.id === id)?.endedAt;
  const boundary = required(endOf(itemAt(known, 5)), 'the end of a failed run');
  // Each filter, with the model of the runs that it must find.
  const cases: [RunFilter, (run: Known) => boolean][] = [
    ...STATES.map((state): (typeof cases)[0] => [{ ...listed, state }, (run) => run.state === state]),
    [{ task: 'Found_a' }, ({ task }) => task === 'Found_a'],
    [{ task: 'found:Found_a' }, ({ task }) => task === 'found:Found_a'],
    [{ namespace: 'found' }, ({ namespace }) => namespace === 'found'],
    [{ name: 'fOUND_A' }, ({ index }) => index % 3 < 2],
    [{ key: 'я/1' }, ({ index }) => index === 1],
    [{ error: 'оШИБКА 1%' }, ({ index }) => index === 1],
    [{ ...listed, error: 'earlier' }, () => false],
    [{ attributes: { listed: 'yes', half: '1' } }, ({ index }) => index < 8],
    [{ ...listed, since: boundary }, (run) => (endOf(run) ?? boundary) >= boundary],
    [
      { ...listed, state: 'FAILED', until: boundary },
      (run) => run.state === 'FAILED' && (endOf(run) ?? boundary) < boundary,
    ],
  ];
  for (const [filter, isMatch] of cases)
    expect(
      `the runs for ${JSON.stringify(filter)}`,
      (await collect(scheduler.runs(filter))).map(({ id }) => id).sort(),
      known
        .filter(isMatch)
        .map(({ id }) => id)
        .sort(),
    );
  await Promise.all(known.filter(({ state }) => state === 'PENDING').map(({ id }) => scheduler.run(id).cancel()));
}

export async function listings(scheduler: Scheduler): Promise<void> {
  await Promise.all([search(scheduler), sideBySide([search])]);
}

/** A log that is too long keeps its head and its tail, and counts the lines between. A long line comes in parts. */
async function longLog(scheduler: Scheduler): Promise<void> {
  const count = 150;
  const length = 8_000;
  const long = `x${'🪐'.repeat(4_200)}`;
  // With `isLong`, the handler overfills its log. Otherwise it waits for its cancellation, and then logs one long line
  // and a few short ones.
  const task = scheduler.handle('long-log', async (isLong: boolean, { log, signal }) => {
    if (!isLong)
      return outcomeOf(untilAborted(signal)).then(() => {
        log.warn('%s\r\n\nend', long);
        return log.debug('stopped');
      });
    for (const index of upTo(count)) {
      log.info(String(index).padEnd(length));
      if (index === count / 2) await sleep(600);
    }
  });
  // One id is a prefix of the other.
  const run = await task.submit(true, { key: 'ab' });
  const cancelled = await task.submit(false, { key: 'a' });
  const following = collect(cancelled.logs({ follow: true }));
  await run.result();
  await cancelled.cancel();
  const parts = await following;
  expect(
    'the last lines of a cancelled attempt',
    parts.map((line) => line.text + (line.isPartial ? '' : `|${line.stream}|`)).join(''),
    `${long}|warn||warn|end|warn|stopped|debug|`,
  );
  const lines = await collect(run.logs());
  // A line's number follows from the lines before it, including the omitted ones.
  let next = 0;
  const numbers = lines.map(({ omittedBefore = 0 }) => {
    next += omittedBefore + 1;
    return next - 1;
  });
  expect(
    'the numbers of the kept lines',
    lines.map((line) => Number(line.text)),
    numbers,
  );
  // The log keeps about 250 kB of its head and 750 kB of its tail, which are 2 and 6 units of 125 kB.
  const head = lines.findIndex(({ omittedBefore }) => omittedBefore);
  expect(
    'the end, head and tail of a long log',
    [next, ...[head, lines.length - head].map((kept) => Math.round((kept * length) / 125_000))],
    [count, 2, 6],
  );
  expect(
    'the tail of a long log',
    (await collect(run.logs({ tail: 2 }))).map((line) => Number(line.text)),
    [count - 2, count - 1],
  );
}

/** The HTTP API gives the same log as a stream and in pages. */
async function logPages(scheduler: Scheduler): Promise<void> {
  const task = scheduler.handle('paged-log', async (_input: null, { log, shard }) => {
    for (const line of upTo(3)) await sleep(REACTION_MS, log.info(`${shard?.index}.${line}`));
  });
  const { id } = await task.sharded(2).submit(null);
  const textsOf = (pages: LogPage[]): string =>
    pages
      .flatMap(({ lines }) => lines.map((line) => line.text))
      .sort()
      .join();
  const events = (await text(await open(`GET tasks/${id}/log-stream`))).match(/(?<=^data:).*/gm) ?? [];
  const pages = [await api<LogPage>(`GET tasks/${id}/logs?limit=2`)];
  while (lastOf(pages).hasMore && pages.length < 9)
    pages.push(await api(`GET tasks/${id}/logs?limit=2&after=${lastOf(pages).next}`));
  expect(
    'the streamed and the paged log',
    [events.map((event) => JSON.parse(event) as LogPage), pages].map(textsOf),
    Array(2).fill('0.0,0.1,0.2,1.0,1.1,1.2'),
  );
}

export async function longLogs(scheduler: Scheduler): Promise<void> {
  await Promise.all([longLog(scheduler).then(() => logPages(scheduler)), sideBySide([longLog])]);
}
