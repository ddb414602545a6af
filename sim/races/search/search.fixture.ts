import { createCalendar } from '../../../runtime/node/calendar.js';
import { serviceScenario } from '../../database/database.fixture.js';
import type { ScenarioDefinition } from '../../define-scenario.js';
import type { FaultPlan } from '../../faults/plan.js';
import { fromEventLoop } from '../../process/microtasks.js';
import type { RunResult } from '../../run.js';
import type { Scenario } from '../../scenario.js';
import type { SearchFacts } from '../../usage/coverage.js';
import { prepareHere } from '../../world/run-in-progress.js';
import { runInline } from '../../world/run-inline.js';
import { HELPERS, SCHEMA, type Bug } from './bugs.fixture.js';

const calendar = createCalendar();

export function runPlan(scenario: Scenario, seed: number, plan: FaultPlan): Promise<RunResult> {
  return fromEventLoop(() => runInline(scenario, { seed, plan }, { calendar }));
}

/** Runs the seeds of a range that the search has planned, so that no test passes by the luck of a random seed. */
export async function* searchedRuns(
  scenario: Scenario,
  { first = 1, count = 40, hasSpares = false } = {},
): AsyncGenerator<RunResult & SearchFacts> {
  for (let seed = first; seed < first + count; seed++) {
    const { plan, searchFacts } = await fromEventLoop(() => prepareHere(scenario, { seed }, { calendar }));
    if (hasSpares ? plan.processes!.order !== undefined : searchFacts?.trial !== undefined)
      yield { ...(await runPlan(scenario, seed, plan)), ...searchFacts! };
  }
}

/** The plans that the search gives to the seeds 1 to 40. */
export async function searchedPlans(scenario: Scenario): Promise<{ seed: number; plan: FaultPlan }[]> {
  const plans = [];
  for (let seed = 1; seed <= 40; seed++) {
    const { plan } = await fromEventLoop(() => prepareHere(scenario, { seed }, { calendar }));
    if (plan.processes!.order !== undefined) plans.push({ seed, plan });
  }
  return plans;
}

export function scenarioOf(bug: Bug, isFixed: boolean, options: Partial<ScenarioDefinition> = {}): Scenario {
  const background = `const isFixed = ${isFixed}; ${HELPERS} ${bug.background ?? ''}`;
  const service = { ...bug, init: SCHEMA + (bug.init ?? ''), background };
  return serviceScenario(service, { ...(bug.needsFaults && { faults: {} }), ...options });
}

export async function firstFailure(
  ...args: Parameters<typeof searchedRuns>
): Promise<(RunResult & SearchFacts) | undefined> {
  for await (const run of searchedRuns(...args)) if (run.verdict === 'failed') return run;
  return undefined;
}
