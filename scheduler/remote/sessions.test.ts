import { expect, test } from 'vitest';
import { gossipCoordinator } from '../../protocols/gossip/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import type { ActorSpec } from '../../runtime/actor/actor.js';
import type { Message } from '../../runtime/schema/data.js';
import { NEWEST_VERSION, OLDEST_VERSION } from '../model/cluster-versions.js';
import type { WorkInput } from '../model/executors/work.js';
import { PERMANENT_FAILURE } from '../model/retry/failure-classes.js';
import { DEFAULT_RETRY } from '../model/task.js';
import type { SchedulerOptions } from '../options.js';
import { schedulerActors } from '../program.js';
import type { SessionHandle, WorkerResponse } from '../remote-client/protocol.js';
import { intercepted, SingleNode, taskOf, withHandlers } from '../single-node.fixture.js';
import { startCommand } from './session-context.js';

const OPEN = { type: 'open', name: 'web', slots: 2, offer: {} };

class Member extends SingleNode {
  constructor(
    options: Partial<SchedulerOptions> = {},
    coordinator = raftCoordinator,
    wrap = (actor: ActorSpec) => actor,
  ) {
    super(coordinator, ...schedulerActors(raftCoordinator.guarantees, { slots: 0, ...options }).map(wrap));
    this.passMs(500, 20);
  }
  request(request: object, token: object = { owner: 'a' }): WorkerResponse {
    return this.ask('n1/sessions', { type: 'worker-request', ...token, request } as Message) as WorkerResponse;
  }
  open(): SessionHandle {
    const { session, epoch, member } = this.request(OPEN) as SessionHandle;
    return { session, epoch, member };
  }
  submit(fields: object = {}): void {
    this.ask('n1/scheduler', { type: 'submit', submissionId: '1', task: { ...taskOf('mail'), ...fields } } as Message);
    this.passMs(200, 5);
  }
  show(): unknown {
    return this.ask('n1/scheduler', { type: 'show', executionId: 'mail=1' } as Message);
  }
}

function refusal(code: string, text: string): object {
  return { type: 'refused', code, message: expect.stringContaining(text) as unknown };
}

test('a cluster on gossip refuses a worker with the reason', () => {
  const gossip = new SingleNode(gossipCoordinator, ...schedulerActors(gossipCoordinator.guarantees));
  const request = { type: 'worker-request', owner: 'a', request: OPEN } as Message;
  expect(gossip.ask('n1/sessions', request)).toEqual(refusal('unsupported', 'instead of gossip'));
});

test('requests beyond the limits are refused', () => {
  const member = new Member({ sessionsMax: 1 });
  expect(member.request({ ...OPEN, name: 'a/b' })).toEqual(refusal('invalid', 'name is "a/b"'));
  expect(member.request({ ...OPEN, slots: -1 })).toEqual(refusal('invalid', 'slots is -1'));
  expect(member.request({ ...OPEN, leaseMs: 1 })).toEqual(refusal('invalid', 'leaseMs is 1'));
  member.open();
  expect(member.request(OPEN)).toEqual(refusal('too-many', 'already holds 1'));
});

test('only the token that opened a session can use it, until that token is revoked', () => {
  const member = new Member();
  const handle = member.open();
  const resume = { type: 'resume', session: handle.session, epoch: 2, attempts: [], slots: 1, offer: {} };
  for (const token of [{ owner: 'b' }, { owner: 'a', namespace: 'acme' }]) {
    expect(member.request(resume, token)).toMatchObject({ code: 'ended' });
    expect(member.request({ type: 'close', ...handle }, token)).toMatchObject({ code: 'moved' });
  }
  expect(member.request({ type: 'heartbeat', ...handle })).toMatchObject({ type: 'renewed' });
  member.node.tell('n1/sessions', { type: 'keep-owners', owners: ['b'] } as Message);
  expect(member.request({ type: 'heartbeat', ...handle })).toMatchObject({ code: 'ended' });
});

test('a run returns to the queue if its worker never polls for it', () => {
  const member = new Member();
  member.open();
  member.submit();
  expect(member.show()).toMatchObject({ execution: { state: 'RUNNING' } });
  member.passMs(2_500, 20);
  expect(member.show()).toMatchObject({ execution: { state: 'PENDING', history: [{ outcome: 'handed-over' }] } });
});

