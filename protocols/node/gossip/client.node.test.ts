import { expect, it, onTestFinished } from 'vitest';
import { startNode } from '../../../runtime/node/index.js';
import { temporaryFolder } from '../../../tasks/open-schedulers.fixture.js';
import { membershipClient, membershipSpec } from './index.js';

async function start(actors) {
  const listen = { host: '127.0.0.1', port: 0 };
  const own = { node: 'n1', cluster: 'c', listen, peers: {}, dataDirectory: temporaryFolder() };
  const node = await startNode({ ...own, actors, event: () => undefined });
  onTestFinished(() => node.stop());
  return node;
}

it('a seed that has never started is not alive, and the loops end', async () => {
  const options = { probeIntervalMs: 60_000 };
  const node = await start([membershipSpec({ node: 'n1', seeds: ['n2'], options })]);
  const client = membershipClient(node);
  const stop = new AbortController();
  const [aborted, closed, all] = [client.changes({ signal: stop.signal }), client.changes(), client.changes()];
  const members = [
    { node: 'n1', status: 'alive' },
    { node: 'n2', status: 'unknown' },
  ];
  for (const loop of [aborted, closed, all]) expect((await loop.next()).value).toEqual(members);

  const waiting = [aborted.next(), closed.next()];
  stop.abort();
  await expect(waiting[0]).rejects.toMatchObject({ code: 'aborted' });
  await closed.return();
  expect((await waiting[1]).done).toBe(true);

  await client.leave();
  expect((await all.next()).value[0]).toEqual({ node: 'n1', status: 'left' });
  const last = all.next();
  await node.stop();
  expect((await last).done).toBe(true);
  expect(() => client.members()).toThrow('has stopped');
});

it('mistakes in the setup are refused', async () => {
  expect(() => membershipSpec({ node: 'n1', seeds: 'n1,n2' })).toThrow('seeds must be an array of node ids');
  expect(() => membershipSpec({ node: 'n1', seeds: ['n2:7100'] })).toThrow('seeds must be an array of node ids');
  expect(() => membershipSpec({ node: 'n1', seeds: [], options: { probeInterval: 1 } })).toThrow('probeIntervalMs');
  await expect(start([membershipSpec({ node: 'n2', seeds: [] })])).rejects.toThrow('this node is n1');
  const node = await start([]);
  expect(() => membershipClient(node)).toThrow('has no gossip member');
});
