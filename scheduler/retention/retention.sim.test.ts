import { describe, expect, it } from 'vitest';
import type { Compare, Coordinator, Operation } from '../../protocols/coordinator/index.js';
import { gossipCoordinator } from '../../protocols/gossip/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../runtime/schema/data.js';
import { exampleRun, removedSchedule, SingleNode, taskOf, withCoordinatorHandlers } from '../single-node.fixture.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../options.js';
import { doneKey, KEYS, lastPartOf, scheduleKey, tickKey } from '../store/keys.js';
import { isAbsent, isPresent, put } from '../store/operations.js';
import { submissionIdOf } from '../../service/definitions/submission-ids.js';
import { api } from '../api-actor/api.js';
import { SCHEDULER_ACTOR } from '../requests/messages.js';
import { decodeRun } from '../store/stored-run.js';
import { newAgeSample, addToSample, startOfNewest } from './age-sample.js';
import { RETENTION_ACTOR } from './requests.js';
import { retention } from './retention.js';

const NOW_MS = 10_000_000;
const MINUTE_MS = 60_000;
/**
 * This node trusts the timestamps of the records that it finds, so these tests can write old ones. Without a
 * dispatcher, retention finds the finished runs by scanning them.
 */
const WITHOUT_PEERS = { ...DEFAULT_SCHEDULER_OPTIONS, isSole: true, protectedStarts: 0, assigns: false };

class Archive extends SingleNode {
  constructor(coordinator: Coordinator, retentionMs: number, retentionCount: number, retentionBytes = 1e9) {
    const params = { ...WITHOUT_PEERS, retentionMs, retentionCount, retentionBytes };
    super(
      coordinator,
      { name: RETENTION_ACTOR, definition: retention, params },
      { name: SCHEDULER_ACTOR, definition: api, params },
    );
  }
  end(minutesAgo: readonly number[]): void {
    const ended = minutesAgo.map((ago, n) => exampleRun(`a=${ago}.${n}`, 'SUCCEEDED', 1, NOW_MS - ago * MINUTE_MS));
    this.write(ended.map((one) => put(doneKey(one.executionId), one)));
  }
  tick(minutesAgo: readonly number[]): void {
    const taskId = 'a';
    const facts = { taskId, generation: 1, outcome: 'ran', executionId: '', plannerToken: 1 };
    this.write(
      minutesAgo.map((ago, nominalMs) =>
        put(tickKey(taskId, nominalMs, 1), { ...facts, nominalMs, recordedMs: NOW_MS - ago * MINUTE_MS }),
      ),
    );
  }
  removeOld(guard: Compare = isAbsent('nothing'), nowMs = NOW_MS, forMs = 2_000): void {
    this.node.tell(`n1/${RETENTION_ACTOR}`, { type: 'remove-old', guard, nowMs } as Message);
    this.passMs(forMs);
  }
  /** The ages of the remaining runs in minutes, newest first. */
  get left(): readonly number[] {
    const ids = this.read(KEYS.doneRuns).map(({ key }) => lastPartOf(key));
    return ids.map((id) => Number.parseInt(id.slice(2))).sort((left, right) => left - right);
  }
}

const DAY_MS = 86_400_000;

const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

