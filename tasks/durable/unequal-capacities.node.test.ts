import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { freePort } from '../../test-support/free-port.js';
import { temporaryFolder, testScheduler } from '../open-schedulers.fixture.js';

test("a durable run ends on a member whose own capacity is full, while the dispatcher's is not", async () => {
  const folder = temporaryFolder();
  const addresses: [string, string][] = [];
  for (const node of ['n1', 'n2', 'n3']) addresses.push([node, `127.0.0.1:${await freePort()}`]);
  const open = (index: number, maxStateBytes: number) => {
    const [node, listen] = addresses[index]!;
    const [config, peers] = [join(folder, `${node}.json`), Object.fromEntries(addresses.toSpliced(index, 1))];
    const store = { coordinator: 'raft', dataDirectory: node, coordinatorOptions: { maxStateBytes } };
    writeFileSync(config, JSON.stringify({ node, cluster: 'test', listen, peers, ...store }));
    return testScheduler({ config }).scheduler;
  };
  const [n1, n2, before] = [open(0, 50e6), open(1, 50e6), open(2, 50e6)];
  await Promise.all([n1.start(), n2.start(), before.start()]);
  // The group forms only with all its founders. The dispatcher must then be on another member.
  await vi.waitFor(() => before.task('ballast').submit(''), { timeout: 60_000 });
  await before.close();
  const addBallast = () => n1.task('ballast').submit(randomBytes(20_000).toString('hex'), { delayMs: 3_600_000 });
  for (let count = 0; count < 30; count++) await vi.waitFor(addBallast, { timeout: 60_000 });

  const n3 = open(2, 1e6);
  n3.durable('order', (_input: null, run) => run.step('one', () => 1));
  await n3.start();
  const run = await n1.task('order').submit(null);
  await expect.poll(() => run.state()).toBe('SUCCEEDED');
});
