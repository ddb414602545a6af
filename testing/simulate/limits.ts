const DAY_MS = 86_400_000;

/** The minimum, default and maximum length of a forecast. */
export const SPAN_MS = Object.freeze({ min: 60_000, usual: 7 * DAY_MS, max: 366 * DAY_MS });
export const WORKERS_MAX = 10_000;
export const SLOTS_MAX = 1_024;

/** The default and maximum number of firing times per schedule in a preview. */
export const TICKS_SHOWN = Object.freeze({ usual: 5, max: 1_000 });
