import { fnv1a, hash32 } from '../../../runtime/codec/string-hash.js';
import type { RunRecord } from '../../model/run/records.js';
import type { ClaimPlan, WorkerContext, WorkerState } from './state.js';

/*
 * Two workers should rarely claim the same run at the same time, because on gossip both would run the task. So they take
 * turns. Every worker computes the same order from the list of live members (rendezvous hashing).
 */

/**
 * Workers try to claim a run in order of rank. Ranks 0 and 1 have one worker each. All other workers share this rank.
 */
const LAST_RANK = 2;
/**
 * A worker claims the oldest due run first. For each higher-ranked worker, it treats a run as this much newer. Ranks
 * differ from run to run, so workers tend to pick different runs.
 */
const PENALTY_PER_RANK_MS = 5_000;

/**
 * Decides when this worker will try to claim a run. The delay starts when the worker first sees that the run is due.
 */
export function planClaim(context: WorkerContext, state: WorkerState, { executionId, attempt }: RunRecord): ClaimPlan {
  const known = state.plans.get(executionId);
  // Each attempt gets a new delay. Otherwise all workers would claim the retry at the same time.
  if (known?.attempts === attempt) return known;
  const plan = { ...turnOf(context.node, state, executionId, context.nowMs()), attempts: attempt };
  state.plans.set(executionId, plan);
  return plan;
}

function turnOf(node: string, state: WorkerState, runId: string, nowMs: number): Omit<ClaimPlan, 'attempts'> {
  const { claimSpreadMs } = state.options;
  const jitterMs = claimSpreadMs <= 1 ? 0 : (fnv1a(`${node}/${runId}`) >>> 0) % claimSpreadMs;
  const rank = rankOf(node, state, runId);
  const delayMs = (rank * claimSpreadMs) / LAST_RANK + (rank === LAST_RANK ? jitterMs : 0);
  return { atMs: nowMs + delayMs, penaltyMs: rank * PENALTY_PER_RANK_MS };
}

function rankOf(node: string, { alive }: WorkerState, runId: string): number {
  const own = hash32(`${node}/${runId}`);
  let rank = 0;
  for (const other of alive) if (hash32(`${other}/${runId}`) > own && ++rank === LAST_RANK) break;
  return rank;
}
