import { expect, it } from 'vitest';
import { CLUSTER_VERSION_KEY, FULLNESS_VERSION } from '../../coordinator/index.js';
import { execute, put, replicated, single } from '../replicated/stores.fixture.js';

const STORES = [single, replicated].flatMap((kind) => ['', 'shop/'].map((namespace) => ({ ...kind, namespace })));

it.each(STORES)('a $name with namespace $namespace reports isFull only if all members understand it', (kind) => {
  const node = kind.make({ maxStateBytes: 1, namespace: kind.namespace });
  const answerAt = (version: number): unknown => {
    const then = [{ kind: 'put', key: kind.namespace + CLUSTER_VERSION_KEY, value: { version }, leaseId: '' } as const];
    execute(node, { kind: 'txn', requestId: `step-${version}`, compare: [], then, else: [] });
    return execute(node, put(`put-${version}`, 'key'));
  };
  expect(answerAt(FULLNESS_VERSION - 1)).not.toHaveProperty('isFull');
  expect(answerAt(FULLNESS_VERSION)).toMatchObject({ isFull: true, outcome: { succeeded: true } });
});
