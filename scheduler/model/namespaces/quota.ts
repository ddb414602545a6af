import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { t, type Infer } from '../../../runtime/schema/schema.js';
import { LIMITS } from '../limits.js';
import { validateRange } from '../field-spec.js';
import { decode } from '../run/records.js';

/** Cluster-wide limits on all tasks of a namespace together. An absent field means no limit. */
export const quotaType = t.object({
  /** The maximum number of concurrent runs. With 0, no run in the namespace starts. */
  atOnce: t.optional(t.int),
  /** The maximum number of attempts that start within any `perMs` milliseconds. Requires `perMs`, and vice versa. */
  starts: t.optional(t.int),
  perMs: t.optional(t.int),
  /** Submissions are rejected while this many runs are waiting or running. */
  open: t.optional(t.int),
  /** While runs wait for slots, namespaces get starts in proportion to their weights. 1 to 1,000, default 1. */
  weight: t.optional(t.int),
});
export type Quota = Infer<typeof quotaType>;

export const QUOTA_RANGES = Object.freeze({
  atOnce: { min: 0, max: LIMITS.atOnce },
  starts: { min: 1, max: LIMITS.starts },
  perMs: { min: LIMITS.perMsMin, max: LIMITS.perMs },
  open: { min: 0, max: 1_000_000 },
  weight: { min: 1, max: LIMITS.weight },
});

export function validateQuota(quota: Quota): string | undefined {
  for (const [name, { min, max }] of Object.entries(QUOTA_RANGES)) {
    const problem = validateRange(`quota.${name}`, quota[name as keyof Quota] ?? min, min, max);
    if (problem !== undefined) return problem;
  }
  const isComplete = (quota.starts === undefined) === (quota.perMs === undefined);
  return isComplete ? undefined : 'quota: give both starts and perMs, or neither';
}

export function quotaIn(entry: KeyValue | undefined): Quota {
  return (entry && decode(quotaType, entry)?.value) ?? {};
}
