import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { NEWEST_VERSION } from '../../scheduler/model/cluster-versions.js';
import { freePort } from '../../test-support/free-port.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';

const WAIT = { timeout: 120_000, interval: 200 };
const traceparentOf = (digit: string): string => `00-${digit.repeat(32)}-00000000000000aa-01`;

/** Acts as both the trace collector and the service that tasks call. */
async function startServer() {
  const got = { spans: '', calls: [] as IncomingHttpHeaders[] };
  const server = createServer((request, response) => {
    if (request.url === '/hook') got.calls.push(request.headers);
    buffer(request).then(
      (body) => {
        got.spans += body.toString('hex');
        response.end();
      },
      () => undefined,
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { got, origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

it('a trace propagates from the API and the CLI into commands, HTTP requests and retries', async () => {
  const { got, origin } = await startServer();
  const nodes = new NodeProcesses();
  onTestFinished(() => nodes.remove().then(() => void vi.unstubAllEnvs()));
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', origin).stubEnv('OTEL_BSP_SCHEDULE_DELAY', '100');
  await nodes.configure('traced', ['n1', 'n2'], {
    executors: { shell: { enabled: true, directory: '.' }, http: { allow: [origin] } },
  });
  const listen = `127.0.0.1:${await freePort()}`;
  // This node accepts the submissions, and the other node runs the tasks.
  nodes.amend('n1', {
    http: { listen, changes: true },
    healing: [{ when: 'heapPercent', above: 0, forSeconds: 1, do: 'migrate' }],
  });
  nodes.start('n1', 'n2');
  await expect.poll(() => nodes.ask('n1', { verb: 'status' }), WAIT).toMatchObject({ version: NEWEST_VERSION });
  const fileOf = (id: string, run: object): string => JSON.stringify({ tasks: [{ id, schedule: 'now', run }] });

  const headers = {
    'content-type': 'application/json',
    traceparent: traceparentOf('1'),
    tracestate: 'shop=7',
    baggage: 'order=17',
  };
  const post = () =>
    fetch(`http://${listen}/api/v1/tasks?submission=1`, {
      method: 'POST',
      headers,
      body: fileOf('call', { http: `${origin}/hook` }),
    });
  await expect.poll(async () => (await post()).status, WAIT).toBe(200);
  await expect.poll(() => got.calls[0], WAIT).toMatchObject({ tracestate: 'shop=7', baggage: 'order=17' });
  const [, traceId, spanId = ''] = String(got.calls[0]?.['traceparent']).split('-');
  expect([traceId, spanId === '00000000000000aa']).toEqual(['1'.repeat(32), false]);
  await expect.poll(() => got.spans, WAIT).toContain(spanId);

  vi.stubEnv('TRACEPARENT', traceparentOf('2'));
  writeFileSync(
    join(nodes.folder, 'tasks.json'),
    fileOf('say', { shell: 'echo $ORRERY_EXECUTION_ID $TRACEPARENT >> said' }),
  );
  const task = async (...args: string[]) => (await nodes.orrery('task', ...args, '-c', 'n1.json')).code;
  await expect.poll(() => task('submit', 'tasks.json', '--submission-id', '1'), WAIT).toBe(0);
  await expect.poll(() => task('retry', 'say=1', '--fresh'), WAIT).toBe(0);
  await expect
    .poll(() => readFileSync(join(nodes.folder, 'said'), 'utf8'), WAIT)
    .toMatch(/^say=1 00-2{32}-[^]*say=retry-\S+ 00-2{32}-/);
});
