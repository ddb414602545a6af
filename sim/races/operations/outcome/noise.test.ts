import { expect, test } from 'vitest';
import { LIFETIME } from '../../changes/change-log.js';
import { AcceptList } from './accept-list.js';
import { Comparison } from './comparison.js';
import { Noise } from './noise.js';

const NOW_MS = Date.UTC(2025, 0, 15, 9);

/** Learns from the first two values, and returns whether the other two differ, also with saved noise. */
function differ(column: string, values: readonly unknown[]): boolean {
  const [first, second, a, b] = values.map((value) => [
    { kind: 'key', name: 'k', value: { [column]: value }, count: 1, writtenMs: NOW_MS },
  ]);
  const noise = new Noise();
  noise.learn(first, second, { isSameBoot: true });
  const digests = [a, b].map((rows) => new Comparison(new Noise(noise.save(rows)), new AcceptList([])).digest(rows));
  const hasDifferences = new Comparison(noise, new AcceptList([])).differences(a, b).length > 0;
  if (column !== LIFETIME) expect(digests[0] !== digests[1]).toBe(hasDifferences);
  return hasDifferences;
}

const UUIDS = [1, 2, 3, 4].map((n) => `${n}f81d4fa-7dec-41d0-a765-00a0c91e6bf${n}`);

test.each([
  ['order ID costs AMOUNT cents', ['10001', '10002', '10003', '10004']],
  ['INV-ID-AMOUNT', ['8', '9', '10', '11']],
  ['orderIDcentsAMOUNT', ['10001', '10002', '10003', '10004']],
  ['ref AMOUNTforID now', ['10001', '10002', '10003', '10004']],
  ['ref IDxAMOUNT', ['a3f9c2d1', '7be04f1a', '00c1d2e3', 'ffab19c0']],
  ['/orders/ID?cents=AMOUNT', UUIDS],
  ['AMOUNT for https://shop/pay?token=ID&lang=en', ['aB3-x_9Zq', 'Zk29dmQ1x', '-a-b_c9Q-', 'Q0xx8_1pa']],
  [`${'item ID, '.repeat(12)}total AMOUNT`, UUIDS],
  ['from ID pay AMOUNT to ID', ['aB3-x_9Zq', 'Zk29dmQ1x', '-a-b_c9Q-', 'Q0xx8_1pa']],
  ['/from/ID/pay/AMOUNT/to/ID', ['aB3-x_9Zq', 'Zk29dmQ1x', '-a-b_c9Q-', 'Q0xx8_1pa']],
  ['from ID pay AMOUNT to ID', ['aB3/x+9Zq=', 'Zk29dmQ1x=', '/a/b+c9Q/=', 'Q0xx8+1pa=']],
  [`${'['.repeat(40)}"ID",AMOUNT${']'.repeat(40)}`, UUIDS],
  ['paid AMOUNT at ID', ['01:02.5', '01:04.25', '09:59.1', '10:00'].map((time) => `2025-01-15T09:${time}Z`)],
  ['AMOUNT on Wed, 15 Jan 2025 ID GMT', ['09:01:02', '09:01:04', '09:02:00', '10:00:00']],
])('compares the rest of a string with a generated part: %s', (pattern, ids) => {
  const texts = (amounts: string[]) =>
    ids.map((id, run) => pattern.replaceAll('ID', id).replace('AMOUNT', amounts[run]));
  expect(differ('value', texts(['500', '500', '500', '500']))).toBe(false);
  expect(differ('value', texts(['500', '500', '700', '1000']))).toBe(true);
});

test('compares the rest of a long string', () => {
  const mail = (id: number, cents: number) => `${'Grüße, '.repeat(2000)}order ${id} costs ${cents} €`;
  expect(differ('value', [mail(10001, 5), mail(10002, 5), mail(10003, 5), mail(10004, 5)])).toBe(false);
  expect(differ('value', [mail(10001, 5), mail(10002, 5), mail(10003, 5), mail(10004, 7)])).toBe(true);
});

// Backtracking over the holes would take days.
test('masks a long list that has another end than the lists from which it learnt', () => {
  const list = (id: string, length: number, end: string) =>
    Array.from({ length }, (_, index) => `${id}${index},5;`).join('') + end;
  expect(differ('value', [list('a', 8, '!'), list('b', 8, '!'), list('c', 200, '?'), list('d', 200, '?')])).toBe(false);
});

test.each([
  ['one more hour', [3600, 3599, 3600, 7200], true],
  ['half a minute', [3600, 3599, 3600, 3570], true],
  ['ten seconds of a minute', [60, 60, 60, 50], true],
  ['rounding', [60, 60, 60, 58], false],
  ['a small random addition', [60, 64, 60, 90], false],
  ['more than a small random addition', [60, 64, 60, 600], true],
  ['a random addition', [3700, 4500, 3600, 5400], false],
  ['a fixed deadline that moves by a month', [2_592_000, 2_591_900, 2_591_000, 5_183_000], true],
])('a lifetime that differs by %s', (_name, seconds, expected) => {
  expect(differ(LIFETIME, seconds)).toBe(expected);
});

test.each([
  ['one more hour', [3600, 3599, 3600, 7200], true],
  ['one more hour after a month', [2_592_000, 2_591_999, 2_592_000, 2_595_600], true],
  ['five minutes', [900, 899, 900, 600], true],
  ['a write that comes two minutes later', [900, 899, 900, 775], false],
  ['a random addition', [3700, 4500, 3600, 5400], false],
])('a deadline that differs by %s', (_name, seconds, expected) => {
  const deadlines = seconds.map((offset) => new Date(NOW_MS + offset * 1000).toISOString());
  expect(differ('until', deadlines)).toBe(expected);
});

test('follows the references between new rows to any depth', () => {
  /** Two chains of rows, each from an owner to an amount. */
  const chains = (firstId: number, amounts: number[]) =>
    amounts.flatMap((amount, owner) =>
      Array.from({ length: 20 }, (_, depth) => {
        const id = firstId + 100 * owner + depth;
        const value = { id, ...(depth === 0 ? { owner } : { parent_id: id - 1 }), ...(depth === 19 && { amount }) };
        return { kind: 'table', name: 'links', value, count: 1 };
      }),
    );
  const comparison = new Comparison(new Noise(), new AcceptList([]));
  comparison.noise.learn(chains(1000, [5, 7]), chains(2000, [5, 7]), { isSameBoot: true });
  expect(comparison.differences(chains(3000, [5, 7]), chains(4000, [5, 7]))).toEqual([]);
  expect(comparison.differences(chains(3000, [5, 7]), chains(4000, [7, 5]))).not.toEqual([]);
});
