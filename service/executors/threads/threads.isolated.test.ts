import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Worker } from 'node:worker_threads';
import { expect, it, onTestFinished, vi } from 'vitest';
import { withThreadFunctions } from './thread-functions.js';
import { ThreadLog } from './thread-log.js';
import { ThreadPool } from './thread-pool.js';

function moduleOf(source: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-threads-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const module = join(folder, 'functions.mjs');
  writeFileSync(module, source);
  return module;
}

function load(source: string) {
  return withThreadFunctions(new Map([['taken', () => null]]), { module: moduleOf(source), heapMegabytes: 128 });
}

it.each([
  ['throw new Error("no database")', /cannot be loaded: .*no database/],
  ['export const size = 1', /exports no functions/],
  ['export const taken = () => 1', /already has a function with that name/],
])('a node does not start with the module `%s`', async (source, message) => {
  await expect(load(source)).rejects.toThrow(message);
});

it.each([
  ['progress is too large', 'progress(1)'],
  ['uncaught error: stray', 'setTimeout(() => { throw new Error("stray"); })'],
  ['exit code 3', 'process.exit(3)'],
])('a call fails with "%s", its thread ends, and the next call gets a new one', async (message, statement) => {
  const threads: Worker[] = [];
  const collect = (thread: Worker): void => void threads.push(thread);
  process.on('worker', collect);
  onTestFinished(() => void process.off('worker', collect));
  const { functions, close } = await load(
    `export const work = (_, { progress }) => new Promise(() => { setInterval(() => {}, 100); ${statement}; });
     export const next = () => 'done';`,
  );
  onTestFinished(close);
  const progress = (): never => {
    throw new Error('progress is too large');
  };
  const context = { signal: new AbortController().signal, heartbeat: vi.fn(), progress };
  await expect(functions.get('work')!(null, context)).rejects.toThrow(message);
  // Node sets the id of a thread that has exited to -1.
  await expect.poll(() => threads[0].threadId, { timeout: 20_000 }).toBe(-1);
  expect(await functions.get('next')!(null, context)).toBe('done');
});

it.each([
  ['throw new Error("no database")', 'no database'],
  ['process.exit(3)', 'exit code 3'],
])('a call fails if its new thread runs `%s` while loading, and a later call loads again', async (source, message) => {
  const module = moduleOf(`import { existsSync } from 'node:fs';
    if (!existsSync(import.meta.filename + '.ready')) ${source};
    export const work = () => 'done';`);
  const pool = new ThreadPool(pathToFileURL(module).href, 128);
  onTestFinished(() => pool.close());
  const context = { signal: new AbortController().signal, heartbeat: vi.fn(), progress: vi.fn() };
  await expect(pool.call('work', [], context)).rejects.toThrow(message);
  writeFileSync(`${module}.ready`, '');
  expect(await pool.call('work', [], context)).toBe('done');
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
