import { expect, test } from 'vitest';
import { addUserFile, mapStack } from './source-places.js';
import { translateText } from './translate.js';

test.each([1, 2])('a report has the original column for line %i of a JavaScript file', (line) => {
  const file = `/project/line-${line}.js`;
  const statement = 'export async function run(a) { if (await a()) throw new Error(); }';
  const { code, places } = translateText(file, '\n'.repeat(line - 1) + statement, true);
  addUserFile(file, places!);
  const column = (text: string): number => text.indexOf('new Error') + 1;
  // V8 does not count the module's header.
  const body = code.slice(code.indexOf('{') + 1);
  const moved = column(body.split('\n').find((text) => text.includes('new Error'))!);
  expect(moved).not.toBe(column(statement));
  expect(mapStack(`at run (${file}:${line}:${moved})`)).toBe(`at run (${file}:${line}:${column(statement)})`);
});
