/**
 * Properties of the protocols and the scheduler for use in your own scenarios, history checkers, and helpers for
 * shrinking a failing run.
 * @module orrery/props
 */
export * as gossip from './gossip/index.js';
export * as guarantees from '../sim/checkers/guarantees/index.js';
export * as histories from '../sim/checkers/histories/index.js';
export * as lease from './lease/index.js';
export * as linearizability from '../sim/checkers/linearizability/index.js';
export * as raft from './raft/index.js';
export * as scheduler from './scheduler/index.js';
export * as transactions from '../sim/checkers/transactions/index.js';
export { smallerCases, type RunCase } from './arbitraries/smaller-cases.js';
export { incidentScenario, type Incident } from './recorded/incident-scenario.js';
export { observedOnce } from './observed-once.js';
export { sublists } from './arbitraries/sublist.js';
export { clientsFinish } from '../sim/properties/clients-finish.js';
