import { describe, expect, it } from 'vitest';
import { pairOutcomes, type HistoryEvent } from '../histories/index.js';
import {
  checkTransactions,
  isForbidden,
  type AnomalyName,
  type Consistency,
  type TransactionCheckOptions,
  type TransactionCheckResult,
  type Workload,
} from './index.js';
import { by, during, operationsOf, txn, type WrittenTransaction } from './written-history.fixture.js';

function check(
  workload: Workload,
  transactions: readonly WrittenTransaction[],
  options: TransactionCheckOptions = {},
): TransactionCheckResult {
  return checkTransactions(workload, operationsOf(...transactions), options);
}

function namesOf({ anomalies }: TransactionCheckResult): readonly AnomalyName[] {
  return anomalies.map(({ name }) => name);
}

const aborted = (...steps: readonly string[]): TransactionCheckOptions => ({ failed: operationsOf(txn(...steps)) });

/** A test case: the title, the history, the expected anomalies, and the weakest model that is violated. */
type Case = [
  string,
  readonly WrittenTransaction[],
  readonly AnomalyName[],
  Consistency | undefined,
  TransactionCheckOptions?,
];

describe('lists', () => {
  it.each<Case>([
    ['nothing', [txn('append x 1'), txn('r x [1]', 'append x 2'), txn('r x [1 2]', 'r y nil')], [], undefined],
    ['nothing within a transaction', [txn('append x 1', 'r x [1]', 'append x 2', 'r x [1 2]')], [], undefined],
    [
      'a write cycle',
      [txn('append x 1', 'append y 1'), txn('append x 2', 'append y 2'), txn('r x [1 2]'), txn('r y [2 1]')],
      ['G0'],
      'read-uncommitted',
    ],
    ['an aborted read', [txn('r x [1]')], ['G1a'], 'read-committed', aborted('append x 1')],
    [
      'an aborted read after committed elements',
      [txn('append x 1'), txn('r x [1 2]')],
      ['G1a'],
      'read-committed',
      aborted('append x 2'),
    ],
    ['an intermediate read', [txn('append x 1', 'append x 2'), txn('r x [1]')], ['G1b'], 'read-committed'],
    [
      'an intermediate read when the final state was read too',
      [txn('append x 1', 'append x 2'), txn('r x [1]'), txn('r x [1 2]')],
      ['G1b'],
      'read-committed',
    ],
    [
      'circular information flow',
      [txn('append x 1', 'r y [1]'), txn('append y 1', 'r x [1]')],
      ['G1c'],
      'read-committed',
    ],
    [
      'circular information flow among three transactions',
      [txn('append x 1', 'r z [1]'), txn('r x [1]', 'append y 1'), txn('r y [1]', 'append z 1')],
      ['G1c'],
      'read-committed',
    ],
    ['read skew', [txn('append x 1', 'append y 1'), txn('r x [1]', 'r y []')], ['G-single'], 'snapshot-isolation'],
    [
      'a long fork',
      [txn('append x 1'), txn('append y 1'), txn('r x [1]', 'r y []'), txn('r x []', 'r y [1]')],
      ['G-nonadjacent'],
      'snapshot-isolation',
    ],
    ['write skew', [txn('r x []', 'append y 1'), txn('r y []', 'append x 1')], ['G2-item'], 'repeatable-read'],
    [
      'write skew among three transactions',
      [txn('r x []', 'append y 1'), txn('r y []', 'append z 1'), txn('r z []', 'append x 1')],
      ['G2-item'],
      'repeatable-read',
    ],
    [
      'a lost update',
      [txn('r x []', 'append x 1'), txn('r x []', 'append x 2'), txn('r x [1 2]')],
      ['lost-update', 'G-single'],
      'snapshot-isolation',
    ],
    [
      'a dirty update',
      [txn('append x 2'), txn('r x [1 2]')],
      ['G1a', 'dirty-update'],
      'read-committed',
      aborted('append x 1'),
    ],
    ['a duplicate element', [txn('append x 1'), txn('r x [1 1]')], ['duplicate-elements'], 'read-uncommitted'],
    [
      'incompatible orders',
      [txn('append x 1'), txn('append x 2'), txn('r x [1 2]'), txn('r x [2]')],
      ['incompatible-order'],
      'read-committed',
    ],
    ['an element that was never appended', [txn('append x 1'), txn('r x [1 7]')], ['garbage-read'], 'read-uncommitted'],
    [
      "a read that misses its own transaction's append",
      [txn('append x 1', 'r x []')],
      ['internal'],
      'snapshot-isolation',
    ],
    ["a read of the transaction's own later append", [txn('r x [1]', 'append x 1')], ['future-read'], 'read-committed'],
    [
      'a process that misses its own earlier append',
      [by(1, 'append x 1'), by(1, 'r x []')],
      ['G-single-process'],
      'strong-session-snapshot-isolation',
    ],
    [
      'a stale read',
      [during(1, 2, 'append x 1'), during(3, 4, 'r x []')],
      ['G-single-realtime'],
      'strong-snapshot-isolation',
    ],
    [
      'a write ordered before one that had already completed',
      [during(1, 2, 'append x 1'), during(3, 4, 'append x 2'), during(1, 9, 'r x [2 1]')],
      ['G0-realtime'],
      'strong-read-uncommitted',
    ],
    [
      'a read of a write that started later',
      [during(1, 2, 'append y 1', 'r x [1]'), during(3, 4, 'append x 1')],
      ['G1c-realtime'],
      'strong-read-committed',
    ],
    [
      'a lost append',
      [during(1, 2, 'append x 1'), during(3, 4, 'append x 2'), during(5, 6, 'r x [2]')],
      ['G0-realtime', 'G-single-realtime'],
      'strong-read-uncommitted',
    ],
  ])('report %s', (_, transactions, names, ruledOut, options) => {
    const result = check('list-append', transactions, options);
    expect(namesOf(result)).toEqual(names);
    expect(result.ruledOut).toEqual(ruledOut === undefined ? [] : [ruledOut]);
    expect(result.verdict).toBe(names.length === 0 ? 'legal' : 'illegal');
  });
});

