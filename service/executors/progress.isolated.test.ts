import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Plain } from '../../runtime/schema/data.js';
import { exampleRun } from '../../scheduler/single-node.fixture.js';
import { workInput } from '../../scheduler/model/executors/work.js';
import { FunctionExecutor, type FunctionContext, type TaskFunction } from './function/function-executor.js';
import { lineOf, ProgressLines } from './shell/progress-lines.js';
import { DEFAULT_ABORT_GRACE_MS } from '../config/defaults.js';
import { SupervisedAttempt } from './supervised-attempt.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function startEndlessWork() {
  let context!: FunctionContext;
  const endless: TaskFunction = (_input, given) => new Promise(() => (context = given));
  const input = { ...workInput(exampleRun('a=1', 'RUNNING', 1), 7), timeoutMs: 60_000, heartbeatMs: 5_000 };
  const sent: Plain[] = [];
  const done = vi.fn();
  const cluster = { sendProgress: (_work: unknown, value: Plain) => sent.push(value) };
  const attempt = new SupervisedAttempt(
    new FunctionExecutor(new Map([['noop', endless]]), '', () => 0),
    input,
    cluster,
    done,
  );
  return { attempt, context, sent, done };
}

it('progress is sent immediately, then once a second, and the last value is not lost', () => {
  const { context, sent } = startEndlessWork();
  for (let n = 1; n <= 250; n++) {
    context.progress(n);
    vi.advanceTimersByTime(10);
  }
  vi.advanceTimersByTime(3_000);
  expect(sent).toEqual([1, 100, 200, 250]);
  expect(() => context.progress('x'.repeat(5_000))).toThrow(RangeError);
  expect(() => context.progress(Symbol() as never)).toThrow(TypeError);
});

it('heartbeats keep an attempt alive without storing anything, and missing them times it out', () => {
  const { context, sent, done } = startEndlessWork();
  for (let n = 0; n < 5; n++) {
    vi.advanceTimersByTime(4_000);
    context.heartbeat();
  }
  expect(done).not.toHaveBeenCalled();
  vi.advanceTimersByTime(5_010);
  expect([context.signal.aborted, done.mock.calls]).toEqual([true, []]);
  vi.advanceTimersByTime(DEFAULT_ABORT_GRACE_MS + 10);
  const error = expect.stringMatching(/^sent no heartbeat for 5000 ms; it ignored the abort signal/) as string;
  expect(done.mock.calls).toMatchObject([[{ outcome: 'timed-out', error, isStillRunning: true }]]);
  context.progress('late');
  expect([context.signal.aborted, sent, vi.getTimerCount()]).toEqual([true, [], 0]);
});

it('a node that stops during the grace period reports the timeout, not a hand-over', async () => {
  const { attempt, done } = startEndlessWork();
  vi.advanceTimersByTime(5_010);
  await Promise.all([attempt.handOver(), vi.advanceTimersByTimeAsync(2_000)]);
  expect(done.mock.calls).toMatchObject([[{ outcome: 'timed-out', isStillRunning: true }]]);
  const [{ retryAfterMs }] = done.mock.calls[0] as [{ retryAfterMs?: number }];
  expect(retryAfterMs).toBeGreaterThan(DEFAULT_ABORT_GRACE_MS - 2_100);
});

it('a hand-over is reported with the last progress', async () => {
  const { attempt, context, sent, done } = startEndlessWork();
  context.progress(1);
  await Promise.all([attempt.handOver(), vi.advanceTimersByTimeAsync(2_000)]);
  expect(sent).toEqual([1]);
  expect(done.mock.calls).toMatchObject([[{ outcome: 'handed-over', progress: 1 }]]);
});

it('the last line round-trips, however the pipe splits it into chunks', async () => {
  const line = fc.oneof(
    fc.stringMatching(/^[\w. "-]+$/),
    fc.bigInt().map(String),
    fc.array(fc.integer()).map((list) => JSON.stringify({ list })),
  );
  await fc.assert(
    fc.property(fc.array(line, { minLength: 1 }), fc.integer({ min: 1, max: 40 }), (written, size) => {
      let last: Plain = null;
      const lines = new ProgressLines((value) => (last = value ?? last), expect.unreachable);
      const text = `${written.join('\n')}\n\nunfinished`;
      for (let at = 0; at < text.length; at += size) lines.push(text.slice(at, at + size));
      expect(lineOf(last)).toBe(written.at(-1));
    }),
  );
});

it('a large integer in a progress line keeps all its digits', () => {
  const beat = vi.fn();
  new ProgressLines(beat, vi.fn()).push('{"lastId": 1234567890123456789, "share": -0.0}\n');
  expect(beat.mock.calls).toEqual([[{ lastId: '1234567890123456789', share: 0 }]]);
});

it('the last progress line needs no trailing newline', () => {
  const beat = vi.fn();
  const lines = new ProgressLines(beat, vi.fn());
  lines.push('6\n7');
  lines.end();
  expect(beat.mock.calls).toEqual([[6], [7]]);
});
