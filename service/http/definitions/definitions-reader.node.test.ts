import { expect, it, onTestFinished } from 'vitest';
import { DefinitionsReader } from './definitions-reader.js';

function read(body: string, timeoutMs: number): Promise<unknown> {
  const reader = new DefinitionsReader(timeoutMs);
  onTestFinished(() => reader.close());
  return reader.read({ body, type: 'application/yaml' });
}

it('long definitions give the same result as short ones', async () => {
  const short = 'tasks: [{ id: a, schedule: now, run: { function: count } }]';
  const tasks = await read(short + '\n'.repeat(10_000), 120_000);
  expect(tasks).toMatchObject([{ id: 'a' }]);
  expect(tasks).toEqual(await read(short, 0));
});

it('times out on a document that takes seconds', async () => {
  const keys = Array.from({ length: 100_000 }, (_, n) => `k${n}: 1`).join('\n');
  const reader = new DefinitionsReader(100);
  onTestFinished(() => reader.close());
  const [first, , last] = await Promise.all([keys, keys, keys].map((body) => reader.read({ body, type: '' })));
  expect(first).toMatchObject({ status: 503, body: expect.stringContaining('send fewer') });
  // A request that timed out in the queue must not be reported as too large.
  expect(last).toMatchObject({ status: 503, headers: { 'retry-after': '1' } });
});

it('asks for a retry of valid definitions when the node is too slow or is stopping', async () => {
  const body = `tasks: [{ id: a, schedule: now, run: { function: count } }]${'\n'.repeat(10_000)}`;
  const retry = { status: 503, headers: { 'retry-after': '1' } };
  // The 1 ms timeout always expires, because no thread starts that quickly.
  expect(await read(body, 1)).toMatchObject(retry);
  const reader = new DefinitionsReader();
  const reading = reader.read({ body, type: '' });
  await new Promise(setImmediate);
  await reader.close();
  expect(await reading).toMatchObject(retry);
});
