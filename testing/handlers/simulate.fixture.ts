// Runs small applications under `handlerScenario`, for tests.
import { join } from 'node:path';
import { createCalendar } from '../../runtime/node/calendar.js';
import { runInlineAsync } from '../../sim/process/microtasks.js';
import { writeProject } from '../../sim/process/simulate.fixture.js';
import type { RunResult } from '../../sim/run.js';
import type { Scenario } from '../../sim/scenario.js';
import type { HandlerOutcome } from './check.js';
import { handlerScenario } from './handler-scenario.js';
import type { HandlerSimulation } from './options.js';

const calendar = createCalendar();

const IMPORTS = `import { setTimeout as sleep } from 'node:timers/promises';
import { observe } from 'orrery/process';
import * as orrery from 'orrery/tasks';
`;

/** An application that runs `setup`, starts its scheduler and then runs `afterStart`. */
export function application(setup: string, afterStart = '', settings = "{ folder: 'data' }"): string {
  return `${IMPORTS}export const scheduler = new orrery.Scheduler(${settings});\n${setup}\nawait scheduler.start();\n${afterStart}`;
}

/** The first file is the application. `service.mjs` runs on the host `service`, and `client.mjs` on `client`. */
export function scenarioOf(files: string | Readonly<Record<string, string>>, options: HandlerSimulation): Scenario {
  const all = typeof files === 'string' ? { 'app.mjs': files } : files;
  const folder = writeProject(all);
  const program = (host: string): Record<string, string> =>
    `${host}.mjs` in all ? { [host]: join(folder, `${host}.mjs`) } : {};
  const programs = { services: program('service'), clients: program('client') };
  return handlerScenario(join(folder, Object.keys(all)[0]!), { ...programs, ...options });
}

export function runSeed(scenario: Scenario, seed: number): Promise<RunResult> {
  return runInlineAsync(scenario, { seed }, { calendar });
}

export function violationsOf({ violations }: RunResult): readonly string[] {
  return violations.map(({ property, message }) => `${property}: ${message}`);
}

/** Runs seeds from 1 until one fails. */
export async function huntSeeds(
  scenario: Scenario,
  count: number,
): Promise<{ readonly violation: string | undefined; readonly interruptedCount: number }> {
  let interruptedCount = 0;
  for (let seed = 1; seed <= count; seed++) {
    const result = await runSeed(scenario, seed);
    interruptedCount += result.reached['attempt-interrupted'] ?? 0;
    if (result.verdict !== 'passed') return { violation: violationsOf(result)[0], interruptedCount };
  }
  return { violation: undefined, interruptedCount };
}

/** Runs one seed without faults, and returns the argument of its check. Throws if the seed fails. */
export async function outcomeOf(
  files: Parameters<typeof scenarioOf>[0],
  options: HandlerSimulation = {},
): Promise<HandlerOutcome> {
  let outcome: HandlerOutcome | undefined;
  const check = (given: HandlerOutcome): void => void (outcome = given);
  const result = await runSeed(scenarioOf(files, { maxFaults: 0, durationMs: 5_000, ...options, check }), 1);
  if (outcome === undefined || result.verdict !== 'passed') throw new Error(violationsOf(result).join('\n'));
  return outcome;
}
