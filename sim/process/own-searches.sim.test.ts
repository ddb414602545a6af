import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { counterexampleOf } from '../../test-support/counterexample.fixture.js';
import { smallerCases } from '../../props/arbitraries/smaller-cases.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { exploreInline, type Explored } from '../exploration/explore-inline.js';
import type { StrategyName } from '../exploration/strategy.js';
import { fromEventLoop, runInlineAsync } from './microtasks.js';
import { processScenario, writeProject } from './simulate.fixture.js';

const calendar = createCalendar();

/** The program fails if two deposits overlap. The seed decides how long each takes. */
const folder = writeProject({
  'main.mjs': `
    import assert from 'node:assert';
    import { setTimeout as sleep } from 'node:timers/promises';
    let [balance, deposits] = [0, 0];
    process.on('message', async () => {
      const read = balance;
      await sleep(Math.random() * 120);
      balance = read + 1;
      assert.equal(balance, ++deposits);
    });`,
});
const workload = [100, 200, 1000, 2000].map((atMs) => ({
  atMs,
  to: 'n1/process',
  message: { type: 'message', value: null },
}));
const scenario = processScenario(folder, { n1: 'main.mjs' }, workload);

const explore = (strategy: StrategyName): Explored =>
  exploreInline({ scenario, strategy, calendar, firstSeed: 1, lastSeed: 100, params: {} });

test.each(['swarm', 'pct', 'coverage'] as const)(
  'exploreInline with %s finds a race that repeats',
  async (strategy) => {
    const { found } = await fromEventLoop(() => explore(strategy));
    expect(found?.result.violations[0]?.message).toContain('1 == 2');
    const again = await runInlineAsync(scenario, found!.candidate.spec, { calendar });
    expect(again.fingerprint).toBe(found!.result.fingerprint);
  },
);

test('exploreInline throws after an await, where it could not run a process', async () => {
  await Promise.resolve();
  expect(() => explore('swarm')).toThrow('fromEventLoop(() => exploreInline(options))');
});

test('fast-check shrinks a failing run to the two requests that race', async () => {
  const { candidate, result } = (await fromEventLoop(() => explore('swarm'))).found!;
  const passes = fc.property(smallerCases(result), async (smaller) => {
    const { verdict } = await runInlineAsync(scenario, { ...candidate.spec, ...smaller }, { calendar });
    return verdict === 'passed';
  });
  const counterexample = await counterexampleOf(passes, { seed: 1, examples: [[result]] });
  expect(counterexample?.[0].setup.workload.map(({ atMs }) => atMs)).toEqual([100, 200]);
});
