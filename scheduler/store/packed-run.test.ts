import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { isPlain, type Plain } from '../../runtime/schema/data.js';
import { randomStream } from '../../runtime/random.js';
import { DEFAULT_TASKS } from '../../props/scheduler/index.js';
import { limitsIn } from '../dispatcher/limits/limits.js';
import { ownLimitsOf } from '../model/start-limit.js';
import { exampleRun as runOf } from '../single-node.fixture.js';
import { withEffect } from '../model/run/attempt-effect.js';
import { attemptFailed, claimed, isTerminal, newRun, succeeded } from '../model/run/run.js';
import { doneKey, openKey } from './keys.js';
import { put } from './operations.js';
import { namesOnlyLimit, packRun } from './packed-run.js';
import { claimOf, decodePlaced, moveOn, placeIn, placeOf, putInPlace } from './places.js';
import type { RunRecord } from '../model/run/records.js';
import { runIn } from './stored-run.js';

const entryOf = (key: string, value: Plain): KeyValue => {
  return { key, value, createRevision: 1, modRevision: 1, version: 1, leaseId: '' };
};
const entriesOf = (operations: readonly Operation[]): readonly KeyValue[] =>
  operations.flatMap((operation) => (operation.kind === 'put' ? [entryOf(operation.key, operation.value)] : []));

const data: fc.Arbitrary<Plain> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc
      .jsonValue({ maxDepth: 3, stringUnit: 'grapheme' })
      .filter((value) => isPlain(value)) as fc.Arbitrary<Plain>,
  },
  fc.uint8Array().map((bytes) => ({ bytes })),
  fc.constantFrom<Plain>('"'.repeat(170_000), { limit: { key: 'none of its own', atOnce: 1 } }),
);
const timeMs = fc.integer({ min: 0, max: 4e12 });
const unusual = fc.record(
  {
    executor: fc.oneof(
      fc.record({ kind: fc.constant('function' as const), name: fc.string(), input: data }, { noNullPrototype: true }),
      fc.constant({ kind: 'shell', command: 'true' } as const),
    ),
    description: fc.string(),
    priority: fc.integer({ min: 1, max: 9 }),
    limit: fc.constant({ key: 'host', atOnce: 2 }),
  },
  { requiredKeys: [] },
);
const created = fc
  .record({
    executionId: fc.constant('mail=1'),
    task: fc.tuple(fc.constantFrom(...DEFAULT_TASKS), unusual).map(([task, fields]) => ({ ...task, ...fields })),
    generation: fc.nat(2),
    nominalMs: timeMs,
    createdMs: timeMs,
    notBeforeMs: timeMs,
  })
  .map(newRun);

/** The records of a run that was stored before runs were packed. */
function unpacked(run: RunRecord, writes: number, position: number): readonly Operation[] {
  if (isTerminal(run.state)) return [put(doneKey(run.executionId), run)];
  const at = placeOf(run);
  return [put(at, { execution: run, writes, position }), put(openKey(run.executionId), { at })];
}

it('a run round-trips in every state, packed or not', async () => {
  await fc.assert(
    fc.property(created, timeMs, data, fc.constantFrom('packed', 'fields'), (first, atMs, result, form) => {
      const claim = claimOf({ worker: 'n1', session: 's', token: 3 }, atMs);
      const plain = attemptFailed(claimed(first, claim), 'failed', atMs + 1, 'why\n"so"', randomStream('test'));
      const failed = atMs % 3 > 0 ? withEffect(plain, atMs % 2 === 0) : plain;
      const states: RunRecord[] = [first, claimed(first, claim), failed];
      if (failed.state === 'PENDING')
        states.push(claimed(failed, claim), succeeded(claimed(failed, claim), atMs, result));
      let [record, indexEntry] = entriesOf(form === 'packed' ? putInPlace(first, 1, 7) : unpacked(first, 1, 7));
      for (const [index, next] of states.slice(1).entries()) {
        const placed = decodePlaced(record!)!;
        expect(placed.value).toEqual({ execution: states[index], writes: index + 1, position: 7 });
        expect(placeIn(indexEntry!)).toBe(record!.key);
        expect(limitsIn(record!)).toEqual(ownLimitsOf(first.task));
        [record, indexEntry] = entriesOf(moveOn(placed, next, 7).then);
        if (form === 'fields') [record, indexEntry] = entriesOf(unpacked(next, index + 2, 7));
      }
      expect(runIn(record!)?.value).toEqual(states.at(-1));
    }),
  );
});

it('the packed format never changes', () => {
  const text =
    '[["mail",null,["send",7],null],"SUCCEEDED",1000,0,1,null,[[1,"n1",2,5,"succeeded",""]],"ok",5,null,0,0]';
  const read = runIn(entryOf(doneKey('mail=1'), text))!.value;
  expect(read).toEqual({
    ...runOf('mail=1', 'SUCCEEDED', 1000, 1005),
    task: {
      id: 'mail',
      description: '',
      schedule: { kind: 'now' },
      executor: { kind: 'function', name: 'send', input: 7 },
      retry: { maxAttempts: 5, initialMs: 500, maxMs: 30_000, multiplier: 2, jitterPercent: 20 },
      timeoutMs: 60_000,
      leaseMs: 3_000,
      dedupeKey: '',
      simulate: { minDurationMs: 50, maxDurationMs: 500, exitCode: 0, failFirst: 0, effect: true },
    },
    attempt: 1,
    history: [{ attempt: 1, worker: 'n1', startedMs: 1002, endedMs: 1005, outcome: 'succeeded', detail: '' }],
    result: 'ok',
  });
  expect(packRun(read)).toBe(text);
});

it('does not decode an arbitrary string as a run', async () => {
  const whole = packRun(runOf('mail=1', 'PENDING', 1))!;
  const cut = fc.nat(whole.length - 1).map((length) => whole.slice(0, length));
  await fc.assert(
    fc.property(fc.oneof(fc.string(), fc.json(), cut), (text) => {
      const entry = entryOf(doneKey('mail=1'), text);
      expect([runIn(entry), decodePlaced(entry), placeIn(entry)]).toEqual([undefined, undefined, undefined]);
    }),
  );
});

it('does not mistake a key in the input for the limit key', async () => {
  const key = fc.constantFrom('a', 'ab', 'b');
  const limit = fc.record({ key, atOnce: fc.constant(2) }, { noNullPrototype: true });
  const input = fc.option(fc.record({ limit }, { noNullPrototype: true }));
  const holds = fc.property(limit, input, key, (own, given, asked) => {
    const plain = runOf('mail=1', 'PENDING', 1);
    const task = { ...plain.task, limit: own, executor: { kind: 'function', name: 'send', input: given } } as const;
    expect(namesOnlyLimit(packRun({ ...plain, task })!, asked)).toBe(given === null && own.key === asked);
  });
  await fc.assert(holds);
});
