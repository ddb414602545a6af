/**
 * Runs many seeds. `explore` runs them one at a time, and `hunt` runs them in parallel on all cores.
 *
 * @module orrery/hunt
 */
export { huntDocument, type HuntDocument } from './files/document.js';
export { explore, scenarioOf, type Exploration, type ExploreOptions } from './explore.js';
export {
  hunt,
  type HuntedScenario,
  type HuntOptions,
  type Progress,
  type ScenarioReport,
  type ShardUsage,
} from './hunt.js';
export { PlacedRun, type GuardedResult, type PlacedOptions } from '../placement/placed-run.js';
export type { OperationsDefinition } from '../races/operations/definition.js';
export type { Expectations, RuledOutFault } from '../usage/expectations.js';
export type { RaceCoverage } from '../usage/coverage.js';
export type { InjectedFaults } from '../usage/fault-totals.js';
export type { Finding, FindingOptions } from '../usage/findings.js';
export type { HuntFindings } from '../usage/hunt-findings.js';
export type { RunLimits } from './job.js';
export type { Sometimes } from './outcomes/ending.js';
export type { Ending, FailureGroup, Totals } from './outcomes/reduction.js';
export type { HuntRules } from './scenario-hunt.js';
export { parseShard, shardRange, type Shard } from './shard.js';
export type { FailureDetails, RunSummary, SeedOutcome, Verdict } from './outcomes/seed-outcome.js';
export { countSeeds, parseSeedRange, type SeedRange } from './seed-range.js';
