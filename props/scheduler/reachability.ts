import { getOrInsert } from '../../runtime/collections/lists.js';
import { QUIET_SHARE } from '../../scheduler/dispatcher/index.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../scheduler/options.js';
import type { Lookout } from '../../sim/properties/property.js';
import { watching } from '../watching.js';
import type { SchedulerObservation } from '../../scheduler/index.js';

/** Builds a property that is reached once two different nodes have emitted this type of observation. */
export function onTwoNodes(type: SchedulerObservation['type']): () => Lookout {
  return () => {
    const nodes = new Set<string>();
    return watching([type], (_fact, { node }) => nodes.add(node).size > 1);
  };
}

export const dispatcherChanged = onTwoNodes('dispatcher-active');

/**
 * An API actor can reserve part of a concurrency limit. This property detects that the dispatcher revoked such a
 * reservation while it was unused. No observation reports this directly, but revoking makes the dispatcher emit an
 * extra `dispatcher-announced`. So look for two announcements that are closer together than usual.
 */
export const slotsRevoked = (): Lookout => {
  const routineUs = 1_000 * DEFAULT_SCHEDULER_OPTIONS.retentionLeastMs * QUIET_SHARE;
  const announcedUs = new Map<number, number>();
  return watching(['dispatcher-announced'], ({ token }, { atUs }) => {
    const sinceUs = atUs - (announcedUs.get(token) ?? -Infinity);
    announcedUs.set(token, atUs);
    return sinceUs < routineUs;
  });
};

export const runsAssigned = (): Lookout => watching(['executions-assigned'], ({ count }) => count > 1);

export const plannerChanged = onTwoNodes('planner-active');

/** A node crashed while it was running an attempt. */
export const workerDiedHoldingTask = (): Lookout => {
  const held = new Map<string, Set<string>>();
  const types = ['attempt-started', 'attempt-reported', 'attempt-preempted', 'report-refused', 'node-crashed'] as const;
  return watching(types, (fact, { node }) => {
    const runs = getOrInsert(held, node, () => new Set<string>());
    if (fact.type === 'node-crashed') return runs.size > 0;
    if (fact.type === 'attempt-started') runs.add(fact.executionId);
    else runs.delete(fact.executionId);
    return false;
  });
};

/** Two planners considered themselves the leader at the same time. */
export const plannersOverlapped = (): Lookout => {
  const active = new Set<string>();
  return watching(['planner-active', 'planner-inactive', 'node-crashed', 'node-halted'], ({ type }, { node }) => {
    if (type === 'planner-active') active.add(node);
    else active.delete(node);
    return active.size > 1;
  });
};

export const leaseLost = (): Lookout => watching(['worker-lease'], ({ stage }) => stage === 'lost');
export const leaseWarned = (): Lookout => watching(['worker-lease'], ({ stage }) => stage === 'warned');
export const staleEffectRefused = (): Lookout => watching(['effect-refused'], ({ reason }) => reason === 'stale');
export const duplicateEffectRefused = (): Lookout =>
  watching(['effect-refused'], ({ reason }) => reason === 'duplicate');
export const attemptRetried = (): Lookout =>
  watching(['execution-changed'], ({ state, outcome }) => state === 'PENDING' && outcome === 'failed');
export const attemptTimedOut = (): Lookout => watching(['execution-changed'], ({ outcome }) => outcome === 'timed-out');
export const attemptsExhausted = (): Lookout => watching(['execution-changed'], ({ state }) => state === 'FAILED');
export const runCancelled = (): Lookout => watching(['execution-changed'], ({ state }) => state === 'CANCELLED');
export const runReaped = (): Lookout => watching(['execution-reaped', 'execution-taken-back'], () => true);
export const submissionDeduplicated = (): Lookout => watching(['task-accepted'], ({ isDuplicate }) => isDuplicate);
export const submissionRepeated = (): Lookout => watching(['submission-sent'], ({ tries }) => tries > 1);
export const reportRefused = (): Lookout => watching(['report-refused'], () => true);

/** A new planner recorded ticks that had become due while there was no planner. */
export const tickCaughtUp = (): Lookout => {
  const planners = new Set<string>();
  return watching(['planner-active', 'plan-committed'], (fact, { node }) => {
    if (fact.type === 'plan-committed') return planners.size > 1 && fact.caughtUp > 0;
    planners.add(node);
    return false;
  });
};

export const tickCoalesced = (): Lookout => watching(['tick-recorded'], ({ outcome }) => outcome === 'coalesced');
export const tickMisfired = (): Lookout => watching(['tick-recorded'], ({ outcome }) => outcome === 'skipped-misfire');
export const tickOverlapped = (): Lookout =>
  watching(['tick-recorded'], ({ outcome }) => outcome === 'skipped-overlap');
export const tickSuperseded = (): Lookout => watching(['tick-recorded'], ({ outcome }) => outcome === 'superseded');