test('the member ends an attempt whose worker ignores the timeout', () => {
  const member = new Member();
  const handle = member.open();
  member.submit();
  expect(member.request({ type: 'poll', ...handle, cursor: 0, waitMs: 0 })).toMatchObject({
    commands: [{ kind: 'start' }],
  });
  for (let beats = 0; beats < 5; beats++) {
    member.passMs(10_000, 250);
    member.request({ type: 'heartbeat', ...handle });
  }
  expect(member.request({ type: 'poll', ...handle, cursor: 1, waitMs: 0 })).toMatchObject({
    commands: [{ kind: 'cancel' }],
  });
  expect(member.show()).toMatchObject({ execution: { history: [{ outcome: 'timed-out' }] } });
});

test('a resume succeeds although an abandoned one with a lower epoch is written first', () => {
  const member = new Member();
  const { session } = member.open();
  const resume = { type: 'resume', session, attempts: [], slots: 1, offer: {} };
  member.node.tell('n1/sessions', { type: 'worker-request', owner: 'a', request: { ...resume, epoch: 2 } } as Message);
  expect(member.request({ ...resume, epoch: 3 })).toMatchObject({ type: 'session', epoch: 3 });
});

test.each([true, false])('a resume renews the lease only with a heartbeat (%s)', (heartbeat) => {
  const member = new Member();
  const { session } = member.open();
  const resume = { type: 'resume', session, attempts: [], slots: 1, offer: {}, heartbeat };
  member.passMs(10_000, 100);
  expect(member.request({ ...resume, epoch: 2 })).toMatchObject({ isRenewed: heartbeat });
  member.passMs(10_000, 100);
  expect(member.request({ ...resume, epoch: 3 }).type).toBe(heartbeat ? 'session' : 'refused');
});

test('a session has opaque inputs, and takes opaque results', () => {
  const member = new Member();
  const handle = member.open();
  const input = { text: 'x'.repeat(300) };
  const task = { ...taskOf('mail'), executor: { kind: 'function', name: 'mail', input } };
  member.ask('n1/scheduler', { type: 'submit', submissionId: '1', task } as Message);
  member.passMs(200, 5);
  const { commands } = member.request({ type: 'poll', ...handle, cursor: 0, waitMs: 0 });
  const { executionId, fencingToken, executor } = commands[0].work;
  expect(executor.input).toEqual(JSON.stringify(input));
  const result = { executionId, fencingToken, ok: true, value: '["1"]', types: ['json', { 0: 'BigInt' }] };
  member.request({ type: 'report', ...handle, results: [result] });
  expect(member.show()).toMatchObject({ execution: { result: ['1'], resultTypes: { 0: 'BigInt' } } });
});

/** Returns a member whose worker has started an attempt, and the report that ends the attempt with `result`. */
function withReport(result: object, member = new Member(), task: object = {}) {
  const handle = member.open();
  member.submit('durable' in result ? { durable: true } : task);
  const { commands } = member.request({ type: 'poll', ...handle, cursor: 0, waitMs: 0 });
  const id = { executionId: 'mail=1', fencingToken: commands[0].work.fencingToken };
  return { member, id, report: { type: 'report', ...handle, results: [{ ...id, ...result }], wantsOutcomes: true } };
}

test.each([
  [{ ok: true }, [{ attempt: 1, outcome: 'succeeded', state: 'SUCCEEDED' }]],
  [{ ok: false, retryAfterMs: 5_000 }, [{ attempt: 1, outcome: 'failed', state: 'PENDING' }]],
  [{ ok: false, classes: [PERMANENT_FAILURE] }, [{ attempt: 1, outcome: 'failed', state: 'FAILED' }]],
  [{ ok: false, outcome: 'lost', error: 'no lease' }, [{ attempt: 1, outcome: 'lost', state: 'PENDING' }]],
  [{ ok: false, durable: { kind: 'cancelled' } }, [{ attempt: 1, outcome: 'cancelled', state: 'CANCELLED' }]],
  [{ ok: false, snoozeMs: 5_000 }, []],
])('every repeat of the report %j gets its outcome, but no other session does', (result, stored) => {
  const { member, id, report } = withReport(result);
  member.node.tell('n1/sessions', { type: 'worker-request', owner: 'a', request: report } as Message);
  expect(member.request(report), 'during the write').toMatchObject({ stored });
  expect(member.request(report), 'after the write').toMatchObject({ stored });
  member.request({ type: 'resume', session: report.session, epoch: 2, attempts: [id], slots: 0, offer: {} });
  expect(member.request({ ...report, epoch: 2 }), 'after a resume').toMatchObject({ stored });
  expect(member.request({ ...report, ...member.open() })).toMatchObject({ stored: [] });
});

