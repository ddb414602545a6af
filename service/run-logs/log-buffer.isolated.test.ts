import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { LOG_LIMITS, type LogChunk } from './lines.js';
import { LogBuffer } from './log-buffer.js';

const ATTEMPT = { executionId: 'job=1', attempt: 1, fencingToken: 7 };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function bufferWith(accepts: () => boolean = () => true) {
  const sent: LogChunk[] = [];
  const buffer = new LogBuffer(async (chunks) => accepts() && sent.push(...chunks) > 0);
  return { buffer, sent, lines: () => sent.flatMap(({ lines }) => lines) };
}

test('the lines add up to the output, however it is split and whenever sending fails', async () => {
  const piece = fc.constantFrom('a', '\n', 'b\nc', '😀', `x${'😀'.repeat(5_000)}`);
  const step = fc.record({ piece, pauseMs: fc.constantFrom(0, 600, 2_000), isUp: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), async (steps) => {
      let isUp = true;
      const { buffer, sent, lines } = bufferWith(() => isUp);
      const log = buffer.open(ATTEMPT);
      for (const next of steps) {
        ({ isUp } = next);
        log.write('stdout', next.piece);
        await vi.advanceTimersByTimeAsync(next.pauseMs);
      }
      isUp = true;
      await vi.advanceTimersByTimeAsync(2_000);
      const joined = lines().map(({ text, isPartial }) => (isPartial ? text : `${text}\n`));
      expect(joined.join('')).toBe(steps.map((one) => one.piece).join(''));
      expect(lines().every(({ text }) => text.length <= LOG_LIMITS.lineLength && text.isWellFormed())).toBe(true);
      expect(sent.reduce((next, chunk) => (chunk.firstLine === next ? next + chunk.lines.length : NaN), 0)).toBe(
        joined.length,
      );
      expect(vi.getTimerCount()).toBe(0);
    }),
  );
});

test.each([1, 50])('a flood in %i writes is cut down to its head and its tail before it is sent', async (writes) => {
  const { buffer, sent, lines } = bufferWith();
  const log = buffer.open(ATTEMPT);
  log.write('stdout', 'first\n');
  for (let write = 0; write < writes; write++) log.write('stdout', 'y\n'.repeat(100_000 / writes));
  log.write('stdout', 'last\n');
  await buffer.flush();
  expect(lines().length).toBeLessThan(31_000);
  expect([lines()[0]!.text, lines().at(-1)!.text]).toEqual(['first', 'last']);
  expect(sent.at(-1)!.firstLine + sent.at(-1)!.lines.length).toBe(100_002);
});

test('while a send hangs, only the newest output is kept', async () => {
  const buffer = new LogBuffer(() => new Promise(() => undefined));
  const attempts = Array.from({ length: 200 }, (_, fencingToken) => ({ ...ATTEMPT, fencingToken }));
  for (const attempt of attempts) {
    buffer.open(attempt).write('stdout', `${'x'.repeat(200_000)}\n`);
    await vi.advanceTimersByTimeAsync(500);
  }
  expect([1, 199].map((at) => buffer.hasUnsent(attempts[at]!))).toEqual([false, true]);
});
