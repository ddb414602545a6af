import { expect, it } from 'vitest';
import { thrownText } from '../process/user-code.js';
import { AttemptLogger } from './run-logger.js';

function logged(...values: unknown[]): string {
  let text = '';
  new AttemptLogger({ write: (_stream, line) => void (text = line) }).info(...values);
  return text.slice(0, 100);
}

const times = (count: number, value: unknown): unknown[] => Array<unknown>(count).fill(value);
const NOTICE = '[a value that is too large to print: the limit is 10000000 characters]';

it('prints a notice instead of a small value that expands hugely', () => {
  const square = times(40, times(40, 'x'.repeat(10_000)));
  expect(logged('rows', square)).toBe(`rows ${NOTICE}\n`);
  expect(thrownText(square).slice(0, 100)).toContain(NOTICE);
  expect(logged('%j', [[[square]]])).toBe(`"${NOTICE}"\n`);
});

it('prints the start of a large value, as console.log does', () => {
  expect(logged(times(1000, 'x'.repeat(20_000)))).toMatch(/^\[\n  'xxx/);
  expect(logged([[[times(40, times(40, 'x'.repeat(10_000)))]]])).toBe('[ [ [ [Array] ] ] ]\n');
  const cycle: unknown[] = [];
  cycle.push(cycle);
  expect(logged('%j', cycle)).toBe('[Circular]\n');
});
