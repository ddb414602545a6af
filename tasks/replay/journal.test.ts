import { describe, expect, test, vi } from 'vitest';
import { DURABLE_LIMITS, type InboxMessage } from '../../scheduler/durable/index.js';
import { fail, ONCE } from '../../testing/durable/trial.fixture.js';
import type { DurableContext } from './context.js';
import { describeJournal } from '../../service/journal/describe-journal.js';
import { JournalWriter } from './journal-writer.js';
import type { Append } from './port.js';
import { TestJournal } from './port.fixture.js';
import { readSteps } from '../../service/journal/read-steps.js';

const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

test.each([
  { atMs: 990, result: 'yes' },
  { atMs: 1_010, result: undefined },
])('a timeout at 1000 ms waits for the inbox, and a signal from $atMs ms gives $result', async ({ atMs, result }) => {
  let readMs = -Infinity;
  const votes: unknown[] = [];
  let deliver: (message: InboxMessage) => void;
  const outcome = await new TestJournal().execute(
    async (run) => votes.push(await run.waitFor('vote', { timeoutMs: 0 })),
    {
      subscribe: (listener) => void (deliver = listener),
      get inboxReadMs() {
        return readMs;
      },
      async readInbox() {
        await new Promise(setImmediate);
        deliver({ id: 'a', sequence: 1, atMs, body: { kind: 'signal', name: 'vote', value: 'yes' } });
        readMs = 1_020;
      },
    },
  );
  expect([votes, outcome.type]).toEqual([[result], result === undefined ? 'failed' : 'returned']);
});

