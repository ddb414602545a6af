import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Result } from '../control/control-protocol.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';

const WAIT = { timeout: 90_000, interval: 200 };

test(
  'the output of a killed member is read from a peer, and by a member that was down meanwhile',
  { tags: 'long' },
  async () => {
    const nodes = new NodeProcesses();
    onTestFinished(() => nodes.remove());
    await nodes.configure('logged', ['n1', 'n2', 'n3']);
    const run = { shell: 'echo before the crash; sleep 200' };
    const task = { id: 'hung', schedule: 'now', route: { node: 'n1' }, retry: { maxAttempts: 1 }, timeout: '5m', run };
    writeFileSync(join(nodes.folder, 'hung.yaml'), JSON.stringify({ tasks: [task] }));
    const read = async (node: string) => {
      const { page } = (await nodes.ask(node, { verb: 'logs', executionId: 'hung=s' })) as Result<'logs'>;
      return { lines: page?.lines.map(({ text }) => text), unreachable: page?.unreachable };
    };
    const lines = ['before the crash'];

    // A cluster reaches its newest version only while all members are up.
    nodes.start('n1', 'n2', 'n3');
    for (const node of ['n1', 'n2', 'n3'])
      await expect.poll(() => nodes.ask(node, { verb: 'status' }), WAIT).toMatchObject({ version: 15 });
    await nodes.end('n3');
    const submit = ['task', 'submit', 'hung.yaml', '--submission-id', 's', '--config', 'n2.json'];
    await expect.poll(async () => (await nodes.orrery(...submit)).code, WAIT).toBe(0);
    await expect.poll(() => read('n2'), WAIT).toEqual({ lines, unreachable: ['n3'] });

    await nodes.end('n1');
    nodes.start('n3');
    await expect.poll(() => read('n3'), WAIT).toEqual({ lines, unreachable: ['n1'] });
  },
);
