import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { freePort } from '../../test-support/free-port.js';
import { startNode, type NodeEvent, type NodeOptions, type RunningNode } from './index.js';

const HOST = '127.0.0.1';
const NOWHERE = { host: HOST, port: await freePort() };

let directory: string;
const running: RunningNode[] = [];

beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'orrery-versions-'))));
afterEach(async () => {
  for (const node of running.splice(0)) await node.stop();
  rmSync(directory, { recursive: true, force: true });
});

interface Started {
  readonly node: RunningNode;
  readonly events: NodeEvent[];
}

async function start(
  name: string,
  newestVersion: number,
  peers: NodeOptions['peers'] = {},
  oldestVersion = 1,
): Promise<Started> {
  const events: NodeEvent[] = [];
  const node = await startNode({
    node: name,
    cluster: 'test',
    actors: [],
    listen: { host: HOST, port: 0 },
    peers: { n1: NOWHERE, n2: NOWHERE, n3: NOWHERE, ...peers },
    dataDirectory: join(directory, name),
    oldestVersion,
    newestVersion,
    limits: { minBackoffMs: 5, maxBackoffMs: 20 },
    event: (event) => events.push(event),
  });
  running.push(node);
  return { node, events };
}

async function until(what: string, holds: () => boolean): Promise<void> {
  for (let i = 0; i < 6000; i++) {
    if (holds()) return;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  throw new Error(`never happened: ${what}`);
}

const refusals = ({ events }: Started): readonly object[] => events.filter(({ type }) => type === 'refused-by-peer');

it('nodes connect at their oldest version without storing it, so that an older build can use their data', async () => {
  const { node: n2 } = await start('n2', 4, {}, 3);
  const { node: n1 } = await start('n1', 4, { n2: { host: HOST, port: n2.port } }, 3);
  await until('n1 is connected', () => n1.isConnectedTo('n2'));
  expect([n1.version, n2.version]).toEqual([3, 3]);
  n2.raiseVersion(3);
  await Promise.all([n1.stop(), n2.stop()]);
  expect((await start('n1', 2)).node.version).toBe(1);
  await expect(start('n2', 2)).rejects.toThrow('has been upgraded to version 3');
});

it('a node does not pass its oldest version on to a peer whose cluster has not reached it', async () => {
  const [port, newer] = [await freePort(), { node: 'n1', oldestVersion: 3, newestVersion: 4 }];
  const old = await start('n2', 3, { n1: { host: HOST, port } });
  const events: NodeEvent[] = [];
  const listen = { host: HOST, port };
  const peers = { n2: { host: HOST, port: old.node.port } };
  const dataDirectory = join(directory, 'n1');
  const event = (one: NodeEvent) => void events.push(one);
  const node = await startNode({ ...newer, cluster: 'test', actors: [], listen, peers, dataDirectory, event });
  running.push(node);
  await until('both are refused', () => refusals(old).length > 0 && refusals({ node, events }).length > 0);
  expect([refusals(old).at(-1), refusals({ node, events }).at(-1)]).toMatchObject([
    { code: 'too-old' },
    { code: 'too-old' },
  ]);
  expect(old.node.version).toBe(1);
});

it('a new node joins a cluster that has reached its oldest version', async () => {
  const { node: n2 } = await start('n2', 14);
  n2.raiseVersion(14);
  const n1 = await start('n1', 15, { n2: { host: HOST, port: n2.port } }, 14);
  await until('n1 is connected', () => n1.node.isConnectedTo('n2'));
  expect([n2.version, refusals(n1)]).toEqual([14, []]);
});

describe('a cluster that has raised its version', () => {
  it('upgrades nodes that understand the version, and they remember it', async () => {
    const { node: n2, events } = await start('n2', 4);
    n2.raiseVersion(3);
    const n1 = await start('n1', 4, { n2: { host: HOST, port: n2.port } });
    await until('n1 is connected', () => n1.node.isConnectedTo('n2'));
    expect(n1.node.version).toBe(3);
    expect(refusals(n1)).toEqual([]);
    expect(JSON.stringify(events)).not.toContain('outdated');
    await n1.node.stop();
    expect((await start('n1', 4)).node.version).toBe(3);
  });

  it('rejects nodes that do not understand it, even connected ones, and gives the reason', async () => {
    const { node: n2 } = await start('n2', 2);
    const old = await start('n1', 1, { n2: { host: HOST, port: n2.port } });
    await until('the old node is connected', () => old.node.isConnectedTo('n2'));
    n2.raiseVersion(2);
    await until('the old node is refused', () => refusals(old).length > 0);
    expect(refusals(old)[0]).toMatchObject({
      code: 'outdated-version',
      reason: 'message schema 1, but the cluster of n2 has been upgraded to 2; run the same release as its other nodes',
    });
    expect(old.node.isConnectedTo('n2')).toBe(false);
    expect(old.node.version).toBe(1);
  });

  it.each([2, 12])(
    'reports no outdated release when it and a new node dial each other at version %d',
    async (version) => {
      const n2 = await start('n2', version);
      n2.node.raiseVersion(version);
      const n1 = await start('n1', version);
      n1.node.setPeers({ n2: { host: HOST, port: n2.node.port } });
      n2.node.setPeers({ n1: { host: HOST, port: n1.node.port } });
      await until('both are connected', () => n1.node.isConnectedTo('n2') && n2.node.isConnectedTo('n1'));
      expect(JSON.stringify([n1.events, n2.events])).not.toContain('outdated');
    },
  );

  it.each([1, 3])('reports a node that supports only version %d', async (newest) => {
    const { node, events } = await start('n2', 4);
    node.raiseVersion(4);
    await start('n1', newest, { n2: { host: HOST, port: node.port } });
    await until('it is reported', () => events.some((event) => 'code' in event && event.code === 'outdated-version'));
  });

  it('spreads the version from one node over the existing connections', async () => {
    const { node: n3 } = await start('n3', 2);
    const { node: n2 } = await start('n2', 2, { n3: { host: HOST, port: n3.port } });
    const { node: n1 } = await start('n1', 2, { n2: { host: HOST, port: n2.port } });
    await until('all are connected', () => n1.isConnectedTo('n2') && n2.isConnectedTo('n3'));
    n1.raiseVersion(2);
    await until('all are upgraded', () => [n1, n2, n3].every(({ version }) => version === 2));
    await until('all are connected again', () => n1.isConnectedTo('n2') && n2.isConnectedTo('n3'));
  });
});

it('raiseVersion rejects an unsupported version, and ignores one that was already reached', async () => {
  const { node, events } = await start('n1', 2);
  expect(() => node.raiseVersion(3)).toThrow(RangeError);
  node.raiseVersion(2);
  node.raiseVersion(2);
  node.raiseVersion(1);
  expect(node.version).toBe(2);
  expect(events.filter(({ type }) => type === 'version-raised')).toEqual([{ type: 'version-raised', version: 2 }]);
});

it('a node does not start if its build is older than the stored version, or the version file is damaged', async () => {
  const { node } = await start('n1', 2);
  node.raiseVersion(2);
  await node.stop();
  await expect(start('n1', 1)).rejects.toThrow(
    /has been upgraded to version 2, and this node understands 1 at most; run/,
  );
  for (const text of ['', '{"format":1}', '{"format":1,"version":"2"}', '{"format":2,"version":2}']) {
    writeFileSync(join(directory, 'n1/cluster-version.json'), text);
    await expect(start('n1', 2), text).rejects.toThrow(/cluster-version.json is damaged; delete it/);
  }
});
