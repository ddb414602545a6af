import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startNode, type NodeOptions, type RunningNode } from '../index.js';

const HOST = '127.0.0.1';
const WAIT = { timeout: 30_000 };

async function start(name: string, options: Partial<NodeOptions>): Promise<RunningNode> {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'orrery-condition-'));
  const node = await startNode({
    node: name,
    cluster: 'test',
    actors: [],
    listen: { host: HOST, port: 0 },
    peers: {},
    dataDirectory,
    limits: { keepAliveMs: 10, maxSilentKeepAlives: 10_000 },
    ...options,
  });
  onTestFinished(() => node.stop().then(() => rmSync(dataDirectory, { recursive: true })));
  return node;
}

it('peers see each change of a condition, ignore a malformed one, and forget it on disconnect', async () => {
  let condition = 'disk-lost';
  const heard: string[] = [];
  const n1 = await start('n1', { event: (event) => void ('condition' in event && heard.push(event.condition)) });
  const n2 = await start('n2', { condition: () => condition, peers: { n1: { host: HOST, port: n1.port } } });
  n1.setPeers({ n2: { host: HOST, port: n2.port } });
  await expect.poll(() => heard, WAIT).toEqual(['disk-lost']);
  condition = 'Not a code!';
  await expect.poll(() => heard, WAIT).toEqual(['disk-lost', '']);
  condition = 'not-restored';
  await expect.poll(() => heard, WAIT).toEqual(['disk-lost', '', 'not-restored']);
  await n2.stop();
  await expect.poll(() => heard, WAIT).toEqual(['disk-lost', '', 'not-restored', '']);
});
