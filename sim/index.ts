// The part of `orrery/sim` that needs no Node.js API.
export { scenario, type NodeDefinition, type ScenarioDefinition, type SetupDefinition } from './define-scenario.js';
export type {
  RunSpec,
  Scenario,
  ScenarioReference,
  SimulatedWork,
  SimulatedWorkOutcome,
  SwarmOptions,
} from './scenario.js';
export type { Arbitrary } from './arbitrary-workload.js';
export type { NodePlan, Setup, WorkItem } from './setup.js';
export type {
  EndOfRun,
  Gauge,
  Lookout,
  Monitor,
  Observer,
  Properties,
  Shared,
  Violation,
} from './properties/property.js';
export { Judge } from './properties/judge.js';

export { runInline, type InlineOptions } from './world/run-inline.js';
export { RunInProgress, type Goal, type NodeView, type RunView } from './world/run-in-progress.js';
export type {
  DeadLetterCount,
  LossReason,
  Placement,
  RunResult,
  RunSettings,
  TraceRecord,
  TurnFailure,
} from './run.js';
export type { RunHooks } from './world/run-hooks.js';
export type { Tamper } from './world/tamper.js';
export { InvalidRun } from './world/inputs/invalid-run.js';

export type { FaultPlan, FaultTarget, OnMessage, OnObservation, PlannedFault } from './faults/plan.js';
export { findPlanFault, InvalidPlan, readPlan } from './faults/validate-plan.js';
export { smallerMemberships } from './minimise/smaller-memberships.js';
export type { ArrivalStrategy, LatencyModel, LatencyShape } from './network/latency.js';

export {
  exploreInline,
  ROUND_STRATEGIES,
  SEED_STRATEGIES,
  type ArrivalPlan,
  type Candidate,
  type Census,
  type Confidence,
  type ExhaustiveBounds,
  type Explored,
  type ExploredRun,
  type InlineExploration,
  type ListedMessage,
  type NamedLink,
  type NamedMessage,
  type PriorityChange,
  type RoundStrategyName,
  type SeedStrategyName,
  type StateAbstraction,
  type StrategyName,
  type StrategyOptions,
  type StrategySummary,
} from './exploration/index.js';
