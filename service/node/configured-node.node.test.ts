import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../test-support/free-port.js';
import { readConfig } from '../config/config.js';
import { controlPath } from '../control/control-path.js';
import { startConfiguredNode } from './configured-node.js';

test('a request that is waiting for the cluster fails when its node stops', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-asked-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, 'n1.json');
  const where = { listen: '127.0.0.1:0', peers: { n2: `127.0.0.1:${await freePort()}` }, dataDirectory: 'data' };
  writeFileSync(file, JSON.stringify({ node: 'n1', cluster: 'test', coordinator: 'raft', ...where }));
  const node = await startConfiguredNode(readConfig(file), { log: () => undefined, halted: () => undefined });
  const reply = node.ask({ verb: 'list', limit: 1 });
  await node.stop();
  expect(await Promise.race([reply, setImmediate('still waiting')])).toMatchObject({ ok: false });
}, 60_000);

test('a starting node is not ready until it accepts commands', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-ready-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [file, listen] = [join(folder, 'n1.json'), `127.0.0.1:${await freePort()}`];
  const where = { listen: '127.0.0.1:0', http: { listen }, dataDirectory: 'data' };
  writeFileSync(file, JSON.stringify({ node: 'n1', cluster: 'test', coordinator: 'raft', ...where }));
  const config = readConfig(file);
  const starting = startConfiguredNode(config, { log: () => undefined, halted: () => undefined });
  onTestFinished(async () => (await starting).stop());
  const readiness = async () => (await fetch(`http://${listen}/health/ready`)).text();
  await expect.poll(readiness, { interval: 10, timeout: 30_000 }).toBe('the node is ready\n');
  expect(existsSync(controlPath(config.dataDirectory))).toBe(true);
}, 60_000);