test('a large repeated report lists each outcome once', () => {
  const { member, report } = withReport({ ok: true });
  const response = member.request(report);
  const unknown = Array.from({ length: 70 }, (_, n) => ({ executionId: `gone=${n}`, fencingToken: n, ok: true }));
  expect(member.request({ ...report, results: [...unknown, ...report.results, ...report.results] })).toEqual(response);
});

test('a worker that does not ask for outcomes gets none for a repeated report', () => {
  const { member, report } = withReport({ ok: true });
  const { wantsOutcomes: _wantsOutcomes, ...request } = report;
  member.node.tell('n1/sessions', { type: 'worker-request', owner: 'a', request } as Message);
  expect(member.request(request), 'during the write').toMatchObject({ stored: [] });
  expect(member.request(request), 'after the write').toMatchObject({ stored: [] });
});

test('a member invites heartbeats in resumes, and offers outcomes', () => {
  expect(new Member().request(OPEN)).toMatchObject({ isRenewed: expect.any(Boolean), offersOutcomes: true });
});

test.each([
  ['other=1', false],
  ['mail=1', true],
])('a stalled lookup of %s times out, and delays a report of mail=1: %s', (executionId, isDelayed) => {
  let isStalled = false;
  const isLost = (message: Message) =>
    isStalled && message.type === 'read' && JSON.stringify(message).includes(executionId);
  const { member, report } = withReport({ ok: true }, new Member({}, intercepted(raftCoordinator, isLost)));
  isStalled = true;
  const request = { ...report, results: [{ executionId, fencingToken: 1, ok: false }] };
  member.node.tell('n1/sessions', { type: 'worker-request', owner: 'a', request } as Message, { correlation: 99 });
  const responses = () => member.node.sent.filter(({ message }) => message.type === 'reported');
  expect(member.request(report)).toMatchObject({ stored: [{ state: 'SUCCEEDED' }] });
  expect(responses()).toHaveLength(isDelayed ? 2 : 1);
  member.passMs(5_000, 100);
  expect(responses()).toHaveLength(2);
  isStalled = false;
  member.passMs(3_000, 100);
  expect(member.node.types()).not.toContain('actor-failed');
});

test('repeated reports of one run get their responses in order', () => {
  let isStalled = false;
  const isLost = (message: Message) =>
    isStalled && message.type === 'read' && JSON.stringify(message).includes('other=1');
  const { member, report } = withReport({ ok: true }, new Member({}, intercepted(raftCoordinator, isLost)));
  member.request(report);
  isStalled = true;
  const request = { ...report, results: [...report.results, { executionId: 'other=1', fencingToken: 1, ok: false }] };
  member.node.tell('n1/sessions', { type: 'worker-request', owner: 'a', request } as Message, { correlation: 99 });
  member.request(report);
  expect(member.node.sent.filter(({ message }) => message.type === 'reported')).toHaveLength(3);
});

/** Like `withReport`, but the member's `sessions` actor does not know the cluster time until `learnTime` is called. */
function withoutClusterTime(result: object, task: object = {}) {
  const held: Message[] = [];
  let knowsTime = false;
  const member = new Member({}, raftCoordinator, (actor) =>
    withHandlers(actor, (handle, context, message) => {
      if (!knowsTime && actor.name === 'sessions' && message.type === 'cluster-time') held.push(message);
      else handle(context);
    }),
  );
  const { report, id } = withReport(result, member, task);
  const sendReport = (fields: object = {}): void => {
    member.node.tell(
      'n1/sessions',
      { type: 'worker-request', owner: 'a', request: { ...report, ...fields } } as Message,
      {
        correlation: 99,
      },
    );
    member.passMs(200, 5);
  };
  const learnTime = (): void => {
    knowsTime = true;
    member.node.tell('n1/sessions', held.at(-1)!);
    member.passMs(50, 5);
  };
  const responses = () => member.node.sent.filter(({ message }) => message.type === 'reported');
  return { member, report, id, sendReport, learnTime, responses };
}

