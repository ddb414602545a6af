import { createCalendar } from '../../../runtime/node/calendar.js';
import type { FaultPlan } from '../../faults/plan.js';
import { fromEventLoop } from '../../process/microtasks.js';
import type { RunResult } from '../../run.js';
import type { Scenario } from '../../scenario.js';
import type { SearchFacts } from '../../usage/coverage.js';
import { prepareHere } from '../../world/run-in-progress.js';
import { runInline } from '../../world/run-inline.js';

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
