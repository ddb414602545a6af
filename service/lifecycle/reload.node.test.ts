import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { runHere } from '../../cli/command-line.fixture.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';

const POLLING = { timeout: 60_000 };
let nodes: NodeProcesses;
beforeEach(() => void (nodes = new NodeProcesses()));
afterEach(() => nodes.remove());

/** Sends SIGHUP, and returns the node's log up to the result of the reload. */
async function reload(node: string): Promise<string> {
  const from = nodes.said(node).length;
  nodes.signal(node, 'SIGHUP');
  await expect.poll(() => nodes.said(node).slice(from), POLLING).toMatch(/"configuration-(not-)?taken".*\n/);
  return nodes.said(node).slice(from);
}

async function untilStatus(node: string, expected: object): Promise<void> {
  await expect.poll(() => nodes.ask(node, { verb: 'status' }), POLLING).toMatchObject(expected);
}

it('a single-node cluster moves to another node without a restart, and invalid files change nothing', async () => {
  await nodes.configure('shop', ['n1']);
  nodes.start('n1');
  await nodes.ask('n1', { verb: 'list', limit: 1 });
  writeFileSync(join(nodes.folder, 'n1.json'), '{ "node": ');
  expect(await reload('n1')).toMatch(/configuration-not-taken.*n1\.json:1/);
  await nodes.configure('other', ['n1']);
  expect(await reload('n1')).toMatch(/configuration-not-taken.*cluster: this process runs with/);
  await nodes.configure('shop', ['n1', 'n2']);
  expect(await reload('n1')).toMatch(/configuration-not-taken.*members: \[n1\]/);
  nodes.amend('n2', { members: ['n1'] });
  nodes.start('n2');
  await expect.poll(() => nodes.said('n2'), POLLING).toContain('n2 is not among the peers of n1');

  nodes.amend('n1', { members: ['n1'], history: { hours: 3 }, drainSeconds: 1 });
  expect(await reload('n1')).toMatch(
    /"restart-needed","fields":\["history.hours"\][^]*"configuration-taken","fields":\["peers.n2","drainSeconds"\]/,
  );
  expect(await reload('n1')).toMatch(
    /"restart-needed","fields":\["history.hours"\][^]*"configuration-taken","fields":\[\]/,
  );
  await nodes.ask('n1', { verb: 'change-members', add: 'n2', asLearner: true });
  expect((await runHere(nodes.folder, 'member', 'list', '-c', 'n1.json')).stdout).toBe('n1\nn2\tlearner\n');
  expect((await runHere(nodes.folder, 'member', 'promote', 'n2', '-c', 'n1.json')).stdout).toBe(
    'members are now n1, n2\n',
  );

  nodes.amend('n2', { peers: {} });
  expect(await reload('n2')).toMatch(/configuration-not-taken.*n1 is still a member/);
  await nodes.ask('n1', { verb: 'change-members', remove: 'n1' });
  await untilStatus('n2', { members: ['n2'], role: 'leader' });
  expect(await reload('n2')).toContain('"configuration-taken","fields":["peers.n1"]');
  await untilStatus('n1', { connectedTo: [], incarnation: 1 });
}, 200_000);
