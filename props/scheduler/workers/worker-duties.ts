import type { Monitor, Properties } from '../../../sim/index.js';
import { watching } from '../../watching.js';
import { ofEachWork } from './real-work.js';
import { clockErrorMs } from '../run-log.js';
import { isStep } from '../workflows/workflows.js';

/** After the faults are healed, members reconnect and elect their leaders within this time. */
const RECOVERY_MS = 10_000;
/**
 * The longest allowed start delay. On gossip, a worker can wait up to 1.6 s for competing claims from other workers.
 */
const START_MAX_MS = 2_500;
/** Every worker has at least this many slots. */
const SLOTS_MIN = 2;

/**
 * A run starts soon after it is due, provided that the cluster is healthy and has free slots. Runs with a concurrency
 * or rate limit are exempt.
 */
const dueWorkStartsPromptly = ofEachWork(
  ({ input, startedMs }, { executionId, states }, { log, end, tasks, excuses }) => {
    const { notBeforeMs, seenMs } = states.find(({ attempt }) => attempt === input.attempt) ?? {};
    const waiting = states.find(({ state, attempt }) => state === 'PENDING' && attempt === input.attempt - 1);
    if (notBeforeMs === undefined || seenMs === undefined || waiting === undefined || isStep(executionId))
      return undefined;
    const dueMs = Math.max(waiting.seenMs, notBeforeMs - log.clockOffsetMs.min);
    const isHealthy =
      dueMs > (end.healedAtMs ?? 0) + RECOVERY_MS && end.core.length === end.nodes.length && clockErrorMs(log) < 1_000;
    const isLimited = tasks.get(input.taskId)?.limit !== undefined || input.taskId.includes(':');
    if (excuses('limited or not recovered', !isHealthy || isLimited) || startedMs - dueMs <= START_MAX_MS)
      return undefined;
    const busy = log
      .all()
      .flatMap(({ works }) =>
        works.filter((work) => work.startedMs < startedMs && work.endedMs > dueMs + START_MAX_MS / 2),
      );
    const workers = end.setup.nodes.filter(({ role }) => role === 'server');
    return busy.length >= SLOTS_MIN * workers.length
      ? undefined
      : `started ${Math.round(startedMs - dueMs)} ms after it was due`;
  },
);

/** A node that has reported itself drained starts no more work, so it can be stopped without losing an attempt. */
function drainedNodesStartNothing(): Monitor {
  const drained = new Set<string>();
  return watching(['node-drained', 'work-started'], (fact, { node, incarnation }) => {
    if (fact.type === 'node-drained') return void drained.add(`${node} ${incarnation}`);
    return drained.has(`${node} ${incarnation}`)
      ? `${node} started ${fact.input.executionId} after it had drained`
      : undefined;
  });
}

/** If a failed attempt saved a checkpoint, the next attempt receives it. */
const checkpointsReachTheRetry = ofEachWork(({ input, result, report }, { works }) => {
  const next = works.find((other) => other.input.attempt === input.attempt + 1);
  if (report === undefined || result?.progress === undefined || next === undefined) return undefined;
  return next.input.checkpoint === result.progress ? undefined : 'left a checkpoint that the next attempt did not get';
});

/** Adds properties about when workers start attempts and which checkpoint each attempt receives. */
export function withWorkerProperties(properties: Properties, isLinearizable: boolean): Properties {
  const always = { ...properties.always, 'drained-nodes-start-nothing': drainedNodesStartNothing };
  if (!isLinearizable) return { ...properties, always };
  return {
    ...properties,
    always: { ...always, 'checkpoints-reach-the-retry': checkpointsReachTheRetry },
    eventually: { ...properties.eventually, 'due-work-starts-promptly': dueWorkStartsPromptly },
  };
}