describe('a deploy', () => {
  const old = async (run: DurableContext) => [await run.step('a', () => 1), await run.waitFor('b')];
  const work = vi.fn();

  test.each<[string, (run: DurableContext) => unknown, string]>([
    ['removes a step', (run) => run.waitFor('b'), 'has step "a" next, but the function is at waitFor "b"'],
    [
      'changes the kind of a step',
      (run) => run.sleep('a', { ms: 1 }),
      'has step "a" next, but the function is at sleep "a"',
    ],
    ['returns earlier', (run) => run.step('a', work), 'has waitFor "b" next, but the function ends before that'],
    ['throws earlier', () => fail('typo'), 'has step "a" next, but the function throws "typo"'],
  ])('that %s pauses the run without a write, and a rollback resumes it', async (_change, changed, reason) => {
    const journal = new TestJournal();
    await journal.execute(old);
    expect(await journal.execute(changed)).toMatchObject({ type: 'paused', reason: expect.stringContaining(reason) });
    expect(await journal.execute(old)).toMatchObject({ type: 'suspended' });
    expect([journal.records.length, work.mock.calls.length]).toEqual([3, 0]);
  });

  test('with a patch applies only to runs that have not passed it', async () => {
    const patched = async (run: DurableContext) => (run.patched('p') && (await run.step('new', () => 0)), old(run));
    const [before, after] = [new TestJournal(), new TestJournal()];
    await before.execute(old);
    for (const journal of [before, after, before, after])
      expect((await journal.execute(patched)).type).toBe('suspended');
    const names = [before, after].map(({ records }) => describeJournal(records).map(({ name }) => name));
    expect(names).toEqual([
      ['a', 'b'],
      ['new', 'a', 'b'],
    ]);
  });

  test('with a patch keeps old workers from taking a patched run down the old branch', async () => {
    const waitsFirst = (guard: (run: DurableContext) => boolean) => async (run: DurableContext) => {
      const isNew = guard(run);
      await run.sleep('a', { ms: 1 });
      return run.step(isNew ? 'new' : 'old', () => isNew);
    };
    const [unpatched, patched] = [waitsFirst(() => false), waitsFirst((run) => run.patched('p'))];
    const [journal, later] = [new TestJournal(), { nowMs: () => 2_000 }];
    await journal.execute(patched);
    const reason = expect.stringContaining('run.deprecatePatch("p")');
    expect(await journal.execute(unpatched, later)).toMatchObject({ type: 'paused', reason });
    expect(await journal.execute(patched, later)).toEqual({ type: 'returned', value: true });
  });

  test('can remove a patch in two stages, while workers of the previous stage are still running', async () => {
    const patched = async (run: DurableContext) => (run.patched('p') && (await run.step('new', () => 0)), old(run));
    const removed = (run: DurableContext) => run.step('new', () => 0).then(() => old(run));
    const deprecated = (run: DurableContext) => (run.deprecatePatch('p'), removed(run));
    for (const versions of [
      [patched, deprecated],
      [deprecated, patched, removed],
      [removed, deprecated],
    ]) {
      const journal = new TestJournal();
      for (const version of versions) expect((await journal.execute(version)).type).toBe('suspended');
    }
  });

  test('that adds a random id does not change the later ones', async () => {
    const ids: string[] = [];
    const journal = new TestJournal();
    for (const addsId of [false, true]) {
      await journal.execute(async (run) => {
        if (addsId) run.uuid();
        await run.step('a', () => 1);
        ids.push(run.uuid());
        await run.waitFor('b');
      });
    }
    expect(ids).toEqual([ids[0], ids[0]]);
  });

  const drawing = (method: 'uuid' | 'random', count: number, next: (run: DurableContext) => unknown) => {
    return (run: DurableContext) => (range(count).forEach(() => run[method]()), next(run));
  };

  test.each([
    ['uuid', 3, old],
    ['uuid', 1, old],
    ['random', 0, (run: DurableContext) => run.waitFor('b')],
  ] as const)('that calls %s %i times instead of twice pauses the run without a write', async (method, count, next) => {
    const journal = new TestJournal();
    await journal.execute(drawing(method, 2, next));
    const { length } = journal.records;
    const reason = expect.stringContaining(`run.${method}()`);
    expect(await journal.execute(drawing(method, count, next))).toMatchObject({ type: 'paused', reason });
    expect((await journal.execute(drawing(method, 2, next))).type).toBe('suspended');
    expect(journal.records).toHaveLength(length);
  });

  test('is not suspected if a crash has lost some values, or a foreign promise separates them', async () => {
    const body = drawing('uuid', 2, (run) => new Promise(setImmediate).then(() => drawing('uuid', 1, old)(run)));
    const journal = new TestJournal();
    await journal.execute(body);
    expect((await journal.execute(body)).type).toBe('suspended');
    journal.records.length = 1;
    expect((await journal.execute(body)).type).toBe('suspended');
  });

  test('that reads the time earlier does not change the later times', async () => {
    const times: number[] = [];
    const journal = new TestJournal();
    for (const nowMs of [1_000, 9_000]) {
      const body = async (run: DurableContext) => {
        if (nowMs > 1_000) run.now();
        await run.step('a', () => 1);
        times.push(run.now().getTime());
        await run.waitFor('b');
      };
      await journal.execute(body, { nowMs: () => nowMs });
    }
    expect(times).toEqual([1_000, 1_000]);
  });
});

test('appends stay within the limits of the scheduler', async () => {
  const journal = new TestJournal();
  await journal.execute((run) =>
    Promise.all(
      range(60).flatMap((n) => [
        run.call('child', { name: 'task' }, n < 50 ? n : 'x'.repeat(200_000)),
        run.step('big', () => 'x'.repeat(60_000)),
      ]),
    ),
  );
  expect(journal.appends.flatMap(({ children }) => children)).toHaveLength(60);
  for (const { records, children } of journal.appends) {
    expect(JSON.stringify(records).length).toBeLessThanOrEqual(DURABLE_LIMITS.appendLength);
    expect(children.reduce((sum, { length }) => sum + length, 0)).toBeLessThanOrEqual(DURABLE_LIMITS.childrenLength);
    expect(children.length).toBeLessThanOrEqual(DURABLE_LIMITS.appendChanges);
  }
});

test('children that are ready together share an append, even behind other records', async () => {
  const { appendChanges } = DURABLE_LIMITS;
  const counts: number[] = [];
  const append = ({ children }: Append): Promise<void> => Promise.resolve(void counts.push(children.length));
  const writer = new JournalWriter({ port: { append } } as never, vi.fn(), vi.fn());
  writer.add({ type: 'ended', step: 'earlier', kind: 'call', atMs: 0 }, { consume: 'message' });
  for (const step of range(appendChanges).map(String))
    writer.add({ type: 'started', step, kind: 'call', atMs: 0 }, { child: { runId: step, taskId: 'task', length: 1 } });
  writer.flush(true);
  await Promise.resolve();
  writer.flush(true);
  expect(counts).toEqual([0, appendChanges]);
});

