import { describe, expect, it } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import type { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import { stateHash } from '../../store/index.js';
import { advance, durableOf, execute, finishSnapshot, single } from '../replicated/stores.fixture.js';
import type { LeaseServer } from './state.js';
import type { ServerSnapshot } from './stored.js';

const OPTIONS = { snapshotEvery: 80 };
const serverOf = (node: HandDrivenNode): LeaseServer => node.node.stateOf('lease-store') as LeaseServer;

function write(node: HandDrivenNode, key: string, value: Plain): void {
  const requestId = `c#${serverOf(node).store.revision}`;
  execute(node, { kind: 'txn', requestId, compare: [], then: [{ kind: 'put', key, value, leaseId: '' }], else: [] });
}

/** A store with more than one page of data, whose log has just reached the snapshot threshold. */
function filledStore(): HandDrivenNode {
  const node = single.make(OPTIONS);
  for (let n = 0; n < OPTIONS.snapshotEvery; n++) write(node, `k${n}`, 'x'.repeat(9_000));
  return node;
}

function expectToSurviveCrash(node: HandDrivenNode): void {
  expect(stateHash(serverOf(single.make(OPTIONS, durableOf(node))).store)).toBe(stateHash(serverOf(node).store));
}

describe('a background snapshot', () => {
  it.each(['ready', 'absent'] as const)('survives a crash at any step when the prepared file is %s', (state) => {
    const node = filledStore();
    for (let step = 1; step <= 5; step++) {
      // One of these keys is already in the snapshot, and the other is not.
      for (const key of ['k1', 'k9']) write(node, key, step);
      advance(node, 5_000);
      expectToSurviveCrash(node);
    }
    node.storage.prepared.get('lease-store')!.state = state;
    advance(node, 5_000);
    expectToSurviveCrash(node);
    const { log, snapshot } = durableOf(node).get('lease-store')!;
    const pages = (snapshot as ServerSnapshot | undefined)?.pages?.length;
    expect([pages, log.entries.length]).toEqual(state === 'ready' ? [10, 10] : [undefined, 90]);
    expect(serverOf(node).taking).toBeUndefined();
  });
});

it('a large store delays its snapshot until the log has enough bytes', () => {
  const node = single.make({ snapshotEvery: 110 });
  for (let page = 0; page < 110; page++) {
    const then = Array.from(
      { length: 100 },
      (_, n) => ({ kind: 'put', key: `${page}/${n}`, value: 'x'.repeat(60), leaseId: '' }) as const,
    );
    execute(node, { kind: 'txn', requestId: `filling#${page}`, compare: [], then, else: [] });
  }
  finishSnapshot(node);
  for (let n = 0; n < 200; n++) write(node, 'light', n);
  expect(serverOf(node).logged).toBe(200);
  for (let n = 0; n < 6; n++) write(node, 'heavy', 'x'.repeat(100_000));
  expect(serverOf(node).logged).toBeLessThan(6);
});
