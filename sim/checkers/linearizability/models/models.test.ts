import { describe, expect, it } from 'vitest';
import { readHistory } from '../../histories/index.js';
import { MODELS } from '../index.js';
import { call, info, invoke, ok, verdict } from './calls.fixture.js';

describe('cas-register', () => {
  it.each<[string, readonly string[]]>([
    [
      'legal',
      [call(0, 'read', undefined, null), call(0, 'write', 1), call(1, 'cas', [1, 2]), call(1, 'read', undefined, 2)],
    ],
    ['legal', [call(0, 'write', 1), call(1, 'cas', [2, 3], false), call(1, 'read', undefined, 1)]],
    ['illegal', [call(0, 'write', 1), call(1, 'cas', [1, 3], false)]],
    ['illegal', [call(0, 'write', 1), call(1, 'cas', [2, 3])]],
    ['illegal', [call(0, 'write', 1), call(0, 'write', 2), call(1, 'read', undefined, 1)]],
    // An operation with an unknown outcome may take effect arbitrarily late or never, but at most once.
    [
      'legal',
      [
        invoke(0, 'write', { value: 5 }),
        info(0, 'write'),
        call(1, 'write', 1),
        call(1, 'read', undefined, 1),
        call(2, 'read', undefined, 5),
      ],
    ],
    ['legal', [invoke(0, 'write', { value: 5 }), info(0, 'write'), call(1, 'read', undefined, null)]],
    [
      'illegal',
      [
        invoke(0, 'write', { value: 5 }),
        info(0, 'write'),
        call(1, 'read', undefined, 5),
        call(1, 'write', 1),
        call(2, 'read', undefined, 5),
      ],
    ],
    ['illegal', [call(1, 'read', undefined, 5), invoke(0, 'write', { value: 5 }), info(0, 'write')]],
    // A read with an unknown result is always valid.
    ['legal', [call(0, 'write', 1), call(0, 'read', undefined)]],
    [
      'legal',
      [call(0, 'write', { a: 1, b: [2] }), call(1, 'cas', [{ b: [2], a: 1 }, 'x']), call(1, 'read', undefined, 'x')],
    ],
  ])('%s: %#', (expected, calls) => {
    expect(verdict('cas-register', ...calls)).toBe(expected);
  });
});

describe('kv', () => {
  const onKey = (key: string, text: string): string => text.replaceAll('"f":', `"key":"${key}","f":`);
  it.each<[string, readonly string[]]>([
    [
      'legal',
      [
        onKey('x', call(0, 'put', 'a')),
        onKey('x', call(0, 'append', 'b')),
        onKey('x', call(1, 'get', undefined, 'ab')),
        onKey('y', call(1, 'get', undefined, '')),
      ],
    ],
    [
      'legal',
      [
        onKey('x', call(0, 'put', 'a')),
        onKey('x', call(0, 'delete', undefined)),
        onKey('x', call(1, 'get', undefined, '')),
      ],
    ],
    ['illegal', [onKey('x', call(0, 'put', 'a')), onKey('y', call(1, 'get', undefined, 'a'))]],
    [
      'illegal',
      [
        onKey('x', call(0, 'append', 'a')),
        onKey('x', call(0, 'append', 'b')),
        onKey('x', call(1, 'get', undefined, 'a')),
      ],
    ],
  ])('%s: %#', (expected, calls) => {
    expect(verdict('kv', ...calls)).toBe(expected);
  });
});

describe('multi-register', () => {
  it.each<[string, readonly string[]]>([
    [
      'legal',
      [
        call(
          0,
          'txn',
          [
            ['write', 'x', 1],
            ['read', 'x', null],
          ],
          [
            ['write', 'x', 1],
            ['read', 'x', 1],
          ],
        ),
      ],
    ],
    [
      'legal',
      [
        call(0, 'txn', [['w', 'x', 1]]),
        call(
          1,
          'txn',
          [
            ['r', 'x', null],
            ['r', 'y', null],
          ],
          [
            ['r', 'x', 1],
            ['r', 'y', null],
          ],
        ),
      ],
    ],
    // Names from Object.prototype are ordinary register names.
    ['legal', [call(0, 'txn', [['r', 'constructor', null]], [['r', 'constructor', null]])]],
    // A reader that sees half of a transaction.
    [
      'illegal',
      [
        call(0, 'txn', [
          ['w', 'x', 1],
          ['w', 'y', 1],
        ]),
        call(
          1,
          'txn',
          [
            ['r', 'x', null],
            ['r', 'y', null],
          ],
          [
            ['r', 'x', 1],
            ['r', 'y', null],
          ],
        ),
      ],
    ],
  ])('%s: %#', (expected, calls) => {
    expect(verdict('multi-register', ...calls)).toBe(expected);
  });
});

