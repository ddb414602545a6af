import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { WAIT, WorkingNode } from '../../tasks/working-node.fixture.js';

const node = new WorkingNode();
const received: { path: string; method: string; key: unknown; body: string }[] = [];
const server = createServer((request, response) => {
  void text(request).then((body) => {
    const { url: path = '', method = '', headers } = request;
    const isFirst = !received.some((earlier) => earlier.path === path);
    received.push({ path, method, key: headers['idempotency-key'], body });
    response.writeHead(path === '/flaky' && isFirst ? 503 : 200).end();
  });
});
let origin = '';

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await node.start({ executors: { shell: { enabled: true, directory: '.' }, http: { allow: [origin] } } });
});
afterAll(async () => {
  server.close();
  await node.remove();
});

const requestsTo = (path: string, count: number) =>
  vi.waitUntil(() => {
    const found = received.filter((request) => request.path === path);
    return found.length >= count && found;
  }, WAIT);

test('a webhook gets the failure as JSON, and is retried under the same idempotency key', async () => {
  const onFailure = { run: { http: `${origin}/flaky` }, retry: { initial: '1ms' } };
  const { executionId } = await node.run({ run: { shell: 'echo first; echo last; exit 3' }, onFailure });
  const [first, second] = await requestsTo('/flaky', 2);
  expect(second).toEqual(first);
  expect(first).toMatchObject({ method: 'POST', key: expect.stringContaining('.on-failure=') });
  expect(JSON.parse(first!.body)).toMatchObject({
    text: `Run ${executionId} failed: exit code 3: last`,
    runId: executionId,
    output: 'first\nlast',
  });
});

test('placeholders in a JSON body are escaped', async () => {
  const http = { url: `${origin}/chat`, json: { content: '{{reason}} {{other}}' } };
  await node.run({ run: { shell: `echo 'say "{{task}}"'; exit 1` }, onFailure: { run: { http } } });
  const [request] = await requestsTo('/chat', 1);
  expect(JSON.parse(request!.body)).toEqual({ content: 'exit code 1: say "{{task}}" {{other}}' });
});

test('a command is told about a timeout in its environment', async () => {
  const shell = 'echo "$ORRERY_FAILURE_RUN $ORRERY_FAILURE_OUTCOME $TO" > told';
  const onFailure = { run: { shell }, env: { TO: 'ops' } };
  const { executionId } = await node.run({ run: { shell: 'sleep 30' }, timeout: '50ms', onFailure });
  await vi.waitFor(
    () => expect(readFileSync(join(node.folder, 'told'), 'utf8')).toBe(`${executionId} timed-out ops\n`),
    WAIT,
  );
});

test('a notification takes no input of its own', () => {
  const onFailure = { run: { function: 'page', input: 1 } };
  expect(() => node.submit({ run: { shell: 'true' }, onFailure })).toThrow('gets the failure as its input');
});
