import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { LogWriter } from './log-writer.js';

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

const chunk = (sequence: number, executionId = 'job=1', text = 'a') => ({
  executionId,
  token: 7,
  sequence,
  atMs: 0,
  text,
});

/** An archive that is down, and a folder for the writer's file. */
function outage() {
  vi.useFakeTimers();
  const folder = mkdtempSync(join(tmpdir(), 'orrery-log-writer-'));
  onTestFinished(() => (vi.useRealTimers(), rmSync(folder, { recursive: true, force: true })));
  const archive = { appendLogs: vi.fn().mockRejectedValue(new Error('down')), isAbsent: false, log: vi.fn() };
  return { archive, folder, file: join(folder, 'logs.json') };
}

test('logs that wait for the archive can be read, and survive a restart', async () => {
  const { archive, file } = outage();
  const before = new LogWriter(archive, file);
  await before.write([chunk(2), chunk(0), chunk(1), chunk(1), chunk(0, 'job=1+step'), chunk(0, 'job=10')]);
  before.close();
  const { memory } = new LogWriter(archive, file);
  expect(await memory.listLogs('job=1')).toMatchObject([{ lastSequence: 2 }, { executionId: 'job=1+step' }]);
  expect(await memory.readLogs({ ...chunk(0), after: 0 })).toEqual({ chunks: [chunk(1), chunk(2)] });
  archive.appendLogs.mockResolvedValue(undefined);
  await vi.advanceTimersByTimeAsync(2_000);
  expect([archive.appendLogs.mock.lastCall![0].length, existsSync(file)]).toEqual([5, false]);
});

test.each(['[{', '[1]'])('a file with %s is reported, and does not stop the node', (text) => {
  const { archive, file } = outage();
  writeFileSync(file, text);
  expect(new LogWriter(archive, file).memory.isEmpty).toBe(true);
  expect(archive.log.mock.calls).toEqual([['warn', 'run-logs-lost', { reason: expect.stringContaining('damaged') }]]);
});

test('logs that cannot be saved at shutdown are reported', async () => {
  const { archive, folder } = outage();
  const writer = new LogWriter(archive, join(folder, 'missing/logs.json'));
  await writer.write([chunk(0)]);
  writer.close();
  expect(archive.log).toHaveBeenCalledWith('warn', 'run-logs-lost', { reason: expect.stringContaining('ENOENT') });
});

test('a full memory drops the oldest logs, with one warning for each outage', async () => {
  const { archive, file } = outage();
  const writer = new LogWriter(archive, file);
  const text = 'x'.repeat(200_000);
  for (const outages of [1, 2]) {
    archive.appendLogs.mockRejectedValue(new Error('down'));
    for (let run = 0; run < 100; run++) await writer.write([chunk(0, `job=${run}`, text)]);
    expect([await writer.memory.listLogs('job=0'), await writer.memory.listLogs('job=99')]).toMatchObject([[], [{}]]);
    expect(archive.log).toHaveBeenCalledTimes(outages);
    archive.appendLogs.mockResolvedValue(undefined);
    await vi.advanceTimersByTimeAsync(2_000);
    expect([writer.memory.isEmpty, archive.appendLogs.mock.lastCall![0].length < 10]).toEqual([true, true]);
  }
});
