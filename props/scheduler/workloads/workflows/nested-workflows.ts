import type { Random } from '../../../../runtime/ports.js';
import {
  allSteps,
  fannedOut,
  hasUndo,
  STEP_CONDITIONS,
  workflowOf,
  type FanOut,
  type Step,
  submittedRunId,
} from '../../../../scheduler/model/index.js';
import { DEFAULT_RETRY, DEFAULT_SIMULATE, type TaskDefinition } from '../../../../scheduler/index.js';
import type { WorkItem } from '../../../../sim/setup.js';
import { oneIn } from '../draws.js';

/** By this time most clusters have reached the version that supports nested workflows. */
const EARLIEST_MS = 6_000;
/** A duration that is longer than any simulation. */
const NEVER_MS = 100_000;

const WORK = Object.freeze({
  executor: { kind: 'function', name: 'simulated', input: null },
  retry: { ...DEFAULT_RETRY, initialMs: 200, maxMs: 1_000, maxAttempts: 3 },
  timeoutMs: NEVER_MS,
  leaseMs: 1_500,
  simulate: { ...DEFAULT_SIMULATE, minDurationMs: 10, maxDurationMs: 200 },
} as const);

interface Level {
  readonly random: Random;
  readonly depth: number;
  readonly canBeUndone: boolean;
  /**
   * True if an enclosing workflow has a short deadline. This nested workflow may then contain steps that never finish
   * by themselves.
   */
  readonly isCutShort: boolean;
}

/**
 * Generates nested workflows with deadlines, conditions, dynamically planned steps and compensations, plus a sharded
 * task and a broadcast. Some of the runs are cancelled.
 */
export function drawNestedWorkflows(random: Random, clients: readonly string[], faultMs: number): readonly WorkItem[] {
  const tree = (canBeUndone: boolean) =>
    workflowOf(drawSteps({ random, depth: 1, canBeUndone, isCutShort: false }), NEVER_MS);
  const works = {
    tree: tree(false),
    'tree-saga': tree(true),
    'each-shard': fannedOut(WORK, drawShards(random, 6)),
    'each-worker': fannedOut({ ...WORK, simulate: { ...WORK.simulate, maxDurationMs: 3_000 } }, drawBroadcast(random)),
  };
  return Object.entries(works).flatMap(([id, work]): readonly WorkItem[] => {
    const task: TaskDefinition = { id, description: '', schedule: { kind: 'now' }, dedupeKey: '', ...work };
    const atMs = random.between(EARLIEST_MS, faultMs - 1);
    const to = `${clients[random.between(0, clients.length - 1)] ?? ''}/client`;
    const submission = { atMs, to, message: { type: 'submit-task', submissionId: `${id}-1`, task } };
    if (!oneIn(random, 4)) return [submission];
    const message = { type: 'cancel-execution', executionId: submittedRunId(id, `${id}-1`) };
    return [submission, { atMs: atMs + random.between(0, 2_000), to, message }];
  });
}

function drawSteps(level: Level): readonly Step[] {
  const { random, depth } = level;
  const ids = Array.from({ length: depth === 1 ? 3 : 2 }, (_, n) => `s${depth}-${n + 1}`);
  return ids.map((id, n) => {
    const after = ids.slice(0, n).filter(() => !oneIn(random, 3));
    const [first] = after;
    const step = { ...drawStep(level, id), after };
    if (first === undefined) return step;
    const when = STEP_CONDITIONS[Math.max(0, random.between(-4, 3))]!;
    const comparison = { step: first, path: 'exitCode', operator: 'exists', value: oneIn(random, 2) } as const;
    return oneIn(random, 5) ? { ...step, when, if: { needs: 'all', of: [comparison] } } : { ...step, when };
  });
}

function drawStep(level: Level, id: string): Step {
  const { random, depth } = level;
  if (depth === 3 || oneIn(random, depth === 1 ? 3 : 2)) return drawLeaf(level, id);
  if (oneIn(random, 6)) return drawPlanned(level, id);
  const hasDeadline = oneIn(random, 3);
  const isCutShort = level.isCutShort || hasDeadline;
  const step = subWorkflow(
    id,
    drawSteps({ ...level, depth: depth + 1, isCutShort }),
    hasDeadline ? random.between(200, 1_500) : NEVER_MS,
  );
  if (oneIn(random, 4)) return { ...step, forEach: { step: '', list: ['a', 'b'], atOnce: random.between(1, 2) } };
  if (oneIn(random, 5)) return { ...step, ...drawShards(random, 2) };
  // Some steps have a route that no worker matches, and are meant to end at their deadline. Do not broadcast those: a
  // broadcast would start on no worker, so the deadline would never begin.
  const mayBroadcast = !hasUndo(step) && allSteps([step]).every(({ route }) => route === undefined);
  return mayBroadcast && oneIn(random, 4) ? { ...step, ...drawBroadcast(random) } : step;
}

function drawLeaf({ random, canBeUndone, isCutShort }: Level, id: string): Step {
  const ending = (rarity: number) => ({
    ...WORK.simulate,
    exitCode: oneIn(random, rarity) ? 3 : 0,
    failFirst: Number(oneIn(random, 4)),
  });
  // A long backoff, so that the retry often falls after the deadline.
  const retry = isCutShort ? { ...WORK.retry, initialMs: 1_000 } : WORK.retry;
  const step: Step = { id, after: [], when: 'succeeded', ...WORK, retry, simulate: ending(10) };
  if (isCutShort && oneIn(random, 5)) return { ...step, route: { labels: ['nowhere'] } };
  const slow = isCutShort && oneIn(random, 4) ? { minDurationMs: 6_000, maxDurationMs: 6_000 } : {};
  const undo = canBeUndone && !oneIn(random, 4) ? { undo: { ...WORK, simulate: ending(5) } } : {};
  return { ...step, simulate: { ...step.simulate, ...slow }, ...undo };
}

/**
 * Generates a step whose sub-steps are planned at run time. A simulated attempt cannot return a plan, so the plan is
 * passed as the only element of a literal list.
 */
function drawPlanned(level: Level, id: string): Step {
  const names = ['p1', 'p2', 'p3'];
  const plan = names.map((name, n) => ({
    id: name,
    use: 'template',
    after: names.slice(0, n).filter(() => oneIn(level.random, 2)),
  }));
  const planned = { ...subWorkflow('planned', [drawLeaf(level, 'template')], NEVER_MS), plannedBy: id };
  return { ...subWorkflow(id, [planned], NEVER_MS), forEach: { step: '', list: [plan], atOnce: 1 } };
}

function subWorkflow(id: string, steps: readonly Step[], timeoutMs: number): Step {
  return { id, after: [], when: 'succeeded', ...workflowOf(steps, timeoutMs) };
}

function drawShards(random: Random, most: number): FanOut {
  return { shards: { count: random.between(2, most), atOnce: random.between(1, most) } };
}

function drawBroadcast(random: Random): FanOut {
  return { broadcast: { atOnce: random.between(1, 3), graceMs: random.between(0, 3_000) } };
}
