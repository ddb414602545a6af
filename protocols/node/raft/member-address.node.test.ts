import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startNode } from '../../../runtime/node/index.js';
import { tlsOf } from '../../../runtime/node/transport/certificates.fixture.js';
import { freePort } from '../../../test-support/free-port.js';
import { temporaryFolder } from '../../../tasks/open-schedulers.fixture.js';
import { raftClient, raftMember, stateMachine } from './index.js';

const counter = stateMachine({ init: () => ({ total: 0 }), commands: { add: (state) => ++state.total } });
const PATIENT = { timeoutMs: 120_000 };
const freeAddress = async () => ({ host: '127.0.0.1', port: await freePort() });

/** Returns a function that starts a node. Unless it is given other `peers`, the node knows only the founders. */
async function cluster(members, { hasTls = false, names = ['raft'] } = {}) {
  const folder = temporaryFolder();
  const founders = {};
  for (const id of members) founders[id] = await freeAddress();
  const fast = { members, electionTimeoutMs: { min: 300, max: 600 }, heartbeatMs: 30 };
  const start = async (id, listen = founders[id], options = {}) => {
    const events = [];
    const node = await startNode({
      ...{ node: id, cluster: 'test', listen, peers: founders, dataDirectory: join(folder, id), journal: 'written' },
      actors: names.map((name) => raftMember(counter, { ...fast, compactAfterEntries: 3, keepEntries: 0 }, name)),
      limits: { minBackoffMs: 5, maxBackoffMs: 50 },
      event: (event) => events.push(event),
      ...(hasTls && { tls: tlsOf(id) }),
      ...options,
    });
    onTestFinished(() => node.stop());
    const groups = names.map((name) => raftClient(node, counter, name));
    return { node, group: groups[0], groups, events };
  };
  return { start, founders };
}

const hasEvent = (member, event) => expect.poll(() => member.events).toContainEqual(expect.objectContaining(event));

it('a group stores and spreads the address of a member, follows its move, and forgets it after its removal', async () => {
  const { start, founders } = await cluster(['n1', 'n2', 'n3'], { hasTls: true });
  let [n1, n2, n3] = await Promise.all(['n1', 'n2', 'n3'].map((id) => start(id)));
  await n3.group.add(undefined, PATIENT);
  await n3.node.stop();

  const first = await freeAddress();
  let n4 = await start('n4', first, { peers: { n1: founders.n1 } });
  await n1.group.addMember('n4', `127.0.0.1:${first.port}`, PATIENT);
  for (let n = 0; n < 5; n++) await n4.group.add(undefined, PATIENT);
  expect(n4.node.peers).toEqual(founders);

  // n3 has missed the change, and is needed for the quorum. All others restart from a snapshot.
  await Promise.all([n1, n2, n4].map(({ node }) => node.stop()));
  [n2, n3, n4] = await Promise.all([start('n2'), start('n3'), start('n4', first, { peers: {} })]);
  expect(await n3.group.add(undefined, PATIENT)).toBe(7);

  await expect.poll(() => n2.node.isConnectedTo('n4')).toBe(true);
  const second = await freeAddress();
  await expect(n2.group.addMember('n4', second, { timeoutMs: 50 })).rejects.toMatchObject({
    message: expect.stringContaining(`n4 is still running at 127.0.0.1:${first.port}`),
    mayHaveHappened: false,
  });
  // There is no quorum until the others have the new address.
  await n4.node.stop();
  n4 = await start('n4', second);
  await n2.group.addMember('n4', second, PATIENT);
  expect(n3.node.peers.n4).toEqual(second);

  n1 = await start('n1');
  await n2.group.removeMember('n4', PATIENT);
  for (const { node } of [n1, n2, n3]) await expect.poll(() => node.peers).not.toHaveProperty('n4');
  await n4.node.stop();
  await hasEvent(await start('n4', second), { type: 'refused-by-peer', peer: 'n2', code: 'unknown-peer' });
  expect(await n1.group.add(undefined, PATIENT)).toBe(8);
});

it("a founder can announce its own move, and an edited `peers` works although the group's address is outdated", async () => {
  const { start, founders } = await cluster(['n1', 'n2']);
  let [n1, n2] = await Promise.all([start('n1'), start('n2')]);
  await n2.group.add(undefined, PATIENT);
  const [second, third] = [await freeAddress(), await freeAddress()];
  await n2.node.stop();
  n2 = await start('n2', second);
  await n2.group.addMember('n2', second, PATIENT);
  expect(n1.node.peers).toEqual({ n2: second });

  await Promise.all([n1.node.stop(), n2.node.stop()]);
  [n1] = await Promise.all([start('n1', founders.n1, { peers: { n2: third } }), start('n2', third)]);
  expect(await n1.group.add(undefined, PATIENT)).toBe(2);
  expect(n1.node.peers).toEqual({ n2: third });
});

it("a node with another node's certificate is not added, and removeMember forgets its address", async () => {
  const { start } = await cluster(['n1'], { hasTls: true });
  const address = await freeAddress();
  const [n1] = await Promise.all([start('n1'), start('n2', address, { tls: tlsOf('n9') })]);
  const stop = new AbortController();
  const adding = n1.group.addMember('n2', address, { ...PATIENT, signal: stop.signal });
  await hasEvent(n1, { type: 'refused-by-peer', peer: 'n2', code: 'unproven-identity' });
  stop.abort();
  await expect(adding).rejects.toMatchObject({ code: 'aborted' });
  expect(n1.group.status()).toMatchObject({ voters: ['n1'], learners: [] });
  await n1.group.removeMember('n2', PATIENT);
  await expect.poll(() => n1.node.peers).toEqual({});
});

it('a group keeps an address that another group has learned first', async () => {
  const { start } = await cluster(['n1'], { names: ['a', 'b'] });
  const address = await freeAddress();
  const [{ node, groups }] = await Promise.all([start('n1'), start('n2', address)]);
  await groups[0].addMember('n2', address, PATIENT);
  await groups[1].addMember('n2', PATIENT);
  await groups[0].removeMember('n2', PATIENT);
  await expect.poll(() => node.stateOf('a', ({ addressing }) => addressing.reported)).toEqual([]);
  expect([await groups[1].add(undefined, PATIENT), node.peers]).toEqual([1, { n2: address }]);
});

it('an invalid address is refused before any effect', async () => {
  const { node, group } = await (await cluster(['n1'])).start('n1');
  const invalid = ['', 'n2', '127.0.0.1:0', '127.0.0.1:70000', '0.0.0.0:1', '[::]:1', 'http://localhost:1', 7100];
  for (const [id, address, text] of [
    ...[...invalid, { port: 1 }, { host: '::1', port: '1' }].map((one) => ['n2', one, 'is not an address']),
    ['n/2', '[::1]:1', 'is not a node id'],
    // It is a loopback address, but not in a spelling that counts as one.
    ['n2', '127.1:1', 'there is no TLS'],
  ]) {
    const refusal = { code: 'invalid', mayHaveHappened: false, message: expect.stringContaining(text) };
    await expect(group.addMember(id, address)).rejects.toMatchObject(refusal);
  }
  expect(node.peers).toEqual({});
});
