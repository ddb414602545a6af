import { describe, expect, it } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { causeLines } from '../../explanation/format/cause-text.js';
import { explore } from '../../hunt/explore.js';
import type { FaultPlan } from '../../faults/plan.js';
import { fromEventLoop } from '../../process/microtasks.js';
import { runInline } from '../../world/run-inline.js';
import { noCalendar } from '../../world/probe.fixture.js';
import type { RunResult } from '../../run.js';
import type { Scenario } from '../../scenario.js';
import { describeCoverage } from '../../usage/coverage.js';
import { findCause } from '../cause/find-cause.js';
import { causeOfFailure } from '../cause-of-failure.js';
import { DEEP_BUGS } from './deep-bugs.fixture.js';
import { firstFailure, runPlan, scenarioOf, searchedPlans } from './search.fixture.js';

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

describe.runIf(hasDatabases)('holds at outside calls, beside a database', () => {
  const token = DEEP_BUGS['a race in memory around an outside call, beside a database']!;

  it('gives the first searched seed to a hold that failed while it was observed', async () => {
    expect(await firstFailure(scenarioOf(token, false), { first: 2, count: 1, hasSpares: true })).toBeDefined();
  });

  it('does not count them as orders of statements', async () => {
    const routes = "use: async () => (await query('select 1'), call('rate'))";
    const { races } = await explore(scenarioOf({ ...token, routes }, true), { seeds: { first: 2, last: 2 } });
    const lines = describeCoverage(races!);
    expect(lines[0]).toBe('found no conflicting statements between 2 concurrent requests');
    expect(lines.join()).not.toMatch(/untried/);
  });

  it('names the statements on both sides of the call', async () => {
    const routes = "use: async () => { const n = await get(1); await call('rate'); await set(1, n + 1); return n; }";
    const client = "assert.deepEqual((await Promise.all([call('use'), call('use')])).sort(), [0, 1]);";
    const holds = await searchedPlans(
      scenarioOf({ ...token, routes, client: client.replace('assert.deepEqual', '') }, false),
    );
    const { seed, plan } = holds.find(
      ({ plan: { faults } }) => faults.length === 1 && /rate/.test(JSON.stringify(faults)),
    )!;
    const scenario = scenarioOf({ ...token, routes, client }, false);
    expect(await causeOf(scenario, await runPlan(scenario, seed, plan))).toMatch(
      /^Cause: a race on counters\. .*SELECT.*UPDATE/,
    );
  });
});

describe('a service without a database', () => {
  const balance = DEEP_BUGS['a balance in memory around an outside call']!;

  async function concurrently(scenario: Scenario, faults: FaultPlan['faults'] = []): Promise<RunResult> {
    for (let seed = 1; seed <= 40; seed++) {
      const run = await runPlan(scenario, seed, { faults });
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
    const scenario = scenarioOf({ ...balance, client: "await call('raise'); await call('raise');" }, false);
    expect(await searchedPlans(scenario)).toEqual([]);
  });

  it('reports a run that failed while it was observed, even if no two requests overlap', async () => {
    const scenario = scenarioOf({ ...balance, client: "await call('raise'); assert(false);" }, false);
    expect(await firstFailure(scenario)).toMatchObject({ trial: expect.stringContaining('one request at a time') });
  });

  it.each([
    [
      'expects them to share one call',
      "look: () => (flight ??= sleep(200).then(() => call('token')).finally(() => (flight = undefined)))",
      "assert.deepEqual(await Promise.all([1, 2, 3].map(() => call('look'))), [1, 1, 1]);",
    ],
    [
      'has a short timeout',
      "look: () => sleep(200).then(() => call('rate'))",
      "const start = Date.now(); await Promise.all(Array.from({ length: 10 }, () => call('look'))); assert(Date.now() - start < 1000);",
    ],
  ])('reports the run with one request at a time if the test %s', async (_, routes, client) => {
    const scenario = scenarioOf({ ...balance, routes, client }, true);
    expect((await runPlan(scenario, 1, { faults: [] })).verdict).toBe('passed');
    expect(await firstFailure(scenario)).toMatchObject({ trial: expect.stringContaining('one request at a time') });
  });

  it('limits two holds together to faultMs', async () => {
    const routes =
      "raise: async () => { await call('write', 1); await sleep(900); await call('write', 2); }, total: () => 2";
    const plans = await searchedPlans(scenarioOf({ ...balance, routes }, true));
    const pairs = plans.map(({ plan }) => plan.faults).filter(({ length }) => length === 2);
    expect(pairs).not.toEqual([]);
    for (const [first, second] of pairs) expect(first!.forMs! + second!.forMs!).toBeLessThanOrEqual(3000);
  });

  it('holds no file operations if each would wait for a long minLatencyMs', async () => {
    const routes = "raise: () => call('rate'), total: () => 2";
    const plans = await searchedPlans(scenarioOf({ ...balance, routes }, true, { minLatencyMs: 50 }));
    expect(new Set(plans.map(({ plan }) => plan.processes!.holdsFiles))).toEqual(new Set([undefined]));
  });

  it('names no race if a hold only gives the serial order B, A, C', async () => {
    const routes =
      "add: async (id) => { await call('rate'); memory = (memory ?? '') + id; }, total: () => Number(memory)";
    const forbidding = (total: number): Scenario =>
      scenarioOf(
        {
          ...balance,
          routes,
          client: `await Promise.all([1, 2, 3].map((id) => call('add', id))); assert.notEqual(await call('total'), ${total});`,
        },
        false,
      );
    const { seed, plan } = (await searchedPlans(forbidding(0))).find(
      ({ plan: { faults, processes } }) => processes!.order === 0 && faults[0]!.at.occurrence === 1,
    )!;
    const scenario = forbidding(213);
    const failure = await runPlan(scenario, seed, plan);
    expect(failure.verdict).toBe('failed');
    expect(await causeOf(scenario, failure)).toBeUndefined();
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

  it('does not call the race of another schedule the cause of a run with a pause', async () => {
    const scenario = scenarioOf(balance, false);
    const target = { kind: 'node', node: 'outside' } as const;
    const failure = await concurrently(scenario, [
      { name: 'p', fault: 'pause', at: { ms: 1 }, forMs: 50, params: {}, target },
    ]);
    expect(await causeOf(scenario, failure)).toMatch(/^Possible cause \(not proven\): a race\. Another schedule fails/);
  });

  it('says that the experiments were cut short', async () => {
    const scenario = scenarioOf(balance, false);
    const { seed, setup, plan, violations } = await concurrently(scenario);
    let runs = 0;
    const cause = await fromEventLoop(() =>
      findCause(scenario, { seed, setup, plan }, violations[0]!, (spec, options) =>
        runs++ === 0 ? runInline(scenario, spec, { ...options, calendar: noCalendar }) : undefined,
      ),
    );
    expect(cause).toMatchObject({ kind: 'unknown', isCutShort: true });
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
