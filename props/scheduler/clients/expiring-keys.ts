import type { Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { collecting, watching } from '../../watching.js';
import { tasksOf } from '../workloads/workload.js';
import { withExemptions } from '../../exemptions.js';

/** Runs with the same dedupe key are created at least the key's TTL apart, in cluster time. */
export function keysHoldTheirTime(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const made = new Map<string, Map<string, number>>();
  return watching(
    ['execution-changed'],
    ({ executionId, taskId, state, attempt, notBeforeMs, createdMs = notBeforeMs }) => {
      const liveMs = tasks.get(taskId)?.dedupeForMs;
      if (liveMs === undefined || state !== 'PENDING' || attempt > 0) return undefined;
      const ofKey = made.get(taskId) ?? new Map<string, number>();
      made.set(taskId, ofKey.set(executionId, createdMs));
      const near = [...ofKey].find(([other, atMs]) => other !== executionId && Math.abs(atMs - createdMs) < liveMs);
      return near && `${near[0]} and ${executionId} were both created within their key's TTL of ${liveMs} ms`;
    },
  );
}

/** The most that two API actors may disagree about the time when messages are delayed. */
const CLOCKS_DIFFER_MS = 10_000;

/**
 * Checks that an expired dedupe key no longer makes new submissions count as duplicates. This applies to submissions
 * first sent well after the expiry, and only if the clocks did not jump.
 */
export function keysExpire(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const firstMs = new Map<string, number>();
  let violation: string | undefined;
  return withExemptions((excuses) => ({
    ...collecting(['submission-sent', 'task-accepted'], (fact, { atUs }) => {
      const liveMs = tasks.get(fact.taskId)?.dedupeForMs;
      if (liveMs === undefined) return undefined;
      const submission = `${fact.taskId} ${fact.submissionId}`;
      const name = fact.type === 'task-accepted' ? fact.executionId : submission;
      if (!firstMs.has(name)) firstMs.set(name, atUs / 1000);
      const ageMs = Math.floor((firstMs.get(submission) ?? 0) - firstMs.get(name)!);
      if (ageMs > liveMs + CLOCKS_DIFFER_MS)
        violation ??= `${submission} was treated as a duplicate of ${name} after ${ageMs} ms, but the key's TTL is ${liveMs} ms`;
    }),
    end: ({ faults }) => (excuses('clock jump', (faults['clock-jump'] ?? 0) > 0) ? undefined : violation),
  }));
}
