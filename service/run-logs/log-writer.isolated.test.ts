import { expect, onTestFinished, test, vi } from 'vitest';
import { LogWriter } from './log-writer.js';

vi.mock('../../runtime/node/real-time.js', () => ({
  setTimeout: (...given) => setTimeout(...given),
  clearTimeout: (timer) => clearTimeout(timer),
}));

test('logs reach the archive after each outage, however many retries it outlasts', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let isUp = false;
  const stored: string[] = [];
  const appendLogs = async (chunks) => {
    if (!isUp) throw new Error('the archive is down');
    stored.push(...chunks.map(({ text }) => text));
  };
  const writer = new LogWriter({ appendLogs, isAbsent: false, log: () => {} }, 'no-such-file');
  for (const [sequence, text] of ['first', 'second'].entries()) {
    isUp = false;
    await writer.write([{ executionId: 'job=1', token: 7, sequence, atMs: 0, text }]);
    await vi.advanceTimersByTimeAsync(10_000);
    isUp = true;
    await vi.advanceTimersByTimeAsync(10_000);
    expect([stored.splice(0), writer.memory.isEmpty, vi.getTimerCount()]).toEqual([[text], true, 0]);
  }
});
