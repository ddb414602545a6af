import { describe, expect, it } from 'vitest';
import type { Coordinator } from '../../../protocols/coordinator/index.js';
import { gossipCoordinator } from '../../../protocols/gossip/index.js';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../../runtime/schema/data.js';
import { exampleRun, SingleNode, taskOf } from '../../single-node.fixture.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../options.js';
import { DelayedReads } from '../../delayed-reads.fixture.js';
import { doneKey, dueRunKey, KEYS, openKey, quotaKey, scheduleKey, workerKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { putInPlace } from '../../store/places.js';
import type { RunRecord } from '../../model/run/records.js';
import { newSchedule } from '../../store/schedule.js';
import { api } from '../api.js';
import type { ListQuery, SchedulerAnswer } from '../../requests/messages.js';

type Listed = Extract<SchedulerAnswer, { type: 'listed' }>;

class ApiNode extends SingleNode {
  constructor(coordinator: Coordinator, { assigns } = { assigns: true }) {
    super(coordinator, { name: 'scheduler', definition: api, params: { ...DEFAULT_SCHEDULER_OPTIONS, assigns } });
  }
  list(query: ListQuery): Listed {
    const listed = this.ask('n1/scheduler', { type: 'list', ...query } as Message);
    expect(listed).toMatchObject({ type: 'listed' });
    return listed as unknown as Listed;
  }
}

/** Finished runs whose end times are not in key order. Every tenth run has failed. */
const ENDED = Array.from({ length: 150 }, (_, n) =>
  exampleRun(`${n % 2 === 0 ? 'a' : 'a1'}=${n}`, n % 10 === 0 ? 'FAILED' : 'SUCCEEDED', 1, 1000 + ((n * 7) % 50)),
);
const OPEN = [
  exampleRun('z=old', 'PENDING', 10),
  exampleRun('a@500.1', 'PENDING', 500),
  exampleRun('a1~key', 'PENDING', 700),
];
const cron = { kind: 'cron', expression: '* * * * *', timeZone: 'UTC' } as const;
const SCHEDULES = ['a', 'a1', 'b'].map((id) =>
  newSchedule(taskOf(id, { ...cron, overlap: 'skip', misfire: 'skip', misfireGraceMs: 0 } as never), 1, 's'),
);

const idsOf = (runs: readonly RunRecord[]): readonly string[] => runs.map(({ executionId }) => executionId);

/** Sorts run ids by the documented list order, independently of the implementation. */
function newestFirst(runs: readonly RunRecord[]): readonly string[] {
  const digits = (ms: number): string => String(ms).padStart(9, '0');
  const places = runs.map((one) => `${digits(one.finishedMs)}/${one.executionId}`);
  return places
    .sort()
    .reverse()
    .map((place) => place.slice(10));
}

describe.each([
  ['a store with pagination', raftCoordinator],
  ['a store without pagination', gossipCoordinator],
])('listing on %s', (_, coordinator) => {
  const node = new ApiNode(coordinator, { assigns: false });
  node.write([
    ...ENDED.map((one) => put(doneKey(one.executionId), one)),
    ...OPEN.map((one) => put(openKey(one.executionId), one)),
    ...SCHEDULES.map((one) => put(scheduleKey(one.task.id), one)),
  ]);

  it('with only a limit, returns the runs that are due next and the runs that finished last', () => {
    const { open, done, schedules, next } = node.list({ limit: 2 });
    expect(idsOf(open)).toEqual(['z=old', 'a@500.1']);
    expect(idsOf(done)).toEqual(newestFirst(ENDED).slice(0, 2));
    expect(schedules.map(({ task }) => task.id)).toEqual(['a', 'a1']);
    expect(next?.executionId).toBe(done[1]?.executionId);
    expect(node.list({ limit: 1000 })).toMatchObject({ open: { length: 3 }, done: { length: 150 } });
    expect(node.list({ limit: 1000 }).next).toBeUndefined();
  });

  it.each([
    ['failed runs', { state: 'FAILED' }, ENDED.filter(({ state }) => state === 'FAILED')],
    ['all finished runs', {}, ENDED],
    ['the failed runs of one task', { state: 'FAILED', task: 'a' }, ENDED.filter(({ state }) => state === 'FAILED')],
    ['one task, but not tasks whose ids start with its id', { task: 'a' }, ENDED.filter(({ task }) => task.id === 'a')],
  ] as const)('pages through %s without duplicates', (_name, query, expected) => {
    const seen: string[] = [];
    let before: Listed['next'];
    do {
      const page = node.list({ limit: 13, ...query, ...(before === undefined ? {} : { before }) });
      expect(page.done.length).toBeLessThanOrEqual(13);
      seen.push(...idsOf(page.done));
      before = page.next;
    } while (before !== undefined);
    expect(seen).toEqual(newestFirst(expected));
  });

  it('returns the runs and the schedule of one task', () => {
    const { open, schedules } = node.list({ limit: 10, task: 'a' });
    expect([idsOf(open), schedules.map(({ task }) => task.id)]).toEqual([['a@500.1'], ['a']]);
  });

  it('reads only as many waiting runs as it needs', () => {
    const many = new ApiNode(coordinator);
    const waiting = Array.from({ length: 3_000 }, (_, n) => exampleRun(`w=${n}`, 'PENDING', 10_000 + n));
    many.write(waiting.flatMap((one) => [...putInPlace(one, 1, 0)]));
    const before = many.node.node.step;
    const { open, next } = many.list({ limit: 20, state: 'PENDING' });
    expect([idsOf(open)[0], open.length, next?.executionId]).toEqual(['w=0', 20, 'w=19']);
    const second = many.list({ limit: 20, state: 'PENDING', before: next as NonNullable<Listed['next']> });
    expect(idsOf(second.open)[0]).toBe('w=20');
    expect(many.list({ limit: 5 }).open).toHaveLength(5);
    expect(many.node.node.step - before).toBeLessThan(100);
  });

  it('returns queued runs in due order, and reads only as many as it needs', () => {
    const many = new ApiNode(coordinator);
    const withPriority = (one: RunRecord, priority: number): RunRecord => ({ ...one, task: { ...one.task, priority } });
    const waiting = Array.from({ length: 2_000 }, (_, n) =>
      withPriority(exampleRun(`w=${n}`, 'PENDING', 10_000 + n), 1 + (n % 2)),
    );
    many.write(waiting.flatMap((one) => [...putInPlace(one, 1, 0)]));
    const before = many.node.node.step;
    const { open, next } = many.list({ limit: 20, state: 'PENDING' });
    expect(idsOf(open)).toEqual(Array.from({ length: 20 }, (_, n) => `w=${n}`));
    const later = many.list({ limit: 3, state: 'PENDING', before: { atMs: 11_000, executionId: 'w=1000' } });
    expect([idsOf(later.open), next?.executionId]).toEqual([['w=1001', 'w=1002', 'w=1003'], 'w=19']);
    expect(many.node.node.step - before).toBeLessThan(100);
  });

  it('pages through waiting runs', () => {
    const first = node.list({ limit: 2, state: 'PENDING' });
    expect(first).toMatchObject({ done: [], schedules: [], next: { executionId: 'a@500.1', atMs: 500 } });
    const second = node.list({ limit: 2, state: 'PENDING', before: first.next as NonNullable<Listed['next']> });
    expect([idsOf(second.open), second.next]).toEqual([['a1~key'], undefined]);
  });
});

describe('when store responses are lost and the page size is reduced', () => {
  const numbers = (length: number): readonly number[] => Array.from({ length }, (_, n) => n);
  const losing = (prefix: string, which: readonly number[]): ApiNode => {
    const readings = new DelayedReads();
    readings.lose(prefix, which);
    return new ApiNode(readings.of(raftCoordinator));
  };

  it.each([[[2]], [[3]], [[2, 3, 4]]])('lists all finished runs (lost responses: %j)', (which) => {
    const node = losing(KEYS.doneRuns, which);
    for (const batch of numbers(5)) {
      const ended = numbers(60).map((n) => exampleRun(`a=${batch}-${n}`, 'SUCCEEDED', 1, 1000 + batch));
      node.write(ended.map((one) => put(doneKey(one.executionId), { ...one, result: 'x'.repeat(3_000) })));
    }
    expect(node.list({ limit: 1_000 }).done).toHaveLength(300);
  });

  it('a list of quotas reports that there are more', () => {
    const node = losing(KEYS.quotas, [1]);
    node.write(numbers(50).map((n) => put(quotaKey(`n${10 + n}`), { open: 5 })));
    expect(node.ask('n1/scheduler', { type: 'quotas' })).toMatchObject({ quotas: { length: 12 }, next: 'n21' });
  });

  it('lists all workers', () => {
    const node = losing(KEYS.workers, [1, 2]);
    node.write(numbers(20).map((n) => put(workerKey(`n${n}`), { session: 's', slots: 1 })));
    expect(node.ask('n1/scheduler', { type: 'workers' })).toMatchObject({ workers: { length: 20 } });
  });
});

it('lists all workflow runs and task runs that are due in the same millisecond', () => {
  const node = new ApiNode(raftCoordinator);
  const waiting = (task: string): readonly RunRecord[] =>
    Array.from({ length: 150 }, (_, n) => exampleRun(`${task}=${100 + n}`, 'PENDING', 5_000));
  node.write(
    waiting('a').map((run) => put(dueRunKey(5_000, run.executionId), { execution: run, writes: 1, position: 0 })),
  );
  node.write(waiting('z').flatMap((one) => putInPlace(one, 1, 0)));
  const { open } = node.list({ state: 'PENDING', limit: 50, before: { atMs: 5_000, executionId: 'a=199' } });
  expect(idsOf(open)).toEqual(idsOf(waiting('a').slice(100)));
});

it('finds the few runs of one task without scanning all waiting runs', () => {
  const readings = new DelayedReads();
  const node = new ApiNode(readings.of(raftCoordinator));
  const urgent = (one: RunRecord): RunRecord => ({ ...one, task: { ...one.task, priority: 1 } });
  const few = [
    exampleRun('a=1', 'PENDING', 5),
    urgent(exampleRun('a=12', 'PENDING', 15_000)),
    exampleRun('a=2', 'PENDING', 90_000),
  ];
  const others = Array.from({ length: 10_000 }, (_, n) => exampleRun(`w=${n}`, 'PENDING', 10_000 + n));
  node.write([...few, ...others].flatMap((one) => putInPlace(one, 1, 0)));
  let read = 0;
  readings.isKeptBack = (found) => (read += found.length) < 0;
  expect(idsOf(node.list({ limit: 10, task: 'a' }).open)).toEqual(idsOf(few));
  expect(read).toBeLessThan(4_000);
  const page = { limit: 1, state: 'PENDING', before: { atMs: 5, executionId: 'a=1' } } as const;
  expect(node.list({ ...page, task: 'a' })).toMatchObject({ open: [few[1]], next: { executionId: 'a=12' } });
  expect(node.list({ ...page, task: 'none' }).open).toEqual([]);
  expect(node.list({ limit: 1_000, task: 'w', state: 'PENDING' }).open).toHaveLength(1_000);
});
