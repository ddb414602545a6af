import { describe, expect, it } from 'vitest';
import { readHistory, type Operation, type ReadOptions } from './index.js';

function read(text: string, options: Partial<ReadOptions> = {}): readonly Operation[] {
  return readHistory(text, { file: 'h', ...options }).operations;
}

/** Process 0 writes 3, then process 1 reads it. */
const WRITE_AND_READ = [
  { process: 0, f: 'write', argument: 3, returnedAt: 2 },
  { process: 1, f: 'read', argument: null, result: 3, returnedAt: 4 },
];

describe('a Jepsen EDN history', () => {
  const value = { invoke: ['3', 'nil'], ok: ['3', '3'] };
  const event = (process: number, type: 'invoke' | 'ok', more = ''): string =>
    `{:process ${process}, :type :${type}, :f :${process === 0 ? 'write' : 'read'}, :value ${value[type][process] ?? ''}${more}}`;
  const events = [event(0, 'invoke'), event(0, 'ok'), event(1, 'invoke'), event(1, 'ok')];

  it.each([
    ['records', events.map((one) => `#jepsen.history.Op${one}`).join('\n')],
    ['a vector of records', `[${events.map((one) => `#jepsen.history.Op${one}`).join(' ')}]`],
    ['a tagged list', `#jepsen.history/DenseHistory (${events.join('\n')})`],
    ['metadata', events.map((one) => `^{:line 3} ${one}`).join('\n')],
    [
      'indexes and times',
      events.map((one, index) => one.replace('{', `{:index ${index}, :time 176891336447614735, `)).join('\n'),
    ],
    [
      'an unreadable error object',
      events
        .map((one) => one.replace(/\}$/, ', :error #<SocketException a -> b {[>, :clj-ex #object[a.B 0x1f "x"]}'))
        .join('\n'),
    ],
    [
      'a deeply nested stack trace',
      events.map((one) => one.replace('{', `{:exception ${'['.repeat(500)}${']'.repeat(500)}, `)).join('\n'),
    ],
    [
      'nemesis operations with arbitrary values',
      `{:type :info, :f :start, :value [:isolated {"n1" #{"n2"}}], :process :nemesis}\n{:process :nemesis, :type :info, :f nil, :value #<Grudge {>}\n${events.join('\n')}`,
    ],
  ])('is parsed with %s', (_, text) => {
    const operations = read(text);
    expect(operations).toHaveLength(2);
    WRITE_AND_READ.forEach(({ returnedAt: _returnedAt, ...expected }, index) =>
      expect(operations[index]).toMatchObject(expected),
    );
  });

  it('requires [key value] pairs only in client invocations and results', () => {
    const text = [
      '{:process :nemesis, :type :info, :f :start-partition, :value :majority}',
      '{:process 0, :type :invoke, :f :write, :value [:x 3]}',
      '{:process 0, :type :info, :f :write, :value nil, :error :timeout}',
      '{:process 1, :type :invoke, :f :read, :value [:x nil]}',
      '{:process 1, :type :ok, :f :read, :value #clojure.lang.MapEntry [:x 3]}',
      '{:process 2, :type :invoke, :f :read, :value [:x nil]}',
      '{:process 2, :type :fail, :f :read, :value :unavailable}',
    ].join('\n');
    expect(read(text, { isIndependent: true })).toMatchObject([
      { process: 0, key: 'x', argument: 3, returnedAt: Infinity },
      { process: 1, key: 'x', result: 3 },
    ]);
  });
});