describe('mutex', () => {
  it.each<[string, readonly string[]]>([
    [
      'legal',
      [
        call(0, 'acquire', undefined, 1),
        call(1, 'acquire', undefined, false),
        call(0, 'release', undefined),
        call(1, 'acquire', undefined, 2),
      ],
    ],
    ['illegal', [call(0, 'acquire', undefined, 1), call(1, 'acquire', undefined, 2)]],
    ['illegal', [call(0, 'acquire', undefined, 2), call(0, 'release', undefined), call(1, 'acquire', undefined, 2)]],
    ['illegal', [call(0, 'acquire', undefined, 1), call(1, 'release', undefined)]],
    ['illegal', [call(1, 'acquire', undefined, false)]],
    ['legal', [call(0, 'use', 1), call(1, 'use', 2), call(0, 'use', 1, false)]],
    ['illegal', [call(1, 'use', 2), call(0, 'use', 1)]],
    ['illegal', [call(1, 'use', 2), call(0, 'use', 2, false)]],
    // An acquire with an unknown outcome may hold the lock.
    ['legal', [invoke(0, 'acquire'), info(0, 'acquire'), call(1, 'acquire', undefined, false)]],
  ])('%s: %#', (expected, calls) => {
    expect(verdict('mutex', ...calls)).toBe(expected);
  });
});

describe('lease', () => {
  it.each<[string, readonly string[]]>([
    ['legal', [call(0, 'acquire', 100, 1, [0, 10]), call(1, 'acquire', 100, 2, [90, 100])]],
    // The first lease cannot expire before 100 ms, but the second acquire completed earlier.
    ['illegal', [call(0, 'acquire', 100, 1, [0, 10]), call(1, 'acquire', 100, 2, [50, 99])]],
    [
      'legal',
      [
        call(0, 'acquire', 100, 1, [0, 10]),
        call(0, 'release', 1, undefined, [20, 30]),
        call(1, 'acquire', 100, 2, [50, 60]),
      ],
    ],
    [
      'illegal',
      [
        call(0, 'acquire', 100, 1, [0, 10]),
        call(0, 'renew', 1, undefined, [80, 90]),
        call(1, 'acquire', 100, 2, [150, 160]),
      ],
    ],
    [
      'legal',
      [
        call(0, 'acquire', 100, 1, [0, 10]),
        call(0, 'renew', 1, undefined, [80, 90]),
        call(1, 'acquire', 100, 2, [170, 190]),
      ],
    ],
    ['illegal', [call(0, 'acquire', 100, 1, [0, 10]), call(0, 'renew', 1, false, [20, 30])]],
    [
      'legal',
      [
        call(0, 'acquire', 100, 1, [0, 10]),
        call(0, 'renew', 1, false, [120, 130]),
        call(1, 'acquire', 100, 2, [130, 140]),
      ],
    ],
    [
      'illegal',
      [
        call(0, 'acquire', 100, 1, [0, 10]),
        call(1, 'acquire', 100, 2, [150, 160]),
        call(0, 'renew', 1, undefined, [170, 180]),
      ],
    ],
    ['illegal', [call(0, 'acquire', 100, 2, [0, 10]), call(1, 'acquire', 100, 1, [150, 160])]],
    [
      'legal',
      [
        call(0, 'acquire', 100, 1, [0, 10]),
        call(1, 'holder', undefined, 1, [20, 30]),
        call(1, 'holder', undefined, null, [120, 130]),
      ],
    ],
    ['illegal', [call(0, 'acquire', 100, 1, [0, 10]), call(1, 'holder', undefined, null, [20, 30])]],
    // The first acquire's token is unknown until a later operation reveals it.
    [
      'legal',
      [invoke(0, 'acquire', { value: 100, timeMs: 0 }), info(0, 'acquire'), call(1, 'holder', undefined, 7, [20, 30])],
    ],
    [
      'illegal',
      [
        invoke(0, 'acquire', { value: 100, timeMs: 0 }),
        info(0, 'acquire'),
        call(1, 'holder', undefined, 7, [20, 30]),
        call(1, 'acquire', 100, 6, [200, 210]),
      ],
    ],
    // Without timestamps, a lease may expire at any time.
    ['legal', [call(0, 'acquire', 100, 1), call(1, 'acquire', 100, 2)]],
  ])('%s: %#', (expected, calls) => {
    expect(verdict('lease', ...calls)).toBe(expected);
  });
});

