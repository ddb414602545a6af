import { expect, test } from 'vitest';
import { exampleRun } from '../../../scheduler/single-node.fixture.js';
import { doneKey } from '../../../scheduler/store/index.js';
import { violationIn } from '../../planted/made-up-run.fixture.js';
import { historyKeepsToItsBounds } from './bounds.js';

const HOUR_MS = 3_600_000;

/** Ten runs end at `endedMs` of a minute, after which the cluster time jumps an hour ahead. One run may stay. */
function violationFor(endedMs: number): string | undefined {
  const runs = Array.from({ length: 10 }, (_, n) => exampleRun(`a=${n}`, 'SUCCEEDED', 1, endedMs + n));
  const entries = new Map(
    runs.map((value) => [value.executionId, { key: doneKey(value.executionId), value, createRevision: 7 }]),
  );
  return violationIn({ eventually: { historyKeepsToItsBounds } }, 'historyKeepsToItsBounds', {
    params: { options: { scheduler: { retentionCount: 1, retentionLeastMs: 40_000 } } },
    seen: [
      ['n1', endedMs, 'execution-changed', { executionId: 'a=0', state: 'SUCCEEDED', revision: 7 }],
      ['n1', 50_000, 'cluster-time', { clusterMs: HOUR_MS }],
    ],
    states: { 'n1/auditor': { store: { mirrors: new Map([['all', { entries }]]) } } },
  });
}

test('after a jump in cluster time, surplus runs are overdue only when they are really old enough', () => {
  expect([violationFor(18_000), violationFor(5_000)]).toEqual([undefined, 'n1: 9 of 10 runs should have been removed']);
});
