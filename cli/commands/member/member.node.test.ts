import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { NodeProcesses } from '../../../props/trials/cluster/node-processes.fixture.js';
import { NEWEST_VERSION } from '../../../scheduler/model/cluster-versions.js';
import { runHere } from '../../command-line.fixture.js';

const WAIT = { timeout: 60_000, interval: 200 };
const FOUNDERS = ['n1', 'n2', 'n3'];
const nodes = new NodeProcesses();
const member = (...args: string[]) => runHere(nodes.folder, 'member', ...args, '-c', 'n1.json');

beforeAll(async () => {
  await nodes.configure('shop', [...FOUNDERS, 'n4'], { members: FOUNDERS });
  // A new cluster waits for all its peers.
  nodes.start(...FOUNDERS, 'n4');
  await nodes.ask('n1', { verb: 'list', limit: 1 });
  const status = () => nodes.ask('n1', { verb: 'status' });
  await vi.waitFor(async () => expect(await status()).toMatchObject({ version: NEWEST_VERSION }), WAIT);
  await nodes.end('n4');
  await vi.waitFor(async () => expect(await status()).toMatchObject({ connectedTo: ['n2', 'n3'] }), WAIT);
});
afterAll(() => nodes.remove());

it('does not wait for a node if the change is invalid anyway', async () => {
  const stderr = 'error: n9 is not a member; the members are n1, n2, n3\n';
  expect(await member('replace', 'n9', 'n4')).toEqual({ code: 1, stdout: '', stderr });
});

it('says what to check if the new node does not connect in time', async () => {
  const { code, stdout, stderr } = await member('replace', 'n3', 'n4', '--wait', '1s', '--json');
  expect([code, stderr]).toEqual([1, 'waiting up to 1.0 s for n4 to connect to n1\n']);
  expect(JSON.parse(stdout)).toEqual({
    error: expect.stringMatching(/^n4 did not connect to n1 within 1.0 s, so it was not added.*log.*"peers".*repeat/),
    mayHaveHappened: false,
  });
  expect((await member('list')).stdout).toBe('n1\nn2\nn3\n');
});

it('replaces a member with a node that is still starting', async () => {
  await nodes.end('n3');
  const replaced = member('replace', 'n3', 'n4');
  // The node itself waits only 2 s for a connection.
  await sleep(4_000);
  nodes.start('n4');
  expect(await replaced).toEqual({
    code: 0,
    stdout: 'members are now n1, n2, n4\n',
    stderr: 'waiting up to 1 min for n4 to connect to n1\n',
  });
});
