import { expect, test } from 'vitest';
import { flowOf } from '../../../service/node/driven-run.fixture.js';
import { WholeNode } from '../../whole-node.fixture.js';
import type { WorkInput } from '../executors/work.js';

test('tasks and steps get baggage without a valid traceparent', () => {
  const node = new WholeNode();
  const submissions = [
    { task: flowOf('RUN'), trace: { baggage: 'tenant=7' } },
    { task: flowOf('RUN'), trace: { traceparent: 'broken', tracestate: 'a=1', baggage: 'tenant=7' } },
    { task: flowOf('steps: [{ id: a, RUN }]'), trace: { baggage: 'tenant=7' } },
  ];
  for (const [index, submission] of submissions.entries()) {
    node.request({ type: 'submit', submissionId: String(index), ...submission });
  }
  node.passMs(1_000, 20);
  expect(node.node.works.map(({ input }) => (input as WorkInput).trace)).toEqual(
    Array(3).fill({ baggage: 'tenant=7' }),
  );
});
