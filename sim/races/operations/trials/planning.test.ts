import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { conflicts } from '../../access/conflicts.js';
import { ConflictIndex } from './conflict-index.js';
import { holdsOf, lateRepliesOf, stepsOf } from './interruptions.js';
import { quietPeriod } from './quiet-period.js';

test.each([[['id']], [['id', 'owner']]])('the index finds the conflicts of rows selected by %j', async (keys) => {
  const some = fc.subarray(['a', 'b', 'c'], { minLength: 1 });
  const mode = fc.constantFrom('read', 'write', 'insert', 'increment', 'lock', 'share');
  const [name, rows] = [fc.constantFrom('t', 'tt', 'u'), fc.dictionary(fc.constantFrom(...keys), some)];
  const touch = fc.oneof(
    { weight: 8, arbitrary: fc.record({ kind: fc.constant('table'), name, mode, rows, columns: some }) },
    fc.record({ kind: fc.constantFrom('table', 'anything'), name, mode, isPrefix: fc.constant(true) }),
  );
  const access = fc.record({ database: fc.constantFrom('x', 'y'), touches: fc.array(touch, { maxLength: 2 }) });
  const property = fc.property(access, fc.array(access), (one, others) => {
    const expected = others.some((other) => conflicts(one, other));
    if (expected || keys.length === 1) expect(new ConflictIndex(others).conflictsWith(one)).toBe(expected);
  });
  await fc.assert(property, { numRuns: 500 });
});

/** Two loops update different rows, except for two in the middle. Counts how often the derivation reads its input. */
function deriveHolds(length: number) {
  let reads = 0;
  const counted = (value: object) => new Proxy(value, { get: (target, key) => (reads++, target[key]) });
  const loop = (prefix: string) => {
    const rounds = Array.from({ length }, (_, offset) => ({ connection: 'c', offset, atUs: offset }));
    const messages = rounds.map((round, n) =>
      counted({ ...round, type: 'socket:request', peer: 'db', place: { occurrence: n } }),
    );
    const accesses = rounds.map((round, n) => {
      const touches = [
        counted({ kind: 'table', name: 't', mode: 'write', rows: { id: [n === 20 || n === 30 ? 'x' : prefix + n] } }),
      ];
      return { ...round, sent: round, database: 'db', shape: 'UPDATE', work: { id: 'w', kind: 'background' }, touches };
    });
    return stepsOf({ spans: [{ messages }], accesses }, 0, new Set());
  };
  const holds = holdsOf(loop('a'), { steps: [loop('b'), []], durationMs: 1, settleMs: 1 }, true);
  expect(holds.interruptions.map(({ place }) => place.occurrence)).toEqual([30]);
  return reads;
}

test('deriving the holds of a loop takes about linear work', () => {
  expect(deriveHolds(500) / deriveHolds(50)).toBeLessThan(15);
});

test.each([
  [50, 50, false],
  [51, 8, true],
])('a loop of %i rounds is interrupted in %i', (length, count, skipsRounds) => {
  const steps = Array.from({ length }, (_, n) => ({
    place: { subject: 'bank', occurrence: n },
    accesses: [],
    isLatePoll: false,
  }));
  expect(lateRepliesOf(steps)).toMatchObject({ interruptions: { length: count }, skipsRounds });
});

test('a poll after the response is a step only if a write follows', () => {
  const modes = ['write', 'read', 'write', 'read', 'read'];
  const messages = modes.map((_, n) => ({ type: 'socket:request', connection: 'c', offset: n, atUs: n, place: n }));
  const accesses = modes.map((mode, n) => ({
    ...messages[n],
    sent: messages[n],
    shape: mode,
    touches: [{ mode }],
    work: { kind: 'background' },
    reply: { isEmpty: false, sent: messages[n] },
  }));
  const stepsUntil = (endMs: number) => stepsOf({ spans: [{ messages, endMs }], accesses }, 0, new Set(['read']));
  expect([stepsUntil(0).length, stepsUntil(1).length]).toEqual([3, 5]);
});

const every = (seconds: number, first = seconds) =>
  Array.from({ length: (200 - first) / seconds }, (_, n) => first + n * seconds);

test.each([
  ['immediately despite pollers and later jobs', [every(1), every(10), [40]], 0],
  ['after a chain of start-up jobs', [every(1), [5], [20, 22], [60]], 23],
  ['between the rounds of a rare job', [every(30, 20)], 21],
  ['after the start-up jobs if rare jobs leave no gap', [every(30, 5), every(30, 20), [8]], 9],
  ['once a late poller runs', [[10], every(1, 30)], 31],
])('trials start %s', (_name, jobs, seconds) => {
  const events = jobs.flatMap((times, kind) => times.map((time) => ({ kind: String(kind), atMs: time * 1000 })));
  expect(quietPeriod(events, 0, 180_000, 24_000).startMs).toBe(seconds * 1000);
});
