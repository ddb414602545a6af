// The entry point of a thread that executes one requested run and exits.
import { parentPort, workerData } from 'node:worker_threads';
import type { Scenario, ScenarioReference } from '../../scenario.js';
import { loadScenario } from '../../loading/load-scenario.js';
import type { ProgramsOf } from '../../world/run-hooks.js';
import { PlacedRun } from '../placed-run.js';
import { effectComparer, effectRecorder } from './effect-log.js';
import type { FreshRequest, FreshResult, Incarnation } from './fresh-run.js';

process.setSourceMapsEnabled(true);
process.on('unhandledRejection', () => undefined);

type Programs = Scenario['programs'];

/**
 * The maximum number of separate instances of the scenario module. Any further node incarnations share one instance.
 */
const MODULES_MAX = 500;

const nameOf = ({ node, incarnation }: Incarnation): string => `${node} ${incarnation}`;

/** Loads a separate instance of the scenario module for each incarnation, and returns its programs. */
async function loadModuleCopies(
  scenario: ScenarioReference,
  incarnations: readonly Incarnation[],
): Promise<ReadonlyMap<string, Programs>> {
  const programs = new Map<string, Programs>();
  for (const [index, incarnation] of incarnations.slice(0, MODULES_MAX).entries()) {
    const copy = await loadScenario({ ...scenario, module: `${scenario.module}?copy=${index}` });
    programs.set(nameOf(incarnation), copy.programs);
  }
  return programs;
}

async function execute(request: FreshRequest): Promise<FreshResult> {
  const { scenario, spec, isGuarded, before, ownModules = [], isRecorded, expected } = request;
  const placed = await PlacedRun.load(scenario, { kind: 'inline' }, isGuarded);
  for (const seed of before)
    await placed.run({ seed, ...(spec.params === undefined ? {} : { params: spec.params }) }, {});
  const copies = await loadModuleCopies(scenario, ownModules);
  const incarnations: Incarnation[] = [];
  const programsOf: ProgramsOf = (node, incarnation) => {
    incarnations.push({ node, incarnation });
    return copies.get(nameOf({ node, incarnation })) ?? placed.scenario.programs;
  };
  const recorder = isRecorded ? effectRecorder() : undefined;
  const comparer = expected === undefined ? undefined : effectComparer(expected);
  const effects = comparer?.listener ?? recorder?.listener;
  const { result, escapes } = await placed.run(spec, { programsOf, effects });
  const { fingerprint, steps, verdict, violations } = result;
  const log = recorder?.log();
  const difference = comparer?.difference();
  return {
    fingerprint,
    steps,
    verdict,
    violations,
    escapes,
    incarnations,
    ...(log === undefined ? {} : { log }),
    ...(difference === undefined ? {} : { difference }),
  };
}

parentPort?.postMessage(await execute(workerData as FreshRequest));