test.each([
  { ok: false, retryAfterMs: 5_000 },
  { ok: true, snoozeMs: 5_000 },
  { ok: false, durable: { kind: 'paused', seen: 0 } },
])('a member defers the result %j until it knows the cluster time', (result) => {
  const { member, sendReport, learnTime, responses } = withoutClusterTime(result);
  sendReport();
  expect(member.show()).toMatchObject({ execution: { state: 'RUNNING' } });
  expect(responses()).toHaveLength(0);
  learnTime();
  expect(member.show()).toMatchObject({ execution: { state: 'PENDING' } });
  expect(responses()).toHaveLength(1);
});

test.each([
  [{ ok: true }, 'succeeded'],
  [{ ok: false, classes: [PERMANENT_FAILURE] }, 'failed'],
  [{ ok: false, durable: { kind: 'cancelled' } }, 'cancelled'],
])('a member stores the result %j before it knows the cluster time', (result, outcome) => {
  const { member, report } = withoutClusterTime(result);
  expect(member.request(report)).toMatchObject({ type: 'reported', stored: [{ outcome }] });
});

test("a member stores the failure of a run's last attempt before it knows the cluster time", () => {
  const { member, report } = withoutClusterTime({ ok: false }, { retry: { ...DEFAULT_RETRY, maxAttempts: 1 } });
  expect(member.request(report)).toMatchObject({ stored: [{ outcome: 'failed', state: 'FAILED' }] });
});

test('a deferred result is final: older progress and another result change nothing', () => {
  const { member, id, sendReport, learnTime } = withoutClusterTime({ ok: false });
  sendReport({ progress: [{ ...id, sequence: 2, value: 'new' }] });
  sendReport({ progress: [{ ...id, sequence: 1, value: 'old' }], results: [{ ...id, ok: true }] });
  learnTime();
  expect(member.show()).toMatchObject({ execution: { history: [{ outcome: 'failed' }], progress: { value: 'new' } } });
});

test('a deferred result does not become a timeout', () => {
  const { member, report, sendReport, learnTime } = withoutClusterTime({ ok: false, retryAfterMs: 5_000 });
  sendReport();
  for (let beats = 0; beats < 5; beats++) {
    member.passMs(10_000, 250);
    member.request({ type: 'heartbeat', session: report.session, epoch: report.epoch, member: 'n1' });
  }
  learnTime();
  expect(member.show()).toMatchObject({ execution: { history: [{ outcome: 'failed' }] } });
});

test('a member stores a deferred result when the worker closes its session', () => {
  const { member, report, sendReport } = withoutClusterTime({ ok: false });
  sendReport();
  const { session, epoch } = report;
  expect(member.request({ type: 'close', session, epoch, member: 'n1' })).toEqual({ type: 'closed' });
  expect(member.show()).toMatchObject({ execution: { history: [{ outcome: 'failed' }] } });
});

test('a member does not defer the results of a worker that is stopping', () => {
  const { member, report, id, sendReport } = withoutClusterTime({ ok: false });
  sendReport();
  member.request({ type: 'resume', session: report.session, epoch: 2, attempts: [id], slots: 0, offer: {} });
  expect(member.request({ ...report, epoch: 2 })).toMatchObject({ type: 'reported', stored: [{ outcome: 'failed' }] });
});

test('a cancellation ends the wait of a deferred result', () => {
  const { member, sendReport, responses } = withoutClusterTime({ ok: false });
  sendReport();
  member.ask('n1/scheduler', { type: 'cancel', executionId: 'mail=1' } as Message);
  member.passMs(200, 5);
  expect(member.show()).toMatchObject({ execution: { state: 'CANCELLED' } });
  expect(responses()).toHaveLength(1);
});

/** The worker resumes 20 s after the run was assigned, and has never received the `start` command. */
function withOldAssignment(task: object) {
  const { member, report, learnTime } = withoutClusterTime({ ok: true }, task);
  const handle = { session: report.session, epoch: 2, member: 'n1' };
  for (let beats = 0; beats < 2; beats++) {
    member.passMs(10_000, 250);
    member.request({ type: 'heartbeat', ...handle, epoch: 1 });
  }
  member.request({ type: 'resume', session: handle.session, epoch: 2, attempts: [], slots: 2, offer: {} });
  const poll = () => member.request({ type: 'poll', ...handle, cursor: 0, waitMs: 0 }).commands;
  return { member, handle, learnTime, poll };
}

