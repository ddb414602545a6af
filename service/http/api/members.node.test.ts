import { afterAll, expect, it } from 'vitest';
import { freePort } from '../../../test-support/free-port.js';
import { ServedNode, tokenOf } from '../served-node.fixture.js';

const nodes = { n1: new ServedNode(), n2: new ServedNode(), n3: new ServedNode() };
afterAll(() => Promise.all(Object.values(nodes).map((node) => node.remove())));

it('members are added, replaced and removed by the API', async () => {
  const addresses: Record<string, { host: string; port: number }> = {};
  for (const name of Object.keys(nodes)) addresses[name] = { host: '127.0.0.1', port: await freePort() };
  for (const [name, node] of Object.entries(nodes)) {
    const { [name]: listen, ...peers } = addresses;
    await node.start({}, { node: name, listen: listen!, peers, members: ['n1'], coordinatorOptions: undefined });
  }
  const ask = async (path: string, body?: string): Promise<string> =>
    (await nodes.n1.fetch(tokenOf('admin'), path, body)).text();
  await expect.poll(async () => (await ask('status')).match(/"answers"/g)?.length, { timeout: 60_000 }).toBe(2);
  // The founder serves once its peers have confirmed that the cluster is new.
  await expect.poll(() => ask('members/n2/add?as=learner', ''), { timeout: 60_000 }).toContain('"voters":["n1"]');
  expect(await ask('members')).toContain('"learners":["n2"]');
  expect(await ask('members/n2/add', '')).toContain('"voters":["n1","n2"]');
  expect(await ask('members/n2/replace?by=n3', '')).toContain('"voters":["n1","n3"]');
  expect(await ask('members/n3/remove', '')).toContain('"voters":["n1"]');
  expect(await ask('members/n9/hand-over', '')).toContain('n9');
  expect(nodes.n1.logged).toContainEqual(expect.objectContaining({ by: 'admin', about: { node: 'n2', by: 'n3' } }));
});
