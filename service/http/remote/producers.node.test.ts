import { request } from 'node:http';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { MAX_LINE_BYTES } from '../../control/control-protocol.js';
import { MAX_BATCH_LINES } from '../../control/wire.js';
import { grantRoles, ServedNode, tokenOf } from '../served-node.fixture.js';
import { LineClient, postLines, taskOf } from './line-client.fixture.js';

const node = new ServedNode();
const PRODUCER = tokenOf('producer');
const LATER = { schedule: { kind: 'delay', delayMs: 3_600_000 } };
const COUNTED = { type: 'succeeded', result: { shops: ['Wien', null], sold: 2.5, isOpen: false } };

beforeAll(() => node.start({ maxSessions: 4 }));
afterAll(() => node.remove());

function connect(token = PRODUCER): LineClient {
  const client = new LineClient(node.url(), token);
  onTestFinished(async () => void (client.socket.destroy(), await client.closed));
  return client;
}

const submit = (task: object, submissionId = 's') => ({ verb: 'submit', submissionId, task });
const result = (executionId: string) => ({ verb: 'result', executionId });

it('a batch reports each request separately, and repeating it creates no second run', async () => {
  const batch = [submit(taskOf('batch')), submit({ id: 'no-task' }), { verb: 'cancel', executionId: 'batch=s' }];
  for (const isDuplicate of [false, true]) {
    expect(await postLines(node.url(), PRODUCER, batch)).toMatchObject([
      { ok: true, result: { type: 'accepted', executionId: 'batch=s', isDuplicate } },
      { ok: false, refusal: 'invalid', mayHaveHappened: false },
      { ok: false, refusal: 'forbidden', error: expect.stringContaining('needs the role operator') },
    ]);
  }
});

it('reports the results of successful, failed and unknown runs', async () => {
  await postLines(node.url(), PRODUCER, [submit(taskOf('good')), submit(taskOf('bad', 'fail'))]);
  expect(await postLines(node.url(), PRODUCER, ['good=s', 'bad=s', 'unknown=s'].map(result))).toMatchObject([
    { result: COUNTED },
    { result: { type: 'shown', execution: { state: 'FAILED' } } },
    { result: { type: 'shown', execution: null } },
  ]);
});

it('holds a result until the run ends, and serves other requests meanwhile', async () => {
  const client = connect();
  await client.ask(submit(taskOf('held', 'count', LATER)));
  const held = client.ask(result('held=s'));
  expect(await Promise.race([held, client.ask({ verb: 'show', executionId: 'held=s' })])).toMatchObject({
    result: { execution: { state: 'PENDING' } },
  });
  await postLines(node.url(), tokenOf('operator'), [{ verb: 'cancel', executionId: 'held=s' }]);
  expect(await held).toMatchObject({ result: { execution: { state: 'CANCELLED' } } });
});

it('delivers every result when more requests are sent than may be in flight', async () => {
  const client = connect();
  const ids = Array.from({ length: 1_500 }, (_, n) => `n${n}`);
  await Promise.all(ids.map((id) => client.ask(submit(taskOf('many'), id))));
  const results = await Promise.all(ids.map((id) => client.ask(result(`many=${id}`))));
  expect(results.map((line) => line['result'])).toEqual(ids.map(() => COUNTED));
  const audited = () => node.logged.map(({ about }) => about as Record<string, string> | undefined);
  const counts = () => audited().flatMap((about) => (about?.['task'] === 'many' ? Number(about['count']) : []));
  await expect.poll(() => counts().reduce((sum, count) => sum + count, 0), { timeout: 20_000 }).toBe(ids.length);
});

it('carries bytes in both directions', async () => {
  const input = { file: Uint8Array.of(0, 255), text: 'AP8=' };
  const client = connect();
  await client.ask(submit(taskOf('bytes', 'count', { executor: { kind: 'function', name: 'count', input } })));
  const shown = await client.ask({ verb: 'show', executionId: 'bytes=s' });
  expect(shown).toHaveProperty('result.execution.task.executor.input', input);
});

it.each([
  ['is not JSON', 'hello\n', 'not valid JSON'],
  ['is too long', 'x'.repeat(MAX_LINE_BYTES + 1), `longer than ${MAX_LINE_BYTES} bytes`],
])('closes the connection after a line that %s', async (_, line, error) => {
  const client = connect();
  client.socket.write(line);
  await client.closed;
  expect(client.farewell).toMatchObject({ refusal: 'invalid', error: expect.stringContaining(error) });
});

it('refuses a batch with too many lines', async () => {
  const batch = Array.from({ length: MAX_BATCH_LINES + 1 }, () => ({ verb: 'hello' }));
  await expect(postLines(node.url(), PRODUCER, batch)).rejects.toThrow(/^413 .*send fewer/);
});

it('refuses an upgrade without a valid token, and explains a missing upgrade', async () => {
  const stranger = connect('unknown');
  await stranger.closed;
  expect(stranger.head[0]).toBe('HTTP/1.1 401 Unauthorized');
  expect((await node.fetch(PRODUCER, 'requests')).status).toBe(426);
});

it('reads the body of an ordinary request that offers an upgrade to HTTP/2', async () => {
  const headers = {
    authorization: `Bearer ${PRODUCER}`,
    connection: 'upgrade',
    upgrade: 'h2c',
    'content-type': 'application/yaml',
  };
  const status = await new Promise((resolve, reject) =>
    request(new URL('/api/v1/tasks', node.url()), { method: 'POST', headers }, (got) =>
      resolve(got.resume().statusCode),
    )
      .on('error', reject)
      .end('tasks: [{ id: h2c, schedule: now, run: { function: count } }]'),
  );
  expect(status).toBe(200);
});

it('one token cannot take more than half of the connections', async () => {
  const token = tokenOf('worker+producer');
  await Promise.all(Array.from({ length: 8 }, () => connect(token).ask({ verb: 'hello' })));
  await expect(postLines(node.url(), token, [{ verb: 'hello' }])).rejects.toThrow(/^429 /);
  expect(await connect().ask({ verb: 'hello' })).toMatchObject({ result: { role: 'producer', coordinator: 'raft' } });
});

it('revoking a token closes its connection, and ends its wait for a result', async () => {
  const [client, other] = [connect(), connect(tokenOf('reader'))];
  await client.ask(submit(taskOf('revoked', 'count', LATER)));
  const held = postLines(node.url(), PRODUCER, [{ verb: 'cancel', executionId: 'marker' }, result('revoked=s')]);
  await expect.poll(() => JSON.stringify(node.logged), { timeout: 20_000 }).toContain('marker');
  grantRoles(node.file('tokens.json'), ['reader']);
  onTestFinished(() => grantRoles(node.file('tokens.json')));
  await client.closed;
  expect(client.farewell).toMatchObject({ refusal: 'unauthorized' });
  expect(await held).toContainEqual(expect.objectContaining({ id: null, refusal: 'unauthorized' }));
  expect(await other.ask({ verb: 'hello' })).toMatchObject({ ok: true });
});
