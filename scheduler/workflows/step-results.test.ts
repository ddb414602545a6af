import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { wrote } from '../../service/node/driven-run.fixture.js';
import { isPlain, type Plain } from '../../runtime/schema/data.js';
import type { Comparison } from '../model/workflow/condition.js';
import type { Step } from '../model/task.js';
import { answerIn, WROTE_TOO_MUCH } from './step-results.js';
import { evaluateCondition } from './conditions.js';
import { elementsOf } from './fan-out/lists.js';
import type { StepEnd, StepOutcomes } from '../model/workflow/steps.js';

const data = fc
  .json({ maxDepth: 3 })
  .map((text): unknown => JSON.parse(text))
  // Skip integers of 16 or more digits. They are parsed specially to keep their digits, which has its own test.
  .filter((value): value is Plain => isPlain(value) && !/(?<![\d.])\d{16,}(?![\d.e])/.test(JSON.stringify(value)));
const noJson = fc.string({ unit: 'binary' }).filter((text) => !/[[{\0]/.test(text));
const written = (value: Plain, indent = 0): StepEnd => wrote(`${JSON.stringify(value, null, indent)}\n`);
const outcomesOf = (end: StepEnd): StepOutcomes => new Map([['a', end]]);
const elementsIn = (end: StepEnd, path?: string): readonly Plain[] | string =>
  elementsOf({ forEach: { step: 'a', path, list: [], atOnce: 1 } } as unknown as Step, outcomesOf(end));
const holds = (end: StepEnd, comparison: Omit<Comparison, 'step'>): boolean | string =>
  evaluateCondition({ needs: 'all', of: [{ step: 'a', ...comparison }] }, outcomesOf(end));

test("parses a command's JSON output regardless of indentation", async () => {
  await fc.assert(
    fc.property(data, fc.nat(4), (value, indent) => {
      expect(answerIn(written(value, indent).result)).toMatchObject({ text: JSON.stringify(value, null, indent) });
      expect(answerIn(written(value, indent).result)).toHaveProperty('value', value);
    }),
  );
});

test("uses a JSON array in a command's output as the elements, regardless of indentation", async () => {
  await fc.assert(
    fc.property(fc.array(data), fc.nat(4), (list, indent) => {
      expect(elementsIn(written(list, indent))).toEqual(list);
    }),
  );
});

test.each([18, 40, 62, 64])('rejects a list nested %i levels deep, whose elements could not be stored', (levels) => {
  const nested = (depth: number): StepEnd => wrote('['.repeat(depth) + ']'.repeat(depth));
  expect(elementsIn(nested(17))).toHaveLength(1);
  expect(elementsIn(nested(levels))).toBe('a wrote an element nested more than 16 levels deep; flatten it');
});

test('finds a nested list by its path, and does not split a JSON object into lines', async () => {
  await fc.assert(
    fc.property(fc.array(data), fc.nat(4), (items, indent) => {
      const end = written({ data: { items } }, indent);
      expect(elementsIn(end, 'data.items')).toEqual(items);
      expect(elementsIn(end, 'data')).toBe('a returned no list at data');
      expect(elementsIn(end, 'rows')).toBe('a returned nothing at rows');
      const refusal = 'a wrote a JSON object instead of a list; set "path" to the list inside it';
      expect(elementsIn(end)).toEqual(indent > 0 ? refusal : [{ data: { items } }]);
    }),
  );
});

test('a large integer id keeps all its digits as an element and in a comparison, next to any string', async () => {
  await fc.assert(
    fc.property(fc.bigInt(-(2n ** 70n), 2n ** 70n), fc.string(), (id, text) => {
      const combined = `${text}${id}`;
      const end = wrote(`[${JSON.stringify(combined)}, ${id}, -0.0]`);
      const kept = Number.isSafeInteger(Number(id)) ? Number(id) : String(id);
      expect(elementsIn(end)).toEqual([combined, kept, 0]);
      expect(holds(end, { path: '1', operator: 'equals', value: kept })).toBe(true);
      expect(holds(end, { path: '1', operator: 'equals', value: String(id + 1n) })).toBe(false);
      expect(holds(end, { path: '1', operator: 'above', value: 0 })).toBe(id > 0n);
    }),
  );
  expect(elementsIn(wrote('[1234567890123456800, 1e21]'))).toEqual(['1234567890123456800', 1e21]);
  expect(holds(wrote('0.33333333333333333333'), { path: '', operator: 'below', value: 0.5 })).toBe(true);
  expect(holds(wrote('"3"'), { path: '', operator: 'below', value: 5 })).toBe('a returned no number');
});

test('any other output has one element per non-empty line', async () => {
  const line = fc.stringMatching(/^\w[ -~]*$/);
  await fc.assert(
    fc.property(fc.array(line), fc.constantFrom('\n', '\r\n', '\n\n'), (lines, end) => {
      expect(elementsIn(wrote(lines.map((one) => one + end).join('')))).toEqual(lines);
    }),
  );
});

test('does not split unsupported JSON into lines, or mistake user data with an output field for command output', () => {
  expect(elementsIn(wrote('[{"__proto__":1},\n{"a":2}]'))).toContain('__proto__ is not allowed as a field name');
  expect(elementsIn(wrote('<html>'), 'items')).toBe('a did not return JSON, so there is nothing at items');
  const job = { ...wrote(''), result: { id: 7, status: 1, output: 'a.pdf' } };
  expect(holds(job, { path: 'id', operator: 'equals', value: 7 })).toBe(true);
  expect(elementsIn(job)).toContain('returned no list');
});

test('a path finds exactly the value stored at that path', async () => {
  const names = fc.array(fc.stringMatching(/^[a-z]{1,6}$/), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(names, fc.integer(), (path, value) => {
      const end = written(path.reduceRight<Plain>((inner, name) => ({ [name]: inner }), value));
      expect(holds(end, { path: path.join('.'), operator: 'equals', value })).toBe(true);
      expect(holds(end, { path: path.join('.'), operator: 'above', value })).toBe(false);
      expect(holds(end, { path: `${path.join('.')}X`, operator: 'exists', value: true })).toBe(false);
    }),
  );
});

test('never evaluates an output whose beginning was truncated', async () => {
  await fc.assert(
    fc.property(
      fc.oneof(
        noJson,
        data.map((value) => JSON.stringify(value)),
      ),
      (text) => {
        fc.pre(!text.includes('\uFFFD'));
        expect(elementsIn(wrote(text))).toBeInstanceOf(Array);
        const cut = wrote(`[7 bytes left out]\n${text}`);
        expect(elementsIn(cut)).toBe(`a ${WROTE_TOO_MUCH}`);
        expect(holds(cut, { path: '', operator: 'exists', value: true })).toBe(`a ${WROTE_TOO_MUCH}`);
      },
    ),
  );
});

test('JSON Lines output has the same elements as a JSON array', async () => {
  const items = data.filter((value) => !JSON.stringify(value).includes('\uFFFD'));
  await fc.assert(
    fc.property(
      fc.array(fc.record({ id: items }, { noNullPrototype: true })),
      fc.constantFrom('\n', '\r\n'),
      (list, end) => {
        expect(elementsIn(wrote(list.map((object) => JSON.stringify(object) + end).join('')))).toEqual(list);
      },
    ),
  );
});

test.each([
  ['a b.txt\0two\nlines\0', ['a b.txt', 'two\nlines']],
  ['[INFO] one\n{name}.csv\n', ['[INFO] one', '{name}.csv']],
  ['[\n "a",\n "b"\n]\nDone in 2s\n', expect.stringContaining('a wrote invalid JSON or mixed JSON with other output')],
  ['> banner\n{\n "a": 1\n}\n', expect.stringContaining('a wrote invalid JSON or mixed JSON with other output')],
  ['{"id":1}\nDone in 2s\n', expect.stringContaining('a wrote invalid JSON or mixed JSON with other output')],
  ['Fetching\n["a","b"]\n', expect.stringContaining('a wrote invalid JSON or mixed JSON with other output')],
  ['["eu",1]\n["us",2]\n', expect.stringContaining('a wrote invalid JSON or mixed JSON with other output')],
  ['[{\n"a":1\n}]\nDone\n', expect.stringContaining('a wrote invalid JSON or mixed JSON with other output')],
  [Buffer.from('Łodz\nab', 'utf16le').toString(), expect.stringContaining('a wrote output that is not valid UTF-8')],
  [Buffer.from('ab', 'utf16le').swap16().toString(), expect.stringContaining('a wrote output that is not valid UTF-8')],
  [Buffer.from('ab\ncd\n', 'utf16le').toString(), expect.stringContaining('a wrote output that is not valid UTF-8')],
  [
    Buffer.from('Müller\nMöller', 'latin1').toString(),
    expect.stringContaining('a wrote output that is not valid UTF-8'),
  ],
])('splits %j into the intended elements, or fails', (text, elements) => {
  expect(elementsIn(wrote(text))).toEqual(elements);
});

test('rejects JSON with a forbidden field name and reports its path', () => {
  expect(elementsIn(wrote('{"__proto__":0}'))).toMatch(/^a wrote unsupported JSON: output/);
});
