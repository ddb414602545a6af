import { t, type Infer } from '../../runtime/schema/schema.js';
import { storedTypes } from './field-spec.js';
import { FIELDS } from './fields.js';

/** A concurrency or rate limit, shared by all tasks with the same key. It must set at least one other field. */
export const startLimitType = t.object({
  /** Identifies what is limited, for example a customer or a host. */
  key: t.string,
  ...storedTypes(FIELDS.limit),
  /** After `failures` failed attempts in a row, only one attempt starts every `pauseMs`, until one succeeds. */
  breaker: t.optional(t.object(storedTypes(FIELDS.breaker))),
  /**
   * Limits the retries in any period of `perMs`. The limit is `floor` plus `percent` percent of the first attempts.
   * Further retries wait.
   */
  retryBudget: t.optional(t.object(storedTypes(FIELDS.retryBudget))),
});
export type StartLimit = Infer<typeof startLimitType>;
export type BreakerRule = NonNullable<StartLimit['breaker']>;
export type RetryBudget = NonNullable<StartLimit['retryBudget']>;

/** A run has at most two limits. It waits in the queue of `limit`. `outerLimit` is its task's, if that is another. */
export type Limited = { readonly limit?: StartLimit; readonly outerLimit?: StartLimit };

const NO_LIMITS: readonly StartLimit[] = Object.freeze([]);

export function ownLimitsOf({ limit, outerLimit }: Limited): readonly StartLimit[] {
  if (limit === undefined) return NO_LIMITS;
  return outerLimit === undefined ? [limit] : [limit, outerLimit];
}

/** Adds a task's limit to those of a run. Two limits with one key become the stricter one. */
export function withLimit({ limit, outerLimit }: Limited, ofTask: StartLimit): Limited {
  if (limit === undefined) return { limit: ofTask };
  if (limit.key === ofTask.key) return { limit: stricter(limit, ofTask) };
  if (outerLimit === undefined) return { limit, outerLimit: ofTask };
  return { limit, outerLimit: outerLimit.key === ofTask.key ? stricter(outerLimit, ofTask) : outerLimit };
}

function stricter(own: StartLimit, ofTask: StartLimit): StartLimit {
  const rateOf = ({ starts = Infinity, perMs = 1 }: StartLimit): number => starts / perMs;
  const { atOnce, starts, perMs } = ofTask;
  return {
    ...ofTask,
    ...own,
    ...(atOnce !== undefined && atOnce < (own.atOnce ?? Infinity) && { atOnce }),
    ...(starts !== undefined && perMs !== undefined && rateOf(ofTask) < rateOf(own) && { starts, perMs }),
  };
}