test('a journal that grows too long advises continueAsNew, then fails and is compensated', async () => {
  const undo = vi.fn();
  let advisedAt = 0;
  const outcome = await new TestJournal().execute(async (run) => {
    await run.step('first', () => 1, { undo });
    for (const index of range(1_000)) {
      await run.step('page', () => 'x'.repeat(50_000));
      if (run.shouldContinueAsNew) advisedAt ||= index + 1;
    }
  });
  const reason = expect.stringMatching(/more than 16000000 characters of JSON; call run.continueAsNew/);
  const note = expect.stringContaining('step "page#10" and 310 more have no undo');
  expect(outcome).toEqual({ type: 'failed', reason, note, undo: { state: 'UNDONE' } });
  expect([advisedAt, undo.mock.calls.length]).toEqual([80, 1]);
});

test('a draining worker finishes the running step, and leaves the next one to another worker', async () => {
  const closing = new AbortController();
  const journal = new TestJournal();
  const body = async (run: DurableContext) => [
    await run.step('a', () => (closing.abort(), true)),
    await run.step('b', () => 2),
  ];
  expect(await journal.execute(body, { closing: closing.signal })).toMatchObject({
    type: 'suspended',
    untilMs: 1_000,
  });
  expect(describeJournal(journal.records)).toMatchObject([{ name: 'a', state: 'SUCCEEDED' }]);
  expect(await journal.execute(body)).toEqual({ type: 'returned', value: [true, 2] });
});

test('a replay does not repeat the lines of run.log', async () => {
  const info = vi.fn();
  const journal = new TestJournal();
  const body = async (run: DurableContext) => {
    run.log.info('before');
    await run.step('a', ({ log }) => log.info('inside'));
    await run.sleep('nap', { ms: 5 });
    run.log.info('after', 5);
  };
  for (const nowMs of [1, 2, 6]) await journal.execute(body, { log: { ...console, info }, nowMs: () => nowMs });
  expect(info.mock.calls).toEqual([['before'], ['inside'], ['after', 5]]);
});

test('describeJournal gives the state of each step', async () => {
  const journal = new TestJournal();
  await journal.execute(async (run) => {
    await run.step('a', () => new Date(0));
    await run.step('a', () => fail('no'), ONCE).catch(() => undefined);
    await run.waitFor('review', { timeoutMs: 0 });
    const retry = { initialMs: 5_000, jitterPercent: 0 };
    await Promise.all([run.step('flaky', () => fail('busy'), { retry }), run.call('ship', { name: 'task' }, 1)]);
  });
  const times = { startedMs: 1_000, endedMs: 1_000 };
  expect(describeJournal(journal.records)).toEqual([
    {
      name: 'a',
      kind: 'step',
      state: 'SUCCEEDED',
      ...times,
      attempts: 1,
      result: new Date(0).toISOString(),
      resultTypes: 'Date',
    },
    { name: 'a#2', kind: 'step', state: 'FAILED', ...times, attempts: 1, error: 'Error: no' },
    { name: 'review', kind: 'signal', state: 'TIMED_OUT', ...times },
    {
      name: 'flaky',
      kind: 'step',
      state: 'RETRYING',
      startedMs: 1_000,
      untilMs: 6_000,
      attempts: 1,
      error: 'Error: busy',
    },
    { name: 'ship', kind: 'call', state: 'WAITING', startedMs: 1_000, childRunId: 'ship' },
  ]);
});

