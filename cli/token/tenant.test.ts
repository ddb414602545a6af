import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ServedNode, tokenOf } from '../../service/http/served-node.fixture.js';
import { runHere } from '../command-line.fixture.js';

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

it('a dry run takes a file as its submission would', async () => {
  expect((await asTenant('schedule diff tasks.yaml')).stdout).toBe('nothing changes\n');
  expect((await orrery('schedule diff tasks.yaml --namespace acme')).stdout).toBe('nothing changes\n');
  expect((await orrery('schedule diff tasks.yaml')).stdout).toBe('nightly is new\n');
  const { stdout } = await asTenant('schedule what-if --workers 1 --slots 1 --with tasks.yaml');
  expect(stdout.match(/^\S*nightly\t.*?\t/gm)).toEqual(['acme:nightly\t7\t']);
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
])('%s %s answers a tenant %i', async (method, path, status) => {
  expect((await node.fetch(token, path, method === 'POST' ? '' : undefined)).status).toBe(status);
});

it('-0 in a query is 0, and no outage', async () => {
  const path = `services/billing/register?instance=b1&origin=${node.url().origin}&load=-0`;
  expect((await node.fetch(tokenOf('operator'), path, '')).status).toBe(200);
});
