import { rmSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { runHere } from '../../../dist/cli/command-line.fixture.js';
import { ServedCluster } from '../../../service/http/served-cluster.fixture.js';
import { ServedNode, tokenOf } from '../../../service/http/served-node.fixture.js';
import { freePort } from '../../../test-support/free-port.js';

const POLL = { timeout: 60_000 };

it('a token that is created or revoked on one member takes effect on all, and outlasts their majority', async () => {
  const cluster = new ServedCluster();
  onTestFinished(() => cluster.remove());
  await cluster.start();
  const [n1, n2, n3] = cluster.nodes;
  writeFileSync(
    n1.file('orrery.yaml'),
    '{ node: n1, cluster: single, listen: "127.0.0.1:0", coordinator: raft, dataDirectory: data }',
  );
  writeFileSync(n2.file('admin'), tokenOf('admin'));
  const local = (command: string) => runHere(n1.folder, 'token', ...command.split(' '), '--cluster');
  const remote = (command: string) =>
    runHere(n2.folder, 'token', ...command.split(' '), '--url', n2.url().href, '--token-file', 'admin');
  const statusOn = async (node: typeof n1, token: string) => (await node.fetch(token, 'caller')).status;
  const statuses = (token: string) => Promise.all(cluster.nodes.map((node) => statusOn(node, token)));

  const answers: number[] = [];
  const ann = (await local('create ann --role reader')).stdout.trim();
  const bob = (await remote('create bob --role operator --namespace acme --days 1')).stdout.trim();
  // During an election a member asks the client to come back. It must never refuse the new token.
  await expect
    .poll(async () => (answers.push(...(await statuses(bob))), answers.slice(-3)), POLL)
    .toEqual([200, 200, 200]);
  expect(answers).not.toContain(401);
  expect(await (await n3.fetch(bob, 'caller')).json()).toMatchObject({
    name: 'bob',
    role: 'operator',
    namespace: 'acme',
  });
  for (const name of ['ann', 'monitor'])
    expect(await remote(`create ${name} --role admin`)).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('already a token'),
    });
  expect((await local('list')).stdout).toMatch(/^ann\s+reader.*cluster$[^]*^admin.*file$/m);

  const stream = await n3.fetch(ann, 'changes');
  expect(stream.status).toBe(200);
  for (const [name, token] of [
    ['ann', ann],
    ['reader', tokenOf('reader')],
  ] as const) {
    expect(await remote(`revoke ${name}`)).toMatchObject({ code: 0 });
    await expect.poll(() => statuses(token), POLL).toEqual([401, 401, 401]);
  }
  await expect(stream.text()).rejects.toThrow();
  expect(await local('revoke ann')).toMatchObject({ code: 1 });
  expect(JSON.stringify(n2.logged)).not.toContain(bob);

  await Promise.all(cluster.nodes.map((node) => node.stop()));
  await cluster.startMember(2);
  expect(await Promise.all([bob, tokenOf('reader'), ann].map((token) => statusOn(n3, token)))).toEqual([200, 401, 503]);
  await cluster.startMember(1, { tokens: undefined, requireToken: true });
  expect(await Promise.all([bob, tokenOf('admin'), ''].map((token) => statusOn(n2, token)))).toEqual([200, 401, 401]);
}, 180_000);

it('a revocation holds on a restored member without a majority, and on a member without its copy', async () => {
  const node = new ServedNode();
  onTestFinished(() => node.remove());
  const peer = { host: '127.0.0.1', port: await freePort() };
  const config = { node: 'n1', cluster: 'single', listen: '127.0.0.1:0', coordinator: 'raft', dataDirectory: 'data' };
  writeFileSync(node.file('orrery.yaml'), JSON.stringify({ ...config, peers: { n2: `${peer.host}:${peer.port}` } }));
  const orrery = async (line: string) =>
    expect(await runHere(node.folder, ...line.split(' '))).toMatchObject({ code: 0 });
  const statuses = (path: string) =>
    Promise.all((['reader', 'admin'] as const).map(async (role) => (await node.fetch(tokenOf(role), path)).status));
  await node.start();
  await orrery('token revoke reader --cluster');
  await orrery('backup saved');
  await node.stop();
  rmSync(node.file('data'), { recursive: true });
  await orrery('restore saved');
  await node.start({}, { peers: { n2: peer } });
  expect(await statuses('caller')).toEqual([401, 200]);
  await node.stop();
  rmSync(node.file('data/cluster-tokens.json'));
  await node.start({}, { peers: { n2: peer } });
  expect(await statuses('history/tasks')).toEqual([503, 503]);
  expect((await node.fetch(tokenOf('admin'), 'members')).status).toBe(200);
}, 180_000);
