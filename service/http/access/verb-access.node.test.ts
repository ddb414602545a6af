import { afterAll, beforeAll, expect, it } from 'vitest';
import { REQUESTS, rowOf, type Verb } from '../../client/request-table.js';
import { ROLES, type Role } from '../../client/roles.js';
import { postLines, postWorker, taskOf } from '../../../tasks/remote/line-client.fixture.js';
import { ServedNode, tokenOf } from '../served-node.fixture.js';
import { hashOf, readTokenList, writeTokenList } from './token-list.js';

const node = new ServedNode();
const TENANT = 'the-token-of-the-tenant';

beforeAll(async () => {
  await node.start();
  const file = node.file('tokens.json');
  const tenant = {
    name: 'acme',
    role: 'admin',
    namespace: 'acme',
    sha256: hashOf(TENANT),
    created: new Date().toISOString(),
  } as const;
  writeTokenList(file, [...readTokenList(file), tenant]);
});
afterAll(() => node.remove());

const ADMINS: readonly Role[] = ['admin'];
const OPERATORS: readonly Role[] = ['operator', ...ADMINS];
const READERS: readonly Role[] = ['reader', ...OPERATORS];
const MONITORS: readonly Role[] = ['monitor', ...READERS];
const PRODUCERS: readonly Role[] = ['producer', 'worker+producer'];
const WORKERS: readonly Role[] = ['worker', 'worker+producer'];

/** What a token with a namespace may do: use the verb in its `own` namespace only, `always`, or `never`. */
type Row = readonly [roles: readonly Role[], tenant: 'own' | 'always' | 'never', fields: (namespace: string) => object];

const run = (namespace: string) => ({ executionId: `${namespace}:a=s` });
const none = () => ({});
const schedule = (more: object) => (namespace: string) => ({ taskId: `${namespace}:a`, ...more });

