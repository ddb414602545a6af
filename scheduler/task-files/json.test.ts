import * as fc from 'fast-check';
import { describe, expect, it, test } from 'vitest';
import { readJson } from './json.js';
import { formatFault, type SourceNode } from './source.js';

function plainOf(node: SourceNode): unknown {
  if (node.kind === 'scalar') return node.value;
  if (node.kind === 'list') return node.items.map(plainOf);
  return Object.fromEntries(node.entries.map(({ key, value }) => [key, plainOf(value)]));
}

function errorOf(text: string): string {
  const read = readJson('t.json', text);
  return read.ok ? '' : formatFault(read.fault);
}

describe('readJson', () => {
  it('records the position of every node', () => {
    const read = readJson('t.json', '{\n  "a": [1,\n    "b"]\n}');
    expect(read).toMatchObject({
      node: {
        at: { line: 1, column: 1 },
        entries: [
          {
            keyAt: { line: 2, column: 3 },
            value: {
              at: { line: 2, column: 8 },
              items: [{ at: { line: 2, column: 9 } }, { at: { line: 3, column: 5 } }],
            },
          },
        ],
      },
    });
  });

  it.each([
    ['', 't.json:1:1: the file is empty; write one JSON value'],
    [' \n ', 't.json:2:2: the file is empty'],
    ['{"tasks": [', 't.json:1:12: tasks[0]: expected a value, found the end of the file'],
    ['{"tasks": [}', 't.json:1:12: tasks[0]: expected a value, found "}"'],
    ['{"tasks": [1 2]}', 't.json:1:14: tasks: expected "," or "]" after an item, found "2"'],
    ['{"tasks": [1,\n]}', 't.json:1:13: tasks: trailing comma before "]"; remove it'],
    ['{\n  "id": "a"\n  "run": 1}', 't.json:3:3: expected "," or "}" after a field, found a string'],
    ['{id: 1}', 't.json:1:2: expected a field name in double quotes, found "id"'],
    ['{"id": \'a\'}', 't.json:1:8: id: "\'a\'" is not a JSON value; put strings in double quotes'],
    ['{"id" 1}', 't.json:1:7: id: expected ":" after the field name, found "1"'],
    ['{"a": {"b": now}}', 't.json:1:13: a.b: "now" is not a JSON value; put strings in double quotes'],
    ['{"a": True}', 't.json:1:7: a: "True" is not a JSON value; write true'],
    ['{"a": .5}', 't.json:1:7: a: ".5" is not a JSON value; write a number such as 5, -1 or 0.5'],
    [
      '{"a": 5s}',
      't.json:1:7: a: "5s" is not a JSON value; write a number such as 5, -1 or 0.5, or put it in double quotes',
    ],
    ['{"a": "b\n"}', 't.json:1:7: a: unterminated string'],
    [String.raw`{"a": "\d"}`, 't.json:1:7: a: invalid escape or control character'],
    ['{}\n}', 't.json:2:1: found "}" after the end of the document; remove it'],
    ['{ // why\n}', 't.json:1:3: expected a field name in double quotes, found "//"'],
    ['{"a": 1, "b": {"a": 1, "a": 2}}', 't.json:1:24: b.a: is given twice; remove one'],
    [
      '{"a": [9007199254740993]}',
      't.json:1:8: a[0]: 9007199254740993 would become 9007199254740992, the nearest representable number; put it in quotes',
    ],
    ['{"a": 1768913364.476147350}', 't.json:1:7: a: 1768913364.476147350 would become 1768913364.4761474'],
    ['{"a": -1e999}', 't.json:1:7: a: -1e999 would become -Infinity'],
    ['[// why\n]', 't.json:1:2: [0]: "//" is not a JSON value; JSON does not allow comments'],
  ])('rejects %j with a position', (text, expected) => {
    expect(errorOf(text)).toContain(expected);
  });

  it('rejects very deep nesting without overflowing the stack', () => {
    expect(errorOf('['.repeat(1_000_000))).toContain('is nested more than 64 levels deep; flatten it');
  });
});

test('reads any JSON to the same value as JSON.parse', async () => {
  await fc.assert(
    fc.property(fc.json({ maxDepth: 5 }), fc.constantFrom(undefined, 1, '\t', ' \r'), (text, space) => {
      const expected: unknown = JSON.parse(text);
      const read = readJson('f', JSON.stringify(expected, null, space));
      expect(read.ok && plainOf(read.node)).toEqual(expected);
    }),
    { numRuns: 500 },
  );
});

test('rejects exactly the strings that JSON.parse rejects', async () => {
  const parts = fc.array(
    fc.constantFrom(
      '{',
      '}',
      '[',
      ']',
      ',',
      ':',
      '"',
      '"a"',
      '\\',
      '\n',
      '\t',
      '\u0001',
      '1',
      '-',
      '0',
      '.',
      'e',
      'true',
      ' ',
    ),
    { maxLength: 8 },
  );
  await fc.assert(
    fc.property(parts, (words) => {
      const text = words.join('');
      // JSON.parse turns an exponent that is out of range into 0 or Infinity.
      fc.pre(!/e-?\d{3}/.test(text));
      let isJson = true;
      try {
        JSON.parse(text);
      } catch {
        isJson = false;
      }
      expect({ text, ok: readJson('f', text).ok }).toEqual({ text, ok: isJson });
    }),
    { numRuns: 5_000 },
  );
});
