import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { runHere } from '../../command-line.fixture.js';
import { taskOf } from '../../../scheduler/single-node.fixture.js';
import { NEWEST_VERSION } from '../../../scheduler/model/cluster-versions.js';
import { NodeProcesses } from '../../../props/trials/cluster/node-processes.fixture.js';
import type { Result } from '../../client/with-node.js';

const WAIT = { timeout: 120_000, interval: 200 };

it('status shows missing members, the leader, lagging members, open breakers and recovery actions', async () => {
  const nodes = new NodeProcesses();
  onTestFinished(() => nodes.remove());
  await nodes.configure('diagnosed', ['n1', 'n2', 'n3']);
  nodes.start('n1', 'n2');
  const outage: unknown = expect.stringContaining(
    'at the first start 3 of 3 members are needed, and n3 does not answer',
  );
  await expect.poll(() => nodes.ask('n1', { verb: 'status' }), WAIT).toMatchObject({ outage });
  nodes.start('n3');
  await expect.poll(() => nodes.ask('n1', { verb: 'status' }), WAIT).toMatchObject({ version: NEWEST_VERSION });
  const { version: release } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
  const releases = ['n1', 'n2', 'n3'].map((node) => ({ node, release }));
  await expect.poll(() => nodes.ask('n1', { verb: 'status' }), WAIT).toMatchObject({ releases });
  const limit = { key: 'crm', breaker: { failures: 1, pauseMs: 3_600_000 } };
  const task = { ...taskOf('fails'), executor: { kind: 'shell', command: 'exit 1' }, leaseMs: 60_000, limit } as const;
  await nodes.ask('n1', { verb: 'submit', submissionId: '1', task });
  await expect.poll(() => nodes.ask('n1', { verb: 'diagnose' }), WAIT).toMatchObject({ openBreakers: ['crm'] });
  await nodes.end('n3');
  const atLeader = async (): Promise<string> => {
    const { leader } = (await nodes.ask('n1', { verb: 'diagnose' })) as Result<'diagnosis'>;
    const { stdout, stderr } = await runHere(nodes.folder, 'status', '-c', `${leader}.json`);
    return stdout + stderr;
  };
  await expect
    .poll(atLeader, WAIT)
    .toMatch(/\d +this node, leader[^]*- +unreachable, \d+ entries behind\n\n[^]*was lost +reconnect[^]*breakers: crm/);
  const { stdout } = await runHere(nodes.folder, 'status', '--folder', 'n1');
  expect(stdout).toMatch(/\nNODE  RELEASE  STATE\nn1 +\d\S+ +this node.*\nn2 +\d\S+ +reachable.*\nn3 +- +unreachable/);
  const shown = async (): Promise<string> =>
    (await runHere(nodes.folder, 'task', 'show', 'fails=1', '-c', 'n1.json')).stdout;
  await expect.poll(shown, WAIT).toContain('its circuit breaker is open');
});
