import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { taskOf } from '../../scheduler/single-node.fixture.js';
import { NEWEST_VERSION } from '../../scheduler/model/cluster-versions.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';

const WAIT = { timeout: 60_000 };

/** Starts a node with one slot. One task runs until the file `go` exists, and another waits. */
async function startBusyNode(): Promise<NodeProcesses> {
  const nodes = new NodeProcesses();
  onTestFinished(() => nodes.remove());
  const submit = (id: string, command: string): Promise<unknown> => {
    const task = { ...taskOf(id), timeoutMs: 120_000, leaseMs: 60_000, executor: { kind: 'shell', command } as const };
    return nodes.ask('n1', { verb: 'submit', submissionId: '1', task });
  };
  await nodes.configure('drained', ['n1'], { slots: 1, drainSeconds: 120 });
  nodes.start('n1');
  await expect.poll(() => nodes.ask('n1', { verb: 'status' }), WAIT).toMatchObject({ version: NEWEST_VERSION });
  await submit('runs', 'touch begun; for n in $(seq 1200); do [ -e go -o ! -e begun ] && exit; sleep 0.1; done');
  await expect.poll(() => existsSync(join(nodes.folder, 'begun')), WAIT).toBe(true);
  await submit('waits', 'touch too-early');
  return nodes;
}

it('after SIGTERM, the running task finishes its first attempt and the waiting one does not start', async () => {
  const nodes = await startBusyNode();
  const ended = nodes.end('n1', 'SIGTERM');
  await expect.poll(() => nodes.said('n1'), WAIT).toContain('stopping');
  writeFileSync(join(nodes.folder, 'go'), '');
  await ended;
  expect(existsSync(join(nodes.folder, 'too-early'))).toBe(false);

  nodes.start('n1');
  for (const executionId of ['runs=1', 'waits=1']) {
    await expect
      .poll(() => nodes.ask('n1', { verb: 'show', executionId }), WAIT)
      .toMatchObject({ execution: { state: 'SUCCEEDED', attempt: 1 } });
  }
});

it('SIGINT cuts short the drain that SIGTERM started', async () => {
  const nodes = await startBusyNode();
  nodes.signal('n1', 'SIGTERM');
  await expect.poll(() => nodes.said('n1'), WAIT).toContain('stopping');
  await nodes.end('n1', 'SIGINT');
  expect(nodes.said('n1')).not.toContain('stopped');
});
