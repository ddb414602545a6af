import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { singleNodeConfig } from '../../config/config.js';
import { startConfiguredNode, type ConfiguredNode } from '../../node/configured-node.js';
import { freePort } from '../../../test-support/free-port.js';
import type { WorkflowList } from './response-schemas.js';

type Parameter = { readonly name: string; readonly in: string; readonly required: boolean };
type Operation = {
  readonly parameters: readonly Parameter[];
  readonly requestBody?: { readonly required: boolean };
  readonly responses: {
    readonly 200: { readonly content: { readonly 'application/json': { readonly schema: object } } };
  };
};
type Document = { readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>> };

const folder = mkdtempSync(join(tmpdir(), 'orrery-openapi-'));
let node: ConfiguredNode;
let origin: string;
let document: Document;
let isFixed = false;

beforeAll(async () => {
  const port = await freePort();
  origin = `http://127.0.0.1:${port}`;
  const config = { ...singleNodeConfig(folder, 4), http: { listen: { host: '127.0.0.1', port }, changes: true } };
  const functions = new Map([
    ['sometimes', () => (isFixed ? Promise.resolve('done') : Promise.reject(new Error('no')))],
  ]);
  node = await startConfiguredNode(config, { log: () => undefined, halted: () => undefined, functions });
  document = (await (await fetch(`${origin}/api/v1/openapi.json`)).json()) as Document;
});

afterAll(async () => {
  await node.stop();
  rmSync(folder, { recursive: true, force: true });
});

const TASKS = `tasks:
  - { id: later, schedule: { delay: 1h }, run: { function: sometimes } }
  - { id: report, schedule: { cron: '0 3 * * *' }, run: { function: sometimes } }
  - id: flow
    schedule: now
    steps: [{ id: only, retry: { maxAttempts: 1 }, run: { function: sometimes } }]
`;
const DAY_MS = 86_400_000;

/** A sample request for each operation. They are ordered so that all succeed. */
const ASKED: readonly (readonly [operation: string, path: string, body?: string])[] = [
  ['post /api/v1/tasks', 'tasks?submission=s', TASKS],
  ['get /api/v1/status', 'status'],
  ['get /api/v1/tasks', 'tasks?state=pending&limit=5'],
  ['get /api/v1/tasks/{id}', 'tasks/later=s'],
  ['get /api/v1/tasks/{id}/held-back', 'tasks/later=s/held-back'],
  ['post /api/v1/worker/logs', 'worker/logs', '{"chunks":[]}'],
  ['get /api/v1/tasks/{id}/logs', 'tasks/later=s/logs?tail=5'],
  ['post /api/v1/tasks/{id}/signal', 'tasks/later=s/signal?submission=one', '{"name":"go","payload":[1]}'],
  ['get /api/v1/tasks/{id}/steps', 'tasks/later=s/steps?after=0&limit=5'],
  ['get /api/v1/tasks/{id}/retry-preview', 'tasks/later=s/retry-preview'],
  ['post /api/v1/tasks/{id}/cancel', 'tasks/later=s/cancel?force=true'],
  ['post /api/v1/tasks/{name}/pause', 'tasks/later/pause'],
  ['get /api/v1/paused-tasks', 'paused-tasks?name=later'],
  ['post /api/v1/tasks/{name}/resume', 'tasks/later/resume'],
  ['get /api/v1/schedules', 'schedules?limit=5'],
  ['post /api/v1/schedules/{task}/pause', 'schedules/report/pause'],
  ['post /api/v1/schedules/{task}/resume', 'schedules/report/resume'],
  ['post /api/v1/schedules/{task}/run', 'schedules/report/run'],
  [
    'post /api/v1/schedules/{task}/backfill',
    `schedules/report/backfill?fromMs=${Date.now() - 3 * DAY_MS}&toMs=${Date.now()}`,
  ],
  ['get /api/v1/schedules/{task}', 'schedules/report?count=3'],
  ['post /api/v1/schedules/diff', 'schedules/diff', TASKS.replace('0 3', '0 4')],
  ['get /api/v1/workers', 'workers'],
  ['get /api/v1/quotas', 'quotas?namespace=acme'],
  ['get /api/v1/members', 'members'],
  ['post /api/v1/rollouts/{name}/roll-back', 'rollouts/later/roll-back?version=2&force=true'],
  ['get /api/v1/rollouts', 'rollouts'],
  ['post /api/v1/rollouts/{name}/resume', 'rollouts/later/resume?version=2'],
  ['post /api/v1/services/{name}/register', 'services/billing/register?instance=1&origin=http://billing.invalid'],
  ['get /api/v1/services', 'services?service=billing'],
  ['get /api/v1/services/{name}/choice', 'services/billing/choice?hashKey=7'],
  ['post /api/v1/services/{name}/deregister', 'services/billing/deregister?instance=1'],
  ['post /api/v1/schedules/{task}/remove', 'schedules/report/remove'],
  ['get /api/v1/workflows', 'workflows?state=failed'],
  ['get /api/v1/workflows/{id}', 'workflows/flow=s'],
  ['post /api/v1/workflows/{id}/retry', 'workflows/flow=s/retry', TASKS],
  ['post /api/v1/tasks/{id}/retry', 'tasks/later=s/retry'],
  ['post /api/v1/tasks/{id}/run', 'tasks/later=s/run?submission=again', '{"input":7}'],
  ['post /api/v1/bulk/cancel', 'bulk/cancel', '{"executionIds":["later=s"]}'],
  ['post /api/v1/bulk/retry', 'bulk/retry', '{"executionIds":["later=s"]}'],
  ['post /api/v1/bulk/cancel-matching', 'bulk/cancel-matching?state=pending&dryRun=true'],
  ['post /api/v1/bulk/retry-matching', 'bulk/retry-matching?state=cancelled&dryRun=true'],
  ['get /api/v1/history/series', 'history/series'],
  ['get /api/v1/history/tasks', 'history/tasks?sort=slowdown'],
  ['get /api/v1/caller', 'caller'],
  ['get /api/v1/breakers', 'breakers'],
  ['get /api/v1/queue-depth', 'queue-depth?bucketMs=60000'],
];

