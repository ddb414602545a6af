import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test, vi } from 'vitest';
import { freePort } from '../../test-support/free-port.js';
import { BACKENDS, temporaryFolder, testScheduler } from '../open-schedulers.fixture.js';

const LEDGER = resolve('dist/tasks/durable/ledger-process.fixture.js');
const WAIT = { timeout: 30_000, interval: 20 };

type Step = { readonly name: string; readonly idempotencyKey: string; readonly fencingToken: number };

function runLedger(...args: readonly string[]): Promise<{ signal: unknown; steps: readonly Step[] }> {
  return new Promise((done) =>
    execFile(process.execPath, [LEDGER, ...args], { timeout: 60_000 }, (error, stdout) =>
      done({ signal: error?.signal ?? error, steps: JSON.parse(`[${stdout.trim().replaceAll('\n', ',')}]`) }),
    ),
  );
}

test.each(BACKENDS)('%s: after kill -9, only the interrupted step runs again', async (name, settingsOf) => {
  const settings = JSON.stringify({ ...(await settingsOf()), ...(name === 'remote' && { leaseMs: 3_000 }) });
  const killed = await runLedger(settings, 'b');
  const restarted = await runLedger(settings);
  expect(killed).toMatchObject({ signal: 'SIGKILL', steps: [{ name: 'a' }, { name: 'b' }] });
  const { idempotencyKey, fencingToken } = killed.steps[1]!;
  expect(restarted).toMatchObject({ signal: null, steps: [{ name: 'b', idempotencyKey }, { name: 'c' }] });
  expect(restarted.steps[0]!.fencingToken).toBeGreaterThan(fencingToken);
});

/** Writes the configurations of a cluster, and returns a scheduler for each member. */
async function members(coordinator: string, nodes: readonly string[]) {
  const folder = temporaryFolder();
  const addresses: [string, string][] = [];
  for (const node of nodes) addresses.push([node, `127.0.0.1:${await freePort()}`]);
  return addresses.map(([node, listen]) => {
    const config = join(folder, `${node}.json`);
    const peers = Object.fromEntries(addresses.filter(([other]) => other !== node));
    writeFileSync(config, JSON.stringify({ node, cluster: 'test', listen, peers, coordinator, dataDirectory: node }));
    return testScheduler({ config }).scheduler;
  });
}

test('in a Raft cluster, another member signals a run and continues it', async () => {
  const [first, second, producer] = await members('raft', ['n1', 'n2', 'n3']);
  const define = (scheduler: typeof first, node: string) =>
    scheduler!.durable('hop', async (_input: null, run) => [
      await run.step('before', () => node),
      await run.waitFor('go'),
      await run.step('after', () => node),
    ]);
  const hop = define(first, 'n1');
  await Promise.all([first!.start(), second!.start(), producer!.start()]);
  // A new cluster refuses durable functions until its members have agreed on a version.
  const run = await vi.waitFor(() => hop.submit(null, { key: 'k' }), WAIT);
  await expect.poll(() => run.heldBack(), WAIT).toBe('waiting for signal "go"');
  await first!.close();
  define(second, 'n2');
  await producer!.task('hop').signal('k', 'go', 'n3');
  expect(await producer!.run(run.id).result()).toEqual(['n1', 'n3', 'n2']);
});

test('a gossip cluster refuses durable functions with the reason', async () => {
  const [scheduler] = await members('gossip', ['n1']);
  const durable = vi.fn();
  const task = scheduler!.durable('order', durable);
  await scheduler!.start();
  const reason = /needs a dispatcher.*raft, lease or etcd/;
  await expect(task.submit(null)).rejects.toThrow(reason);
  await expect(task.signal('k', 'go')).rejects.toThrow(reason);
  expect(durable).not.toHaveBeenCalled();
});
