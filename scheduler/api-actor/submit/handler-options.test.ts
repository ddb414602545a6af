import { expect, it } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import { workflowOf } from '../../model/workflow/fan-out.js';
import { batchOf, createdAnswer, type Submit, type SubmittedMany } from '../../requests/batch.js';
import { MAIL, Member } from '../member.fixture.js';

const call = (name: string, input: number) => ({ kind: 'function', name, input }) as const;
const TASK = { ...MAIL, executor: call('mail', 1) };

function declaring(options: object): Member {
  const member = new Member();
  member.ask('n1/scheduler', { type: 'declare-handlers', handlers: [{ name: 'mail', options }] } as Message);
  member.passMs(100);
  return member;
}

const KEY_OPTIONS = [{ dedupeForMs: 60_000 }, { dedupeWhileOpen: true }, { debounceMs: 60_000 }];
const KEYED: Submit = { type: 'submit', submissionId: 's', task: { ...TASK, dedupeKey: 'k' } };

it.each(KEY_OPTIONS)('a batch responds with the id of the run if the handler declares %j', (options) => {
  const { others } = declaring(options).ask('n1/scheduler', batchOf([KEYED])) as SubmittedMany;
  expect(others[0]?.answer ?? createdAnswer(KEYED)).toMatchObject({ executionId: 'mail=s', isDuplicate: false });
});

it.each(KEY_OPTIONS)('%j is not added while an older member may store the same key without it', (options) => {
  const member = declaring(options);
  member.node.tell('n1/scheduler', { type: 'store-ready', version: OLDEST_VERSION } as Message);
  expect(member.ask('n1/scheduler', KEYED)).toEqual(createdAnswer(KEYED));
});

it("an amendment replaces the input of the run's version, if that has its own", () => {
  const member = new Member();
  const version = { name: 'v2', weight: 100, executor: call('mail2', 2) };
  member.send('s', { ...TASK, rollout: { name: 'mail', stable: 'v1', versions: [version], rollBack: null } });
  member.passMs(100);
  const amendment = { input: { value: 3 } };
  const result = { ok: false, error: 'amended', mayHaveHappened: false, snoozeMs: 0, amendment } as const;
  member.node.node.workDone(member.node.works.shift()!.workId, result);
  member.passMs(100);
  expect(member.node.works).toMatchObject([{ input: { executor: call('mail2', 3) } }]);
});

it('work that is still running when its worker stops is retried after the given delay', () => {
  const member = new Member();
  member.send('s', { retry: { ...MAIL.retry, maxAttempts: 2 } });
  member.passMs(100);
  const result = {
    ok: false,
    error: 'slow',
    mayHaveHappened: true,
    isStillRunning: true,
    retryAfterMs: 9_000,
  } as const;
  member.node.node.workDone(member.node.works.shift()!.workId, result);
  member.passMs(8_000, 100);
  expect(member.running).toEqual([]);
  member.passMs(2_000, 100);
  expect(member.running).toEqual(['mail=s']);
});

const rowOf = (task: object) => ({ type: 'submit-row', submissionId: 's', outbox: 'o', epoch: 0, task }) as Message;

it.each(KEY_OPTIONS)('an outbox row is rejected if the handler declares %j', (options) => {
  expect(declaring(options).ask('n1/scheduler', rowOf(KEYED.task))).toMatchObject({ type: 'rejected' });
});

it("an outbox row is created with its handler's order key", () => {
  const member = declaring({ orderKey: 'account' });
  member.ask('n1/scheduler', rowOf(TASK));
  member.passMs(100);
  expect(member.node.works).toMatchObject([{ input: { options: { orderKey: 'account' } } }]);
});

it.each([{ orderKey: 'account' }, { debounceMs: 10 }])(
  'a step of a handler with %j needs it on its workflow',
  (options) => {
    const { executor, retry, timeoutMs, leaseMs, simulate } = TASK;
    const step = { id: 'a', after: [], when: 'succeeded', executor, retry, timeoutMs, leaseMs, simulate } as const;
    const task = { ...TASK, ...workflowOf([step], 60_000) };
    const submit = (fields: object) =>
      declaring(options).ask('n1/scheduler', { type: 'submit', submissionId: 's', task: { ...task, ...fields } });
    expect(submit({})).toMatchObject({
      type: 'rejected',
      reason: expect.stringContaining(Object.keys(options)[0]!) as string,
    });
    expect(submit(options)).toMatchObject({ type: 'accepted' });
  },
);

it('rejects a call of a declared workflow, until a handler is declared under its name', () => {
  const member = new Member();
  const declare = (name: string): void => {
    member.ask('n1/scheduler', { type: 'declare-handlers', handlers: [{ name, options: {} }] } as Message);
    member.passMs(100);
  };
  const rejection = { type: 'rejected', reason: expect.stringContaining('mail is a workflow') as string };
  declare('mail+');
  expect(member.ask('n1/scheduler', KEYED)).toMatchObject(rejection);
  expect((member.ask('n1/scheduler', batchOf([KEYED])) as SubmittedMany).others[0]?.answer).toMatchObject(rejection);
  declare('mail');
  expect(member.ask('n1/scheduler', KEYED)).toEqual(createdAnswer(KEYED));
});
