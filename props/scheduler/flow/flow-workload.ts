import type { Random } from '../../../runtime/ports.js';
import { submittedExecutionId, type TaskDefinition } from '../../../scheduler/index.js';
import type { Step } from '../../../scheduler/model/index.js';
import type { WorkItem } from '../../../sim/setup.js';
import { oneIn, pick } from '../workloads/draws.js';
import { operation } from '../workloads/operator.js';
import { task } from '../workloads/tasks/default-tasks.js';
import { SNOOZING } from '../workloads/tasks/stubborn-tasks.js';

/** By this time a cluster without faults has reached the newest version. */
const EARLIEST_MS = 1_500;
/** The cluster has recovered this long after the faults have ended. */
export const RECOVERY_MS = 5_000;
const CLIENT = 'c1/client';
const BRIEF = Object.freeze({ minDurationMs: 10, maxDurationMs: 150 });

function brief(id: string, fields: Partial<TaskDefinition> = {}): TaskDefinition {
  return { ...task(id, { schedule: { kind: 'now' }, simulate: BRIEF }), ...fields };
}

function submission(atMs: number, submissionId: string, definition: TaskDefinition): WorkItem {
  return { atMs, to: CLIENT, message: { type: 'submit-task', submissionId, task: definition } };
}

/** Returns ascending times before `endMs`, in bursts. Some times are equal. */
function drawTimes(random: Random, count: number, endMs: number): readonly number[] {
  let atMs = 0;
  return Array.from({ length: count }, (_, index) => {
    const startsBurst = index === 0 || oneIn(random, 5);
    atMs = startsBurst ? random.between(EARLIEST_MS, endMs - 1_000) : atMs + pick(random, [0, 0, 3, 40, 200]);
    return atMs;
  }).sort((left, right) => left - right);
}

/** Tasks that can wait in different ways once they have started, and that would otherwise be in different queues. */
function orderedTasks(): readonly TaskDefinition[] {
  const { executor, retry, timeoutMs, leaseMs, simulate } = brief('step');
  const step: Step = { id: 'only', after: [], when: 'succeeded', executor, retry, timeoutMs, leaseMs, simulate };
  return [
    brief('plain'),
    brief('retried', { simulate: { ...simulate, failFirst: 1 } }),
    brief('failing', { simulate: { ...simulate, exitCode: 1 }, retry: { ...retry, maxAttempts: 2 } }),
    brief('urgent', { priority: 8 }),
    brief('limited', { limit: { key: 'ordered', atOnce: 2 }, fairnessKey: 'ordered' }),
    brief('acme:ordered'),
    brief('flow', { executor: { kind: 'workflow', steps: [step] }, retry: { ...retry, maxAttempts: 1 } }),
    { ...SNOOZING, simulate },
  ];
}

/** Submits runs under two order keys, and cancels a few of them. */
export function drawOrdered(random: Random, faultMs: number): readonly WorkItem[] {
  const tasks = orderedTasks();
  return drawTimes(random, 16, faultMs).flatMap((atMs, index) => {
    const definition = { ...pick(random, tasks), orderKey: pick(random, ['a', 'a', 'b']) };
    // Later submissions get lower ids, so that the ids cannot supply the order.
    const submissionId = `ordered-${99 - index}`;
    const cancel = { type: 'cancel-execution', executionId: submittedExecutionId(definition.id, submissionId) };
    const cancelled = oneIn(random, 8) ? [{ atMs: atMs + random.between(10, 400), to: CLIENT, message: cancel }] : [];
    return [submission(atMs, submissionId, definition), ...cancelled];
  });
}

/** Submits one debounced task under two keys. The input of each submission is its id. */
export function drawDebounced(random: Random, faultMs: number): readonly WorkItem[] {
  const debounceMs = pick(random, [20, 200, 800]);
  const maxWait = oneIn(random, 3) ? {} : { debounceMaxWaitMs: debounceMs + random.between(0, 300) };
  // The attempts take long enough for submissions to arrive while they run.
  const simulate = { ...brief('debounced').simulate, minDurationMs: 200, maxDurationMs: 600 };
  const id = pick(random, ['debounced', 'acme:debounced']);
  return drawTimes(random, 14, faultMs).map((atMs, index) => {
    const input = `debounced-${index}`;
    const executor = { kind: 'function', name: 'simulated', input } as const;
    const dedupeKey = pick(random, ['a', 'a', 'b']);
    return submission(atMs, input, brief(id, { executor, simulate, dedupeKey, debounceMs, ...maxWait }));
  });
}

/**
 * Submits a backlog for each of three tenants, one tenant after the other. The tenants are namespaces, fairness keys,
 * or fairness keys under one limit. A few runs arrive during the faults, and the rest after the cluster has recovered.
 */
export function drawTenants(random: Random, faultMs: number): readonly WorkItem[] {
  const kind = pick(random, ['namespaces', 'keys', 'limited keys']);
  const simulate = { ...brief('tenant').simulate, minDurationMs: 100, maxDurationMs: 250 };
  const limit = kind === 'limited keys' && { limit: { key: 'tenants', atOnce: 2 } };
  const startMs = faultMs + RECOVERY_MS;
  return ['acme', 'bolt', 'crux'].flatMap((tenant, index) => {
    const weight = random.between(1, 3);
    const keyed = { fairnessKey: tenant, fairnessWeight: weight, ...limit };
    const definition = brief(kind === 'namespaces' ? `${tenant}:shared` : `shared-${tenant}`, {
      simulate,
      ...(kind !== 'namespaces' && keyed),
    });
    const backlog = Array.from({ length: 6 + 2 * weight + (index === 0 ? 6 : 0) }, () => startMs + 100 * index);
    const runs = [...drawTimes(random, 2, faultMs), ...backlog];
    const quota = operation(startMs - 500, 1, { type: 'set-quota', namespace: tenant, quota: { weight } });
    return [
      ...(kind === 'namespaces' ? [quota] : []),
      ...runs.map((atMs, n) => submission(atMs, `${tenant}-${n}`, definition)),
    ];
  });
}
