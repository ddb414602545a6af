// This is separate from the configuration's schemas, so that a node can be loaded without zod.

export const DEFAULT_MAX_SESSIONS = 4_000;

export const DEFAULT_MAX_METRIC_TASKS = 200;
