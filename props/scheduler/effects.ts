import type { Monitor } from '../../sim/properties/property.js';
import type { AttemptFields } from '../../scheduler/index.js';
import { watching } from '../watching.js';
import { getOrInsert } from '../../runtime/collections/lists.js';
import { GUARD_TTL_MS, type GuardObservation } from './workloads/guarded-resource.js';

/** A run's side effect is applied at most once, however many attempts the run takes. */
export function effectAtMostOnce(): Monitor {
  const applied = new Map<string, AttemptFields>();
  return watching(['effect-applied'], (fact) => {
    const first = applied.get(fact.executionId);
    applied.set(fact.executionId, first ?? fact);
    if (first === undefined) return undefined;
    return `the effect of ${fact.executionId} was applied twice: by ${describe(first)} and by ${describe(fact)}`;
  });
}

/**
 * The external resource (the sink) rejects a side effect as stale if and only if the resource has already seen a higher
 * fencing token for that run.
 */
export function effectTokensRise(): Monitor {
  const highest = new Map<string, AttemptFields>();
  return watching(['effect-applied', 'effect-refused'], (fact) => {
    const verdict = fact.type === 'effect-refused' ? fact.reason : 'applied';
    const known = highest.get(fact.executionId);
    const isOvertaken = known !== undefined && fact.token < known.token;
    if (isOvertaken === (verdict === 'stale')) {
      if (!isOvertaken) highest.set(fact.executionId, fact);
      return undefined;
    }
    return `${fact.executionId}: the effect of ${describe(fact)} was ${verdict} after ${describe(known ?? fact)}`;
  });
}

function describe({ attempt, token }: AttemptFields): string {
  return `attempt ${attempt} (token ${token})`;
}

/** A submission creates one run, however often it is retried and whichever nodes receive it. */
export function submissionIsOneRun(): Monitor {
  const made = new Map<string, string>();
  return watching(['task-accepted'], (fact) => {
    const submission = `${fact.taskId} ${fact.submissionId}`;
    const first = getOrInsert(made, submission, () => fact.executionId);
    if (first === fact.executionId) return undefined;
    return `submission ${submission} created two runs: ${first} and ${fact.executionId}`;
  });
}

/**
 * Each idempotency guard (set-if-absent, upsert and state-transition) accepts exactly the side effects that its
 * guarantee specifies.
 */
export function guardsKeepTheirGuarantees(): Monitor {
  const earlier: GuardObservation[] = [];
  return watching(['guards-decided'], (fact) => {
    const { taskId, executionId, token, nodeMs } = fact;
    const ofTask = earlier.filter((other) => other.taskId === taskId);
    earlier.push(fact);
    const wasAbsent = !ofTask.some((other) => other.wasAbsent && nodeMs < other.nodeMs + GUARD_TTL_MS);
    const highest = Math.max(...ofTask.map((other) => other.token));
    const written = ofTask.length === 0 ? 'inserted' : 'updated';
    const upserted = token > highest ? written : token === highest ? 'unchanged' : 'refused';
    const first = ofTask.find((other) => other.executionId === executionId);
    const moved = first === undefined ? 'moved' : first.token === token ? 'repeated' : 'refused';
    const [got, expected] = [fact, { wasAbsent, upserted, moved }].map(
      (one) => `${one.wasAbsent}, ${one.upserted}, ${one.moved}`,
    );
    return got === expected ? undefined : `the guards returned ${got} for ${executionId}, expected ${expected}`;
  });
}
