import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { LogPage } from '../../run-logs/lines.js';
import { hashOf, writeTokenList } from '../access/token-list.js';
import { ServedNode } from '../served-node.fixture.js';

const node = new ServedNode();
const TOKENS = [
  { name: 'operator', role: 'operator' },
  { name: 'monitor', role: 'monitor' },
  { name: 'reader', role: 'reader' },
  { name: 'worker', role: 'worker' },
  { name: 'acme', role: 'operator', namespace: 'acme' },
] as const;
const tokenOf = (name: string): string => `the-token-named-${name}`;

beforeAll(async () => {
  const created = new Date().toISOString();
  const tokens = node.file('named-tokens.json');
  writeTokenList(
    tokens,
    TOKENS.map((token) => ({ ...token, sha256: hashOf(tokenOf(token.name)), created })),
  );
  await node.start({ tokens });
  const tasks = ['later', 'followed', 'acme:later'].map((id) => ({
    id,
    schedule: { delay: '1h' },
    run: { function: 'count' },
  }));
  const submit = (): Promise<Response> =>
    node.fetch(tokenOf('operator'), 'tasks?submission=s', JSON.stringify({ tasks }));
  await vi.waitUntil(async () => (await submit()).ok, { timeout: 30_000 });
});
afterAll(() => node.remove());

function post(name: string, path: string, body: object): Promise<Response> {
  const headers = { authorization: `Bearer ${tokenOf(name)}`, 'content-type': 'application/json' };
  return fetch(new URL(path, node.url()), { method: 'POST', headers, body: JSON.stringify(body) });
}

function write(name: string, executionId: string, firstLine: number, ...texts: string[]): Promise<Response> {
  const lines = texts.map((text) => ({ atMs: 1, stream: 'stdout', text }));
  return post(name, '/api/v1/worker/logs', {
    chunks: [{ executionId, attempt: 1, fencingToken: 7, firstLine, lines }],
  });
}

async function read(path: string): Promise<LogPage> {
  return (await (await node.fetch(tokenOf('reader'), path)).json()) as LogPage;
}

test('pages show each line once, although a worker has sent some twice and lost others', async () => {
  await write('worker', 'later=s', 0, 'a', 'b');
  await write('worker', 'later=s', 0, 'a', 'b', 'c');
  await write('worker', 'later=s', 5, 'f');
  const first = await read('tasks/later=s/logs?limit=3');
  expect(first).toMatchObject({ lines: [{ text: 'a' }, { text: 'b' }, { text: 'c' }], hasMore: true });
  const second = await read(`tasks/later=s/logs?after=${first.next}`);
  expect(second).toMatchObject({ lines: [{ text: 'f', omittedBefore: 2 }], hasMore: false, isFinished: false });
});

test('the stream sends new lines, and ends with the run', async () => {
  const stream = await node.fetch(tokenOf('reader'), 'tasks/followed=s/log-stream');
  await write('worker', 'followed=s', 0, 'live');
  await node.fetch(tokenOf('operator'), 'tasks/followed=s/cancel', '');
  const events = (await stream.text()).match(/(?<=^data: ).*/gm)!.map((json) => JSON.parse(json) as LogPage);
  expect(events.flatMap(({ lines }) => lines)).toMatchObject([{ text: 'live' }]);
  expect(events.at(-1)!.isFinished).toBe(true);
});

test.each([
  ['monitor', 'later=s', 403, 403],
  ['reader', 'later=s', 200, 403],
  ['worker', 'later=s', 403, 200],
  ['acme', 'later=s', 403, 403],
  ['acme', 'acme:later=s', 200, 200],
])('the token %s gets for %s: %i to read and %i to write', async (name, executionId, toRead, toWrite) => {
  const statuses = [
    await node.fetch(tokenOf(name), `tasks/${executionId}/logs`),
    await node.fetch(tokenOf(name), `tasks/${executionId}/log-stream`),
    await post(name, '/control/v1/logs', { id: 1, verb: 'logs', executionId }),
    await write(name, executionId, 0, 'a'),
  ].map((response) => (void response.body?.cancel(), response.status));
  expect(statuses).toEqual([toRead, toRead, toRead, toWrite]);
});

test('bad input is refused', async () => {
  expect((await node.fetch(tokenOf('reader'), 'tasks/later=s/logs?after=-1')).status).toBe(400);
  expect((await node.fetch(tokenOf('reader'), 'tasks/later=unknown/logs')).status).toBe(404);
  expect((await write('worker', 'later=s', 9, 'x'.repeat(8_193))).status).toBe(400);
  expect((await write('worker', 'later=s', 9, ...Array<string>(40).fill('x'.repeat(8_000)))).status).toBe(413);
});
