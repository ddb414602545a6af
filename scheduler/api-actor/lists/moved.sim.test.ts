import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import { qualified } from '../../model/namespaces/names.js';
import { doneKey } from '../../store/keys.js';
import type { RunRecord } from '../../model/run/records.js';
import type { ListQuery, SchedulerRequest } from '../../requests/messages.js';
import { BusyApi, ids, type Where } from './busy-api.fixture.js';

const idsOf = (runs: readonly RunRecord[]): string[] => runs.map(({ executionId }) => executionId);
const EACH_READING = [0, 1, 2, 3, 4, 5, 6];

it.each<[string, Omit<ListQuery, 'limit'>, readonly Where[]]>([
  ['all', {}, ['due', 'queued', 'work', 'done']],
  ['a task', { task: 'a' }, ['due', 'queued', 'work', 'done']],
  ['a namespace', { namespace: 'acme' }, ['due', 'queued', 'work', 'done']],
  ['waiting runs', { state: 'PENDING' }, ['due', 'queued']],
])('a list of %s under its limit contains each run exactly once, however the runs move', async (_, query, places) => {
  const task = qualified(query.namespace ?? '', 'a');
  const moving = ids(8, task);
  const move = fc.tuple(fc.subarray([...moving]), fc.constantFrom(...places), fc.integer({ min: 98, max: 102 }));
  const start = fc.constantFrom(...places);
  const moves = fc.array(move, { maxLength: 14, size: 'max' });
  const property = fc.property(start, fc.constantFrom(0, 70), moves, (first, restingCount, later) => {
    const node = new BusyApi();
    const resting = ids(moving.length + restingCount, task).slice(moving.length);
    node.move(resting, 'queued');
    node.move(moving, first);
    const { open, done } = node.listAmid({ limit: 100, ...query }, (n) => later[n] && node.move(...later[n]));
    expect(idsOf([...open, ...done]).sort()).toEqual([...moving, ...resting]);
  });
  await fc.assert(property, { numRuns: sized(50, 300), seed: 1 });
});

it('misses no run when whole pages of runs move', async () => {
  const all = ids(100);
  const moving = fc.tuple(fc.nat(30), fc.nat(70)).map(([from, count]) => all.slice(from, from + count));
  const move = fc.tuple(moving, fc.constantFrom<Where>('due', 'due', 'work'), fc.integer({ min: 99, max: 103 }));
  const property = fc.property(fc.array(move, { minLength: 4, maxLength: 9 }), (moves) => {
    const node = new BusyApi();
    node.inputLength = 30_000;
    node.move(all.slice(0, 95), 'due');
    node.move(all.slice(95), 'due', 102);
    const { open } = node.listAmid({ limit: 101 }, (n) => moves[n] && node.move(...moves[n]));
    expect(idsOf(open).sort()).toEqual(all);
  });
  await fc.assert(property, { numRuns: sized(10, 60), seed: 1 });
});

it.each(EACH_READING)('the next page skips no run if other runs are postponed after read %i', (at) => {
  const node = new BusyApi();
  node.move(ids(9), 'due');
  const { next } = node.listAmid({ limit: 3, state: 'PENDING' }, (reading) => {
    if (reading === at) node.move(ids(3), 'queued', 500);
  });
  expect(next?.atMs).toBe(100);
});

it.each(EACH_READING)('a truncated list stays full if its runs finish after read %i', (at) => {
  const node = new BusyApi();
  node.move(ids(9), 'due');
  const { open, done } = node.listAmid({ limit: 3 }, (reading) => {
    if (reading === at) node.move(ids(3), 'done');
  });
  expect(open).toHaveLength(3);
  expect(idsOf(done).filter((id) => idsOf(open).includes(id))).toEqual([]);
});

it('lists finished runs even if others from the same revision are deleted meanwhile', () => {
  const node = new BusyApi();
  node.move(ids(80), 'done');
  const removal = ids(5).map((id) => ({ kind: 'delete', key: doneKey(id) }) as const);
  const { done } = node.listAmid({ limit: 100, state: 'SUCCEEDED' }, () => node.write(removal));
  expect(idsOf(done).sort()).toEqual(ids(80));
});

it('a list ignores runs that are submitted during the scan', () => {
  const node = new BusyApi();
  const { open } = node.listAmid({ limit: 100 }, (reading) => {
    if (reading > 0) node.move([`a=${reading}`], 'due');
  });
  expect(open).toEqual([]);
});

it('a list finishes even if runs are requeued faster than it reads', () => {
  const node = new BusyApi();
  node.inputLength = 20_000;
  node.move(ids(70), 'due');
  node.move(['b=1'], 'due', 9_000);
  node.move(['b=2'], 'queued');
  let readings = 0;
  const { open } = node.listAmid({ limit: 100 }, () => {
    if (++readings > 1 && readings < 30) node.move(ids(60), 'due', 100 + readings);
  });
  expect(idsOf(open).sort()).toEqual([...ids(70), 'b=1', 'b=2']);
  expect(readings).toBeLessThan(30);
});

it('finds hundreds of runs that are requeued together in a few reads', () => {
  const node = new BusyApi();
  node.move(ids(300), 'work');
  let readings = 0;
  const { open } = node.listAmid({ limit: 1_000 }, () => node.move(++readings === 3 ? ids(300) : [], 'due'));
  expect(idsOf(open)).toEqual(ids(300));
  expect(readings).toBeLessThan(30);
});

it.each<SchedulerRequest>([
  { type: 'show', executionId: 'a=1000' },
  { type: 'list', limit: 10 },
])('$type fails instead of omitting a run that moves before every lookup', (request) => {
  const node = new BusyApi();
  node.move(ids(1), 'work');
  const answer = node.askAmid(request, (reading) => node.move(ids(1), reading < 1 ? 'work' : 'due', 200 + reading));
  expect(answer).toEqual({ type: 'scheduler-failed', error: 'unavailable', mayHaveHappened: false });
});
