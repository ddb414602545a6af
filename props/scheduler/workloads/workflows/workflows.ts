import type { Random } from '../../../../runtime/ports.js';
import { STEP_CONDITIONS, type Step, submittedRunId } from '../../../../scheduler/model/index.js';
import { DEFAULT_RETRY, DEFAULT_SIMULATE, type Schedule, type TaskDefinition } from '../../../../scheduler/index.js';
import type { WorkItem } from '../../../../sim/setup.js';

const WORKFLOWS = 3;
const STEPS = 6;
/** By this time most clusters have reached the version that supports workflows. */
const EARLIEST_MS = 6_000;
/**
 * A step duration that is much longer than the workflow's deadline. Such a step ends in time only if it is cancelled.
 */
const ENDLESS_MS = 50_000;

const RETRY = Object.freeze({ ...DEFAULT_RETRY, initialMs: 200, maxMs: 1_000, maxAttempts: 3 });

/**
 * Generates random workflows, both one-off and scheduled. Some are cancelled or reach their deadline. Call this last,
 * so that it does not change earlier random choices.
 */
export function drawWorkflows(random: Random, clients: readonly string[], faultMs: number): readonly WorkItem[] {
  const count = random.between(0, WORKFLOWS);
  return Array.from({ length: count }, (_, n) => drawWorkflow(random, `flow-${n + 1}`, clients, faultMs)).flat();
}

const ELEMENTS = Object.freeze(['a', 'b', 'c', 'd', 'e']);

/** Occasionally makes a step run for each element of a list, which may be empty. */
function drawElements(random: Random, step: Step): Step {
  if (random.between(0, 4) > 0) return step;
  const forEach = { step: '', list: ELEMENTS.slice(random.between(0, 5)), atOnce: random.between(1, 3) };
  return { ...step, forEach };
}

function drawWorkflow(random: Random, id: string, clients: readonly string[], faultMs: number): readonly WorkItem[] {
  const isCutShort = random.between(0, 3) === 0;
  const canBeUndone = random.between(0, 1) === 0;
  const steps = drawSteps(random, isCutShort).map((step) => drawElements(random, step));
  const task: TaskDefinition = {
    id,
    description: '',
    schedule: drawSchedule(random, canBeUndone),
    executor: { kind: 'workflow', steps: canBeUndone ? drawUndos(random, steps) : steps },
    retry: { ...RETRY, maxAttempts: 1 },
    timeoutMs: isCutShort ? random.between(500, 4_000) : 60_000,
    leaseMs: 1_500,
    dedupeKey: '',
    simulate: DEFAULT_SIMULATE,
  };
  const atMs = random.between(EARLIEST_MS, faultMs - 1);
  const to = `${clients[random.between(0, clients.length - 1)] ?? ''}/client`;
  const submission = { atMs, to, message: { type: 'submit-task', submissionId: 's1', task } };
  if (task.schedule.kind === 'cron' || random.between(0, 2) > 0) return [submission];
  const message = { type: 'cancel-execution', executionId: submittedRunId(id, 's1') };
  return [submission, { atMs: atMs + random.between(0, 3_000), to, message }];
}

function drawSchedule(random: Random, canBeUndone: boolean): Schedule {
  if (random.between(0, 2) > 0) return { kind: 'now' };
  const overlap = (['skip', 'queue-one', 'replace'] as const)[random.between(0, canBeUndone ? 1 : 2)]!;
  const policies = { misfire: 'run-once', misfireGraceMs: 2_000, overlap } as const;
  return { kind: 'cron', expression: '*/5 * * * * *', timeZone: 'UTC', ...policies };
}

/**
 * Each step depends on a random subset of the earlier steps. If `isCutShort` is set, some steps run far beyond the
 * deadline.
 */
function drawSteps(random: Random, isCutShort: boolean): readonly Step[] {
  const ids = Array.from({ length: random.between(2, STEPS) }, (_, n) => `step-${n + 1}`);
  return ids.map((id, n) => {
    const after = ids.slice(0, n).filter(() => random.between(0, 1) === 0);
    const isEndless = isCutShort && random.between(0, 1) === 0;
    const duration = isEndless ? { minDurationMs: ENDLESS_MS, maxDurationMs: ENDLESS_MS } : { maxDurationMs: 1_500 };
    return {
      id,
      after,
      when: after.length === 0 ? 'succeeded' : STEP_CONDITIONS[Math.max(0, random.between(-2, 2))]!,
      executor: { kind: 'function', name: 'simulated', input: null },
      retry: RETRY,
      timeoutMs: 2 * ENDLESS_MS,
      leaseMs: 1_500,
      simulate: { ...DEFAULT_SIMULATE, ...duration, exitCode: random.between(0, 4) === 0 ? 3 : 0 },
    };
  });
}

/** Gives most steps a compensation. Some compensations need a retry, and a few fail permanently. */
function drawUndos(random: Random, steps: readonly Step[]): readonly Step[] {
  return steps.map((step) => {
    if (random.between(0, 3) === 0 || step.forEach !== undefined) return step;
    const ending = [{}, {}, { failFirst: 1 }, { exitCode: random.between(0, 3) === 0 ? 3 : 0 }][random.between(0, 3)]!;
    const { executor, retry, leaseMs } = step;
    if (executor.kind === 'workflow') return step;
    const simulate = { ...DEFAULT_SIMULATE, ...ending };
    return { ...step, undo: { executor, retry, timeoutMs: 10_000, leaseMs, simulate } };
  });
}
