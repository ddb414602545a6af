// The exercises of what an operator relies on: limits, access, history, the HTTP API and remote workers.
export { tenants, revocations, tokenFiles } from './access.js';
export { restartedLimits, failingDispatchers, resigningDispatchers, workerStops } from './failovers.js';
export { priorities, fairness, limits, orderKeys, breakers, pausing, keyLifetimes } from './flow.js';
export { retention, archivedRuns, backups } from './history.js';
export { bulkChanges, bulkKinds, monitoring, tokens, taskFiles } from './http-api.js';
export { httpTasks, services } from './http-work.js';
export { limitRules, breakerRules, pauseScopes } from './limit-rules.js';
export { listings, longLogs } from './listings.js';
export { outbox } from './outbox.js';
export { shardOwners, leavingWorkers, shards } from './placement.js';
export { producers, lightClients } from './producers.js';
export { routing, handOver, cutConnections, lostLease } from './remote.js';
export { rolloutRules } from './rollout-rules.js';
export { lostRequests, failingSessions, missedCommands, awkwardProxies } from './sessions.js';