describe('registers', () => {
  it.each<Case>([
    ['nothing', [txn('w x 1'), txn('r x 1', 'w x 2'), txn('r x 2', 'r y nil')], [], undefined],
    ['an aborted read', [txn('r x 1')], ['G1a'], 'read-committed', aborted('w x 1')],
    ['an intermediate read', [txn('w x 1', 'w x 2'), txn('r x 1')], ['G1b'], 'read-committed'],
    ['circular information flow', [txn('w x 1', 'r y 1'), txn('w y 1', 'r x 1')], ['G1c'], 'read-committed'],
    ['read skew', [txn('w x 1', 'w y 1'), txn('r x 1', 'r y nil')], ['G-single'], 'snapshot-isolation'],
    [
      'read skew between later versions',
      [txn('w x 1', 'w y 1'), txn('r x 1', 'r y 1', 'w x 2', 'w y 2'), txn('r x 2', 'r y 1')],
      ['G-single'],
      'snapshot-isolation',
    ],
    ['write skew', [txn('r x nil', 'w y 1'), txn('r y nil', 'w x 1')], ['G2-item'], 'repeatable-read'],
    [
      'a long fork',
      [txn('w x 1'), txn('w y 1'), txn('r x 1', 'r y nil'), txn('r x nil', 'r y 1')],
      ['G-nonadjacent'],
      'snapshot-isolation',
    ],
    [
      'a lost update',
      [txn('r x nil', 'w x 1'), txn('r x nil', 'w x 2')],
      ['lost-update', 'G2-item'],
      'snapshot-isolation',
    ],
    ['a value that was never written', [txn('r x 7')], ['garbage-read'], 'read-uncommitted'],
    [
      'reads that differ within a transaction',
      [txn('w x 1'), txn('r x nil', 'r x 1')],
      ['internal', 'G-single'],
      'snapshot-isolation',
    ],
    ["a read that misses its own transaction's write", [txn('w x 1', 'r x nil')], ['internal'], 'snapshot-isolation'],
    ["a read of the transaction's own later write", [txn('r x 1', 'w x 1')], ['future-read'], 'read-committed'],
    [
      'a read of a value that was overwritten',
      [during(1, 2, 'w x 1'), during(3, 4, 'w x 2'), during(5, 6, 'r x 1')],
      ['G-single-realtime'],
      'strong-snapshot-isolation',
    ],
    [
      'a process that saw a value, the next one, and the first again',
      [txn('w x 1'), txn('w x 2'), by(1, 'r x 1'), by(1, 'r x 2'), by(1, 'r x 1')],
      ['G-single-process'],
      'strong-session-snapshot-isolation',
    ],
  ])('report %s', (_, transactions, names, ruledOut, options) => {
    const result = check('rw-register', transactions, options);
    expect(namesOf(result)).toEqual(names);
    expect(result.ruledOut).toEqual(ruledOut === undefined ? [] : [ruledOut]);
  });

  it('give more precise anomalies when keys are assumed linearizable or sequentially consistent', () => {
    const overwritten = [
      during(1, 9, 'w x 1', 'w y 1'),
      during(2, 9, 'w x 2', 'w y 2'),
      { ...during(10, 11, 'r x 2', 'r y 1'), process: 1 },
    ];
    expect(namesOf(check('rw-register', overwritten))).toEqual(['G2-item-realtime']);
    expect(namesOf(check('rw-register', overwritten, { keyOrder: 'linearizable' }))).toEqual(['G0']);
    const seen = [
      txn('w x 1', 'w y 1'),
      txn('w x 2', 'w y 2'),
      by(1, 'r x 1'),
      by(1, 'r x 2'),
      by(2, 'r y 2'),
      by(2, 'r y 1'),
    ];
    expect(namesOf(check('rw-register', seen))).toEqual(['G-nonadjacent-process']);
    expect(namesOf(check('rw-register', seen, { keyOrder: 'sequential' }))).toEqual(['G0', 'G-single']);
  });

  it('start with the given initial values', () => {
    const read = [txn('r x 0', 'r y 5')];
    expect(namesOf(check('rw-register', read))).toEqual(['garbage-read']);
    expect(check('rw-register', read, { initial: { x: 0, y: 5 } }).verdict).toBe('legal');
    expect(check('rw-register', [txn('r x 0', 'r y 0')], { initial: 0 }).verdict).toBe('legal');
  });
});