describe.each([
  ['a store with pagination', raftCoordinator],
  ['a store without pagination', gossipCoordinator],
])('on %s', (_, coordinator) => {
  it('one request deletes all expired records and nothing else', () => {
    const archive = new Archive(coordinator, 100.5 * MINUTE_MS, 10_000);
    archive.end(upTo(450));
    archive.tick(upTo(450));
    archive.removeOld();
    expect(archive.left).toEqual(upTo(101));
    expect(archive.read(KEYS.ticks)).toHaveLength(101);
  });

  it('above the count limit, keeps only the newest runs and those from the last minute', () => {
    const archive = new Archive(coordinator, 1000 * MINUTE_MS, 50);
    archive.end(upTo(300));
    archive.removeOld();
    expect(archive.left).toEqual(upTo(50));
    const justNow = Array.from({ length: 120 }, () => 0);
    archive.end(justNow);
    archive.removeOld();
    expect(archive.left).toEqual([...justNow, 1]);
  });

  it('under load, a small surplus is deleted in the next round even if no new runs have finished', () => {
    const archive = new Archive(coordinator, 1000 * MINUTE_MS, 50);
    archive.end([...Array<number>(200).fill(0), 2, 3]);
    archive.removeOld();
    expect(archive.left).toHaveLength(202);
    archive.removeOld();
    expect(archive.left).toHaveLength(200);
  });

  it('above the size limit, keeps the newest runs that fit', () => {
    const archive = new Archive(coordinator, 1000 * MINUTE_MS, 10_000, 200_000);
    const heavy = upTo(40).map((ago) => ({
      ...exampleRun(`a=${ago}`, 'SUCCEEDED', 1, NOW_MS - (ago + 2) * MINUTE_MS),
      result: 'x'.repeat(10_000),
    }));
    archive.write(heavy.map((one) => put(doneKey(one.executionId), one)));
    archive.removeOld();
    expect(archive.left).toEqual(upTo(9));
  });

  it('remembers a repeatable submission after its history is deleted', () => {
    const archive = new Archive(coordinator, DAY_MS, 10_000);
    const repeated = ['a~key', `a=${submissionIdOf(taskOf('a'))}`];
    const ids = [...repeated, 'a=once', 'a@5.1'];
    archive.write(ids.map((id) => put(doneKey(id), exampleRun(id, 'FAILED', 1, NOW_MS))));
    const knownAfter = (days: number): readonly string[] => {
      archive.removeOld(undefined, NOW_MS + days * DAY_MS);
      return archive.read(KEYS.doneRuns).map(({ key }) => lastPartOf(key));
    };
    expect(knownAfter(0.9)).toHaveLength(4);
    expect(knownAfter(1.1)).toEqual([...repeated].sort());
    const [record] = archive.read(KEYS.doneRuns);
    expect(decodeRun(record!)?.value).toMatchObject({ state: 'FAILED', history: [] });
    expect(JSON.stringify(record!.value).length).toBeLessThan(700);
    expect(archive.ask(`n1/${SCHEDULER_ACTOR}`, { type: 'list', limit: 10 } as Message)).toMatchObject({ done: [] });
    expect(knownAfter(29.9)).toHaveLength(2);
    expect(knownAfter(30.1)).toEqual([]);
  });

  it('remembers every key of the runs that it removes', () => {
    const archive = new Archive(coordinator, DAY_MS, 10);
    const ids = upTo(50).map((n) => `a~${n}`);
    archive.write(ids.map((id, n) => put(doneKey(id), exampleRun(id, 'SUCCEEDED', 1, NOW_MS + n))));
    archive.removeOld(undefined, NOW_MS + 2 * DAY_MS);
    const known = archive.read(KEYS.doneRuns).map(({ key }) => lastPartOf(key));
    expect(known.sort()).toEqual(ids.sort());
  });

  it('a deposed planner deletes nothing, and its successor deletes all expired runs', () => {
    const archive = new Archive(coordinator, 10.5 * MINUTE_MS, 10_000);
    archive.end(upTo(200));
    archive.removeOld(isPresent('nothing'));
    expect(archive.left).toHaveLength(200);
    archive.removeOld();
    expect(archive.left).toHaveLength(11);
  });
});

it('runs are deleted without waiting for a long scan of ticks, and that scan finishes despite repeated requests', () => {
  const archive = new Archive(raftCoordinator, 1000 * MINUTE_MS, 50);
  const young = Array<number>(40_000).fill(0);
  archive.tick([...young, 2000]);
  archive.end(upTo(300));
  // Scanning all these tick records takes over a second, so several of these requests arrive during one scan.
  const askEvery100Ms = (times: number): void => upTo(times).forEach(() => archive.removeOld(undefined, NOW_MS, 100));
  askEvery100Ms(4);
  archive.removeOld(undefined, NOW_MS + 960.5 * MINUTE_MS, 400);
  expect(archive.left).toEqual(upTo(40));
  const last = tickKey('a', young.length, 1);
  expect(archive.read(last)).toHaveLength(1);
  askEvery100Ms(12);
  expect(archive.read(last)).toEqual([]);
});

