import { beforeEach, expect, test, vi } from 'vitest';
import { REAL_TIMERS } from '../runtime/node/real-time.js';
import { TaskRejected } from './errors.js';
import { Services } from './services.js';

beforeEach(() => {
  vi.useFakeTimers().clearAllTimers();
  // `sleep` uses these.
  Object.assign(REAL_TIMERS, { setTimeout, clearTimeout });
});

const DOWN = { ok: false, error: 'no leader', mayHaveHappened: false };
const ok = (type: string, fields = {}) => ({ ok: true, result: { type, ...fields } });

/** A registry that gives these replies in turn. */
function registry(...replies: object[]) {
  const ask = vi.fn(async (_request: { type: string }) => replies.shift() ?? new Promise(() => undefined));
  return { services: new Services(() => ({ ask }) as never), ask };
}

test('renewals go on after one has failed, and end with the deregistration', async () => {
  const { services, ask } = registry(
    ok('instance-registered'),
    DOWN,
    ok('instance-registered'),
    ok('instance-deregistered'),
  );
  const onError = vi.fn();
  await services.register({ service: 'mail', instance: 'a', url: 'http://a.invalid', ttlMs: 3_000, onError });
  await vi.advanceTimersByTimeAsync(2_500);
  await services.deregister('mail', 'a');
  await vi.advanceTimersByTimeAsync(10_000);
  expect([ask.mock.calls.length, onError.mock.calls.length]).toEqual([4, 1]);
});

test('a watch outlasts an outage, yields only changes, and ends on a refusal', async () => {
  const listed = (digest: string) => ok('instances', { digest, instances: [digest] });
  const { services } = registry(listed('a'), DOWN, listed('a'), listed('b'), { ...DOWN, refusal: 'forbidden' });
  const seen: unknown[] = [];
  const watching = async (): Promise<void> => {
    for await (const instances of services.watch('mail')) seen.push(instances);
  };
  const ended = expect(watching()).rejects.toThrow(TaskRejected);
  await vi.advanceTimersByTimeAsync(2_000);
  await ended;
  expect(seen).toEqual([['a'], ['b']]);
});