const VERBS: Readonly<Record<string, Row>> = {
  hello: [ROLES, 'always', none],
  status: [MONITORS, 'always', none],
  diagnose: [MONITORS, 'always', none],
  workers: [READERS, 'always', none],
  submit: [[...OPERATORS, ...PRODUCERS], 'own', (namespace) => ({ submissionId: 's', task: taskOf(`${namespace}:b`) })],
  'declare-handlers': [[...WORKERS, ...OPERATORS], 'own', (namespace) => ({ handlers: [], namespace })],
  'retry-run': [[...OPERATORS, ...PRODUCERS], 'own', (namespace) => ({ ...run(namespace), submissionId: 'r' })],
  'submit-row': [
    [...OPERATORS, ...PRODUCERS],
    'own',
    (namespace) => ({ submissionId: 's', task: taskOf(`${namespace}:c`), outbox: 'o', epoch: 0 }),
  ],
  'outbox-rows': [[...OPERATORS, ...PRODUCERS], 'own', (namespace) => ({ outbox: `${namespace}:o` })],
  'forget-rows': [[...OPERATORS, ...PRODUCERS], 'own', (namespace) => ({ outbox: `${namespace}:o`, rows: ['s'] })],
  show: [[...READERS, ...PRODUCERS], 'own', run],
  'read-journal': [[...READERS, ...PRODUCERS], 'own', run],
  'read-inbox': [[...READERS, ...PRODUCERS], 'own', run],
  signal: [
    [...OPERATORS, ...PRODUCERS],
    'own',
    (namespace) => ({ ...run(namespace), signal: { id: 's', name: 'go', value: null } }),
  ],
  result: [[...READERS, ...PRODUCERS], 'own', run],
  'preview-retry': [[...READERS, ...PRODUCERS], 'own', run],
  'held-back': [[...READERS, ...PRODUCERS], 'own', run],
  logs: [[...READERS, ...PRODUCERS], 'own', run],
  cancel: [OPERATORS, 'own', run],
  'change-matching': [OPERATORS, 'own', (namespace) => ({ change: 'cancel', task: 'none', namespace })],
  list: [READERS, 'own', (namespace) => ({ limit: 1, namespace })],
  'task-stats': [READERS, 'own', (namespace) => ({ fromMs: 0, toMs: 1, sort: 'name', limit: 1, offset: 0, namespace })],
  schedules: [READERS, 'own', (namespace) => ({ limit: 1, namespace })],
  quotas: [READERS, 'own', (namespace) => ({ namespace })],
  'paused-tasks': [READERS, 'own', (namespace) => ({ name: `${namespace}:a` })],
  'change-task': [OPERATORS, 'own', (namespace) => ({ name: `${namespace}:a`, change: 'resume' })],
  rollouts: [READERS, 'own', (namespace) => ({ name: `${namespace}:a` })],
  'change-version': [OPERATORS, 'own', (namespace) => ({ name: `${namespace}:a`, version: 'v2', change: 'resume' })],
  ticks: [READERS, 'own', schedule({ limit: 1 })],
  'change-schedule': [OPERATORS, 'own', schedule({ change: 'pause' })],
  'backfill-schedule': [OPERATORS, 'own', schedule({ afterMs: 0, endMs: 1 })],
  'run-schedule': [OPERATORS, 'own', schedule({ submissionId: 's' })],
  instances: [[...READERS, ...WORKERS], 'never', none],
  'choose-instance': [[...READERS, ...WORKERS], 'never', () => ({ service: 'a' })],
  'register-instance': [
    OPERATORS,
    'never',
    () => ({ registration: { service: 'a', instance: 'b', url: node.url().origin, ttlMs: 1_000, load: 0 } }),
  ],
  'deregister-instance': [OPERATORS, 'never', () => ({ service: 'a', instance: 'b' })],
  'set-quota': [ADMINS, 'never', (namespace) => ({ namespace, quota: {} })],
  'change-members': [ADMINS, 'never', () => ({ remove: 'n9' })],
  'hand-over': [ADMINS, 'never', () => ({ to: 'n9' })],
  tokens: [ADMINS, 'never', none],
  'create-token': [
    ADMINS,
    'never',
    () => ({ name: 'new', role: 'reader', sha256: hashOf('new'), created: new Date().toISOString() }),
  ],
  'revoke-token': [ADMINS, 'never', () => ({ name: 'none' })],
  backup: [[], 'never', () => ({ file: node.file('backup') })],
};

/** Sends a request as a line, and on the verb's own path if it has one. Both must agree. */
async function isAllowed(token: string, request: { readonly verb: string; readonly task?: object }): Promise<boolean> {
  const [line] = await postLines(node.url(), token, [request]);
  expect(line).not.toMatchObject({ refusal: 'invalid' });
  const allowed = line?.['refusal'] !== 'forbidden';
  const { role, isStreamOnly } = rowOf(request.verb as Verb);
  if (role !== null && !isStreamOnly) {
    const response = await node.fetch(token, `/control/v1/${request.verb}`, JSON.stringify({ id: 0, ...request }));
    expect(response.status !== 403, await response.text()).toBe(allowed);
  }
  return allowed;
}

async function rolesThat(may: (token: string) => Promise<boolean>): Promise<ReadonlySet<Role>> {
  const allowed = await Promise.all(ROLES.map((role) => may(tokenOf(role))));
  return new Set(ROLES.filter((_, n) => allowed[n]));
}

it('the table has a row for every verb', () => {
  expect(Object.keys(VERBS).sort()).toEqual(Object.keys(REQUESTS).sort());
});

it.each(Object.entries(VERBS))(
  '%s is limited to its roles and to the namespace',
  async (verb, [roles, tenant, fields]) => {
    const requestIn = (namespace: string) => ({ verb, ...fields(namespace) });
    expect(await rolesThat((token) => isAllowed(token, requestIn('acme')))).toEqual(new Set(roles));
    expect(await isAllowed(TENANT, requestIn('acme'))).toBe(tenant !== 'never');
    expect(await isAllowed(TENANT, requestIn('zeta'))).toBe(tenant === 'always');
  },
);

