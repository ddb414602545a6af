import { expect, test } from 'vitest';
import { gossipCoordinator } from '../../protocols/gossip/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../runtime/schema/data.js';
import type { SchedulerOptions } from '../options.js';
import { schedulerActors } from '../program.js';
import type { SessionHandle, WorkerResponse } from '../remote-client/protocol.js';
import { SingleNode, taskOf } from '../single-node.fixture.js';
import { KEYS } from '../store/keys.js';
import { put } from '../store/operations.js';

const OPEN = { type: 'open', name: 'web', slots: 2, offer: {} };

class Member extends SingleNode {
  constructor(version = 12, options: Partial<SchedulerOptions> = {}) {
    super(raftCoordinator, ...schedulerActors(raftCoordinator.guarantees, { slots: 0, ...options }));
    this.write([put(KEYS.clusterVersion, { version })]);
    this.passMs(500, 20);
  }
  request(request: object, token: object = { owner: 'a' }): WorkerResponse {
    return this.ask('n1/sessions', { type: 'worker-request', ...token, request } as Message) as WorkerResponse;
  }
  open(): SessionHandle {
    const { session, epoch, member } = this.request(OPEN) as SessionHandle;
    return { session, epoch, member };
  }
  submit(): void {
    this.ask('n1/scheduler', { type: 'submit', submissionId: '1', task: taskOf('mail') } as Message);
    this.passMs(200, 5);
  }
  show(): unknown {
    return this.ask('n1/scheduler', { type: 'show', executionId: 'mail=1' } as Message);
  }
}

function refusal(code: string, text: string): object {
  return { type: 'refused', code, message: expect.stringContaining(text) as unknown };
}

test('a cluster on gossip or below version 12 refuses a worker with the reason', () => {
  const gossip = new SingleNode(gossipCoordinator, ...schedulerActors(gossipCoordinator.guarantees));
  const request = { type: 'worker-request', owner: 'a', request: OPEN } as Message;
  expect(gossip.ask('n1/sessions', request)).toEqual(refusal('unsupported', 'instead of gossip'));
  expect(new Member(11).request(OPEN)).toEqual(refusal('unavailable', 'is at version 11'));
});

test('requests beyond the limits are refused', () => {
  const member = new Member(12, { sessionsMax: 1 });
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
  const member = new Member(13);
  const { session } = member.open();
  const resume = { type: 'resume', session, attempts: [], slots: 1, offer: {}, heartbeat };
  member.passMs(10_000, 100);
  expect(member.request({ ...resume, epoch: 2 })).toMatchObject({ isRenewed: heartbeat });
  member.passMs(10_000, 100);
  expect(member.request({ ...resume, epoch: 3 }).type).toBe(heartbeat ? 'session' : 'refused');
});

test('a member does not invite heartbeats in resumes while older members may reject them', () => {
  expect(new Member(12).request(OPEN)).not.toHaveProperty('isRenewed');
});

test.each([12, 13, 14])(
  'a session has opaque inputs only from version 14, and takes opaque results at %i',
  (version) => {
    const member = new Member(version);
    const handle = member.open();
    const input = { text: 'x'.repeat(300) };
    const task = { ...taskOf('mail'), executor: { kind: 'function', name: 'mail', input } };
    member.ask('n1/scheduler', { type: 'submit', submissionId: '1', task } as Message);
    member.passMs(200, 5);
    const { commands } = member.request({ type: 'poll', ...handle, cursor: 0, waitMs: 0 });
    const { executionId, fencingToken, executor } = commands[0].work;
    expect(executor.input).toEqual(version < 14 ? input : JSON.stringify(input));
    const result = { executionId, fencingToken, ok: true, value: '["1"]', types: ['json', { 0: 'BigInt' }] };
    member.request({ type: 'report', ...handle, results: [result] });
    expect(member.show()).toMatchObject({ execution: { result: ['1'], resultTypes: { 0: 'BigInt' } } });
  },
);
