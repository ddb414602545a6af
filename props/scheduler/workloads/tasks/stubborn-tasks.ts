import type { Random } from '../../../../runtime/ports.js';
import { type AttemptResult, type Step, submittedRunId } from '../../../../scheduler/model/index.js';
import {
  DEFAULT_LEASE_MS,
  DEFAULT_RETRY,
  DEFAULT_SIMULATE,
  type TaskDefinition,
  type WorkInput,
} from '../../../../scheduler/index.js';
import type { SimulatedWork, SimulatedWorkOutcome } from '../../../../sim/scenario.js';
import type { WorkItem } from '../../../../sim/setup.js';
import { simulateTaskWork } from './simulated-work.js';

/** A stubborn task keeps running after it is aborted. Each of its attempts takes this long. */
export const STUBBORN_MS = 2_500;
/** The abort grace period. It is long enough for an attempt to ignore the abort and still finish. */
export const STUBBORN_GRACE_MS = 4_000;
export const QUERY_TASK = 'stubborn-query';
export const SAGA_TASK = 'stubborn-saga';
export const STUCK_TASK = 'stuck';
export const SNOOZING_TASK = 'snoozing';

const ONCE = Object.freeze({ ...DEFAULT_RETRY, maxAttempts: 1 });
const BRIEF = Object.freeze({
  executor: { kind: 'function', name: 'simulated', input: null } as const,
  retry: ONCE,
  timeoutMs: 10_000,
  leaseMs: DEFAULT_LEASE_MS,
  simulate: DEFAULT_SIMULATE,
});
const STUBBORN = Object.freeze({
  ...BRIEF,
  simulate: Object.freeze({ ...DEFAULT_SIMULATE, minDurationMs: STUBBORN_MS, maxDurationMs: STUBBORN_MS }),
});

/** Its attempts outlast every simulation. */
const STUCK = Object.freeze({
  ...BRIEF,
  retry: DEFAULT_RETRY,
  timeoutMs: 200,
  limit: Object.freeze({ key: STUCK_TASK, atOnce: 1 }),
  simulate: Object.freeze({ ...DEFAULT_SIMULATE, minDurationMs: 86_400_000, maxDurationMs: 86_400_000 }),
});

function taskOf(id: string, fields: Partial<TaskDefinition>): TaskDefinition {
  return { id, description: '', schedule: { kind: 'now' }, dedupeKey: '', ...BRIEF, ...fields };
}

export const SNOOZING: TaskDefinition = Object.freeze(taskOf(SNOOZING_TASK, { retry: { ...ONCE, maxAttempts: 2 } }));

/**
 * Generates runs whose attempts keep running after a timeout, a deadline or a cancellation. Some of the runs share a
 * concurrency limit, others are sagas, and some never stop.
 */
export function drawStubbornWork(random: Random, client: string, faultMs: number): readonly WorkItem[] {
  const to = `${client}/client`;
  const submit = (task: TaskDefinition, submissionId: string, atMs: number, isCancelled: boolean): WorkItem[] => {
    const cancel = { type: 'cancel-execution', executionId: submittedRunId(task.id, submissionId) };
    return [
      { atMs, to, message: { type: 'submit-task', submissionId, task } },
      ...(isCancelled ? [{ atMs: atMs + random.between(100, 1_500), to, message: cancel }] : []),
    ];
  };
  return [0, 1, 2].flatMap((n) => {
    const atMs = random.between(6_000, faultMs - 2_000);
    const limit = { key: QUERY_TASK, atOnce: 1 };
    const query = taskOf(QUERY_TASK, { ...STUBBORN, limit, ...(n === 0 && { timeoutMs: 200 }) });
    const step: Step = { id: 'book', after: [], when: 'succeeded', ...STUBBORN, leaseMs: 500, undo: BRIEF };
    const steps = [n === 0 ? { ...step, timeoutMs: 200 } : step];
    const saga = taskOf(`${SAGA_TASK}-${n}`, {
      executor: { kind: 'workflow', steps },
      timeoutMs: n === 1 ? 500 : 60_000,
    });
    return [
      ...submit(query, `first-${n}`, atMs, n > 0),
      ...submit(query, `second-${n}`, atMs + 50, false),
      ...submit(saga, 'only', atMs, n === 2),
      ...submit(taskOf(STUCK_TASK, STUCK), `only-${n}`, atMs, n === 2),
    ];
  });
}

/** Like `simulateTaskWork`, but one task snoozes (asks to run again later) two times out of three. */
export function simulateSnoozes(work: SimulatedWork): SimulatedWorkOutcome {
  const usual = simulateTaskWork(work);
  if ((work.input as unknown as WorkInput).taskId !== SNOOZING_TASK || work.random.between(0, 2) === 0) return usual;
  const result: AttemptResult = { ok: false, error: '', mayHaveHappened: true, snoozeMs: work.random.between(0, 500) };
  return { durationMs: usual.durationMs, result };
}
