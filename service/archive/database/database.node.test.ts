import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import { storedKey, type RunRecord } from '../../../scheduler/model/index.js';
import { inOrder } from '../../../scheduler/requests/list-order.js';
import type { SearchQuery } from '../../client/node-archive.js';
import { searchRuns } from '../../client/run-search.js';
import { hasServer, startPostgresql, type OwnServer } from '../../../tasks/guards/servers.fixture.js';
import { temporaryFolder } from '../../../tasks/open-schedulers.fixture.js';
import { needsArchiveRestore } from '../restore.js';
import { archived, finishedRun, openArchive, storeListing, type RunSketch } from '../runs.fixture.js';
import type { Location } from './connection.js';
import type { Call } from './operations.js';
import { recordOf } from './records.js';
import { SqliteDatabase } from './sqlite.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const NOW_MS = 20_000 * DAY_MS + 754 * MINUTE_MS;
const UNLIMITED = { successMs: 999 * DAY_MS, failureMs: 999 * DAY_MS, count: Infinity, bytes: Infinity };

const hasPostgresql = hasServer('postgresql');
let server: OwnServer;
let schemas = 0;
beforeAll(async () => void (hasPostgresql && (server = await startPostgresql())), 120_000);
afterAll(() => server?.close());

async function inSqlite(): Promise<Location> {
  return { cluster: 'c', file: join(temporaryFolder(), 'runs.sqlite') };
}

async function administer(sql: string): Promise<void> {
  const client = new pg.Client({ host: server.folder, user: 'postgres' });
  await client.connect();
  await client.query(sql).finally(() => client.end());
}

async function inPostgresql(): Promise<Location> {
  await administer(`CREATE SCHEMA s${++schemas}`);
  const url = `postgresql://postgres@/postgres?host=${server.folder}&options=-c%20search_path%3Ds${schemas}`;
  return { cluster: 'c', file: '', url };
}

function opened(location: Location): Call {
  const { call, close } = openArchive(location);
  onTestFinished(close);
  return call;
}

async function add(call: Call, sketches: readonly RunSketch[]): Promise<void> {
  await call('copy', sketches.map(finishedRun).map(archived), NOW_MS);
}

async function prunedIds(call: Call, limits: Partial<typeof UNLIMITED>): Promise<readonly string[]> {
  while (await call('prune', { ...UNLIMITED, ...limits }, NOW_MS));
  return (await call('search', { limit: 1_000 })).runs.map(({ executionId }) => executionId);
}

const some = <T>(...values: readonly T[]) => fc.constantFrom(...values);
const TASKS = ['mail', 'Mail_2', 'report', 'acme:mail', 'acme:report'];
const KEYS = ['k1', 'ann@example.org'];
const attributes = fc.dictionary(some('region', 'tier'), some('eu', 'a\0b', '%'), { noNullPrototype: true });
const someRun = fc.record({
  task: some(...TASKS),
  endedMs: fc.integer({ min: 0, max: 25 }).map((ago) => NOW_MS - ago),
  state: some('SUCCEEDED', 'FAILED', 'CANCELLED' as const),
  error: some('Timeout\nof ÄPFEL', '100% full', 'a_b\0c', ''),
  definition: fc.record({
    dedupeKey: some('', ...KEYS.map(storedKey)),
    attributes,
    executor: some(
      { kind: 'workflow', steps: [] },
      { kind: 'function', name: 'f', input: new Uint8Array([0, 255]) },
      { kind: 'shell', command: 'true' },
    ),
  }),
}) as fc.Arbitrary<RunSketch>;
const rarely = <T>(value: fc.Arbitrary<T>) => fc.oneof({ arbitrary: fc.constant(undefined), weight: 3 }, value);
const someQuery = fc
  .record({
    limit: fc.integer({ min: 3, max: 40 }),
    state: rarely(some('SUCCEEDED', 'FAILED', 'CANCELLED')),
    task: rarely(some(...TASKS)),
    namespace: rarely(some('acme')),
    workflows: rarely(some(true)),
    name: rarely(some('MAIL', '_', ':r')),
    key: rarely(some(...KEYS)),
    error: rarely(some('äpfel', '%', '_', 'b\0', 'TIME')),
    attributes: rarely(attributes),
    fromMs: rarely(some(NOW_MS - 20, NOW_MS - 5)),
    toMs: rarely(some(NOW_MS - 10, NOW_MS)),
  })
  .map((query) => Object.fromEntries(Object.entries(query).filter(([, value]) => value !== undefined)) as SearchQuery);

