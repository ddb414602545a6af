import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { batched, type BatchContext } from './batched.js';
import type { HandlerContext } from '../handler.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function attempt(): { context: HandlerContext; abort: () => void } {
  const controller = new AbortController();
  return {
    context: { signal: controller.signal } as HandlerContext,
    abort: () => controller.abort(new Error('aborted')),
  };
}

function recording(options: { maxSize: number; maxWaitMs: number }) {
  const batches: number[][] = [];
  const handler = batched((numbers: number[]) => (batches.push(numbers), numbers), options);
  return { batches, call: (input: number, { context } = attempt()) => handler(input, context).catch(String) };
}

test('a batch starts when it is full, or maxWaitMs after its first input', async () => {
  const { batches, call } = recording({ maxSize: 3, maxWaitMs: 100 });
  const results = [call(1), call(2)];
  vi.advanceTimersByTime(60);
  results.push(call(3), call(4));
  vi.advanceTimersByTime(99);
  results.push(call(5));
  expect(batches).toEqual([[1, 2, 3]]);
  vi.advanceTimersByTime(1);
  expect([batches[1], await Promise.all(results), vi.getTimerCount()]).toEqual([[4, 5], [1, 2, 3, 4, 5], 0]);
});

test('an attempt that is aborted while it waits leaves the batch', async () => {
  const { batches, call } = recording({ maxSize: 3, maxWaitMs: 100 });
  const [first, lone] = [attempt(), attempt()];
  const results = [call(1, first), call(2)];
  first.abort();
  vi.advanceTimersByTime(100);
  results.push(call(3, lone), call(4, first));
  lone.abort();
  expect(await Promise.all(results)).toEqual(['Error: aborted', 2, 'Error: aborted', 'Error: aborted']);
  expect([batches, vi.getTimerCount()]).toEqual([[[2]], 0]);
});

test("the batch's signal is aborted only when all of its attempts are", () => {
  let seen: BatchContext | undefined;
  const never = (_inputs: null[], context: BatchContext) => ((seen = context), new Promise<null[]>(() => undefined));
  const handler = batched(never, { maxSize: 2, maxWaitMs: 0 });
  const attempts = [attempt(), attempt()];
  for (const { context } of attempts) void handler(null, context);
  expect(seen?.runs).toEqual(attempts.map(({ context }) => context));
  expect(attempts.map(({ abort }) => (abort(), seen?.signal.aborted))).toEqual([false, true]);
});

test.each([
  [() => [1, new Error('no'), Promise.reject(new Error('late'))], [1, 'Error: no', 'Error: late']],
  [() => Promise.reject(new Error('down')), Array(3).fill('Error: down')],
  [() => [1, 2], Array(3).fill(expect.stringContaining('an array of length 2 for a batch of 3'))],
  [() => undefined, Array(3).fill(expect.stringContaining('returned no array'))],
])('each attempt gets its own element, or the failure of the whole batch (%#)', async (work, expected) => {
  const handler = batched(work as () => unknown[], { maxSize: 3, maxWaitMs: 0 });
  expect(await Promise.all([1, 2, 3].map((input) => handler(input, attempt().context).catch(String)))).toEqual(
    expected,
  );
});

test('invalid arguments are rejected with the allowed range', () => {
  expect(() => batched(() => [], { maxSize: 0, maxWaitMs: 1 })).toThrow('maxSize is 0; give a whole number from 1 to');
  expect(() => batched(() => [], { maxSize: 2 } as never)).toThrow('maxWaitMs is undefined');
  expect(() => batched(null as never, { maxSize: 2, maxWaitMs: 1 })).toThrow(TypeError);
});
