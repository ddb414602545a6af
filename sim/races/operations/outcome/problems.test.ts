import { expect, test } from 'vitest';
import { summaryOf } from '../report/finding.js';
import { AcceptList } from './accept-list.js';
import { Comparison } from './comparison.js';
import { Effects } from './effects.js';
import { Noise } from './noise.js';
import { effectProblem, raceProblem } from './problems.js';

const row = (name: string, value: object, more = {}) => ({ kind: 'table', name, value, count: 1, ...more });
const update = (name: string, old: object, changed: object) => [row(name, old, { count: -1 }), row(name, changed)];
const outcome = (rows: object[], ...statuses: number[]) => ({
  rows,
  results: statuses.map((status) => ({ operation: 'like', status, isRefused: status >= 400 })),
});
const likes = (total: number) => update('likes', { total: 0 }, { total });

function knowledge() {
  const comparison = new Comparison(new Noise(), new AcceptList([]));
  return { comparison, effects: new Effects(comparison) };
}

function entriesOf(actual: object, serial: object, alone: object, wasAborted = false) {
  const race = { outcome: actual, serial: [serial], alone: [alone, alone], observers: [], wasAborted };
  return raceProblem(knowledge(), race)?.entries;
}

test.each([
  [2, [200, 200], undefined],
  [1, [200, 409], undefined],
  [1, [200, 503], undefined],
  [1, [500, 200], ['responses']],
  [1, [202, 409], ['responses']],
  [2, [200, 409], ['responses']],
  [1, [200, 200], ['likes.total']],
  [3, [200, 409], ['likes.total']],
])('a count of %i after the statuses %j is wrong in %j', (count, statuses, entries) => {
  const actual = outcome(likes(count), ...statuses);
  expect(entriesOf(actual, outcome(likes(2), 200, 200), outcome(likes(1), 200))).toEqual(entries);
});

test.each([
  ['a lost conflict', { status: 409 }, false, undefined],
  ['a refusal after both others have returned', { status: 409 }, true, ['responses']],
  ['a failed assertion', { isAssertion: true }, false, ['responses']],
])('the third of three operations: %s', (_name, ending, wasThirdLast, entries) => {
  const [alone, two, three] = [1, 2, 3].map((count) => outcome(likes(count), ...Array(count).fill(200)));
  const actual = { ...two, results: [...two.results, { operation: 'like', isRefused: true, ...ending }] };
  const race = { outcome: actual, serial: [three], shorter: [two], alone: [alone, alone, alone], observers: [] };
  expect(raceProblem(knowledge(), { ...race, wasThirdLast })?.entries).toEqual(entries);
});

test('a server error is a refusal if a serial order refuses too, or the database asked for a retry', () => {
  const [actual, alone] = [outcome(likes(1), 200, 500), outcome(likes(1), 200)];
  expect(entriesOf(actual, outcome(likes(1), 200, 409), alone)).toBeUndefined();
  expect(entriesOf(actual, outcome(likes(2), 200, 200), alone, true)).toBeUndefined();
});

test.each([
  ['is refused too', [200, 409], [409, 409]],
  ['responds as if it ran second', [201, 200], [409, 200]],
])('an operation that alone has its effect is wrong if it %s', (_name, serial, statuses) => {
  const alone = outcome(likes(1), serial[0]);
  expect(entriesOf(outcome(likes(1), ...statuses), outcome(likes(1), ...serial), alone)).toEqual(['responses']);
});

test('an operation that is always refused must still have its effect', () => {
  const [actual, serial] = [1, 2].map((count) => outcome(likes(count), 401, 401));
  expect(entriesOf(actual, serial, outcome(likes(1), 401))).toEqual(['likes.total']);
});

const seen = update('users', { at: null }, { at: '2025-01-15T09:00:00Z' }).map((one) => ({
  ...one,
  writtenMs: Date.UTC(2025, 0, 15, 9),
}));
const calls = (count: number) => update('usage', { calls: 0 }, { calls: count });
const lock = row('lock', { value: 1 }, { kind: 'key', ttlMs: 3_600_000 });
const [debit, credit, declined] = [-1, 1, 0].map((cents) => row('ledger', { cents }));

test.each([
  ['a timestamp', seen, undefined],
  ['a key that expires', [lock], undefined],
  ['a write of every request', [...seen, ...calls(1)], undefined],
  ['half of the effect', [...seen, ...calls(1), debit], ['part of ledger']],
])('an interrupted operation that leaves %s is wrong in %j', (_name, rows, entries) => {
  const known = knowledge();
  const whole = [...seen, ...calls(1), debit, credit];
  known.comparison.noise.notice(seen);
  known.effects.learnRefusal([...seen, ...calls(2), debit, credit, declined], whole);
  const problem = (isStrict: boolean) => effectProblem(known, outcome(rows, 500), [outcome(whole, 200)], isStrict);
  expect(problem(false)?.entries).toEqual(entries);
  expect(problem(true)).toBeDefined();
});

test('a deadline is an effect, so an interruption before it is wrong', () => {
  const known = knowledge();
  const renewed = update('passes', { until: null }, { until: '2025-02-14T09:00:00Z' }).map((one) => ({
    ...one,
    writtenMs: Date.UTC(2025, 0, 15, 9),
  }));
  // A time that varies between runs is masked.
  known.comparison.noise.learn(renewed, [renewed[0], { ...renewed[1], value: { until: '2025-02-14T09:00:07Z' } }], {});
  const problem = effectProblem(known, outcome([debit], 500), [outcome([debit, ...renewed], 200)], false);
  expect(problem?.entries).toEqual(['ledger without passes.until']);
});

test('a summary shortens long ids, but not long names', () => {
  const differences = ['cart:f81d4fae-7dec-11d0-a765-00a0c91e6bf6', 'oauth2_authorization_requests'].map((name) => ({
    name,
  }));
  expect(summaryOf({ name: 'a + b', kind: 'data', run: { results: [] }, differences })).toMatch(
    /in cart:f81d4fae…, oauth2_authorization_requests$/,
  );
});
