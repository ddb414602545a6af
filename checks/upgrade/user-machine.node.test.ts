// Users' nodes do not follow the scheduler's cluster version, so they must work beside the last release at any time.
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { raftMember } from '../../protocols/raft/index.js';
import { startNode } from '../../runtime/node/index.js';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import { freePort } from '../../test-support/free-port.js';
import { hasCommit, loadCommit } from './old-build.fixture.js';

const RELEASE = '0a1b1c1d';
const hasRelease = hasCommit(RELEASE);
const loadRelease = () =>
  loadCommit(RELEASE, { 'runtime/node/index': 'startNode', 'protocols/raft/index': 'raftMember' });

const MEMBERS = ['n1', 'n2', 'n3'];

/** A machine that is correct on the release too. */
const ledger = () => ({
  init: () => ({
    entries: new Map(),
    tags: new Set(),
    big: 1n,
    $object: [undefined],
    at: [7],
  }),
  apply(state, { id }) {
    state.entries.set(id, { id, bytes: Uint8Array.of(state.entries.size) });
    state.tags.add(id % 3);
    return { result: state.entries.size };
  },
  query: ({ entries, tags, big, at }) => [
    [...entries.values()].map(({ id, bytes }) => [id, bytes[0]]),
    tags.size,
    `${big} ${+at}`,
  ],
});

it.skipIf(!hasRelease)("a user's machine is upgraded node by node and rolled back", async () => {
  const builds = { old: await loadRelease(), new: { startNode, raftMember } };
  const folder = temporaryFolder();
  const peers = {};
  for (const id of MEMBERS) peers[id] = { host: '127.0.0.1', port: await freePort() };
  const nodes = new Map();
  const seen = new Set();
  const start = async (id, name) => {
    const fast = { electionTimeoutMs: { min: 300, max: 600 }, heartbeatMs: 30, forwardTimeoutMs: 500 };
    const member = builds[name].raftMember(ledger(), {
      members: MEMBERS,
      compactAfterEntries: 4,
      keepEntries: 0,
      ...fast,
    });
    const node = await builds[name].startNode({
      ...{ node: id, cluster: 'mixed', listen: peers[id], peers, dataDirectory: join(folder, id), actors: [member] },
      limits: { minBackoffMs: 5, maxBackoffMs: 50, maxQueuedMs: 1 },
      observed: ({ observation }) => seen.add(`${name} ${observation.type}`),
      event: () => undefined,
      halted: (reason) => seen.add(`halted: ${reason}`),
    });
    nodes.set(id, node);
    onTestFinished(() => node.stop());
  };
  const insist = async (id, message) => {
    let reply;
    const attempt = () =>
      new Promise((done) => {
        nodes
          .get(id)
          .connect((_question, answer) => done((reply = answer).type))
          .ask('raft', message);
      });
    await expect.poll(attempt).toMatch(/^(proposed|read-done)$/);
    return reply.result;
  };
  let count = 0;
  for (const id of MEMBERS) await start(id, 'old');
  for (const id of MEMBERS) await insist(id, { type: 'read', query: null });

  for (const name of ['new', 'old']) {
    for (const [place, id] of MEMBERS.entries()) {
      await nodes.get(id).stop();
      // The member misses enough to need a snapshot.
      for (let n = 0; n < 9; n++) {
        const propose = { type: 'propose', requestId: `r${count}`, command: { id: count } };
        expect(await insist(MEMBERS[(place + 1) % 3], propose)).toBe(++count);
      }
      await start(id, name);
      const expected = [Array.from({ length: count }, (_, n) => [n, n]), 3, '1 7'];
      for (const reader of MEMBERS) expect(await insist(reader, { type: 'read', query: null })).toEqual(expected);
    }
  }
  const snapshots = ['new raft-snapshot-installed', 'old raft-snapshot-installed'];
  expect([...seen]).toEqual(expect.arrayContaining(snapshots));
  expect([...seen].filter((event) => event.startsWith('halted'))).toEqual([]);
});