it("a name without a prefix means the same in all of a tenant's requests", async () => {
  const file = "tasks: [{ id: weekly, schedule: { cron: '0 3 1 1 *' }, run: { function: count } }]";
  for (const token of [TENANT, tokenOf('admin')]) await node.fetch(token, 'tasks', file);
  const ask = async (token: string, request: object) => (await postLines(node.url(), token, [request]))[0]!['result'];
  for (const request of [
    { verb: 'change-schedule', taskId: 'weekly', change: 'pause' },
    { verb: 'run-schedule', taskId: 'weekly', submissionId: 's' },
    { verb: 'change-task', name: 'weekly', change: 'pause' },
    { verb: 'paused-tasks', name: 'weekly' },
    { verb: 'schedules', limit: 1, task: 'weekly' },
  ])
    expect(JSON.stringify(await ask(TENANT, request))).toContain('"acme:weekly"');
  expect(await ask(tokenOf('admin'), { verb: 'schedules', limit: 1, task: 'weekly' })).toMatchObject({
    schedules: [{ isPaused: false }],
  });
  expect(await isAllowed(TENANT, { verb: 'rollouts' })).toBe(false);
});

it.each(['open', 'resume', 'heartbeat', 'poll', 'report', 'close'])('only workers may send %s', async (type) => {
  const may = async (token: string) => (await postWorker(node.url(), token, { type })).status !== 403;
  expect(await rolesThat(may)).toEqual(new Set([...OPERATORS, ...WORKERS]));
});

it('a producer or worker is refused on every other route of the API', async () => {
  const { paths } = (await (await node.fetch(tokenOf('reader'), 'openapi.json')).json()) as {
    paths: Record<string, object>;
  };
  const open: string[] = [];
  for (const [path, methods] of Object.entries(paths)) {
    for (const method of Object.keys(methods)) {
      const response = await node.fetch(
        tokenOf('worker+producer'),
        path.replace(/[{}]/g, ''),
        method === 'post' ? '' : undefined,
      );
      if (response.status !== 403) open.push(`${method} ${path.replace('/api/v1/', '')}`);
      await response.body?.cancel();
    }
  }
  expect(open.sort()).toEqual([
    'get tasks/{id}',
    'get tasks/{id}/held-back',
    'get tasks/{id}/log-stream',
    'get tasks/{id}/logs',
    'get tasks/{id}/retry-preview',
    'get tasks/{id}/steps',
    'get workflows/{id}',
    'post requests',
    'post tasks',
    'post tasks/{id}/retry',
    'post tasks/{id}/signal',
    'post worker',
    'post worker/logs',
    'post workflows/{id}/retry',
  ]);
});

it('a producer can neither create a schedule nor remove one by submitting its task', async () => {
  const file = (when: string) => `tasks: [{ id: nightly, schedule: ${when}, run: { function: count } }]`;
  expect((await node.fetch(tokenOf('producer'), 'tasks', file("{ cron: '0 3 1 1 *' }"))).status).toBe(403);
  expect((await node.fetch(tokenOf('operator'), 'tasks', file("{ cron: '0 3 1 1 *' }"))).status).toBe(200);
  const list = async () => {
    const [line] = await postLines(node.url(), tokenOf('reader'), [{ verb: 'schedules', limit: 1, task: 'nightly' }]);
    return (line!['result'] as { schedules: readonly { task: object }[] }).schedules;
  };
  const before = await list();
  const submit = (task: object) => ({ verb: 'submit', submissionId: 's', task });
  expect(await isAllowed(tokenOf('producer'), submit(before[0]!.task))).toBe(false);
  expect(await isAllowed(tokenOf('producer'), submit(taskOf('nightly')))).toBe(true);
  expect((await node.fetch(tokenOf('producer'), 'tasks', file('now'))).status).toBe(200);
  expect(await list()).toEqual(before);
});
