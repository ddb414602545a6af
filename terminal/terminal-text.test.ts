import { tmpdir } from 'node:os';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { runHere } from '../cli/command-line.fixture.js';
import { renderTable, type Output } from './output.js';
import { createColours, printable } from './terminal-text.js';

const HOSTILE = ['\x1b[31m', '\x1b]0;title\x07', '\x1b[2J', '\x9b31m', '\rover', '\b', '\x7f', '\u202e'];
const CONTROL = /(?![\n\t])[\p{Cc}\u202e]/u;
const colours = createColours(true);
const outputOf = (isTerminal: boolean): Output => ({ isTerminal, colours, print() {}, note() {} });

it.each(HOSTILE)('escapes %j inside and outside coloured text, and keeps the colour', (text) => {
  const escaped = printable(text);
  expect(escaped).not.toMatch(CONTROL);
  expect(printable(`${text}${colours.red(colours.bold(text))}`)).toBe(
    `${escaped}\x1b[31m\x1b[1m${escaped}\x1b[22m\x1b[39m`,
  );
});

it('keeps the value of a JSON document', async () => {
  const text = fc.string({
    unit: fc.oneof(
      fc.constantFrom(...HOSTILE, '\\', '\r\n'),
      fc.nat(0xffff).map((code) => String.fromCharCode(code)),
    ),
  });
  await fc.assert(
    fc.property(text, (value) => {
      const printed = printable(JSON.stringify({ value }, null, 2));
      expect(printed).not.toMatch(CONTROL);
      expect(JSON.parse(printed)).toEqual({ value });
    }),
  );
});

it('keeps a table aligned when its cells contain control characters', () => {
  const rows = [...HOSTILE.map((text) => [text]), [colours.green('ok')]];
  const table = printable(renderTable(outputOf(true), ['ID'], rows));
  const plain = [1, 22, 32, 39].reduce((text, code) => text.replaceAll(`\x1b[${code}m`, ''), table);
  expect(table).toContain('\x1b[32mok');
  expect(plain).not.toMatch(CONTROL);
  expect(new Set(plain.split('\n').map(({ length }) => length)).size).toBe(1);
  expect(renderTable(outputOf(false), ['A', 'B'], [['1\t2', '3\n4']])).toBe('A\tB\n1 2\t3 4');
});

it.each([[['x\x1b[31m']], [['status', '--\x1b[2J']], [['schedule', 'preview', '\x1b]0;title\x07.yaml']]])(
  'escapes the arguments %j in an error',
  async (args) => {
    const { stderr } = await runHere(tmpdir(), ...args);
    expect(stderr).toContain('\\u001b');
    expect(stderr).not.toMatch(CONTROL);
  },
);

it('names a look-alike character in a command line that fails', async () => {
  const { stderr } = await runHere(tmpdir(), 'status', '\u2013json');
  expect(stderr).toContain('the command line contains U+2013 (an en dash)');
});
