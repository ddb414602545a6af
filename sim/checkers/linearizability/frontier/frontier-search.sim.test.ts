import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sized } from '../../../../test-support/long-run.fixture.js';
import { randomStream } from '../../../../runtime/random.js';
import { isOpen, type Operation } from '../../histories/index.js';
import * as arbitrary from '../arbitrary-history.fixture.js';
import { isLinearizableByForce, isOrderRight } from '../brute-force.fixture.js';
import { checkLinearizable } from '../check-history.js';
import { CompiledHistory } from '../compiled-history.js';
import * as models from '../models/index.js';
import { WglSearch } from '../wgl-search.js';
import { Effects } from './effects.js';
import { FrontierSearch } from './frontier-search.js';
import { lossyHistory, SUBJECTS, withoutHints } from './lossy-history.fixture.js';
import { Moves } from './moves.js';
import { Pending } from './pending.js';
import { RelaxedSearch } from './relaxed-search.js';
import { Timeline } from './timeline.js';

const RUNS = sized(150, 3000);
const STEPS_MAX = 200_000;

/** `raise` and `flip` look like an overwrite or a read in most states, but are neither. */
const misleading: models.AnyModel = {
  name: 'misleading',
  initial: () => 0,
  step(held: number, { f, argument, result }) {
    if (f === 'write') return argument;
    if (f === 'raise') return Math.max(held, Number(argument));
    if (f === 'flip') return held === 3 ? 4 : held;
    if (f === 'reset') return held === 2 ? 5 : 0;
    return result === undefined || result === held ? held : undefined;
  },
  stateKey: Number,
};
const misleadingCall: fc.Arbitrary<arbitrary.Call> = fc
  .tuple(fc.constantFrom('write', 'write', 'raise', 'flip', 'reset', 'read', 'read'), fc.nat(3), fc.nat(5))
  .map(([f, argument, result]) => ({ f, key: null, argument, result }));

/** Any intervals, so that more operations overlap than a few processes could have in flight. */
function crowdedHistory(call: fc.Arbitrary<arbitrary.Call>): fc.Arbitrary<readonly Operation[]> {
  const timed = fc.tuple(call, fc.nat(12), fc.constantFrom(0, 0, 1, 3, 8, Infinity, Infinity), fc.nat(1));
  return fc.array(timed, { minLength: 3, maxLength: 7, size: 'max' }).map((calls) =>
    calls.map(([{ result, ...called }, start, length, process], index) => ({
      ...called,
      process,
      key: null,
      result: length === Infinity ? undefined : result,
      calledAt: 20 * start + index,
      returnedAt: 20 * (start + length) + 10 + index,
      line: 0,
    })),
  );
}

/** The level at which the relaxed search gets stuck, if it does. Alone, it cannot rely on the guided search to be first. */
function refutedAt(history: CompiledHistory<unknown>): number | undefined {
  const effects = new Effects(history);
  const start = () => new RelaxedSearch(new Moves(history, new Timeline(history), new Pending(history), effects));
  let search = start();
  for (let steps = 0, revision = 0; steps < STEPS_MAX; steps++) {
    if (effects.revision !== revision) [revision, search] = [effects.revision, start()];
    else if (search.status === 'searching') search.step();
    else break;
  }
  return search.status === 'stuck' ? search.level : undefined;
}

/** Compares the search with the depth-first search, and returns the verdict if both reach one. */
function checkedVerdict(model: models.AnyModel, operations: readonly Operation[]): string {
  const history = new CompiledHistory(model, null, operations);
  const search = new FrontierSearch(history);
  const reference = new WglSearch(new CompiledHistory(withoutHints(model), null, operations));
  if (reference.advance(STEPS_MAX) === 'searching' || search.advance(STEPS_MAX) === 'searching') return 'unknown';
  const named = (order: readonly number[]): readonly Operation[] => order.map((one) => history.operationOf(one));
  expect(search.status).toBe(reference.status);
  if (search.status === 'legal') {
    expect(isOrderRight(model, operations, named(search.order()))).toBe(true);
    expect(refutedAt(history)).toBeUndefined();
    return 'legal';
  }
  const { culprit, prefix } = search.deadEnd();
  expect(culprit).toBe(reference.deadEnd().culprit);
  const earlier = operations.filter(({ returnedAt }) => returnedAt < history.operationOf(culprit).returnedAt);
  expect(isOrderRight(model, earlier, named(prefix))).toBe(true);
  expect(refutedAt(history) ?? Infinity).toBeGreaterThanOrEqual(earlier.length);
  return 'illegal';
}

describe.each<[string, models.AnyModel, fc.Arbitrary<arbitrary.Call>]>([
  ['register', models.casRegister(), arbitrary.registerCall],
  ['key-value store', models.keyValue(), arbitrary.keyedCall],
  ['queue', models.queue(), arbitrary.queueCall],
  ['unordered queue', models.unorderedQueue(), arbitrary.bagCall],
  ['mutex', models.mutex(), arbitrary.mutexCall],
  ['multi-register', models.multiRegister(), arbitrary.transactionCall],
  ['counter', models.counter(), arbitrary.counterCall],
  ['set', models.growingSet(), arbitrary.setCall],
  ['list', models.appendOnly(), arbitrary.appendCall],
  ['misleading model', misleading, misleadingCall],
])('small histories of a %s', (_, model, call) => {
  it('get the same verdict as from brute force, with and without hints', async () => {
    const verdicts = new Set<string>();
    await fc.assert(
      fc.property(crowdedHistory(call), (operations) => {
        const expected = isLinearizableByForce(model, operations) ? 'legal' : 'illegal';
        verdicts.add(expected);
        expect(checkedVerdict(model, operations)).toBe(expected);
        expect(checkedVerdict(withoutHints(model), operations)).toBe(expected);
        const inOrder = operations.toSorted((a, b) => a.calledAt - b.calledAt);
        expect(checkLinearizable(model, inOrder).verdict).toBe(expected);
      }),
      { numRuns: RUNS, seed: 1 },
    );
    expect(verdicts.size).toBe(2);
  });
});

it.each(Object.entries(SUBJECTS))('agrees with the depth-first search if a %s operation is moved', (name, subject) => {
  const verdicts = new Set<string>();
  for (let seed = 0; seed < sized(30, 300); seed++) {
    const random = randomStream(`${name} ${seed}`);
    const network = { operations: 16, lost: 25, slow: 15, ...(seed % 2 === 0 && { values: 3 }) };
    const operations = lossyHistory(subject, network, random).map((operation) => {
      const shift = isOpen(operation) || random.between(0, 5) > 0 ? 0 : 10 * random.between(-8, 8);
      return { ...operation, calledAt: operation.calledAt + shift, returnedAt: operation.returnedAt + shift };
    });
    verdicts.add(checkedVerdict(seed % 4 < 2 ? subject.model : withoutHints(subject.model), operations));
  }
  expect([...verdicts]).toEqual(expect.arrayContaining(['legal', 'illegal']));
});
