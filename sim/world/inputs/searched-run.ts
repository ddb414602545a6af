import type { FaultPlan } from '../../faults/plan.js';
import type { RunResult } from '../../run.js';
import type { RunSpec, Scenario } from '../../scenario.js';
import type { SearchFacts } from '../../usage/coverage.js';
import { processDefinitionsOf, type ProcessDefinition } from '../../process-nodes.js';
import type { RunHooks } from '../run-hooks.js';
import { prepareRun, type PreparedRun } from './prepared-run.js';

type ObserverHooks = Pick<RunHooks, 'onActivity' | 'machineRandom'>;

/** Runs seed 0 with a plan, and keeps its accesses. */
export type Observe = (plan: FaultPlan, hooks: ObserverHooks) => RunResult;

/** Without a plan, the seed keeps its random faults. */
export interface SearchedSeed {
  readonly plan?: FaultPlan;
  readonly facts?: SearchFacts;
}

/** The definitions of processes and databases have this method, so that only scenarios that need the search load it. */
export interface Searcher {
  search(scenario: Scenario, spec: RunSpec, observe: Observe, memory?: SharedArrayBuffer): SearchedSeed;
}

export const SEARCH_MEMORY_BYTES = 1024 * 1024;

/** Call when a thread for which others may be waiting has died or finished. They then stop waiting. */
export function abandonSearchMemory(memory: SharedArrayBuffer): void {
  new Uint8Array(memory)[0] = 1;
}

export function isSearchMemoryAbandoned(memory: SharedArrayBuffer): boolean {
  return new Uint8Array(memory)[0] === 1;
}

/** From now on, only this thread observes runs, and the others wait for its plans until the memory is abandoned. */
export function reserveSearchMemory(memory: SharedArrayBuffer, threadId: number): void {
  new Int32Array(memory)[1] = threadId + 1;
}

export function mayObserve(memory: SharedArrayBuffer, threadId: number): boolean {
  return [0, threadId + 1].includes(new Int32Array(memory)[1]!);
}

/** Like `prepareRun`, but also lets the search choose the plan, for which it may call `run`. */
export function prepareSearchedRun(
  scenario: Scenario,
  spec: RunSpec,
  memory: SharedArrayBuffer | undefined,
  run: (spec: RunSpec, hooks: ObserverHooks) => RunResult,
): PreparedRun {
  const prepared = prepareRun(scenario, spec);
  const { searches, ...processes } = prepared.plan.processes ?? {};
  if (searches !== true || scenario.faults === 'none') return prepared;
  const searcher = prepared.setup.nodes
    .flatMap((node) => processDefinitionsOf(scenario, node))
    .find((definition): definition is ProcessDefinition & Searcher => 'search' in definition);
  const observe: Observe = (plan, hooks) => run({ seed: 0, params: spec.params ?? {}, plan }, hooks);
  const { plan, facts } = searcher?.search(scenario, spec, observe, memory) ?? {};
  if (plan === undefined) return { ...prepared, plan: { ...prepared.plan, processes }, searchFacts: facts };
  const { setup: _own, ...rest } = spec;
  return { ...prepareRun(scenario, { ...rest, plan }), searchFacts: facts };
}
