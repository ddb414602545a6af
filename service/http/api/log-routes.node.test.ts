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
  { name: 'other', role: 'worker' },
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
  await assign('worker', 'later');
  await assign('worker', 'followed');
  await assign('acme', 'acme:later');
});
afterAll(() => node.remove());

function post(name: string, path: string, body: object): Promise<Response> {
  const headers = { authorization: `Bearer ${tokenOf(name)}`, 'content-type': 'application/json' };
  return fetch(new URL(path, node.url()), { method: 'POST', headers, body: JSON.stringify(body) });
}

/** Opens a session, and lets it receive a new run of the task. */
async function assign(name: string, id: string) {
  const send = async (request: object) =>
    (await (await post(name, '/api/v1/worker', request)).json()) as Record<string, unknown>;
  const handler = id.replace(':', '-');
  const open = { type: 'open', name, slots: 1, leaseMs: 300_000, offer: { types: [`function ${handler}`] } };
  const { session, epoch, member } = await vi.waitUntil(
    () => send(open).then((opened) => 'epoch' in opened && opened),
    30_000,
  );
  const polled = send({ type: 'poll', session, epoch, member, cursor: 0, waitMs: 30_000 });
  const tasks = [{ id, schedule: 'now', run: { function: handler } }];
  await node.fetch(tokenOf('operator'), 'tasks?submission=s', JSON.stringify({ tasks }));
  const [{ work }] = (await polled).commands;
  return { handle: { session, epoch, member }, fencingToken: work.fencingToken, number: work.attempt };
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
  ['other', 'later=s', 403, 403],
  ['operator', 'later=s', 200, 403],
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

test('after its session has ended, a token can still write to its own attempt, and to no other', async () => {
  const { handle } = await assign('worker', 'ended');
  await node.fetch(tokenOf('operator'), 'tasks/ended=s/cancel', '');
  await post('worker', '/api/v1/worker', { type: 'close', ...handle });
  await node.fetch(
    tokenOf('operator'),
    'tasks?submission=s',
    'tasks: [{ id: local, schedule: now, run: { function: count } }]',
  );
  await vi.waitUntil(async () => (await read('tasks/local=s/logs')).isFinished, 30_000);
  for (const [name, id] of [
    ['other', 'ended=s'],
    ['worker', 'local=s'],
    ['worker', 'none=s'],
  ] as const)
    expect((await write(name, id, 0, 'forged')).status).toBe(403);
  const chunks = [2, 1].map((attempt) => ({
    executionId: 'ended=s',
    attempt,
    fencingToken: attempt,
    firstLine: 0,
    lines: [{ atMs: 1, stream: 'info', text: 'late' }],
  }));
  expect(await (await post('worker', '/api/v1/worker/logs', { chunks })).text()).toContain(
    'attempt 2 of ended=s was not given',
  );
  expect((await read('tasks/ended=s/logs')).lines).toMatchObject([{ attempt: 1, text: 'late' }]);
});

test('bad input is refused', async () => {
  expect((await node.fetch(tokenOf('reader'), 'tasks/later=s/logs?after=-1')).status).toBe(400);
  expect((await node.fetch(tokenOf('reader'), 'tasks/later=unknown/logs')).status).toBe(404);
  expect((await write('worker', 'later=s', 9, 'x'.repeat(8_193))).status).toBe(400);
  expect((await write('worker', 'later=s', 9, ...Array<string>(40).fill('x'.repeat(8_000)))).status).toBe(413);
});

test.each(['stays', 'closes'])(
  'a restarted member accepts the late lines of an attempt whose snooze it has stored, if the session %s',
  async (fate) => {
    const { handle, fencingToken, number } = await assign('worker', fate);
    const attempt = { executionId: `${fate}=s`, fencingToken };
    await node.stop();
    await node.start({ tokens: node.file('named-tokens.json') });
    const send = async (request: object) =>
      (await post('worker', '/api/v1/worker', { session: handle.session, ...request })).json();
    let epoch = 1;
    const resume = () => send({ type: 'resume', epoch: ++epoch, attempts: [attempt], slots: 1, offer: {} });
    const resumed = await vi.waitUntil(() => resume().then((reply) => reply.code !== 'unavailable' && reply), 30_000);
    expect(resumed).toMatchObject({ type: 'session' });
    const results = [{ ...attempt, ok: false, error: 'later', mayHaveHappened: true, snoozeMs: 600_000 }];
    const { member } = resumed;
    expect(await send({ type: 'report', epoch, member, results })).toMatchObject({ type: 'reported' });
    if (fate === 'closes') expect(await send({ type: 'close', epoch, member })).toMatchObject({ type: 'closed' });
    const chunks = [{ ...attempt, attempt: number, firstLine: 0, lines: [{ atMs: 1, stream: 'info', text: 'late' }] }];
    expect((await post('other', '/api/v1/worker/logs', { chunks })).status).toBe(403);
    expect((await post('worker', '/api/v1/worker/logs', { chunks })).status).toBe(200);
  },
  60_000,
);

test('a member that is still starting accepts lines', async () => {
  await assign('worker', 'early');
  await node.stop();
  node.logged.length = 0;
  const started = node.start({ tokens: node.file('named-tokens.json') });
  const isListening = () => node.logged.some(({ message }) => message === 'http-listens');
  await vi.waitUntil(isListening, { interval: 1, timeout: 30_000 });
  const response = await write('worker', 'early=s', 0, 'early');
  await started;
  expect(response.status, await response.text()).toBe(200);
}, 60_000);
