import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runHere } from '../../../cli/command-line.fixture.js';
import { ServedNode, tokenOf } from '../../../service/http/served-node.fixture.js';
import { readConfig } from '../../../service/config/config.js';
import { blocks } from './document-node.fixture.js';

const NODE =
  'node: n1\ncluster: single\nlisten: 127.0.0.1:0\ncoordinator: raft\ndataDirectory: data\nhttp: { listen: 127.0.0.1:0, tokens: tokens.json }';
const POLL = { timeout: 20_000 };
const [OFFER = '', ROUTED = ''] = blocks('routing', 'yaml');
const [ACME_TASKS = ''] = blocks('namespaces', 'yaml');
const UNSCOPED_TASKS = ACME_TASKS.replace('namespace: acme\n', '');
const node = new ServedNode();
let tenantToken = '';

async function orrery(command: string): Promise<string> {
  const { stdout, stderr } = await runHere(node.folder, ...command.split(' '));
  return stdout || stderr;
}
const asTenant = (command: string) => orrery(`${command} --url ${node.url().href} --token-file acme.token`);

function submit(definitions: string, flags: string, run = orrery): Promise<string> {
  writeFileSync(node.file('tasks.yaml'), definitions);
  return run(`task submit tasks.yaml --submission-id ${flags}`);
}

beforeAll(async () => {
  writeFileSync(node.file('orrery.yaml'), `${NODE}\n${OFFER}`);
  const { labels, queues } = readConfig(node.file('orrery.yaml'));
  await node.start({}, { labels, queues });
  const printed: string[] = [];
  for (const line of blocks('namespaces', 'sh').join('').trim().split('\n'))
    printed.push(await orrery(line.replace('npx orrery ', '')));
  expect(printed[1]).toContain('acme\t10\t600 in 1m\t50000\t0');
  tenantToken = printed[2]!.trim();
  writeFileSync(node.file('acme.token'), tenantToken);
  await submit(ROUTED, 's');
  await submit(ACME_TASKS, 's');
  await submit(UNSCOPED_TASKS, 's --namespace zeta');
}, 60_000);
afterAll(() => node.remove());

it.each(['transcode', 'settle', 'acme:report', 'zeta:report'])('the example task %s succeeds', async (task) => {
  await expect.poll(() => orrery(`task show ${task}=s`), POLL).toContain('SUCCEEDED');
});

it.each([
  ['misspelt', 'run: { function: cuont }, route: {}', 'n1 has no function cuont'],
  ['typo', 'run: { function: cuont }', 'n1 has no function cuont'],
  ['command', 'run: { shell: "true" }, route: {}', 'n1 does not allow shell under "executors"'],
  ['denied', 'run: { shell: "true" }', 'n1 does not allow shell under "executors"'],
  ['script', 'run: { script: { interpreter: ruby, source: exit } }, route: {}', 'n1 does not allow interpreter ruby'],
  ['abroad', 'run: { function: count }, route: { labels: [region=us] }', 'n1 has no label region=us'],
  ['absent', 'run: { function: count }, route: { node: n2 }', 'n2 is absent'],
])('%s waits without using an attempt, and the reason is reported', async (id, fields, reason) => {
  await expect.poll(() => orrery('task workers'), POLL).toContain('default, video\tgpu, region=eu\t');
  await submit(`tasks: [{ id: ${id}, schedule: now, ${fields} }]`, 's');
  await expect.poll(() => orrery(`task show ${id}=s`), POLL).toContain(`no worker fits: ${reason}`);
  expect(await orrery(`task list --task ${id}`)).toContain('PENDING\t0');
});

it('a task is paused and resumed from the command line and over HTTP', async () => {
  expect([await orrery('task pause held'), await orrery('task pause held')]).toEqual([
    'paused held\n',
    'held was already paused\n',
  ]);
  await submit('tasks: [{ id: held, schedule: now, run: { function: count } }]', 's');
  expect(await orrery('task show held=s')).toMatch(/PENDING[^]*task held is paused/);
  expect(await orrery('task paused')).toBe('held\n');
  expect(await orrery('task pause held=s')).toContain('is not a task name');
  const resume = async (token: string) => (await node.fetch(token, 'tasks/held/resume', '')).status;
  expect(await Promise.all([tenantToken, tokenOf('reader'), tokenOf('operator')].map(resume))).toEqual([403, 403, 200]);
  await expect.poll(() => orrery('task show held=s'), POLL).toContain('SUCCEEDED');
});

it('a tenant pauses and lists only its own tasks', async () => {
  await orrery('task pause export --namespace zeta');
  expect(await asTenant('task resume zeta:export')).toContain('confined');
  expect(await asTenant('task pause export')).toContain('paused');
  expect((await node.fetch(tenantToken, 'tasks/acme:export/pause', '')).status).toBe(200);
  expect(await asTenant('task paused')).toBe('acme:export\n');
  for (const [query, names] of [
    ['', ['acme:export']],
    ['?name=zeta:export', []],
  ] as const) {
    expect(await (await node.fetch(tenantToken, `paused-tasks${query}`)).json()).toMatchObject({ names });
  }
});

