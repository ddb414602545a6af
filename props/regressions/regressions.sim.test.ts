import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { readRegressions, runSpecOf } from '../../sim/artifact/regressions.js';
import { PlacedRun } from '../../dist/sim/placement/placed-run.js';
import { builtInReference } from '../../dist/props/built-in-scenarios.js';

// `orrery mutants --regressions` checks the opposite: that each run fails when its bug is back.
describe('fixed bugs stay fixed', () => {
  const all = readRegressions(fileURLToPath(new URL('.', import.meta.url)));

  it('there are regression artifacts, and each describes its bug', () => {
    expect(all.length).toBeGreaterThan(3);
    for (const { broke, artifact } of all) {
      expect(broke).not.toBe('');
      expect(artifact.violations).not.toEqual([]);
    }
  });

  it.each(all)('$name', async ({ artifact }) => {
    const placed = await PlacedRun.load(builtInReference(artifact.scenario.name)!, { kind: 'inline' }, false);
    const { result } = await placed.run(runSpecOf(artifact), {});
    expect(result.violations).toEqual([]);
    // The replay proves nothing unless its faults were actually injected.
    for (const [kind, times] of Object.entries(artifact.faults)) {
      expect(result.faults[kind] ?? 0, `number of ${kind} faults injected`).toBeGreaterThanOrEqual(times);
    }
  });
});
