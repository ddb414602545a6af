import { describe, expect, it } from 'vitest';
import { readHistory } from '../../histories/index.js';
import { checkLinearizable, MODELS, type AnyModel } from '../index.js';
import { call, info, invoke, verdict } from './calls.fixture.js';

describe('set', () => {
  const added = [call(0, 'add', 1), call(0, 'add', 2)];
  it.each<[string, readonly string[]]>([
    ['legal', [...added, call(1, 'read', undefined, [2, 1])]],
    ['illegal', [...added, call(1, 'read', undefined, [1])]],
    ['illegal', [...added, call(1, 'read', undefined, [1, 2, 2])]],
    ['illegal', [...added, call(1, 'read', undefined, [1, 2, 3])]],
    // An element is read and then lost.
    ['illegal', [invoke(2, 'add', { value: 3 }), call(1, 'read', undefined, [3]), call(1, 'read', undefined, [])]],
    // Two readers that contradict each other.
    [
      'illegal',
      [
        invoke(2, 'add', { value: 3 }),
        invoke(3, 'add', { value: 4 }),
        call(1, 'read', undefined, [3]),
        call(1, 'read', undefined, [4]),
      ],
    ],
    ['legal', [invoke(2, 'add', { value: 3 }), info(2, 'add'), ...added, call(1, 'read', undefined, [3, 2, 1])]],
  ])('%s: %#', (expected, calls) => {
    expect(verdict('set', ...calls)).toBe(expected);
  });
});

describe('counter', () => {
  it.each<[string, readonly string[]]>([
    [
      'legal',
      [call(0, 'add', 2), call(0, 'increment', undefined), call(0, 'decrement', 4), call(1, 'read', undefined, -1)],
    ],
    ['illegal', [call(0, 'add', 2), call(1, 'read', undefined, 1)]],
    ['illegal', [call(0, 'add', 2), call(1, 'read', undefined, 3)]],
    ['legal', [invoke(0, 'add', { value: 2 }), info(0, 'add'), call(1, 'read', undefined, 2)]],
    // Either result would be valid alone. But the first read proves that the pending add took effect, so the second
    // read must see it too.
    ['illegal', [invoke(0, 'add', { value: 1 }), call(1, 'read', undefined, 1), call(1, 'read', undefined, 0)]],
    // The sum is too large for a double.
    ['illegal', [call(0, 'add', 2 ** 53 - 1), call(0, 'add', 2), call(1, 'read', undefined, 2 ** 53 - 1)]],
  ])('%s: %#', (expected, calls) => {
    expect(verdict('counter', ...calls)).toBe(expected);
  });

  it('counts exactly beyond 2^53', () => {
    const counted = (last: string): string =>
      verdict(
        'counter',
        call(0, 'add', 2 ** 53 - 1),
        call(0, 'add', 2),
        `${invoke(1, 'read')}\n{"process":1,"type":"ok","f":"read","value":${last}}`,
      );
    expect(['9007199254740993', '9007199254740992'].map(counted)).toEqual(['legal', 'illegal']);
  });
});

describe('append', () => {
  const txn = (steps: unknown, returnedSteps?: unknown): string => call(0, 'txn', steps, returnedSteps);
  it.each<[string, readonly string[]]>([
    ['legal', [call(0, 'append', 1), call(0, 'append', 2), call(1, 'read', undefined, [1, 2])]],
    ['illegal', [call(0, 'append', 1), call(0, 'append', 2), call(1, 'read', undefined, [2, 1])]],
    ['illegal', [call(0, 'append', 1), call(0, 'append', 2), call(1, 'read', undefined, [1])]],
    ['legal', [call(0, 'append', 1), call(0, 'append', 1), call(1, 'read', undefined, [1, 1])]],
    [
      'legal',
      [
        txn([
          ['append', 'x', 1],
          ['append', 'y', 2],
        ]),
        txn([['r', 'x', null]], [['r', 'x', [1]]]),
      ],
    ],
    [
      'legal',
      [
        txn(
          [
            ['r', 'x', null],
            ['append', 'x', 1],
          ],
          [
            ['r', 'x', null],
            ['append', 'x', 1],
          ],
        ),
      ],
    ],
    ['illegal', [txn([['append', 'x', 1]]), txn([['r', 'x', null]], [['r', 'x', null]])]],
  ])('%s: %#', (expected, calls) => {
    expect(verdict('append', ...calls)).toBe(expected);
  });
});

