import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startNode } from '../../../runtime/node/index.js';
import { temporaryFolder } from '../../../tasks/open-schedulers.fixture.js';
import { freePort } from '../../../test-support/free-port.js';
import { raftClient, raftMember, stateMachine } from './index.js';

const counter = stateMachine({ init: () => ({ total: 0 }), commands: { add: (state) => ++state.total } });
const member = raftMember(counter, { members: ['n1'], electionTimeoutMs: { min: 300, max: 600 }, heartbeatMs: 30 });
const PATIENT = { timeoutMs: 120_000 };

/** Starts the founder `n1`, with the given nodes as its peers. `n2` always knows its address. */
async function cluster(peersOfFounder) {
  const folder = temporaryFolder();
  const addresses = {};
  for (const id of ['n1', 'n2', 'n3']) addresses[id] = { host: '127.0.0.1', port: await freePort() };
  const [nodes, events] = [{}, []];
  async function start(id, actors = [member]) {
    const known = id === 'n1' ? peersOfFounder : ['n1'];
    nodes[id] = await startNode({
      ...{ node: id, cluster: 'test', listen: addresses[id], dataDirectory: join(folder, id), journal: 'written' },
      peers: Object.fromEntries(known.map((peer) => [peer, addresses[peer]])),
      actors,
      limits: { minBackoffMs: 5, maxBackoffMs: 50 },
      event: (event) => events.push(event),
      halted: () => undefined,
    });
    const node = nodes[id];
    onTestFinished(() => node.stop());
    return node;
  }
  async function replaceDisk() {
    await nodes.n1.stop();
    rmSync(join(folder, 'n1'), { recursive: true });
    // It listens for as long as its election timeout, so that a slow machine cannot fail the test.
    return start('n1', [raftMember(counter, { members: ['n1'], electionTimeoutMs: { min: 300, max: 60_000 } })]);
  }
  return { addresses, events, start, replaceDisk };
}

it.each([
  ['one of its peers', ['n2'], {}],
  ['a node whose address it had only learned', [], {}],
  ['a peer that has taken over the group', ['n2'], { isRemoved: true }],
  ['a peer that has taken over the group, and refuses its incarnation', ['n2'], { isRemoved: true, restarts: true }],
])('a sole founder that has lost its disk halts because of %s', async (_name, peers, { isRemoved, restarts }) => {
  const { addresses, start, replaceDisk } = await cluster(peers);
  if (restarts) await (await start('n1')).stop();
  const [n1, n2] = await Promise.all([start('n1'), start('n2')]);
  await raftClient(n1, counter).addMember('n2', addresses.n2, PATIENT);
  if (isRemoved) await raftClient(n2, counter).removeMember('n1', PATIENT);
  await raftClient(n2, counter).add(undefined, PATIENT);

  const empty = await replaceDisk();
  await expect(raftClient(empty, counter).add(undefined, PATIENT)).rejects.toThrow('n1 has lost data');
  await empty.stop();
  if (!restarts) await expect(start('n1')).rejects.toThrow('n1 has lost data');
});

it('a sole founder starts without a complaint, although one peer is down and another is no member', async () => {
  const { events, start } = await cluster(['n2', 'n3']);
  await start('n2', []);
  expect(await raftClient(await start('n1'), counter).add(undefined, PATIENT)).toBe(1);
  expect(events.filter(({ type }) => ['dead-letter', 'actor-warning'].includes(type))).toEqual([]);
});

it('a sole founder refuses other nodes once it has founded its group', async () => {
  const { events, start } = await cluster([]);
  const [n1, n2] = await Promise.all([start('n1'), start('n2')]);
  await raftClient(n1, counter).add(undefined, PATIENT);
  await expect.poll(() => n2.isConnectedTo('n1')).toBe(false);
  await expect.poll(() => events).toContainEqual(expect.objectContaining({ code: 'unknown-peer' }));
  expect(events.filter(({ type }) => type === 'message-dropped')).toEqual([]);
});