test.each([
  { state: 'SUCCEEDED', shown: { state: 'SUCCEEDED', result: 7 } },
  { state: 'CANCELLED', shown: { state: 'FAILED', error: 'TaskFailed: stopped' } },
] as const)('a $state child is shown as ended before its parent has read the result', async ({ state, shown }) => {
  const journal = new TestJournal();
  await journal.execute((run) => run.call('ship', { name: 'task' }, 1));
  const body = { kind: 'child-ended', executionId: 'ship', step: 'ship', state, value: 7, error: 'stopped' };
  const responses = [
    { type: 'journal', records: journal.records },
    { type: 'inbox', messages: [{ sequence: 1, body: { kind: 'cancel' } }], hasMore: true },
    { type: 'inbox', messages: [{ sequence: 2, atMs: 2_000, body }], hasMore: false },
  ];
  const read = await readSteps(() => Promise.resolve(responses.shift() as never), 'run');
  expect(read).toMatchObject({ steps: [{ childRunId: 'ship', endedMs: 2_000, ...shown }] });
});

test.each([
  { shortage: undefined, started: 64 },
  { shortage: { mustYield: false, childLength: 0 }, started: 8 },
])('only $started of 500 concurrent steps have started when the store fills', async ({ shortage, started }) => {
  const journal = new TestJournal();
  const page = vi.fn(() => 'x'.repeat(20_000));
  const outcome = await journal.execute((run) => Promise.all(range(500).map(() => run.step('page', page))), {
    get shortage() {
      return journal.appends.length > 0 ? { mustYield: true, childLength: 0 } : shortage;
    },
  });
  expect([outcome.type, page.mock.calls.length, journal.records.length]).toEqual(['suspended', started, 2 * started]);
});

test('steps that wait for each other all start', async () => {
  const waiting: (() => void)[] = [];
  const meet = () => new Promise<void>((resolve) => waiting.push(resolve) === 100 && waiting.forEach((go) => go()));
  const outcome = await new TestJournal().execute((run) => Promise.all(range(100).map(() => run.step('meet', meet))));
  expect(outcome.type).toBe('returned');
});

const OMITS = { shortage: { mustYield: false, childLength: 0, omitsResults: true } };
const PAGE = 'x'.repeat(20_000);

function saga(undo: (result: unknown) => unknown) {
  return async (run: DurableContext): Promise<void> => {
    const options = { undo, undoOptions: { retry: { initialMs: 60_000, maxMs: 60_000 } } };
    await run.step('charge', () => 'small', options);
    await Promise.all(range(2).map(() => run.step('page', () => PAGE, options)));
    throw new Error('stop');
  };
}

test('compensations get the results that the journal omits, also after a long backoff', async () => {
  const journal = new TestJournal();
  const undo = vi.fn().mockRejectedValueOnce(new Error('down'));
  let nowMs = 0;
  const closing = new AbortController().signal;
  const outcome = journal.execute(saga(undo), { ...OMITS, closing, nowMs: () => nowMs });
  await vi.waitUntil(() => journal.records.at(-1)?.type === 'retrying', 30_000);
  nowMs = 600_000;
  // The event wakes the execution, which then reads the clock.
  closing.dispatchEvent(new Event('abort'));
  expect(await outcome).toMatchObject({ undo: { state: 'UNDONE' } });
  expect(undo.mock.calls.map(([result]) => result as unknown)).toEqual([PAGE, PAGE, PAGE, 'small']);
  expect(JSON.stringify(journal.records).length).toBeLessThan(PAGE.length);
});

test('a compensation does not run once its omitted result is lost, and a retry compensates the other steps', async () => {
  const journal = new TestJournal();
  await journal.execute(saga(vi.fn()), OMITS);
  journal.records.length = journal.records.findIndex(({ type }) => type === 'stopped') + 1;
  const undo = vi.fn();
  expect(await journal.execute(saga(undo))).toMatchObject({ undo: { state: 'UNDO_FAILED' } });
  expect(undo).not.toHaveBeenCalled();
  journal.records.push({ type: 'undo-resumed', runId: 'retry' });
  expect(await journal.execute(saga(undo))).toMatchObject({ undo: { state: 'UNDO_FAILED' } });
  expect(undo.mock.calls).toEqual([['small', expect.anything()]]);
});

test('runs whose functions return together end in one turn of the event loop, so that they can share a write', async () => {
  const ended: unknown[] = [];
  const outcomes = [1, 2, 3].map((value) => new TestJournal().execute(() => value).then(() => ended.push(value)));
  await outcomes[0];
  await new Promise((resolve) => process.nextTick(resolve));
  expect(ended).toEqual([1, 2, 3]);
});
