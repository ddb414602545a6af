import { expect, test } from 'vitest';
import { Edits } from './edits.js';
import { instrument } from './instrument.js';
import { SiteCollector } from './source-places.js';
import { parse } from './translate.js';

const lines = (count: number, line: (n: number) => string) =>
  Array.from({ length: count }, (_, n) => line(n)).join('\n');

function graphOf(source: string) {
  const edits = new Edits(source);
  const sites = new SiteCollector('main.cjs', source, edits, undefined);
  instrument(parse(source, 'main.cjs', 'commonjs'), edits, sites, new Set());
  return sites.callGraph!;
}

test('a long chain of variables does not overflow the stack', () => {
  const source = `function main() { log(v5000, () => {}); } ${lines(5000, (n) => `const v${n + 1} = v${n}.next;`)}`;
  expect(graphOf(source).registrations).toHaveLength(1);
});

test.each<[string, (count: number) => string]>([
  ['is passed on many times', (count) => `const api = { ${lines(count, (n) => `m${n}() { log(api); },`)} };`],
  ['contains the previous one', (count) => lines(count, (n) => `const v${n + 1} = { parent: v${n}, run() {} };`)],
])('the graph grows linearly if an object %s', (_, sourceOf) => {
  const sizeOf = (count: number) => JSON.stringify(graphOf(sourceOf(count))).length;
  expect(sizeOf(300) / sizeOf(30)).toBeLessThan(13);
});
