/** Conflict, Locked, Too Many Requests and Service Unavailable. */
export const RETRY_STATUSES: ReadonlySet<number> = new Set([409, 423, 429, 503]);
