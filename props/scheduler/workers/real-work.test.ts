import { expect, test } from 'vitest';
import { changed, endAt, recordOf, RUNNING, setup, type Observed } from '../observations.fixture.js';
import { RunLog } from '../run-log.js';
import { withRealWorkProperties } from './real-work.js';

const CRASH: Observed = ['n1', 20, 'node-crashed'];
const SUCCESS: Observed = ['n1', 10, 'work-finished', { workId: 2, nodeMs: 10, result: { ok: true } }];
const SNOOZE: Observed = ['n2', 35, 'work-finished', { workId: 4, nodeMs: 35, result: { ok: false, snoozeMs: 1 } }];

function started(node: string, atMs: number, token: number, snoozes: number): Observed[] {
  const input = { executionId: 'e', taskId: 'every-second', attempt: 1, fencingToken: token };
  return [
    changed({ ...RUNNING, token, revision: token, ...(snoozes > 0 && { snoozes }) }, node, atMs),
    [node, atMs, 'work-started', { workId: token, nodeMs: atMs, input }],
  ];
}

/** n1 starts attempt 1, and `facts` follow. */
function check(facts: readonly Observed[]) {
  const log = new RunLog();
  for (const fact of [...started('n1', 0, 2, 0), ...facts]) log.observe(recordOf(fact));
  const property = withRealWorkProperties({}, true).always!['outcomes-match-work']!;
  return property(setup, { the: () => log as never }).end!(endAt(1_000));
}

test.each([
  ['no snooze was stored', [CRASH, ...started('n2', 30, 4, 0)]],
  ['only its second start snoozed', [CRASH, ...started('n2', 30, 4, 0), SNOOZE, ...started('n3', 40, 6, 1)]],
  ['it has the same token', [CRASH, ...started('n2', 30, 2, 0)]],
  ['it is still running', started('n2', 30, 4, 1)],
  ['it succeeded before the crash', [SUCCESS, CRASH, ...started('n2', 30, 4, 1)]],
  ['it has already restarted after the snooze', [CRASH, ...started('n2', 30, 4, 1), ...started('n3', 40, 6, 1)]],
])('an attempt must not start again if %s', (_why, facts) => {
  expect(check(facts)).toContain('was started twice');
});
