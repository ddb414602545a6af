import { describe, expect, it } from 'vitest';
import { hasDatabases, serviceScenario } from '../../database/database.fixture.js';
import { explore, exploreHere } from '../../hunt/explore.js';
import { describeCoverage } from '../../usage/coverage.js';
import { prepareRun } from '../../world/inputs/prepared-run.js';
import { SEARCH_MEMORY_BYTES } from '../../world/inputs/searched-run.js';
import { BUGS } from './bugs.fixture.js';
import { firstFailure, runPlan, scenarioOf } from './search.fixture.js';

const lostUpdate = BUGS['a lost update']!;

describe.skipIf(!hasDatabases)('the search', () => {
  describe.each(Object.entries(BUGS))('%s', (name, bug) => {
    const isUsual = /shared connection|lock that expires|late commit|reply was lost/.test(name);

    it('is found', { tags: isUsual ? [] : ['long'] }, async () => {
      const failure = await firstFailure(scenarioOf(bug, false));
      expect(failure?.violations[0]!.message).toMatch(/AssertionError|deadlock detected|did not finish|fetch failed/);
      expect(failure!.plan.faults).not.toEqual([]);
    });

    it('passes once it is fixed', { tags: ['long'] }, async () => {
      const failure = await firstFailure(scenarioOf(bug, true), { hasSpares: true });
      expect(failure && [failure.trial, failure.violations]).toBeUndefined();
    });
  });

  it('gives a seed the same run whichever seeds ran before, and its plan repeats it', async () => {
    const scenario = scenarioOf(lostUpdate, false);
    const { seed, plan, fingerprint } = (await firstFailure(scenario, { first: 1_020 }))!;
    const { failure } = await explore({ ...scenario }, { seeds: { first: seed, last: seed } });
    expect(failure!.result).toMatchObject({ plan, fingerprint });
    expect(await runPlan(scenario, seed, plan)).toMatchObject({ fingerprint });
  });

  it('observes once for all threads that share their memory', async () => {
    const [scenario, searchMemory] = [scenarioOf(lostUpdate, false), new SharedArrayBuffer(SEARCH_MEMORY_BYTES)];
    const inOwnThread = async () => {
      let runs = 0;
      const copy = { ...scenario, properties: { always: { counted: () => (runs++, { end: () => undefined }) } } };
      const options = { seeds: { first: 2, last: 2 }, searchMemory };
      const { plan, fingerprint } = (await exploreHere(copy, options, (seed, run) => run(seed))).failure!.result;
      return { runs, plan, fingerprint };
    };
    const [first, second] = [await inOwnThread(), await inOwnThread()];
    // Two serial runs, and one with an interruption.
    expect(second).toEqual({ ...first, runs: first.runs - 3 });
  });

  it('warns if a lock hides the schema', async () => {
    const scenario = serviceScenario({
      init: 'create table t (n int); create view v as table t',
      routes: "lock: async () => void (await (await connect()).query('begin; lock t'))",
      client: "await call('lock');",
    });
    const { warnings } = await explore(scenario, { seeds: { first: 2, last: 2 } });
    expect(warnings.join()).toMatch(/could not read the schema of db/);
  });

  it.each([[{ faults: 'none' }], [{ faults: { faults: ['hold'] } }], [{ faults: { scripted: () => [] } }]] as const)(
    'leaves the plans of %j alone',
    (options) => {
      expect(prepareRun(scenarioOf(lostUpdate, false, options), { seed: 2 }).plan.processes).not.toHaveProperty(
        'searches',
      );
    },
  );

  it.each([
    [
      BUGS['a stale value in a cache in memory']!,
      {},
      /^tried 1 of 3 orders with one interruption, between 2 requests\nleft 2 untried \(raise `seeds`/,
    ],
    [
      { ...lostUpdate, routes: 'raise: async (n) => [await sleep((n - 1) * 3500), await get(1), await add(1, 1)]' },
      {},
      /skipped/,
    ],
    [{ ...lostUpdate, routes: 'raise: () => set(1, 2)', client: lostUpdate.client.repeat(15) }, {}, /^tried 1 of 60 /],
    [lostUpdate, {}, /^found no conflicting statements between 2 concurrent requests/],
    [{ ...lostUpdate, client: "await call('raise'); await call('raise');" }, {}, /^no two requests overlapped/],
    [BUGS['a lock that expires']!, { faultMs: 2_000 }, /skipped \d+ .* larger faultMs .* expired after 4000 ms/],
  ])('says what a pass covered (%#)', async (bug, options, text) => {
    const { races } = await explore(scenarioOf(bug, true, options), { seeds: { first: 2, last: 2 } });
    expect(describeCoverage(races!).join('\n')).toMatch(text);
  });
});
