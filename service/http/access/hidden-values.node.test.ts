import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { Role } from '../../client/roles.js';
import { LINES_TYPE } from '../../control/wire.js';
import { ServedNode, tokenOf } from '../served-node.fixture.js';

const node = new ServedNode();
const WAIT = { timeout: 60_000, interval: 20 };
const COMMAND = 'run: { shell: x }, env: { PASSWORD: hunter2 }';
const FILE = `tasks:
  - { id: by-hand, schedule: manual, steps: [{ id: s, ${COMMAND} }] }
  - id: call
    schedule: manual
    run: { http: { url: 'http://127.0.0.1:1/jobs?key=hunter2', headers: { authorization: hunter2 } } }
    onFailure: { run: { http: 'http://127.0.0.1:1/services/hunter2' } }
  - id: rpc
    schedule: manual
    run: { grpc: { target: 'grpc://127.0.0.1:1', method: a.B/C, request: {}, metadata: { authorization: hunter2 } } }
  - { id: off, schedule: { every: 1s }, enabled: false, ${COMMAND} }`;
let runId = '';

const get = async (role: Role, path: string) => (await node.fetch(tokenOf(role), path)).text();

async function post(role: Role, path: string, request: object): Promise<string> {
  const headers = { authorization: `Bearer ${tokenOf(role)}`, 'content-type': LINES_TYPE };
  const body = JSON.stringify({ id: 1, ...request });
  return (await fetch(new URL(path, node.url()), { method: 'POST', headers, body })).text();
}

beforeAll(async () => {
  await node.start();
  await vi.waitUntil(async () => (await node.fetch(tokenOf('operator'), 'tasks', FILE)).ok, WAIT);
  const started = await node.fetch(tokenOf('operator'), 'schedules/by-hand/run', '');
  runId = ((await started.json()) as { executionId: string }).executionId;
  await node.fetch(tokenOf('operator'), `tasks/${runId}/cancel`, '');
});
afterAll(() => node.remove());

it('a manual and a disabled schedule are stored, and have no next tick', async () => {
  expect(JSON.parse(await get('reader', 'schedules')).schedules).toMatchObject([
    { task: 'by-hand', when: '@manual', isDisabled: false, nextMs: null },
    { task: 'call' },
    { task: 'off', when: '@every 1s', isDisabled: true, nextMs: null },
    { task: 'rpc' },
  ]);
});

it('the HTTP API hides the values of env from every role', async () => {
  for (const path of [`tasks/${runId}`, `workflows/${runId}`, 'schedules/by-hand', 'schedules/off']) {
    expect(await get('admin', path), path).toContain('"env":{"PASSWORD":"***"}');
  }
  expect(JSON.stringify(node.logged)).not.toContain('hunter2');
});

it('a reader sees no credentials of a request', async () => {
  const seen = [await get('reader', 'schedules/call'), await get('reader', 'schedules/rpc')];
  for (const text of seen) expect(text).toContain('"authorization":"***"');
  expect(seen[0]).toContain('http://127.0.0.1:1/jobs?***');
  expect(seen.join()).not.toContain('hunter2');
});

it('control requests show the values of env only to an operator', async () => {
  const requests = [
    ['/control/v1/show', { verb: 'show', executionId: runId }],
    ['/control/v1/list', { verb: 'list', limit: 10 }],
    ['/control/v1/schedules', { verb: 'schedules', limit: 10 }],
    ['/api/v1/requests', { verb: 'show', executionId: runId }],
    ['/api/v1/requests', { verb: 'result', executionId: runId }],
  ] as const;
  for (const [path, request] of requests) {
    const seen = await post('reader', path, request);
    expect(seen, request.verb).toContain('"PASSWORD":"***"');
    expect(seen, request.verb).not.toContain('hunter2');
    expect(await post('operator', path, request), request.verb).toContain('hunter2');
  }
});
