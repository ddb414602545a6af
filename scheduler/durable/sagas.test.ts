import { expect, test } from 'vitest';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { flowOf } from '../../service/node/driven-run.fixture.js';
import { MAIL } from '../api-actor/member.fixture.js';
import { NEWEST_VERSION, OLDEST_VERSION } from '../model/cluster-versions.js';
import { childRunId } from '../model/durable/durable-run.js';
import type { AttemptResult } from '../model/executors/work.js';
import { DurableMember } from './durable-member.fixture.js';

test.each([
  [OLDEST_VERSION, undefined],
  [NEWEST_VERSION, true],
])('at version %i, the mark that gives the work of a saga time to finish is %s', (version, mark) => {
  const member = new DurableMember(4, {}, raftCoordinator, version);
  const parent = member.start('a');
  member.call(parent, { kind: 'append', at: 0, records: [1], children: [{ step: 's', task: MAIL, isInSaga: true }] });
  member.request({ type: 'submit', submissionId: '1', task: flowOf('steps: [{ id: a, RUN, UNDO }]') });
  member.passMs(1_000, 20);
  const runIds = [childRunId(parent.durable!.scope, 's', 'mail'), 'flow=1+a'];
  expect(runIds.map((runId) => member.show(runId).isInSaga)).toEqual([mark, mark]);
});

test.each(['a', 'a+1'])(
  'a retry does not start step %s as a durable function if it has used its key as a plain one',
  (path) => {
    const member = new DurableMember(4);
    const call = 'run: { function: pay }, retry: { maxAttempts: 1 }';
    const task = flowOf(
      `steps: [{ id: a, ${call}${path === 'a' ? '' : ', forEach: [x]'} }, { id: b, after: a, ${call} }]`,
    );
    const attemptOf = (runId: string) => (member.passMs(2_000, 20), member.attemptOf(runId)!);
    const retry = (executionId: string, options = {}): string => {
      member.passMs(2_000, 20);
      const answer = member.request({ type: 'retry-run', executionId, submissionId: 'r', ...options });
      return (answer as { readonly executionId: string }).executionId;
    };
    /** Returns the step's state after a worker has reported that its function is durable. */
    const afterMarking = (runId: string): string => {
      member.end(attemptOf(runId), { kind: 'suspended', seen: 0, untilMs: 0 });
      member.passMs(2_000, 20);
      return member.show(runId).state;
    };
    member.request({ type: 'submit', submissionId: '1', task });
    member.finish(attemptOf(`flow=1+${path}`), { ok: false, error: 'no response', mayHaveHappened: true });
    const second = retry('flow=1');
    expect(afterMarking(`${second}+${path}`)).toBe('FAILED');
    const third = retry(second);
    member.finish(attemptOf(`${third}+${path}`), { ok: true, value: null });
    expect(afterMarking(`${third}+b`)).toBe('RUNNING');
  },
);

test.each(['retry-run', 'submit'])('after %s, a step does not get a signal that the earlier run has had', (type) => {
  const member = new DurableMember(4);
  const flow = flowOf('steps: [{ id: a, run: { function: pay }, retry: { maxAttempts: 1 } }]');
  const task = type === 'submit' ? { ...flow, dedupeKey: 'k', dedupeWhileOpen: true } : flow;
  const codes = [];
  let answer = member.request({ type: 'submit', submissionId: '1', task });
  for (const id of ['2', '3', '4']) {
    const { executionId } = answer as { readonly executionId: string };
    const end = (how: Parameters<typeof member.end>[1]) => {
      member.passMs(2_000, 20);
      member.end(member.attemptOf(`${executionId}+a`)!, how);
    };
    end({ kind: 'suspended', seen: 0, untilMs: 0 });
    codes.push((member.signal(`${executionId}+a`, id, 1, { key: 'e1' }) as { readonly code?: string }).code);
    end({ kind: 'failed' });
    member.passMs(2_000, 20);
    answer = member.request(
      type === 'submit'
        ? { type, submissionId: id, task }
        : { type: 'retry-run', executionId, submissionId: id, fresh: true },
    );
  }
  expect(codes).toEqual([undefined, 'taken', 'taken']);
});

test.each([
  [{ dedupeWhileOpen: true }, { dedupeWhileOpen: true }],
  [{ dedupeWhileOpen: true }, {}],
  [{ dedupeForMs: 1 }, { dedupeForMs: 1 }],
])('a retry with %j is refused if a run with %j has ended since the retry was planned', (own, other) => {
  const member = new DurableMember(4);
  const runOf = (submissionId: string, options: object, result: AttemptResult): string => {
    const task = { ...MAIL, retry: { ...MAIL.retry, maxAttempts: 1 }, dedupeKey: 'k', ...options };
    const { executionId } = member.request({ type: 'submit', submissionId, task }) as { readonly executionId: string };
    member.passMs(1_000, 20);
    member.finish(member.attemptOf(executionId)!, result);
    return executionId;
  };
  const executionId = runOf('1', own, { ok: false, error: 'declined', mayHaveHappened: true });
  const laterId = runOf('2', other, { ok: true, value: null });
  const retry = { type: 'retry-run', executionId, submissionId: 'r' } as const;
  expect(member.request(retry)).toMatchObject({ reason: expect.stringContaining(`${laterId} has the same key`) });
  expect(member.request({ ...retry, keepOthers: true })).toMatchObject({ type: 'accepted' });
});

test('a step asks for its signal again until it has shown whether it is durable', () => {
  const member = new DurableMember(4);
  const task = flowOf('steps: [{ id: a, run: { function: pay } }, { id: b, run: { function: mail } }]');
  member.request({ type: 'submit', submissionId: '1', task });
  member.passMs(2_000, 20);
  const reason = expect.stringContaining('again');
  expect(member.signal('flow=1+a', '1')).toMatchObject({ code: 'unknown-run', reason });
  member.end(member.attemptOf('flow=1+a')!, { kind: 'suspended', seen: 0 });
  member.finish(member.attemptOf('flow=1+b')!, { ok: false, error: 'down', mayHaveHappened: true });
  expect(member.signal('flow=1+a', '2')).toMatchObject({ type: 'signalled' });
  expect(member.signal('flow=1+b', '3')).toMatchObject({ code: 'not-durable' });
});
