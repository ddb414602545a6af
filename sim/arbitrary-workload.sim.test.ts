import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { actor } from '../runtime/actor/actor.js';
import { messages, t } from '../runtime/schema/schema.js';
import { formatArtifact, parseArtifact } from './artifact/artifact.js';
import { madeByThis } from './artifact/made-by.js';
import { artifactOfRun } from './artifact/run-artifact.js';
import { scenario } from './define-scenario.js';
import { drawSetup } from './draw-setup.js';
import { Minimiser, runSearch } from './minimise/index.js';
import { noCalendar } from './world/probe.fixture.js';
import { runInline } from './world/run-inline.js';

/** Stores only small amounts, so it takes a large one and then a crash to lose money. */
const purse = actor(messages('purse', { add: { id: t.string, amount: t.int, note: t.optional(t.string) } }), {
  init: () => ({ total: 0 }),
  start: (context, { total }) => context.observe({ type: 'holds', total }),
  on: {
    add(context, state, { amount }) {
      state.total += amount;
      if (amount < 700) context.save(state);
      context.observe({ type: 'holds', total: state.total });
    },
  },
});

const deposit = fc.record({
  atMs: fc.nat(1000),
  amount: fc.nat(1000),
  note: fc.option(fc.string(), { nil: undefined }),
});
const itemsOf = (deposits) =>
  deposits.map(({ atMs, ...fields }, n) => ({ atMs, to: 'a/purse', message: { type: 'add', id: `d${n}`, ...fields } }));
const deposits = fc.array(deposit, { minLength: 1, maxLength: 60, size: 'max' });

function purseWith(workload) {
  return scenario({
    name: 'purse',
    programs: { a: () => [{ name: 'purse', definition: purse, params: null }] },
    setup: () => ({ nodes: [{ id: 'a' }], workload }),
    faults: { faults: ['crash', 'pause'], maxDown: 1 },
    faultMs: 1000,
    healMs: 500,
    properties: {
      always: {
        kept() {
          let most = 0;
          return { observe: ({ observation: { total } }) => (total < most ? 'lost' : void (most = total ?? most)) };
        },
      },
    },
  });
}

const run = (of, spec, options = {}) => runInline(of, spec, { calendar: noCalendar, ...options });

function minimised(of, firstSeed = 1) {
  for (let seed = firstSeed; seed < firstSeed + 50; seed++) {
    const { setup, plan, violations } = run(of, { seed });
    if (violations.length === 0) continue;
    // The minimiser may get its setup from another thread or from a file.
    const minimiser = new Minimiser(of, structuredClone({ seed, setup, plan }), violations[0], { runsMax: 500 });
    runSearch(minimiser, ({ runCase, keepTrace }) => run(of, runCase, { keepTrace }));
    return minimiser;
  }
  throw new Error('no seed failed');
}

test('a seed has one workload, which is plain data and starts after the nodes', () => {
  const of = purseWith(deposits.map(itemsOf));
  const workloads = Array.from({ length: 50 }, (_, seed) => drawSetup(of, seed).workload);
  expect(workloads.map((_, seed) => drawSetup(of, seed).workload)).toStrictEqual(workloads);
  expect(new Set(workloads.map((workload) => JSON.stringify(workload))).size).toBe(50);
  expect(JSON.parse(JSON.stringify(workloads))).toStrictEqual(workloads);
  expect(Math.min(...workloads.flat().map(({ atMs }) => atMs))).toBe(10);
  expect(workloads.flat().map(({ message }) => message.amount)).toEqual(expect.arrayContaining([0, 1000]));
});

test.each([
  ['a list', deposits.map(itemsOf)],
  ['a list that cannot get short', fc.array(deposit, { minLength: 20 }).map(itemsOf)],
  ['a list after a fixed request', deposits.map((rest) => itemsOf([{ atMs: 20, amount: 1 }, ...rest]))],
  [
    'a chained list',
    fc.integer({ min: 5, max: 9 }).chain((minLength) => fc.array(deposit, { minLength }).map(itemsOf)),
  ],
])('the values, requests and faults of %s shrink together', (_name, workload) => {
  for (const firstSeed of [1, 100, 200]) {
    const { best, isExhausted } = minimised(purseWith(workload), firstSeed);
    expect(best.setup.workload.map(({ message: { amount, note } }) => [amount, note])).toEqual([[700, undefined]]);
    expect([best.plan.faults.length, isExhausted]).toEqual([1, false]);
  }
});

test('the artifact replays without the arbitrary', () => {
  const of = purseWith(deposits.map(itemsOf));
  const { best, bestResult } = minimised(of);
  const source = { name: 'purse', origin: { kind: 'built-in', name: 'purse' }, params: {} };
  const text = formatArtifact(artifactOfRun({ scenario: source, madeBy: madeByThis() }, bestResult, best.cutAtMs));
  const { seed, setup, plan, cutAtMs, fingerprint } = parseArtifact(text, 'purse.json');
  const withoutSetup = { ...of, setup: () => expect.unreachable() };
  expect(run(withoutSetup, { seed, setup, plan, cutAtMs })).toMatchObject({ fingerprint, verdict: 'failed' });
});

test('an arbitrary that throws while it shrinks does not lose the failure', () => {
  const workload = Object.assign(deposits.map(itemsOf), { shrink: () => expect.unreachable() });
  expect(minimised(purseWith(workload)).best.setup.workload).toHaveLength(1);
});

test.each([
  [deposit, 'must generate a list of requests'],
  [fc.constant(itemsOf([{ atMs: 20, amount: 1n }])), 'workload[0].message.amount: bigint is not plain data'],
  [fc.constant(itemsOf([{ atMs: -1, amount: 1 }])), 'workload[0].atMs: expected a non-negative number'],
])('an unsuitable arbitrary is refused (%#)', (workload, message) => {
  expect(() => run(purseWith(workload), { seed: 1 })).toThrow(message);
});

test('an arbitrary needs scenario()', () => {
  const setup = () => ({ nodes: [], workload: deposits });
  expect(() => drawSetup({ setup }, 1)).toThrow('pass the definition to scenario()');
});