describe.each([['SQLite', inSqlite] as const, ...(hasPostgresql ? [['PostgreSQL', inPostgresql] as const] : [])])(
  'in %s',
  (_, locate) => {
    it('the pages of a search hold the same runs as a search of the store', async () => {
      const call = opened(await locate());
      const runs = (await fc.sample(someRun, { numRuns: 150, seed: 1 })).map(finishedRun).sort(inOrder);
      // The first release stores runs unpacked.
      await call(
        'copy',
        runs.slice(0, 90).map((run) => ({ id: run.executionId, record: recordOf(run) })),
        NOW_MS,
      );
      await call('copy', [...runs, ...runs].map(archived), NOW_MS);
      expect((await call('search', { limit: 1_000 })).runs).toEqual(runs);
      const property = fc.property(someQuery, async (query) => {
        const found: RunRecord[] = [];
        for (let page = await call('search', query); ; page = await call('search', { ...query, before: page.next })) {
          found.push(...page.runs);
          if (page.next === undefined) break;
        }
        const { done } = await searchRuns(storeListing(runs), undefined, { ...query, limit: 1_000 });
        expect(found.map(({ executionId }) => executionId)).toEqual(done.map(({ executionId }) => executionId));
      });
      await fc.assert(property, { numRuns: sized(100, 2_000) });
    });

    it('members that write the same runs concurrently store and count them once', async () => {
      const location = await locate();
      const calls = [opened(location), ...(location.url === undefined ? [] : [opened(location), opened(location)])];
      const runs = [1, 2, 3].map((ago) => archived(finishedRun({ task: 'a', endedMs: NOW_MS - ago })));
      await Promise.all(calls.flatMap((call) => [call('copy', runs, NOW_MS), call('copy', runs.toReversed(), NOW_MS)]));
      const buckets = await calls[0]!('series', { fromMs: NOW_MS - 1, toMs: NOW_MS, bucketMs: DAY_MS });
      expect(buckets).toMatchObject([{ succeeded: 3 }]);
      expect(await prunedIds(calls[0]!, {})).toHaveLength(3);
    });

    it('statistics count the runs of a range, and compare durations with the range before', async () => {
      const call = opened(await locate());
      const hourly = (task: string, durationOf: (hours: number) => number): RunSketch[] =>
        Array.from({ length: 144 }, (_, hours) => ({
          task,
          endedMs: NOW_MS - hours * HOUR_MS - 1,
          durationMs: durationOf(hours),
        }));
      await add(call, [
        ...hourly('steady', () => 1_000),
        { task: 'steady+step', id: 'steady=1+step', endedMs: NOW_MS - 1 },
      ]);
      await add(
        call,
        hourly('acme:slower', (hours) => (hours < 40 ? 8_000 : 2_000)),
      );
      await add(call, [
        { task: 'broken', id: 'broken=1', endedMs: NOW_MS - 9, error: 'exit code 3\noutput', durationMs: 7 },
      ]);
      const range = { fromMs: NOW_MS - 40 * HOUR_MS, toMs: NOW_MS };
      const stats = (query: object) =>
        call('taskStats', { ...range, sort: 'failures', limit: 9, offset: 0, ...query }, NOW_MS);
      const { tasks, total } = await stats({});
      expect([total, ...tasks.map(({ recent }) => recent.length)]).toEqual([3, 1, 20, 20]);
      expect(tasks).toMatchObject([
        { task: 'broken', failed: 1, typicalMs: null, lastFailure: { executionId: 'broken=1', reason: 'exit code 3' } },
        { task: 'acme:slower', succeeded: 40, typicalMs: 8_000, previousTypicalMs: 2_000, lastFailure: null },
        { task: 'steady', succeeded: 40, typicalMs: 1_000, previousTypicalMs: 1_000 },
      ]);
      const names = async (query: object) => (await stats(query)).tasks.map(({ task }) => task);
      expect(await names({ sort: 'slowdown' })).toEqual(['acme:slower', 'steady', 'broken']);
      expect([await names({ namespace: 'acme' }), await names({ name: 'EAD' })]).toEqual([['acme:slower'], ['steady']]);
      const lastHour = { fromMs: NOW_MS - 1, toMs: NOW_MS, bucketMs: HOUR_MS };
      const [all] = await call('series', lastHour);
      expect(all).toMatchObject({ succeeded: 2, failed: 1, cancelled: 0, waitP95Ms: 5 });
      expect([all!.p50Ms! / 1_000, all!.p99Ms! / 8_000]).toEqual([expect.closeTo(1, 1), expect.closeTo(1, 1)]);
      expect(await call('series', { ...lastHour, namespace: 'acme' })).toMatchObject([{ succeeded: 1, failed: 0 }]);
    });

    it("failures outlive successes, and a schedule's last runs and last success outlive both", async () => {
      const call = opened(await locate());
      const ago = (days: number, more: Partial<RunSketch>) => ({ task: 'a', endedMs: NOW_MS - days * DAY_MS, ...more });
      await add(
        call,
        [6, 8].map((days) => ago(days, { id: `a=ok${days}` })),
      );
      await add(
        call,
        [29, 31].map((days) => ago(days, { id: `a=bad${days}`, error: 'x' })),
      );
      for (let days = 115; days > 100; days--) {
        await add(call, [ago(days, { task: 'n', id: `n@${days}.1`, cron: '@daily', error: days < 114 ? 'x' : '' })]);
      }
      const kept = [101, 102, 103, 104, 105, 106, 107, 108, 109, 110, 114].map((days) => `n@${days}.1`);
      expect(await prunedIds(call, { successMs: 7 * DAY_MS, failureMs: 30 * DAY_MS })).toEqual([
        'a=ok6',
        'a=bad29',
        ...kept,
      ]);
      expect(await prunedIds(call, { count: 0, bytes: 0 })).toEqual(kept);
    });

    it.each([{ successMs: 7 * DAY_MS }, { count: 6 }])(
      'with %o, a failed run does not outlive the success that replaced it',
      async (limits) => {
        const call = opened(await locate());
        const ago = (days: number, id: string, more = {}) => ({
          task: 'a',
          id,
          endedMs: NOW_MS - days * DAY_MS,
          ...more,
        });
        const keyed = { definition: { dedupeKey: 'k' } };
        await add(call, [
          ago(30, 'a=resumed-old'),
          ago(29, 'a=before', keyed),
          ago(28, 'a=bad', { error: 'x', ...keyed }),
          ago(27, 'b=other', { task: 'b', ...keyed }),
          ago(26, 'a=resumed-1'),
          ago(25, 'a=retry-1'),
          ago(24, 'a=again', keyed),
          ago(23, 'a=third', keyed),
          ago(2, 'a=2'),
          ago(1, 'a=1'),
        ]);
        expect(await prunedIds(call, limits)).toEqual(['a=1', 'a=2', 'a=again', 'a=retry-1', 'a=resumed-1', 'a=bad']);
        expect(await prunedIds(call, { count: 0 })).toEqual([]);
      },
    );

    it("the large log of a schedule's last run neither protects other runs nor pushes them out", async () => {
      const call = opened(await locate());
      const at = (minutes: number) => ({ task: 'a', id: `a=${minutes}`, endedMs: NOW_MS - minutes * MINUTE_MS });
      await add(call, [{ ...at(20), task: 'n', id: 'n@1.1', cron: '@daily' }, ...[10, 11, 12].map(at)]);
      const chunk = { executionId: 'n@1.1', token: 1, sequence: 1, atMs: NOW_MS - HOUR_MS, text: 'x'.repeat(9_999) };
      await call('appendLogs', [chunk]);
      expect(await prunedIds(call, { bytes: 400 })).toEqual(['a=10', 'n@1.1']);
    });

    it.each([{ count: 6 }, { bytes: 1_650 }])(
      'with %o, successes and logs do not push out a few failures',
      async (limits) => {
        const call = opened(await locate());
        const at = (minutes: number) => ({ task: 'a', id: `a=${minutes}`, endedMs: NOW_MS - minutes * MINUTE_MS });
        await add(call, [{ ...at(99), error: 'x' }, ...[10, 11, 12, 13, 14, 15, 16, 17].map(at)]);
        await call('appendLogs', [{ executionId: 'a=17', token: 1, sequence: 1, atMs: 1e12 * 2, text: '' }]);
        await call('appendLogs', [
          { executionId: 'a=10', token: 1, sequence: 1, atMs: NOW_MS - HOUR_MS, text: 'x'.repeat(9_999) },
        ]);
        expect(await prunedIds(call, limits)).toEqual(['a=10', 'a=11', 'a=12', 'a=13', 'a=14', 'a=99']);
        const logs = [await call('listLogs', 'a=10'), await call('listLogs', 'a=17')];
        expect(logs.map(({ length }) => length)).toEqual(['count' in limits ? 1 : 0, 0]);
      },
    );

    it("a run's log includes its steps, and loses its middle when it is too long", async () => {
      const call = opened(await locate());
      const chunk = (sequence: number, executionId = 'a=1') => ({
        executionId,
        token: 2 ** 50,
        sequence,
        atMs: 1,
        text: 'x'.repeat(250_000),
      });
      await call(
        'appendLogs',
        [1, 2, 3, 4, 5, 6, 6].map((sequence) => chunk(sequence)),
      );
      await call('appendLogs', [chunk(1, 'a=1+step'), chunk(1, 'a=10')]);
      expect((await call('listLogs', 'a=1')).map(({ lastSequence }) => lastSequence).sort()).toEqual([1, 6]);
      const { chunks } = await call('readLogs', { executionId: 'a=1', token: 2 ** 50, after: 0, maxBytes: 800_000 });
      expect(chunks).toEqual([chunk(1), chunk(4), chunk(5)]);
    });

    it('a run that ends again, or is open again, loses its earlier outcome in searches and statistics', async () => {
      const call = opened(await locate());
      const first = finishedRun({ task: 'a', endedMs: NOW_MS, state: 'CANCELLED', definition: { dedupeKey: 'k' } });
      const second = { ...first, state: 'SUCCEEDED', finishedMs: NOW_MS + 1 } as const;
      const day = () => call('series', { fromMs: NOW_MS, toMs: NOW_MS + 1, bucketMs: DAY_MS });
      for (const run of [first, second, second]) await call('copy', [archived(run)], NOW_MS);
      expect((await call('search', { limit: 9, key: 'k' })).runs).toEqual([second]);
      expect(await day()).toMatchObject([{ succeeded: 1, cancelled: 0 }]);
      await call('reopen', [first], NOW_MS);
      expect(await call('find', first.executionId)).toBeUndefined();
      expect(await day()).toMatchObject([{ succeeded: 0, cancelled: 0, p50Ms: null }]);
    });

    it.each([
      ['a@1.1', NOW_MS, 1],
      ['a=child', NOW_MS, 1],
      ['a~key', NOW_MS, 1],
      ['a~before', NOW_MS - 1, 2],
      ['a~after', NOW_MS + 1_000, 2],
    ])('only a run that a restore has undone is replaced by a later run with the id %s', async (id, endedMs, count) => {
      const call = opened(await locate());
      const old = finishedRun({ task: 'a', id, endedMs });
      const recreated = finishedRun({ task: 'a', id, endedMs: NOW_MS + 2_000 });
      await call('copy', [archived(old)], NOW_MS);
      await call('noteRewind', { fromMs: NOW_MS, toMs: NOW_MS + 1_000 });
      // A peer may still send the old run.
      for (const run of [recreated, old]) {
        await call('copy', [archived(run)], NOW_MS);
        expect((await call('search', { limit: 9 })).runs).toEqual([recreated, old].slice(0, count));
      }
    });

    it('logs are exported in pages, from a given time', async () => {
      const call = opened(await locate());
      const chunks = [1, 2, 3].map((n) => ({ executionId: 'a=1', token: 1, sequence: n, atMs: NOW_MS + n, text: '' }));
      await call('appendLogs', chunks);
      const first = await call('exportLogs', { after: 0, fromMs: NOW_MS + 2 }, 1);
      expect(first).toMatchObject({ chunks: [chunks[1]], hasMore: true });
      expect(await call('exportLogs', { after: first.next, fromMs: 0 }, 1)).toMatchObject({
        chunks: [chunks[2]],
        hasMore: false,
      });
    });

    it("another cluster's archive is refused", async () => {
      const location = await locate();
      await opened(location)('coverage');
      await expect(opened({ ...location, cluster: 'other' })('coverage')).rejects.toThrow('belongs to the cluster "c"');
    });
  },
);

