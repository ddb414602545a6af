// Finds the scripted faults that started in no seed of a hunt.
//
// A script can plan other faults in each seed, so each run reports what its script planned. It can also generate their names, as
// in `crash-n2` or `pause-1250`. Such faults count as one, called `crash-*`, which must start in some seed.
import { NAMED_KINDS } from '../define-scenario.js';
import { scriptedFaults } from '../faults/swarm.js';
import { Usage } from '../properties/usage.js';
import type { RunResult } from '../run.js';
import type { Scenario } from '../scenario.js';
import type { Expectations } from './expectations.js';

/** The usage of a run, with the faults that the user's script planned for it. */
export function usageWithScript(scenario: Scenario, result: RunResult): readonly string[] {
  const { faults } = scenario;
  const { usage: facts = [], plan, setup, seed } = result;
  if (faults === 'none' || faults.scripted === undefined || NAMED_KINDS in faults.scripted) return facts;
  const usage = new Usage(facts);
  const scripted = scriptedFaults(scenario, setup, seed).map(({ name }) => name);
  // A fault limit or a given plan may have left some out.
  const planned = scripted.filter((name) => plan.faults.some((fault) => fault.name === name));
  usage.addNames('scripted-fault', planned);
  return usage.toArray();
}

/** The names of the scripted or planned faults that never started, except those that a limit rules out. */
export function unstartedFaults(expected: Expectations, usage: Usage): readonly string[] {
  const injected = new Set(usage.names('injected-fault'));
  const isIdle = (name: string): boolean => !injected.has(name) && !expected.ruledOut.some((one) => one.name === name);
  const fixed = expected.plannedFaults.filter(isIdle);
  const groups = Map.groupBy(expected.hasOwnFaults ? usage.names('scripted-fault') : [], patternOf);
  const idle = [...groups].filter(([, names]) => names.every((name) => isIdle(name) && !fixed.includes(name)));
  return [...fixed, ...idle.map(([pattern]) => pattern)];
}

function patternOf(name: string): string {
  return name.replace(/[a-z\d]+/gi, (word) => (/\d/.test(word) ? '*' : word));
}
