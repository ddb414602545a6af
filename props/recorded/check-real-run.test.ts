import { describe, expect, it } from 'vitest';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { checkRealRun, type RealRunCheck } from './check-real-run.js';

function checkRun(records: readonly ObservedRecord[], settledUs: number): RealRunCheck {
  return checkRealRun({ coordinator: raftCoordinator, records, tasks: [], settledUs });
}

function record(node: string, lamport: number, observation: ObservedRecord['observation']): ObservedRecord {
  return { node, incarnation: 1, step: lamport, atUs: lamport * 1000, actor: 'a', lamport, observation };
}

/**
 * These records show a healthy scheduler with an active planner. Any violation must therefore come from the side
 * effects that a test adds.
 */
const quiet = [record('n1', 1, { type: 'planner-active', token: 1 })];

describe('checking a real run', () => {
  it('accepts a correct run and lists the checked properties', () => {
    const records = [
      ...quiet,
      record('sink', 5, { type: 'effect-applied', executionId: 'report=1', attempt: 1, token: 7 }),
      record('sink', 6, { type: 'effect-refused', executionId: 'report=1', attempt: 2, token: 9, reason: 'duplicate' }),
    ];
    const { violations, judged, seen } = checkRun(records, 10_000);
    expect(violations).toEqual([]);
    expect(judged).toEqual(expect.arrayContaining(['effect-at-most-once', 'accepted-tasks-end', 'election-safety']));
    expect(seen).toEqual(['duplicate-effect-refused']);
  });

  it('detects an effect that was applied twice', () => {
    const records = [
      ...quiet,
      record('sink', 5, { type: 'effect-applied', executionId: 'report=1', attempt: 1, token: 7 }),
      record('sink', 6, { type: 'effect-applied', executionId: 'report=1', attempt: 2, token: 9 }),
    ];
    expect(checkRun(records, 10_000).violations).toEqual([
      expect.objectContaining({ property: 'effect-at-most-once', step: 'sink:6' }),
    ]);
  });

  it('detects two leaders in one term', () => {
    const records = [
      ...quiet,
      ...['n1', 'n2'].map((node) => record(node, 2, { type: 'raft-became-candidate', term: 4, from: 'follower' })),
      ...['n1', 'n2'].map((node) => record(node, 3, { type: 'raft-became-leader', term: 4, lastIndex: 0 })),
    ];
    expect(checkRun(records, 10_000).violations).toEqual([expect.objectContaining({ property: 'election-safety' })]);
  });

  it('checks liveness only up to the time when the run settled', () => {
    const records = [...quiet, record('n2', 20, { type: 'planner-active', token: 2 })];
    expect(checkRun(records, 10_000).violations).toEqual([]);
    expect(checkRun(records, 30_000).violations).toEqual([
      expect.objectContaining({ property: 'one-planner-at-last' }),
    ]);
  });
});