describe('queue', () => {
  it.each<[string, readonly string[]]>([
    [
      'legal',
      [
        call(0, 'enqueue', 1),
        call(0, 'enqueue', 2),
        call(1, 'dequeue', undefined, 1),
        call(1, 'dequeue', undefined, 2),
        call(1, 'dequeue', undefined, null),
      ],
    ],
    ['illegal', [call(0, 'enqueue', 1), call(0, 'enqueue', 2), call(1, 'dequeue', undefined, 2)]],
    ['illegal', [call(0, 'enqueue', 1), call(1, 'dequeue', undefined, null)]],
    ['illegal', [call(0, 'enqueue', 1), call(1, 'dequeue', undefined, 1), call(2, 'dequeue', undefined, 1)]],
    [
      'legal',
      [
        invoke(0, 'enqueue', { value: 1 }),
        invoke(1, 'enqueue', { value: 2 }),
        ok(0, 'enqueue'),
        ok(1, 'enqueue'),
        call(2, 'dequeue', undefined, 2),
      ],
    ],
    // A dequeue with an unknown outcome may have removed the first item.
    [
      'legal',
      [
        call(0, 'enqueue', 1),
        call(0, 'enqueue', 2),
        invoke(1, 'dequeue'),
        info(1, 'dequeue'),
        call(2, 'dequeue', undefined, 2),
      ],
    ],
  ])('%s: %#', (expected, calls) => {
    expect(verdict('queue', ...calls)).toBe(expected);
  });
});

describe('operation validation', () => {
  it.each([
    ['cas-register', call(0, 'append', 'x'), 'unknown operation "append"; expected one of read, write, cas'],
    ['cas-register', call(0, 'cas', 3), 'cas takes [expected, value], got 3'],
    ['kv', call(0, 'get', undefined, ''), 'get requires a key'],
    ['multi-register', call(0, 'txn', [['scan', 'x', 1]]), 'txn takes steps such as'],
    [
      'multi-register',
      call(0, 'txn', [['read', 'y', null]], [['read', 'x', 1]]),
      'result ["read","x",1] does not match the step ["read","y",null]',
    ],
    ['multi-register', call(0, 'txn', [['write', 'y', 1]], [['write', 'y', 2]]), 'does not match the step'],
    ['multi-register', call(0, 'txn', [['w', 'y', 1]], [['r', 'y', 1]]), 'does not match the step'],
    ['mutex', call(0, 'use', 'x'), 'use takes a numeric token, got "x"'],
    ['lease', call(0, 'acquire', undefined, 1), 'acquire takes a number of milliseconds, got nil'],
    ['set', call(0, 'read', undefined, 3), 'read must return all elements as a set or a list, got 3'],
    ['counter', call(0, 'add', 1.5), 'add takes an integer, got 1.5'],
    ['counter', call(0, 'read', undefined, 'x'), 'read must return an integer, got "x"'],
    ['bank', call(0, 'read', undefined, { 0: null }), 'read must return an integer balance for each account'],
    ['append', call(0, 'txn', [['w', 'x', 1]]), 'txn takes steps such as [["append", "x", 1], ["r", "x", null]]'],
    ['unordered-queue', call(0, 'drain', undefined, 3), 'drain must return a list of the removed values, got 3'],
    ['queue', call(0, 'enqueue', null), 'enqueue cannot take nil'],
  ])('%s rejects %s', (name, text, message) => {
    const [operation] = readHistory(text, { file: 'h' }).operations;
    expect(operation && MODELS[name]?.make().fault?.(operation)).toContain(message);
  });
});
