import { expect, onTestFinished, test, vi } from 'vitest';
import { scenario } from '../define-scenario.js';
import type { Job } from '../hunt/job.js';
import { ScenarioHunt } from '../hunt/scenario-hunt.js';
import { RunPosition } from '../placement/run-position.js';
import { deriveOnce } from './shared-blocks.js';

function sharing(memory = new SharedArrayBuffer(256)) {
  const onWait = vi.fn();
  const get = (block: number, derive: (onProgress?: () => void) => string) =>
    deriveOnce(memory, block, { derive, onWait });
  return { get, onWait };
}

test('a block is derived once, until a later one takes its slot', () => {
  const { get } = sharing();
  expect([0, 1, 0, 4, 1, 0].map((block, call) => get(block, () => `é${call}`)).join(' ')).toBe('é0 é1 é0 é3 é1 é5');
});

test('other threads do not get a value that is too large', () => {
  const value = 'é'.repeat(40);
  const { get } = sharing();
  expect([get(0, () => value), get(0, () => 'own')]).toEqual([value, 'own']);
});

test('an error releases the lock', () => {
  const { get, onWait } = sharing();
  expect(() => get(0, () => expect.unreachable())).toThrow();
  expect(get(0, () => 'own')).toBe('own');
  expect(onWait).not.toHaveBeenCalled();
});

test('a thread waits while the holder makes progress, and nobody waits once it has given up', () => {
  const wait = vi.spyOn(Atomics, 'wait').mockReturnValue('timed-out');
  onTestFinished(() => wait.mockRestore());
  const { get, onWait } = sharing();
  const hold = (onProgress?: () => void): string => {
    onWait.mockImplementation(() => onWait.mock.calls.length === 1_001 && onProgress!());
    return get(0, () => 'a') + get(4, () => 'b');
  };
  expect(get(0, hold)).toBe('ab');
  expect(onWait).toHaveBeenCalledTimes(2_200);
});

test('a thread stops waiting when the hunt loses the holder', () => {
  const hunt = new ScenarioHunt(
    scenario({ name: 'idle', programs: { n1: () => [] }, setup: () => ({ nodes: [{ id: 'n1' }] }) }),
    { module: 'file:///idle.js', export: 'idle', params: {} },
    {
      seeds: { first: 1, last: 2 },
      failuresWanted: 2,
      placement: { kind: 'inline' },
      verify: 'none',
      isGuarded: false,
      limits: { timeoutMs: 1000 },
    },
    () => undefined,
  );
  const job = hunt.nextJob() as Job;
  const { get, onWait } = sharing(job.searchMemory);
  onWait
    .mockImplementationOnce(() =>
      hunt.finish(job, { reason: 'hung', position: new RunPosition().read(), isHang: true }, 1),
    )
    .mockImplementation(() => expect.unreachable('the thread still waits'));
  expect(get(0, () => get(0, () => 'own'))).toBe('own');
  expect((hunt.nextJob() as Job).searchMemory === job.searchMemory).toBe(false);
});