describe('bank', () => {
  const moved = call(0, 'transfer', { from: 0, to: 1, amount: 5 });
  it.each<[string, readonly string[]]>([
    ['legal', [call(1, 'read', undefined, { 0: 10, 1: 0 }), moved, call(1, 'read', undefined, { 0: 5, 1: 5 })]],
    // A stale snapshot is still consistent.
    ['legal', [call(1, 'read', undefined, { 0: 10, 1: 0 }), moved, call(1, 'read', undefined, { 0: 10, 1: 0 })]],
    ['illegal', [call(1, 'read', undefined, { 0: 10, 1: 0 }), moved, call(1, 'read', undefined, { 0: 10, 1: 5 })]],
    ['illegal', [call(1, 'read', undefined, { 0: 10, 1: 0 }), moved, call(1, 'read', undefined, { 0: -5, 1: 15 })]],
  ])('%s: %#', (expected, calls) => {
    expect(verdict('bank', ...calls)).toBe(expected);
  });

  it('accepts the total as the initial value', () => {
    const { operations } = readHistory(call(1, 'read', undefined, { 0: 10, 1: 0 }), { file: 'h' });
    const verdicts = [10, 11, { 0: 4, 1: 6 }].map(
      (initial) => checkLinearizable(MODELS['bank']?.make(initial) as AnyModel, operations).verdict,
    );
    expect(verdicts).toEqual(['legal', 'illegal', 'legal']);
  });
});

describe('unordered-queue', () => {
  const both = [call(0, 'enqueue', 1), call(0, 'enqueue', 2)];
  const timedOutDrain = [invoke(2, 'drain'), info(2, 'drain')];
  const foundEmpty = call(1, 'dequeue', undefined, null);
  it.each<[string, readonly string[]]>([
    [
      'legal',
      [
        ...both,
        call(1, 'dequeue', undefined, 2),
        call(1, 'dequeue', undefined, 1),
        call(1, 'dequeue', undefined, null),
      ],
    ],
    ['illegal', [...both, call(1, 'dequeue', undefined, 2), call(1, 'dequeue', undefined, 2)]],
    ['illegal', [...both, call(1, 'dequeue', undefined, 3)]],
    ['illegal', [...both, call(1, 'dequeue', undefined, 2), call(1, 'dequeue', undefined, null)]],
    [
      'legal',
      [
        ...both,
        invoke(2, 'dequeue'),
        info(2, 'dequeue'),
        call(1, 'dequeue', undefined, 1),
        call(1, 'dequeue', undefined, null),
      ],
    ],
    ['legal', [...both, call(1, 'drain', undefined, [2, 1])]],
    ['illegal', [...both, call(1, 'drain', undefined, [2])]],
    // A drain that timed out may have removed all values, some or none.
    ['legal', [...both, ...timedOutDrain, foundEmpty]],
    ['legal', [...both, call(0, 'enqueue', 3), ...timedOutDrain, call(1, 'dequeue', undefined, 2), foundEmpty]],
    ['legal', [...both, ...timedOutDrain, call(1, 'drain', undefined, [1, 2]), foundEmpty]],
    ['illegal', [...both, ...timedOutDrain, foundEmpty, call(1, 'dequeue', undefined, 2)]],
    // A drain that completed has emptied the queue, even if its result was not recorded.
    ['legal', [...both, call(1, 'drain', undefined), foundEmpty]],
    ['illegal', [...both, call(1, 'drain', undefined), call(1, 'dequeue', undefined, 2)]],
    ['illegal', [...both, call(1, 'drain', undefined), call(0, 'enqueue', 3), foundEmpty]],
  ])('%s: %#', (expected, calls) => {
    expect(verdict('unordered-queue', ...calls)).toBe(expected);
  });
});