/** Operations that have their own tests, because they do not return JSON, or need several nodes or the admin role. */
const TRIED_ELSEWHERE = [
  'get /api/v1/changes',
  'get /api/v1/tasks/{id}/log-stream',
  'post /api/v1/requests',
  'post /api/v1/worker',
  'post /api/v1/backup',
  'post /api/v1/quotas/{namespace}',
  ...['add', 'remove', 'replace', 'hand-over'].map((verb) => `post /api/v1/members/{node}/${verb}`),
];

async function ask(method: string, path: string, body = ''): Promise<Response> {
  const options = method === 'get' ? {} : { method, body, headers: { 'content-type': 'application/yaml' } };
  return fetch(`${origin}/api/v1/${path}`, options);
}

async function runs(path: string): Promise<WorkflowList['workflows']> {
  return ((await (await ask('get', path)).json()) as WorkflowList).workflows;
}

it('the document has every route of the API, and no other', async () => {
  const operations = Object.entries(document.paths).flatMap(([path, byMethod]) =>
    Object.keys(byMethod).map((method) => `${method} ${path}`),
  );
  expect(operations.sort()).toEqual([...ASKED.map(([operation]) => operation), ...TRIED_ELSEWHERE].sort());
  const served = (await (await fetch(`${origin}/nothing`)).text()).match(/\/api\/v1\/[^,\s]+/g);
  expect([...new Set(served)].sort()).toEqual(
    [...Object.keys(document.paths), '/api/v1/openapi.json', '/api/v1/orrery.proto'].sort(),
  );
});

it('no schema forbids fields that a later release may add', () => {
  expect(JSON.stringify(document)).not.toContain('"additionalProperties":false');
});

/** Forbids undocumented fields, except in the objects that are documented as open. */
function closed(schema: object): unknown {
  return JSON.parse(JSON.stringify(schema), (_key, value: { readonly type?: unknown } | null) =>
    value?.type === 'object' ? { additionalProperties: false, ...value } : value,
  );
}

it('each route accepts and returns what the document describes', async () => {
  for (const [operation, path, body] of ASKED) {
    const [method = '', route = ''] = operation.split(' ');
    const { parameters, requestBody, responses } = document.paths[route]![method]!;
    if (route === '/api/v1/workflows') {
      await expect.poll(() => runs(path), { timeout: 30_000 }).toHaveLength(1);
      isFixed = true;
    }
    const response = await ask(method, path, body);
    const text = await response.text();
    expect([operation, response.status, text]).toEqual([operation, 200, expect.any(String)]);
    const said = z
      .fromJSONSchema(closed(responses[200].content['application/json'].schema) as never)
      .safeParse(JSON.parse(text));
    expect([operation, said.error?.message]).toEqual([operation, undefined]);
    const query = [...new URLSearchParams(path.split('?')[1])].map(([name]) => name);
    expect(parameters.map(({ name }) => name)).toEqual(expect.arrayContaining(query));
    expect((await ask(method, `${path}${query.length === 0 ? '?' : '&'}unheard=1`, body)).status).toBe(400);
    if (requestBody?.required === true) expect((await ask(method, path)).status).toBe(400);
    for (const { name, in: place, required } of parameters) {
      if (place !== 'query' || !required) continue;
      const without = path.replace(new RegExp(`${name}=[^&]+`), '');
      expect([name, (await ask(method, without, body)).status]).toEqual([name, 400]);
    }
  }
});

it('a workflow run retried through the API succeeds', async () => {
  await expect
    .poll(() => runs('workflows?limit=1&state=succeeded'), { timeout: 30_000 })
    .toMatchObject([{ task: 'flow', steps: 1, succeeded: 1 }]);
  expect((await ask('get', 'workflows/later=s')).status).toBe(404);
  expect(
    (await ask('post', 'workflows/flow=s/retry', 'tasks: [{ id: a, schedule: now, run: { function: a } }]')).status,
  ).toBe(400);
});
