// A leader of release 0.5.0 applies a write again once it has forgotten the request id. So a new node must not send it one.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { coordinatorClient } from '../../protocols/node/coordinator/index.js';
import { raftCoordinator } from '../../protocols/node/raft/index.js';
import { REQUEST_WINDOW } from '../../protocols/raft/replication/commit.js';
import { startNode } from '../../runtime/node/index.js';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import { freePort } from '../../test-support/free-port.js';
import { hasCommit, loadCommit } from './old-build.fixture.js';

const RELEASE = '8316008f';
const PATIENT = { timeoutMs: 120_000 };
const members = ['leader', 'old', 'new'];
const address = async () => ({ host: '127.0.0.1', port: await freePort() });

it.skipIf(!hasCommit(RELEASE))('a late retry of a put takes no effect under a leader of release 0.5.0', async () => {
  const release = await loadCommit(RELEASE, {
    'runtime/node/index': 'startNode',
    'service/coordinator-client/client': 'coordinatorClient',
    'protocols/raft/coordinator/coordinator': 'raftCoordinator',
  });
  const folder = temporaryFolder();
  const peers = { leader: await address(), old: await address(), new: await address() };
  const start = async (id) => {
    const build = id === 'new' ? { startNode, raftCoordinator } : release;
    const min = id === 'leader' ? 1000 : 600_000;
    const options = { electionTimeoutMs: { min, max: min + 1000 }, forwardTimeoutMs: 200 };
    const node = await build.startNode({
      ...{ node: id, cluster: 'mixed', listen: peers[id], peers, dataDirectory: join(folder, id) },
      actors: build.raftCoordinator.memberActors(id, { members, stores: [] }, options),
      limits: { minBackoffMs: 5, maxBackoffMs: 50 },
      event: () => undefined,
    });
    onTestFinished(() => node.stop());
    return node;
  };
  const [leader, , follower] = await Promise.all(members.map(start));
  const [near, far] = [release.coordinatorClient(leader), coordinatorClient(follower)];
  const stock = async () => (await near.get('stock', PATIENT)).value;
  await far.put('stock', 10, PATIENT);

  // The follower still reaches the leader, but hears nothing from it.
  leader.setPeers({ ...peers, new: await address() });
  const outcome = far.put('stock', 9, PATIENT).catch((error) => error);
  await expect.poll(stock, { timeout: PATIENT.timeoutMs }).toBe(9);
  await near.put('stock', 8, PATIENT);
  let count = 0;
  const write = async () => {
    while (count++ < REQUEST_WINDOW) await near.put('other', count, PATIENT);
  };
  await Promise.all(Array.from({ length: 200 }, write));
  // The client has time for another attempt.
  await sleep(600);
  leader.setPeers(peers);

  expect([await outcome, await stock()]).toMatchObject([{ code: 'unavailable', mayHaveHappened: true }, 8]);
});
