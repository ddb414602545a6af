// The exercises of `programs/exercises/operating/`, grouped by what they need from a seed.

export const FLOW_EXERCISES = [
  'priorities',
  'fairness',
  'limits',
  'orderKeys',
  'breakers',
  'pausing',
  'pauseScopes',
  'keyLifetimes',
] as const;
/** These start a scheduler of their own. */
export const STANDALONE_EXERCISES = [
  'limitRules',
  'breakerRules',
  'rolloutRules',
  'shards',
  'restartedLimits',
  'failingDispatchers',
  'resigningDispatchers',
  'workerStops',
  'retention',
  'tokenFiles',
] as const;
/** These need an HTTP API that accepts changes. */
export const API_EXERCISES = [
  'monitoring',
  'tokens',
  'tenants',
  'taskFiles',
  'httpTasks',
  'services',
  'bulkKinds',
] as const;
/** These also need an archive, and find the most with tiny pages. */
export const PAGED_EXERCISES = ['bulkChanges', 'listings', 'longLogs', 'archivedRuns', 'backups'] as const;
/** These connect workers and producers to such an API. */
export const REMOTE_EXERCISES = [
  'routing',
  'handOver',
  'lostLease',
  'shardOwners',
  'leavingWorkers',
  'producers',
  'lightClients',
  'awkwardProxies',
  'revocations',
] as const;
/** These inject store failures, so the member must run in the same process. */
export const LOCAL_MEMBER_EXERCISES = ['failingSessions'] as const;
/** These also move sessions between members, if there are several. */
export const SESSION_EXERCISES = ['cutConnections', 'lostRequests', 'missedCommands'] as const;

export type OperatingExercise =
  | (
      | typeof FLOW_EXERCISES
      | typeof STANDALONE_EXERCISES
      | typeof API_EXERCISES
      | typeof PAGED_EXERCISES
      | typeof REMOTE_EXERCISES
      | typeof LOCAL_MEMBER_EXERCISES
      | typeof SESSION_EXERCISES
    )[number]
  | 'outbox';
