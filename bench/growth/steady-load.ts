import { task, cron } from '../../props/scheduler/workloads/tasks/default-tasks.js';
import { DEFAULT_LEASE_MS, type Step, submittedRunId } from '../../scheduler/model/index.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import type { WorkItem } from '../../sim/index.js';

/**
 * A workload that cycles through every kind of task and keeps editing a schedule. Ids, dedupe keys and limit keys are
 * never reused, so a leak of per-id or per-key state shows up as growth.
 */
export function steadyLoad(to: string, forMs: number, everyMs: number, stretch: number): readonly WorkItem[] {
  const now = { schedule: { kind: 'now' }, leaseMs: DEFAULT_LEASE_MS * stretch, maxAttempts: 2 } as const;
  const step = (id: string, after: readonly string[]): Step => {
    const { executor, retry, timeoutMs, leaseMs, simulate } = task(id, now);
    return { id, after, when: 'succeeded', executor, retry, timeoutMs, leaseMs, simulate };
  };
  const steps = [step('first', []), { ...step('each', ['first']), forEach: { step: '', list: [1, 2], atOnce: 1 } }];
  const everyMinute = { ...now, schedule: cron('0 * * * * *', { timeZone: 'Europe/Berlin', misfireGraceMs: 5000 }) };
  const kinds: readonly ((n: number) => TaskDefinition)[] = [
    (n) => task(`once-${n}`, now),
    (n) => task('keyed', { ...now, dedupeKey: `key-${n}` }),
    () => task('retried', { ...now, simulate: { failFirst: 1 } }),
    () => task('failing', { ...now, simulate: { exitCode: 1 } }),
    () => task('too-slow', { ...now, timeoutMs: 100, simulate: { minDurationMs: 2000, maxDurationMs: 3000 } }),
    () => task('delayed', { ...now, schedule: { kind: 'delay', delayMs: 3 * everyMs } }),
    (n) => ({
      ...task('limited', now),
      priority: 1 + (n % 9),
      limit: { key: `customer-${n}`, atOnce: 1, starts: 5, perMs: 1000 },
    }),
    () => ({ ...task('flow', { ...now, maxAttempts: 1, timeoutMs: 600_000 }), executor: { kind: 'workflow', steps } }),
    () => task('cancelled', { ...now, schedule: { kind: 'delay', delayMs: 20 * everyMs } }),
    (n) => ({ ...task('edited', everyMinute), description: `edition ${Math.floor(n / 100)}` }),
  ];
  return Array.from({ length: Math.floor(forMs / everyMs) - 1 }, (_, n): readonly WorkItem[] => {
    const submitted = n === 0 ? task('minutely', everyMinute) : kinds[n % kinds.length]!(n);
    const submissionId = `s${n}`;
    const submission = { atMs: n * everyMs, to, message: { type: 'submit-task', submissionId, task: submitted } };
    if (submitted.id !== 'cancelled') return [submission];
    const message = { type: 'cancel-execution', executionId: submittedRunId(submitted.id, submissionId) };
    return [submission, { atMs: (n + 1) * everyMs, to, message }];
  }).flat();
}