test('an inherited durable run starts at the cluster time, so that its sleeps do not end early', () => {
  const { member, learnTime, poll } = withOldAssignment({ durable: true });
  learnTime();
  const [start] = poll();
  expect(start.work.durable.startedMs - member.show().execution.claim.claimedMs).toBeGreaterThanOrEqual(20_000);
});

test('other inherited runs do not wait for the cluster time', () => {
  expect(withOldAssignment({}).poll()).toMatchObject([{ kind: 'start' }]);
});

test('an inherited durable run that is cancelled by force while it waits never starts', () => {
  const { member, learnTime, poll } = withOldAssignment({ durable: true });
  member.ask('n1/scheduler', { type: 'cancel', executionId: 'mail=1', force: true } as Message);
  member.passMs(200, 5);
  learnTime();
  expect(poll()).toEqual([]);
});

test('an inherited durable run returns to the queue if the worker closes while it waits', () => {
  const { member, handle } = withOldAssignment({ durable: true });
  expect(member.request({ type: 'close', ...handle })).toEqual({ type: 'closed' });
  member.passMs(2_000, 20);
  const { state, history } = member.show().execution;
  expect(state).toBe('PENDING');
  expect(history).not.toContainEqual(expect.objectContaining({ outcome: 'lost' }));
});

test('an inherited durable run keeps waiting while its worker does not poll, because the worker may return', () => {
  const { member } = withOldAssignment({ durable: true });
  const starts = () => member.node.observed.filter(({ observation }) => observation.type === 'attempt-started');
  const { length } = starts();
  member.passMs(2_500, 20);
  expect(starts()).toHaveLength(length);
});

test('the command that starts a run has no field in `work` that a worker of 0.5.0 would reject', () => {
  const failure = { text: '', task: '', runId: '', outcome: '', reason: '', attempts: 1, endedMs: 1, output: '' };
  const work = { executionId: 'alert=1', failure } as WorkInput;
  const command = startCommand(
    {
      ...work,
      failure: { ...failure, keepsEffects: true },
      defaults: [],
      isFinal: true,
      details: {} as never,
      options: {},
    },
    NEWEST_VERSION,
  );
  expect(command).toMatchObject({ keepsEffects: true, defaults: [], isFinal: true });
  expect(command).toHaveProperty('work', work);
});

test.each([
  [OLDEST_VERSION, ['details', 'kind', 'work']],
  [NEWEST_VERSION, ['details', 'kind', 'options', 'work']],
])('at cluster version %i, the command that starts a function has %j', (version, fields) => {
  const member = new Member();
  const handle = member.open();
  member.node.tell('n1/sessions', { type: 'store-ready', version } as Message);
  member.request({ type: 'heartbeat', ...handle });
  member.submit({ executor: { kind: 'function', name: 'mail', input: null } });
  const response = member.request({ type: 'poll', ...handle, cursor: 0, waitMs: 0 });
  expect(response.type === 'commands' && Object.keys(response.commands[0]!).toSorted()).toEqual(fields);
});

test.each([
  [OLDEST_VERSION, false],
  [NEWEST_VERSION, true],
])('at cluster version %i, whether the reply to an append has a step token is %s', (version, hasToken) => {
  const member = new Member();
  const handle = member.open();
  member.node.tell('n1/sessions', { type: 'store-ready', version } as Message);
  member.submit({ durable: true, executor: { kind: 'function', name: 'mail', input: null } });
  const poll = (cursor: number) => member.request({ type: 'poll', ...handle, cursor, waitMs: 0 }).commands[0];
  const { executionId, fencingToken } = poll(0).work;
  member.request({
    type: 'call',
    ...handle,
    calls: [{ kind: 'append', executionId, fencingToken, callId: 1, at: 0, records: [1] }],
  });
  member.passMs(200, 5);
  const { reply } = poll(1);
  expect([reply.kind, 'stepToken' in reply]).toEqual(['appended', hasToken]);
});
