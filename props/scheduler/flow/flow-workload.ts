import type { Random } from '../../../runtime/ports.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { type Step, submittedRunId } from '../../../scheduler/model/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { WorkItem } from '../../../sim/setup.js';
import { oneIn } from '../workloads/draws.js';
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

/** A fifth of the submissions are sent again, often after their run has ended and their key has a new holder. */
function drawSubmission(random: Random, atMs: number, id: string, definition: TaskDefinition): readonly WorkItem[] {
  const delaysMs = oneIn(random, 5) ? [0, random.between(0, pickOne(random, [5, 4_000]))] : [0];
  return delaysMs.map((delayMs) => submission(atMs + delayMs, id, definition));
}

function drawCancellation(random: Random, atMs: number, taskId: string, submissionId: string): readonly WorkItem[] {
  const message = { type: 'cancel-execution', executionId: submittedRunId(taskId, submissionId) };
  return oneIn(random, 8) ? [{ atMs: atMs + random.between(10, 400), to: CLIENT, message }] : [];
}

/** Returns ascending times before `endMs`, in bursts. In a dense burst, every member gets several concurrent calls. */
function drawTimes(random: Random, count: number, endMs: number): readonly number[] {
  const isDense = oneIn(random, 2);
  const gapsMs = isDense ? [0, 0, 0, 1, 3] : [0, 0, 3, 40, 200];
  let atMs = 0;
  return Array.from({ length: count }, (_, index) => {
    const startsBurst = index === 0 || oneIn(random, isDense ? 12 : 5);
    atMs = startsBurst ? random.between(EARLIEST_MS, endMs - 1_000) : atMs + pickOne(random, gapsMs);
    return atMs;
  }).sort((left, right) => left - right);
}

/** Returns a function that draws the key of the nth submission. Two keys are in use, and in some seeds they keep changing. */
function drawKeys(random: Random): (index: number) => string {
  const submissionsPerKey = pickOne(random, [3, Infinity, Infinity]);
  // Each key is a prefix of the next one.
  return (index) => 'k'.repeat(Math.floor(index / submissionsPerKey) + pickOne(random, [1, 1, 2]));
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
    brief('single', { dedupeKey: 'k', dedupeWhileOpen: true }),
    brief('flow', { executor: { kind: 'workflow', steps: [step] }, retry: { ...retry, maxAttempts: 1 } }),
    { ...SNOOZING, simulate },
  ];
}

/** Submits runs with order keys, and cancels a few of them. */
export function drawOrdered(random: Random, faultMs: number): readonly WorkItem[] {
  const [tasks, keyOf] = [orderedTasks(), drawKeys(random)];
  return drawTimes(random, 16, faultMs).flatMap((atMs, index) => {
    const definition = { ...pickOne(random, tasks), orderKey: keyOf(index) };
    // Later submissions get lower ids, so that the ids cannot supply the order.
    const submissionId = `ordered-${99 - index}`;
    return [
      ...drawSubmission(random, atMs, submissionId, definition),
      ...drawCancellation(random, atMs, definition.id, submissionId),
    ];
  });
}

/** Submits one debounced task, and cancels a few of its runs. The input of each submission is its id. */
export function drawDebounced(random: Random, faultMs: number): readonly WorkItem[] {
  const debounceMs = pickOne(random, [20, 200, 800, 800]);
  const maxWait = oneIn(random, 3) ? {} : { debounceMaxWaitMs: debounceMs + random.between(0, 600) };
  // The attempts take long enough for submissions to arrive while they run.
  const simulate = { ...brief('debounced').simulate, minDurationMs: 200, maxDurationMs: 600 };
  const id = pickOne(random, ['debounced', 'acme:debounced']);
  const keyOf = drawKeys(random);
  return drawTimes(random, 36, faultMs).flatMap((atMs, index) => {
    const input = `debounced-${index}`;
    const executor = { kind: 'function', name: 'simulated', input } as const;
    const definition = brief(id, { executor, simulate, dedupeKey: keyOf(index), debounceMs, ...maxWait });
    return [...drawSubmission(random, atMs, input, definition), ...drawCancellation(random, atMs, id, input)];
  });
}

/**
 * Submits a backlog for each of three tenants, one tenant after the other. The tenants are namespaces, fairness keys,
 * or fairness keys under one limit. A few runs arrive during the faults, and the rest after the cluster has recovered.
 */
export function drawTenants(random: Random, faultMs: number): readonly WorkItem[] {
  const kind = pickOne(random, ['namespaces', 'keys', 'limited keys']);
  const simulate = { ...brief('tenant').simulate, minDurationMs: 100, maxDurationMs: 250 };
  const limit = kind === 'limited keys' && { limit: { key: 'tenants', atOnce: 2 } };
  const startMs = faultMs + RECOVERY_MS;
  // These tenants have one run each, and keep arriving while the backlogs are worked off.
  const newcomers = Array.from({ length: pickOne(random, [0, 16]) }, (_, n) => {
    const fields = { simulate, ...(kind !== 'namespaces' && { fairnessKey: `new-${n}`, ...limit }) };
    return submission(
      startMs + 300 + 30 * n,
      `new-${n}`,
      brief(kind === 'namespaces' ? `new-${n}:shared` : `new-${n}`, fields),
    );
  });
  const backlogs = ['acme', 'bolt', 'crux'].flatMap((tenant, index) => {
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
  return [...backlogs, ...newcomers];
}
