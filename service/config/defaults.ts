// These are separate from the configuration's schemas, so that a node and its executors can be loaded without zod.

export const DEFAULT_ABORT_GRACE_MS = 3_600_000;

export const HEAP_MEGABYTES = Object.freeze({ min: 16, max: 65_536, usual: 512 });

export const DEFAULT_MAX_SESSIONS = 4_000;

export const DEFAULT_MAX_METRIC_TASKS = 200;

/** The size limit of a configuration file. */
export const MAX_CONFIG_BYTES = 256 * 1024;