describe('a Jepsen log', () => {
  const rows = ['0\t:invoke\t:write\t3', '0\t:ok\t:write\t3', '1\t:invoke\t:read\tnil', '1\t:ok\t:read\t3'];
  const logged = (before: string): string => rows.map((row) => before + row).join('\n');

  it.each([
    ['in the original format', logged('INFO  jepsen.util - ')],
    ['with times and threads', logged('2019-05-01 12:00:00,123{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ')],
    ['from another Jepsen logger', logged('2026-05-01 12:00:00,123{GMT}\tINFO\t[jepsen worker 1] jepsen.print: ')],
    ['in columns', rows.map((row) => row.replaceAll('\t', '    ')).join('\r\n')],
    [
      'with a Knossos report after it',
      `${logged('INFO  jepsen.util - ')}\nNot linearizable. Linearizable prefix was:\n${logged('')}`,
    ],
    ['with a report in a history.txt', `${logged('')}\n\nNot linearizable. Linearizable prefix was:\n${logged('')}`],
    ['when a second logger repeats it', `${logged('INFO  jepsen.util - ')}\n${logged('INFO  jepsen.core - ')}`],
    [
      'with nemesis operations',
      `:nemesis\t:info\t:start\t"Cut off {:n1 #{"\n${logged('')}\n:nemesis\t:info\t[:stop 1]\t#<x>`,
    ],
    [
      'after 20,000 unrelated lines',
      `[main] starting\n${'setting up\n'.repeat(20_000)}${logged('INFO  jepsen.util - ')}`,
    ],
  ])('is parsed %s', (_, text) => {
    const operations = read(text);
    expect(operations).toHaveLength(2);
    WRITE_AND_READ.forEach(({ returnedAt: _returnedAt, ...expected }, index) =>
      expect(operations[index]).toMatchObject(expected),
    );
  });

  it.each([
    'Timed out. View of the cluster is {type=REPLICA_SET, servers=[{address=n1:27017}]}',
    'unexpected token }',
    'no such host "n1',
    '#<Unreadable',
    'a \\',
  ])('does not parse an error message as a value: %s', (error) => {
    expect(read(`0\t:invoke\t:write\t3\n0\t:info\t:write\t3\t${error}`)).toMatchObject([{ returnedAt: Infinity }]);
    expect(read(`0\t:invoke\t:cas\t[1 2]\n0\t:fail\t:cas\t[1 2]\t${error}`)).toEqual([]);
    expect(read(`0\t:invoke\t:read\tnil\n0\t:ok\t:read\t3\t${error}`)).toMatchObject([{ result: 3 }]);
  });
});

describe('a JSON array', () => {
  const events = [
    { process: 0, type: 'invoke', f: 'write', value: 3, index: 0, time: 5_000_000 },
    { process: 'nemesis', type: 'info', f: 'kill', value: ['n1'] },
    { process: 0, type: 'ok', f: 'write', value: 3, node: 'n1 {["' },
    { process: 1, type: 'invoke', f: 'read', value: null },
    { process: 1, type: 'ok', f: 'read', value: 3, error: null },
  ];

  it.each([
    ['on one line', JSON.stringify(events)],
    ['over many lines', JSON.stringify(events, null, 2)],
    ['after an empty line', `\n${JSON.stringify(events)}\n`],
    ['as a sequence of objects', events.map((event) => JSON.stringify(event, null, 2)).join('\n')],
  ])('is parsed %s', (_, text) => {
    const operations = read(text);
    expect(operations).toMatchObject([
      { f: 'write', argument: 3, calledMs: 5 },
      { f: 'read', result: 3 },
    ]);
  });

  it.each([
    ['[{"process":0,"type":"invoke","f":"read"},\n{"process":0 "type":"ok"}]', 'h:2: invalid JSON'],
    ['[{"process":0,"type":"invoke","f":"read"},\n\n{"process":0,', 'h:3: invalid JSON'],
    ['[{"process":0,"type":"invoke","f":"read"}\n{"process":1}]', 'h:2: invalid JSON'],
    ['[{"process":0,"type":"invoke","f":"read"},\n5]', 'h:2: expected an event such as'],
    ['[{"process":0,"type":"invoke","f":"read"}]\nx', 'h:2: invalid JSON'],
    ['[{"process":0,"type":"invoke","f":"read"},\n{"type":"invoke","f":"read"}]', 'h:2: "process" is undefined'],
  ])('is rejected with a line number: %j', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});
