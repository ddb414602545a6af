import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { readRegressions, runSpecOf } from '../../sim/artifact/regressions.js';
import { PlacedRun } from '../../sim/placement/placed-run.js';
import { loadBuiltInScenarios } from '../../testing/built-in-scenarios.js';

const scenarios = new Map((await loadBuiltInScenarios()).map((scenario) => [scenario.name, scenario]));

/** These runs need a huge backlog to show their bug. Together they take almost as long as all the others. */
const OVERLOAD_RUNS = [
  'auditor-mistakes-the-next-backfill',
  'history-waits-for-a-long-ledger',
  'repetitions-keep-the-store-overloaded',
];

// cli/commands/regressions/regressions.node.test.ts checks the opposite. It reintroduces each bug and expects the
// saved simulation to fail.
describe('fixed bugs stay fixed', () => {
  const all = readRegressions(fileURLToPath(new URL('.', import.meta.url)));

  it('there are regression artifacts, and each describes its bug', () => {
    expect(all.length).toBeGreaterThan(3);
    for (const { broke, artifact } of all) {
      expect(broke).not.toBe('');
      expect(artifact.violations).not.toEqual([]);
    }
  });

  for (const { name, artifact } of all) {
    it(name, { tags: OVERLOAD_RUNS.includes(name) ? ['long'] : [] }, () => {
    const scenario = scenarios.get(artifact.scenario.name);
    expect(scenario, `scenario ${artifact.scenario.name}`).toBeDefined();
    const { result } = PlacedRun.inline(scenario!, false).runHere(runSpecOf(artifact), {});
    expect(result.violations).toEqual([]);
    // The replay proves nothing unless its faults were actually injected.
    for (const [kind, times] of Object.entries(artifact.faults)) {
      expect(result.faults[kind] ?? 0, `number of ${kind} faults injected`).toBeGreaterThanOrEqual(times);
    }
  });
}
});
