import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startNode } from '../../../runtime/node/index.js';
import { temporaryFolder } from '../../../tasks/open-schedulers.fixture.js';
import { BACKENDS } from './backends.fixture.js';
import { coordinatorClient } from './index.js';

const cluster = { members: ['n1'], stores: ['n1'] };
const PATIENT = { timeoutMs: 120_000 };

describe.each(BACKENDS.filter(({ name }) => name !== 'gossip'))('a $name store', ({ coordinator }) => {
  async function withStore(dataDirectory, use) {
    const node = await startNode({
      ...{ node: 'n1', cluster: 'c', listen: { host: '127.0.0.1', port: 0 }, peers: {}, dataDirectory },
      actors: [...coordinator.storeActors('n1', cluster, null), ...coordinator.memberActors('n1', cluster, null)],
    });
    return use(coordinatorClient(node)).finally(() => node.stop());
  }

  it('issues higher tokens after its disk is replaced by a backup or by an empty one', async () => {
    const [data, backup] = ['data', 'backup'].map((name) => join(temporaryFolder(), name));
    const nextToken = (directory) => withStore(directory, (store) => store.lock('a', ({ token }) => token));
    const tokens = [await nextToken(data)];
    cpSync(data, backup, { recursive: true });
    tokens.push(await nextToken(data), await nextToken(backup));
    rmSync(data, { recursive: true });
    tokens.push(await nextToken(data));
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
  });

  it('serves a watch from revision 1 across a restart, and adds no key', async () => {
    const data = temporaryFolder();
    await withStore(data, (store) => store.put('x/a', 1, PATIENT));
    await withStore(data, async (store) => {
      await store.put('x/b', 2, PATIENT);
      const events = store.watch('x/', { fromRevision: 1 });
      const keys = [(await events.next()).value.entry.key, (await events.next()).value.entry.key];
      const { entries } = await store.list('', PATIENT);
      const stored = entries.map(({ key }) => key).filter((key) => !key.startsWith('members/'));
      expect([keys, stored]).toEqual([['x/a', 'x/b'], keys]);
    });
  });
});
