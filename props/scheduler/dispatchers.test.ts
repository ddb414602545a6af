import { expect, test } from 'vitest';
import type { Plain } from '../../runtime/schema/data.js';
import type { Monitor } from '../../sim/index.js';
import { tokensDiffer } from './runs.js';
import { deposedDispatchersCommitNothing } from './planners.js';

type Observed = { readonly type: string; readonly [field: string]: Plain };

function findViolation(monitor: Monitor, facts: readonly Observed[]): string | undefined {
  const records = facts.map((observation, step) => {
    return { node: 'n1', incarnation: 1, step, atUs: step, actor: 'a', lamport: step, observation };
  });
  return records.map((record) => monitor.observe?.(record)).find((violation) => violation !== undefined);
}

test('a dispatcher commits nothing after a dispatcher with a higher token has committed', () => {
  const assigned = (token: number, revision: number): Observed => {
    return { type: 'executions-assigned', token, revision, count: 1 };
  };
  const takenBack: Observed = { type: 'execution-taken-back', token: 5, revision: 11, executionId: 'e', attempt: 1 };
  // Commits may be observed out of order.
  expect(findViolation(deposedDispatchersCommitNothing(), [takenBack, assigned(3, 10)])).toBeUndefined();
  expect(findViolation(deposedDispatchersCommitNothing(), [takenBack, assigned(3, 12)])).toContain('token 3');
});

test('no two attempts share a fencing token', () => {
  const claimed = (executionId: string, token: number): Observed => {
    return { type: 'attempt-claimed', executionId, attempt: 1, token };
  };
  expect(findViolation(tokensDiffer(), [claimed('e', 1), claimed('f', 2), claimed('e', 1)])).toBeUndefined();
  expect(findViolation(tokensDiffer(), [claimed('e', 1), claimed('f', 1)])).toContain('token 1');
});
