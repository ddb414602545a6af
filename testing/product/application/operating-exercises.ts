// The exercises of `programs/exercises/operating/`, grouped by what they need from a seed.

export const FLOW_EXERCISES = [
  'priorities',
  'fairness',
  'limits',
  'orderKeys',
  'breakers',
  'pausing',
  'keyLifetimes',
] as const;
/** These need an HTTP API that accepts changes. */
export const API_EXERCISES = ['bulkChanges', 'monitoring', 'tokens', 'taskFiles', 'httpTasks', 'services'] as const;
export const REMOTE_EXERCISES = ['routing', 'handOver', 'cutConnections', 'lostLease'] as const;

export type OperatingExercise = (typeof FLOW_EXERCISES | typeof API_EXERCISES | typeof REMOTE_EXERCISES)[number];