describe.each([
  ['nothing', () => false],
  ['an occasional record', (n: number) => n % 100 === 0],
  ['everything', () => true],
])('when %s has expired', (_, isOld) => {
  /** Returns the page sizes of a scan. The node handles timers and disk syncs only every `everyMs`. */
  function pageSizes(everyMs: number): readonly number[] {
    const asked = new Map<number, number>();
    const counting = withCoordinatorHandlers(raftCoordinator, (handle, context, message) => {
      const [page] = (message as { operations?: readonly Operation[] }).operations ?? [];
      if (page?.kind === 'range' && page.prefix === KEYS.ticks) {
        asked.set(context.nowMs(), (asked.get(context.nowMs()) ?? 0) + page.limit);
      }
      handle(context);
    });
    const archive = new Archive(counting, MINUTE_MS, 50);
    const minutesAgo = upTo(3_000).map((n) => (isOld(n) ? 2 : 0));
    archive.tick(minutesAgo);
    archive.removeOld(undefined, NOW_MS, 0);
    archive.passMs(2_000, everyMs);
    expect(archive.read(KEYS.ticks)).toHaveLength(minutesAgo.filter((ago) => ago === 0).length);
    return [...asked.values()];
  }

  it('an idle node reads small pages', () => {
    expect(Math.max(...pageSizes(1))).toBe(160);
  });

  it('a busy node reads large pages to keep up', () => {
    expect(Math.max(...pageSizes(25))).toBe(1024);
  });
});

it('a busy node deletes more runs per disk write than the 256 that can finish in one', () => {
  const archive = new Archive(raftCoordinator, MINUTE_MS, 50);
  const writes = 20;
  archive.end(Array<number>(2 * 256 * writes).fill(2));
  archive.removeOld(undefined, NOW_MS, 0);
  archive.passMs(40 * writes, 40);
  expect(archive.left).toHaveLength(0);
});

it('the cutoff for the newest records is exact for small counts and close for large ones', () => {
  const times = newAgeSample();
  for (let atMs = 1; atMs <= 100; atMs++) addToSample(times, (atMs * 37) % 101);
  expect([startOfNewest(times, 100), startOfNewest(times, 99), startOfNewest(times, 10)]).toEqual([0, 2, 91]);
  for (let atMs = 101; atMs <= 100_000; atMs++) addToSample(times, atMs);
  expect(times.held.length).toBeLessThan(10_000);
  expect(Math.abs(startOfNewest(times, 30_000) - 70_000)).toBeLessThan(100);
});

it('on gossip, deletes a schedule that was removed long ago without blocking other deletions', () => {
  const params = {
    ...WITHOUT_PEERS,
    assigns: false,
    retentionMs: 60 * MINUTE_MS,
    retentionCount: 2,
    dedupeKeyMs: 1,
  };
  const node = new SingleNode(gossipCoordinator, { name: RETENTION_ACTOR, definition: retention, params });
  const removed = removedSchedule('s');
  const ended = [100, 9, 8, 7, 6].map((ago) => exampleRun(`a=${ago}`, 'SUCCEEDED', 1, NOW_MS - ago * MINUTE_MS));
  node.write([put(scheduleKey('s'), removed), ...ended.map((one) => put(doneKey(one.executionId), one))]);
  node.node.tell(`n1/${RETENTION_ACTOR}`, { type: 'remove-old', guard: isAbsent('x'), nowMs: NOW_MS } as Message, {
    sequence: 1_000,
  });
  node.passMs(1_000, 5);
  expect(node.read(KEYS.all).map(({ key }) => lastPartOf(key))).toEqual(['a=6', 'a=7']);
});