it.runIf(hasPostgresql)('after a crash of PostgreSQL, one call fails and the next one reconnects', async () => {
  const call = opened(await inPostgresql());
  await add(call, [{ task: 'a', id: 'a=1', endedMs: NOW_MS }]);
  await server.crash();
  await expect(call('find', 'a=1')).rejects.toThrow('PostgreSQL (archive.url)');
  expect(await call('find', 'a=1')).toMatchObject({ state: 'SUCCEEDED' });
});

it('a damaged file is moved away and replaced', async () => {
  const location = await inSqlite();
  writeFileSync(location.file, 'not a database'.repeat(999));
  const call = opened(location);
  await expect(call('coverage')).rejects.toThrow(`renamed to ${location.file}.damaged`);
  expect(await call('coverage')).toEqual({ revision: 0, endedMs: 0, gaps: [] });
});

it('a file whose header is intact is replaced when a query reaches a damaged page', async () => {
  const location = await inSqlite();
  const { call, close } = openArchive(location);
  await add(call, Array(60).fill({ task: 'a', endedMs: NOW_MS, error: 'x'.repeat(999) })).finally(close);
  const db = new SqliteDatabase(location.file);
  await db.query('PRAGMA wal_checkpoint(TRUNCATE)').finally(() => db.close());
  writeFileSync(location.file, readFileSync(location.file).fill(7, 25 * 4096));
  await expect(opened(location)('search', { limit: 99 })).rejects.toThrow(`renamed to ${location.file}.damaged`);
});