describe('a transaction with an unknown outcome', () => {
  const unknown = during(1, Infinity, 'append x 1', 'append y 1');

  it('counts as fully committed if any of its writes was read', () => {
    expect(check('list-append', [unknown, during(2, 9, 'r x [1]', 'r y [1]')]).verdict).toBe('legal');
    expect(namesOf(check('list-append', [unknown, during(2, 9, 'r x [1]', 'r y []')]))).toEqual(['G-single']);
  });

  it('imposes no constraints otherwise, and may commit late', () => {
    expect(check('list-append', [unknown, during(2, 3, 'r x []')]).verdict).toBe('legal');
    expect(check('list-append', [unknown, during(2, 3, 'r x []'), during(4, 5, 'r x [1]')]).verdict).toBe('legal');
    const registers = [
      during(1, Infinity, 'w x 1'),
      during(2, 3, 'r x nil'),
      during(4, 5, 'w x 2'),
      during(6, 7, 'r x 1'),
    ];
    expect(check('rw-register', registers).verdict).toBe('legal');
  });
});

describe('a process that continues after an unknown outcome', () => {
  it('may see that transaction take effect later', () => {
    const late = { ...during(1, Infinity, 'w x 1'), process: 1 };
    const next = { ...during(2, 3, 'w x 2'), process: 1 };
    const reads = [during(4, 5, 'r x 2'), during(6, 7, 'r x 1')].map((read) => ({ ...read, process: 2 }));
    expect(check('rw-register', [late, next, ...reads])).toMatchObject({ verdict: 'legal', anomalies: [] });
  });
});

describe('a model', () => {
  it('fails only on anomalies that it forbids, but all anomalies are reported', () => {
    const skew = [txn('r x []', 'append y 1'), txn('r y []', 'append x 1')];
    expect(check('list-append', skew, { consistency: 'snapshot-isolation' })).toMatchObject({
      verdict: 'legal',
      anomalies: [{ name: 'G2-item', isForbidden: false }],
    });
    expect(check('list-append', skew, { consistency: 'serializable' }).verdict).toBe('illegal');
  });

  it('forbids everything that weaker models forbid', () => {
    expect(isForbidden('read-uncommitted', 'G1a')).toBe(false);
    expect(isForbidden('read-committed', 'G-single')).toBe(false);
    expect(isForbidden('serializable', 'G0-realtime')).toBe(false);
    expect(isForbidden('strict-serializable', 'G0-process')).toBe(true);
  });
});

