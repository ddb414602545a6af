import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ServedNode, tokenOf } from '../../../service/http/served-node.fixture.js';
import { runHere } from '../../command-line.fixture.js';

const NODE =
  '{ node: n1, cluster: single, listen: "127.0.0.1:0", coordinator: raft, dataDirectory: data, http: { listen: "127.0.0.1:0", tokens: tokens.json } }';
const node = new ServedNode();
let token = '';

const orrery = (command: string) => runHere(node.folder, ...command.split(' '));
const asTenant = (command: string) => orrery(`${command} --url ${node.url().href} --token-file acme.token`);

beforeAll(async () => {
  writeFileSync(node.file('orrery.yaml'), NODE);
  writeFileSync(
    node.file('tasks.yaml'),
    "tasks: [{ id: nightly, schedule: { cron: '0 3 * * *' }, run: { function: count } }]",
  );
  await node.start();
  token = (await orrery('token create acme --role operator --namespace acme')).stdout.trim();
  writeFileSync(node.file('acme.token'), token);
  expect(await asTenant('task submit tasks.yaml')).toMatchObject({ code: 0 });
});
afterAll(() => node.remove());

it('a tenant reads the status of the node', async () => {
  expect(await asTenant('status')).toMatchObject({ code: 0, stderr: '' });
});

it('a dry run puts a file in the same namespace as a real submission would', async () => {
  expect((await asTenant('schedule diff tasks.yaml')).stdout).toBe('nothing changes\n');
  expect((await orrery('schedule diff tasks.yaml --namespace acme')).stdout).toBe('nothing changes\n');
  expect((await orrery('schedule diff tasks.yaml')).stdout).toBe('nightly is new\n');
  const { stdout } = await asTenant('schedule what-if --workers 1 --slots 1 --with tasks.yaml');
  expect(stdout.match(/^\S*nightly\t.*?\t/gm)).toEqual(['acme:nightly\t7\t']);
});

it("a preview compares a file with the tenant's own schedules", async () => {
  writeFileSync(
    node.file('later.yaml'),
    "tasks: [{ id: nightly, schedule: { cron: '0 4 * * *' }, run: { function: count } }]",
  );
  const preview = 'schedule preview later.yaml --task nightly --from 2030-01-01T00:00Z';
  const { stdout } = await asTenant(preview);
  expect(stdout).toMatch(/^acme:nightly +0 3 .* becomes 0 4 /m);
  expect((await orrery(`${preview} --config orrery.yaml --namespace acme`)).stdout).toBe(stdout);
  writeFileSync(
    node.file('saved.json'),
    (await orrery('schedule preview tasks.yaml --json --from 2030-01-01T00:00Z')).stdout,
  );
  expect((await asTenant(`${preview} --against saved.json`)).stdout).toBe(stdout);
});

it.each(['diff', 'preview'])("%s rejects another tenant's file", async (verb) => {
  writeFileSync(
    node.file('zeta.yaml'),
    '{ namespace: zeta, tasks: [{ id: a, schedule: now, run: { function: count } }] }',
  );
  expect(await asTenant(`schedule ${verb} zeta.yaml`)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('in namespace zeta'),
  });
});

it('a tenant sees fully qualified task ids', async () => {
  expect((await asTenant('task submit tasks.yaml')).stdout).toMatch(/^acme:nightly\t/m);
  expect((await asTenant('schedule pause nightly')).stdout).toContain('paused');
  expect((await asTenant('schedule pause zeta:nightly')).stderr).toContain('ids start with "acme:"');
});

it.each([
  ['GET', 'openapi.json', 200],
  ['GET', 'orrery.proto', 200],
  ['POST', 'rollouts/acme:nightly/roll-back?version=v2&force=true', 200],
  ['GET', 'rollouts?name=acme:nightly', 200],
  ['POST', 'rollouts/zeta:nightly/roll-back?version=v2&force=true', 403],
  ['POST', 'rollouts/nightly/resume?version=v2', 403],
  ['GET', 'rollouts', 403],
  ['GET', 'rollouts?name=acme:nightly&name=zeta:nightly', 403],
  ['GET', 'services', 403],
  ['POST', 'services/acme:billing/deregister?instance=b1', 403],
])('%s %s returns %i for a tenant', async (method, path, status) => {
  expect((await node.fetch(token, path, method === 'POST' ? '' : undefined)).status).toBe(status);
});

it('treats -0 in a query as 0', async () => {
  const path = `services/billing/register?instance=b1&origin=${node.url().origin}&load=-0`;
  expect((await node.fetch(tokenOf('operator'), path, '')).status).toBe(200);
});
