import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { formatDuration } from '../runtime/parsing/duration.js';
import { exampleRun } from '../scheduler/single-node.fixture.js';
import { parseShard } from '../sim/hunt/shard.js';
import { parseInitial } from './commands/check/choose-model.js';
import { calendarTimeMs, durationMs, wholeNumber } from '../terminal/option-values.js';
import { formatPlacement, parsePlacement } from './runs/placement.js';
import { deadline, limitChange, spanMs } from './commands/schedule/what-if/flags.js';
import { parseHistory } from '../testing/simulate/history.js';
import { isUserError } from './user-error.js';

const between = (min: number, max: number): fc.Arbitrary<number> => fc.integer({ min, max });
const name = fc.stringMatching(/^[a-z][\w.-]{0,20}$/);
const ended = fc
  .tuple(name, between(0, 2e12), between(0, 1e6))
  .map(([id, atMs, tookMs]) => exampleRun(`${id}=1`, 'SUCCEEDED', atMs, atMs + tookMs));
const twoDigits = (value: number): string => String(value).padStart(2, '0');

/** A name, a parser, and a generator of input strings with their expected values. */
type Case = readonly [string, (text: string) => unknown, fc.Arbitrary<readonly [string, unknown]>];

const CASES: readonly Case[] = [
  [
    'durations',
    durationMs,
    fc
      .tuple(between(1, 1e6), fc.constantFrom(['ms', 1], ['s', 1e3], ['m', 6e4], ['h', 36e5]))
      .map(([n, [unit, ms]]) => [`${n}${unit}`, n * ms]),
  ],
  ['whole numbers', wholeNumber(1, 999), between(1, 999).map((n) => [String(n), n])],
  ['times', calendarTimeMs, between(0, 4e12).map((ms) => [new Date(ms).toISOString(), ms])],
  [
    'placements',
    parsePlacement,
    between(1, 256).map((threads) => [formatPlacement({ kind: 'threads', threads }), { kind: 'threads', threads }]),
  ],
  [
    'shards',
    parseShard,
    fc.tuple(between(1, 99), between(99, 1e5)).map(([index, of]) => [`${index}/${of}`, { index, of }]),
  ],
  [
    'initial values',
    parseInitial,
    fc.array(fc.oneof(fc.integer(), name, fc.boolean())).map((list) => [JSON.stringify(list), list]),
  ],
  ['spans', spanMs, between(1, 527_040).map((minutes) => [formatDuration(minutes * 6e4), minutes * 6e4])],
  ['deadlines', deadline, fc.tuple(name, fc.nat()).map(([task, ms]) => [`${task}=${formatDuration(ms)}`, [task, ms]])],
  [
    'limits',
    limitChange,
    fc.tuple(name, between(1, 1e5)).map(([key, atOnce]) => [`${key}=${atOnce}`, { key, atOnce }]),
  ],
  [
    'rates',
    limitChange,
    fc
      .tuple(name, between(1, 1e5), between(1, 86_400))
      .map(([key, starts, s]) => [`${key}=${starts}/${s}s`, { key, starts, perMs: s * 1e3 }]),
  ],
  [
    'histories',
    (text) => parseHistory('list.json', text),
    fc
      .tuple(fc.array(ended, { maxLength: 3 }), fc.jsonValue())
      .map(([done, open]) => [JSON.stringify({ done, open }), done]),
  ],
];

describe.each(CASES)('%s', (_what, parse, written) => {
  it('round-trip', async () => {
    await fc.assert(fc.property(written, ([text, value]) => void expect(parse(text)).toEqual(value)));
  });

  it('with a typo either parse to finite numbers or fail with a user error', async () => {
    const slip = fc.oneof(fc.string({ maxLength: 3 }), fc.constantFrom('-', '.', '=', '/', '0', '9'.repeat(400)));
    const slipped = fc.tuple(written, fc.nat(), between(0, 3), slip).map(([[text], place, cut, put]) => {
      const at = place % (text.length + 1);
      return text.slice(0, at) + put + text.slice(at + cut);
    });
    const isSound = (value: unknown): boolean =>
      typeof value === 'object'
        ? Object.values(value ?? {}).every(isSound)
        : value !== undefined && (typeof value !== 'number' || Number.isFinite(value));
    await fc.assert(
      fc.property(slipped, (text) => {
        try {
          return isSound(parse(text));
        } catch (error) {
          return isUserError(error) || (error as Error).name === 'InvalidArgumentError';
        }
      }),
    );
  });
});

it('rejects numbers out of range', async () => {
  await fc.assert(
    fc.property(fc.oneof(between(-1e9, 0), between(100_001, 1e12)), (n) => {
      expect(() => wholeNumber(1, 100_000)(String(n))).toThrow('1 to 100000');
      expect(() => limitChange(`db=${n}`)).toThrow(/Expected|out of range/);
      expect(() => spanMs(`${n}d`)).toThrow('366d');
      expect(() => parseShard(`1/${n}`)).toThrow('expected I/N');
    }),
  );
});

it('rejects a day that does not exist in its month', async () => {
  await fc.assert(
    fc.property(between(2000, 2100), between(1, 12), between(28, 31), (year, month, day) => {
      const read = (): number => calendarTimeMs(`${year}-${twoDigits(month)}-${day}T00:00Z`);
      if (day <= new Date(Date.UTC(year, month, 0)).getUTCDate()) expect(read()).toBe(Date.UTC(year, month - 1, day));
      else expect(read).toThrow('Expected a time');
    }),
  );
});

it('rejects a word followed by a number as a time', async () => {
  await fc.assert(
    fc.property(
      name,
      between(1, 12),
      (word, n) => void expect(() => calendarTimeMs(`${word} ${n}`)).toThrow('Expected a time'),
    ),
  );
});