describe('a cycle', () => {
  it('is minimal and has a reason for each edge', () => {
    const around = [
      txn('append a 1', 'r d [1]'),
      txn('r a [1]', 'append b 1'),
      txn('r b [1]', 'append c 1', 'r e [1]'),
      txn('r c [1]', 'append d 1', 'append e 1'),
    ];
    const [anomaly] = check('list-append', around).anomalies;
    expect(anomaly).toMatchObject({ name: 'G1c', count: 1 });
    expect(anomaly?.instances[0]?.transactions.map(({ operation }) => operation.line)).toEqual([3, 4]);
    expect(anomaly?.instances[0]?.dependencies).toEqual([
      { from: 'T1', to: 'T2', kind: 'wr', reason: "T2 read c = [1], which includes T1's append of 1" },
      { from: 'T2', to: 'T1', kind: 'wr', reason: "T1 read e = [1], which includes T2's append of 1" },
    ]);
  });

  it('names the read that shows the order of two appends', () => {
    const writes = [txn('append x 1', 'append y 1'), txn('append x 2', 'append y 2'), txn('r x [1 2]', 'r y [2 1]')];
    expect(check('list-append', writes).anomalies[0]?.instances[0]?.dependencies[0]?.reason).toBe(
      'T2 appended 2 to x after T1 appended 1; the order is shown by the transaction at line 3, which read x = [1 2]',
    );
  });
});

describe('a timeout', () => {
  const many = Array.from({ length: 20_000 }, (_, index) => txn(`append ${index % 500} ${index}`));

  it('gives the verdict unknown at any stage of the check', () => {
    const { steps, verdict } = check('list-append', many);
    expect(verdict).toBe('legal');
    for (const share of [0.1, 0.5, 0.9]) {
      const goesOn = (done: number): boolean => done < steps * share;
      expect(check('list-append', many, { goesOn }).verdict).toBe('unknown');
    }
  });

  it('keeps the anomalies that were already found', () => {
    const goesOn = (done: number): boolean => done < 90_000;
    const found = check('list-append', [txn('append x 1', 'append x 2'), txn('r x [1]'), ...many], { goesOn });
    expect(found).toMatchObject({ verdict: 'illegal', anomalies: [{ name: 'G1b' }] });
  });
});

describe('invalid input', () => {
  it.each<[string, Workload, readonly WrittenTransaction[], string]>([
    [
      'a value written twice',
      'list-append',
      [txn('append x 1'), txn('append x 1')],
      'h:2: wrote 1 to x, which line 1 also wrote',
    ],
    [
      'a step of the other workload',
      'list-append',
      [txn('w x 1')],
      'h:1: invalid step for list-append: ["w","x",1]; expected ["append"',
    ],
    ['an append to a register', 'rw-register', [txn('append x 1')], 'h:1: invalid step for rw-register'],
    [
      'a list read that returns a number',
      'list-append',
      [txn('r x 5')],
      'h:1: a list read must return a list or nil, got 5',
    ],
    [
      'a write of the initial value',
      'rw-register',
      [txn('w x nil')],
      'h:1: wrote nil to x, which is its initial value',
    ],
  ])('%s is rejected with its line number', (_, workload, transactions, message) => {
    expect(() => check(workload, transactions, { file: 'h' })).toThrow(message);
  });

  it('a result that does not match its invocation is rejected', () => {
    const event = (type: 'invoke' | 'ok', value: HistoryEvent['value']): HistoryEvent => ({
      process: 0,
      type,
      f: 'txn',
      key: null,
      value,
      line: 4,
    });
    for (const returned of [[['r', 'y', 1]], [], 'done', [['append', 'x', 2]]]) {
      const { operations } = pairOutcomes([event('invoke', [['r', 'x', null]]), event('ok', returned)], 'h');
      expect(() => checkTransactions('list-append', operations, { file: 'h' })).toThrow(/^h:4: /);
    }
  });
});
