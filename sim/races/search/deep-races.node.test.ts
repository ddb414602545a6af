import { describe, expect, it } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { causeLines } from '../../explanation/format/cause-text.js';
import { explore } from '../../hunt/explore.js';
import type { RunResult } from '../../run.js';
import type { Scenario } from '../../scenario.js';
import { describeCoverage } from '../../usage/coverage.js';
import { causeOfFailure } from '../cause-of-failure.js';
import { DEEP_BUGS } from './deep-bugs.fixture.js';
import { firstFailure, runPlan, scenarioOf } from './search.fixture.js';

async function causeOf(scenario: Scenario, { seed, setup, plan, violations }: RunResult): Promise<string | undefined> {
  const cause = await causeOfFailure(scenario, { seed, setup, plan }, violations[0]!);
  return cause && causeLines(cause).join('\n');
}

const runnable = Object.entries(DEEP_BUGS).filter(([, bug]) => hasDatabases || bug.hasNoDatabase);

describe.each(runnable)('%s', (name, bug) => {
  const isUsual = /forgotten|themselves|empty/.test(name);

  it('is found and explained', { tags: isUsual ? [] : ['long'], timeout: 600_000 }, async () => {
    const scenario = scenarioOf(bug, false);
    const failure = await firstFailure(scenario, { count: 100 });
    expect(failure?.violations[0]!.message).toMatch(/AssertionError/);
    expect(failure!.plan.faults).toHaveLength(bug.isShallow ? 1 : 2);
    expect(await causeOf(scenario, failure!)).toMatch(bug.cause);
  });

  it('passes once it is fixed', { tags: ['long'], timeout: 600_000 }, async () => {
    const failure = await firstFailure(scenarioOf(bug, true));
    expect(failure && [failure.trial, failure.violations]).toBeUndefined();
  });
});

describe('a service without a database', () => {
  const balance = DEEP_BUGS['a balance in memory around an outside call']!;

  async function concurrently(scenario: Scenario): Promise<RunResult> {
    for (let seed = 1; seed <= 40; seed++) {
      const run = await runPlan(scenario, seed, { faults: [] });
      if (run.verdict === 'failed') return run;
    }
    throw new Error('no seed failed');
  }

  it('says what a pass covered', async () => {
    const { races } = await explore(scenarioOf(balance, true), { seeds: { first: 2, last: 2 } });
    expect(describeCoverage(races!)).toEqual([
      'tried 1 of 14 orders with one interruption, between 2 requests',
      expect.stringMatching(/^left 13 untried/),
      expect.stringMatching(/^tried 0 of \d+ orders with two interruptions$/),
    ]);
  });

  it('keeps its random seeds if no two requests overlap', async () => {
    const scenario = scenarioOf(
      { ...balance, client: "await call('raise'); await call('raise'); assert(false);" },
      false,
    );
    expect(await firstFailure(scenario, { hasSpares: true })).toBeUndefined();
  });

  it('repeats a run with a held file operation', async () => {
    const scenario = scenarioOf(DEEP_BUGS['a lost update of a file']!, false);
    const { seed, plan, fingerprint } = (await firstFailure(scenario))!;
    expect(plan.faults).toMatchObject([{ fault: 'hold-message', at: { on: 'file:call' } }]);
    const { failure } = await explore({ ...scenario }, { seeds: { first: seed, last: seed } });
    expect(failure!.result).toMatchObject({ plan, fingerprint });
  });

  it('names the await of a race that it has hit by chance', async () => {
    const scenario = scenarioOf(balance, false);
    expect(await causeOf(scenario, await concurrently(scenario))).toMatch(
      /^Cause: a race\. B ran[^]*await call\('rate'\)/,
    );
  });

  it.each([
    ['is in a sleep', "const before = memory ?? 0; await sleep(500); memory = before + 1; await call('rate');"],
    [
      'is the order of the requests',
      "await call('rate'); memory = id === 2 && memory === 1 ? 2 : 1; await sleep(id === 1 ? 0 : 50);",
    ],
  ])('names no cause if the race %s', async (_, body) => {
    const scenario = scenarioOf(
      { ...balance, routes: `raise: handler(async (id) => { ${body} }), total: () => memory` },
      false,
    );
    const failure = (await firstFailure(scenario, { first: 2, count: 3 })) ?? (await concurrently(scenario));
    expect(failure.verdict).toBe('failed');
    expect(await causeOf(scenario, failure)).toBeUndefined();
  });
});
