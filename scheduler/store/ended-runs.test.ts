import { expect, it } from 'vitest';
import { taskOf } from '../single-node.fixture.js';
import { WholeNode } from '../whole-node.fixture.js';
import { endedRunsIn } from './ended-runs.js';
import { finishedMsOf, KEYS } from './keys.js';
import { runIn } from './stored-run.js';

it('a finished run is listed under its end time', () => {
  const node = new WholeNode();
  node.request({ type: 'submit', submissionId: '1', task: taskOf('a', { kind: 'delay', delayMs: 60_000 }) });
  expect(node.request({ type: 'cancel', executionId: 'a=1' })).toMatchObject({ type: 'cancelled' });
  const [entry] = node.read(KEYS.ended);
  const [done] = node.read(KEYS.doneRuns);
  expect(endedRunsIn(entry!)).toMatchObject([{ executionId: 'a=1' }]);
  expect(finishedMsOf(entry!.key)).toBe(runIn(done!)!.value.finishedMs);
  expect(entry!.modRevision).toBe(done!.modRevision);
});
