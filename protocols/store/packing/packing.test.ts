import { expect, it } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { applyCommand, emptyStore, type Transaction } from '../index.js';
import { packOutcome } from './packed-outcome.js';
import { packTransaction, unpackTransaction } from './packed-transaction.js';

const putting = (value: unknown, key = 'k'): Transaction => {
  const then = [{ kind: 'put', key, value: value as Plain, leaseId: '' } as const];
  return { kind: 'txn', requestId: '', compare: [], then, else: [] };
};

it('reads and writes the stored string formats', () => {
  const text = '[2,1,"a",2,"b",0,2,3,0,"x",7,0,1,4,1,0,2,5,0,6,1]';
  const transaction = unpackTransaction({ kind: 'packed-txn', text });
  expect(transaction).toMatchObject({
    compare: [
      { key: 'a', target: 'create', operator: '=', operand: 0 },
      { key: 'b', target: 'mod', operator: '=', operand: 0 },
    ],
    then: [
      { kind: 'put', key: 'a', value: 'x', leaseId: '' },
      { kind: 'txn', compare: [], then: [{ kind: 'delete', key: 'b' }], else: [] },
    ],
    else: [
      { kind: 'get', key: 'a' },
      { kind: 'get', key: 'b', keysOnly: true },
    ],
  });
  expect(packTransaction(transaction)?.text).toBe(text);
  expect(packOutcome(applyCommand(emptyStore(), transaction).outcome)).toBe('[1,-2,2,-1,-2,1,0]');
});

it.each([
  ['bytes', putting({ in: [Uint8Array.of(1)] })],
  ['a long nested string', putting(['x'.repeat(400_000)])],
  ['a nested string that is too long once escaped', putting(['\0'.repeat(60_000)])],
  ['deep nesting', putting(JSON.parse('['.repeat(40) + ']'.repeat(40)))],
  ['NaN', putting(NaN)],
  ['an undefined field', putting({ a: undefined })],
  ['a class instance', putting(new Map())],
  ['a lone surrogate in its key', putting(1, '\ud800')],
])('does not pack a transaction with %s', (_, transaction) => {
  expect(packTransaction(transaction)).toBeUndefined();
});