describe.runIf(hasPostgresql)('in a restricted PostgreSQL database', () => {
  it.each(['WIN1252', 'KOI8R'])('the encoding %s keeps and finds any text', async (encoding) => {
    await administer(`CREATE DATABASE "${encoding}" ENCODING '${encoding}' TEMPLATE template0`);
    const call = opened({ cluster: 'c', file: '', url: `postgresql://postgres@/${encoding}?host=${server.folder}` });
    const text = 'é \\👍 щ \u0081';
    const run = finishedRun({ task: 'a', endedMs: NOW_MS, error: text, definition: { attributes: { text } } });
    await call('copy', [archived(run)], NOW_MS);
    expect((await call('search', { limit: 1, error: '👍 Щ', attributes: { text } })).runs).toEqual([run]);
  });

  it('a role needs no right to create tables, and a rejected or damaged row blocks no other', async () => {
    const location = await inPostgresql();
    await add(opened(location), [{ task: 'a', id: 'a=0', endedMs: NOW_MS - 1 }]);
    await administer(`SET search_path = s${schemas}; CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA s${schemas} TO app;
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA s${schemas} TO app;
      GRANT USAGE ON ALL SEQUENCES IN SCHEMA s${schemas} TO app; UPDATE orrery_rollups SET histograms = '{';
      ALTER TABLE orrery_runs ADD CHECK (task <> 'b'); ALTER TABLE orrery_logs ADD CHECK (token <> 2)`);
    const call = opened({ ...location, url: location.url!.replace('postgres@', 'app@') });
    const runs = [...'abab'].map((task, at) =>
      archived(finishedRun({ task, id: `${task}=${at + 1}`, endedMs: NOW_MS + at })),
    );
    await call('append', { ids: runs.map(({ id }) => id), values: runs.map(({ record }) => record) }, NOW_MS, {
      from: 0,
      to: 4,
    });
    expect(await prunedIds(call, {})).toEqual(['a=3', 'a=1', 'a=0']);
    expect(await call('coverage')).toMatchObject({
      revision: 4,
      gaps: [{ fromMs: NOW_MS + 1 }, { fromMs: NOW_MS + 3 }],
    });
    await call(
      'appendLogs',
      [1, 2, 3].map((token) => ({ executionId: 'a=1', token, sequence: 1, atMs: 1, text: '' })),
    );
    expect(await call('listLogs', 'a=1')).toMatchObject([{ token: 1 }, { token: 3 }]);
  });
});

it.runIf(hasPostgresql)('a restore sees the members of its own schema, and no other restore', async () => {
  const [own, other] = [await inPostgresql(), await inPostgresql()];
  const config = {
    cluster: 'c',
    node: 'n1',
    members: ['n1', 'n2'],
    coordinator: 'raft',
    dataDirectory: '',
    archive: { url: own.url },
  } as never;
  const restore = opened({ ...own, isRestore: true });
  await restore('noteRewind', { fromMs: 5, toMs: 6 });
  await opened(other)('coverage');
  expect(await needsArchiveRestore(config, 1)).toBe(true);
  await opened(own)('coverage');
  await expect(needsArchiveRestore(config, 1)).rejects.toThrow('archive.url: a running node uses the archive');
  // A member that restores late joins those that have started from the same backup.
  expect(await needsArchiveRestore(config, 5)).toBe(false);
});
