import { expect } from 'vitest';
import type { RunSpec } from '../../scenario.js';
import { processScenario, simulate, writeProject } from '../simulate.fixture.js';

/**
 * Runs each program as an ES module on the node that its key names, and returns the lines that they print. Also checks
 * that the seed gives the same run again after another seed, which fails if a package's state outlives its process.
 */
export async function runRepeatably(
  programs: Readonly<Record<string, string>>,
  spec: RunSpec = { seed: 1 },
): Promise<readonly string[]> {
  const folder = writeProject(Object.fromEntries(Object.entries(programs).map(([id, text]) => [`${id}.mjs`, text])));
  const scenario = processScenario(folder, Object.fromEntries(Object.keys(programs).map((id) => [id, `${id}.mjs`])));
  const first = await simulate(scenario, spec);
  expect(first.violation).toBeUndefined();
  const other = await simulate(scenario, { ...spec, seed: spec.seed + 1 }, { narrate: false });
  expect(other.violation).toBeUndefined();
  const again = await simulate(scenario, spec);
  expect(again.lines).toEqual(first.lines);
  expect(again.result.fingerprint).toBe(first.result.fingerprint);
  return first.lines;
}

/** A run in which one fault hits a node. */
export function withFault(fault: string, node: string, atMs: number, forMs: number): RunSpec {
  const target = { kind: 'node' as const, node };
  return {
    seed: 1,
    plan: { maxDown: 1, faults: [{ name: 'f1', fault, at: { ms: atMs }, forMs, target, params: {} }] },
  };
}
