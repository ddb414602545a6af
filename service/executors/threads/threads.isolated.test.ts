import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { withThreadFunctions } from './thread-functions.js';
import { ThreadLog } from './thread-log.js';

function load(source: string) {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-threads-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const module = join(folder, 'functions.mjs');
  writeFileSync(module, source);
  return withThreadFunctions(new Map([['taken', () => null]]), { module, heapMegabytes: 128 });
}

it.each([
  ['throw new Error("no database")', /cannot be loaded: .*no database/],
  ['export const size = 1', /exports no functions/],
  ['export const taken = () => 1', /already has a function with that name/],
])('a node does not start with the module `%s`', async (source, message) => {
  await expect(load(source)).rejects.toThrow(message);
});

it('progress that the node rejects fails the call', async () => {
  const { functions, close } = await load(
    'export const work = (_, { progress }) => new Promise(() => { progress(1); setInterval(() => {}, 100); })',
  );
  onTestFinished(close);
  const progress = (): never => {
    throw new Error('progress is too large');
  };
  const context = { signal: new AbortController().signal, heartbeat: vi.fn(), progress };
  await expect(functions.get('work')!(null, context)).rejects.toThrow('progress is too large');
});

it('a thread that logs too fast says how much is omitted, and posts nothing after its call', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const posted: string[] = [];
  const log = new ThreadLog(({ text }) => posted.push(text.slice(0, 11)));
  for (const omitted of [2, 3]) {
    for (let line = 0; line <= omitted; line++) log.write('info', `${'x'.repeat(1_000_000)}\n`);
    vi.advanceTimersByTime(500);
  }
  log.close();
  log.write('info', 'late\n');
  expect(posted).toEqual(['x'.repeat(11), '[2 messages', 'x'.repeat(11), '[3 messages']);
});