it("a quota limits a tenant's submissions, and only an admin can set it", async () => {
  const setQuota = async (token: string) => (await node.fetch(token, 'quotas/acme?atOnce=0&open=2', '')).status;
  expect(await Promise.all([tenantToken, tokenOf('operator'), tokenOf('admin')].map(setQuota))).toEqual([
    403, 403, 200,
  ]);
  expect(await submit(UNSCOPED_TASKS, 'a', asTenant)).toContain('acme:report=a');
  expect(await (await node.fetch(tenantToken, 'tasks?submission=b', UNSCOPED_TASKS)).text()).toContain('acme:report=b');
  expect(await submit(UNSCOPED_TASKS, 'c', asTenant)).toContain('rejected: namespace acme has 2 unfinished runs');
  await expect
    .poll(() => asTenant('task show acme:report=a'), POLL)
    .toContain('held back by the quota of acme: 0 of 0 running');
  const heldBack = (id: string) => node.fetch(tenantToken, `tasks/${id}/held-back`);
  expect(await (await heldBack('acme:report=a')).json()).toEqual({
    reason: 'held back by the quota of acme: 0 of 0 running',
  });
  expect([(await heldBack('acme:report=z')).status, (await heldBack('typo=s')).status]).toEqual([404, 403]);
  expect((await asTenant('task list --state pending --before acme:report=a')).match(/\S+=\w/g)).toEqual([
    'acme:report=b',
  ]);
});

it("a tenant's lists contain only its own items", async () => {
  await orrery('quota set zeta --open 5');
  const lists = [await orrery('task list --namespace acme')];
  for (const command of ['task list', 'task list --task report', 'schedule list', 'quota list'])
    lists.push(await asTenant(command));
  for (const path of ['tasks', 'schedules', 'quotas']) {
    // Responses are cached briefly, but the operator's token and the tenant's token must not share a cache entry.
    expect(await (await node.fetch(tokenOf('operator'), path)).text()).toContain('zeta');
    lists.push(await (await node.fetch(tenantToken, path)).text());
  }
  for (const list of lists) expect(new Set(list.match(/acme|zeta|settle|abroad|misspelt/g))).toEqual(new Set(['acme']));
  expect(await asTenant('task list --task zeta:nightly')).not.toContain('zeta');
});

it("a tenant's token cannot access other namespaces", async () => {
  const statusOf = async (path: string, body?: string) => [path, (await node.fetch(tenantToken, path, body)).status];
  for (const path of ['tasks/acme:report=s', 'schedules/acme:nightly'])
    expect(await statusOf(path)).toEqual([path, 200]);
  for (const path of [
    'tasks/zeta:report=s',
    'tasks/settle=s',
    'tasks?namespace=zeta',
    'schedules/zeta:nightly',
    'changes',
    '/metrics',
  ]) {
    expect(await statusOf(path)).toEqual([path, 403]);
  }
  for (const path of ['tasks/abroad=s/cancel', 'schedules/zeta:nightly/pause', 'schedules/diff?namespace=zeta']) {
    expect(await statusOf(path, ACME_TASKS)).toEqual([path, 403]);
  }
  for (const path of ['tasks', 'schedules/diff']) {
    const refusal = await node.fetch(tenantToken, path, ACME_TASKS.replace('acme', 'zeta'));
    expect([refusal.status, await refusal.text()]).toEqual([
      400,
      expect.stringContaining('puts zeta:report in namespace zeta'),
    ]);
  }
  for (const command of [
    'task show settle=s',
    'task retry zeta:report=s',
    'schedule pause zeta:nightly',
    'schedule ticks zeta:nightly',
    'task list --namespace zeta',
  ]) {
    expect(await asTenant(command)).toContain('confined');
  }
  expect(await submit(UNSCOPED_TASKS, 'd --namespace zeta', asTenant)).toContain('confined');
});

it('a rate limit is reported as the reason for waiting only if there is no definite reason', async () => {
  const rated = `namespace: slow\ntasks: [{ id: rated, schedule: now, limit: { starts: 1, per: 1h }, run: { function: count } }]`;
  await orrery('quota set slow --at-once 0');
  for (const key of ['a', 'b']) await submit(rated, key);
  const shown = () => expect.poll(() => orrery('task show slow:rated=b'), POLL);
  await shown().toContain('held back by the quota of slow: 0 of 0 running');
  await orrery('quota set slow --at-once 5 --starts 9 --per 1m');
  await shown().toMatch(/limit slow:rated allows 1 start per 1h, or .* the quota of slow allows 9 starts per 1m/);
});

it('workflow show reports why a step is waiting', async () => {
  await submit(
    `tasks: [{ id: tour, schedule: now, steps: [{ id: far, route: { node: n9 }, run: { shell: 'true' } }] }]`,
    's',
  );
  await expect.poll(() => orrery('workflow show tour=s'), POLL).toMatch(/^far\t.*no worker fits: n9 is absent/m);
});
