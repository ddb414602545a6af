import { expect, test } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { MAIL, Member } from '../../api-actor/member.fixture.js';
import type { TaskDefinition } from '../../model/task.js';
import { KEYS, pausedTaskKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { Dispatching } from '../dispatching.fixture.js';

const SHELL = { executor: { kind: 'shell', command: 'true' } } as const;
const calling = (name: string): Partial<TaskDefinition> => ({ executor: { kind: 'function', name, input: null } });

test.each<[paused: string, taskId: string, task: Partial<TaskDefinition>, otherId: string, other: object]>([
  ['mail', 'mail', {}, 'other', {}],
  ['mail', 'mail', { ...SHELL, route: {} }, 'other', { ...SHELL, route: {} }],
  ['mail', 'mail', { limit: { key: 'api', atOnce: 1 } }, 'other', { limit: { key: 'api', atOnce: 1 } }],
  ['mail', 'nightly', calling('mail'), 'other', {}],
  ['mail', 'acme:mail', calling('mail'), 'acme:other', {}],
  ['acme:mail', 'acme:nightly', calling('mail'), 'zeta:mail', calling('mail')],
  ['order', 'nightly+charge', calling('order+charge'), 'other', {}],
])('pausing %s blocks %s with %j, and %s overtakes the backlog', (paused, taskId, task, otherId, other) => {
  const cluster = new Dispatching();
  cluster.write([put(pausedTaskKey(paused), {})]);
  cluster.submit(taskId, task, 80);
  cluster.submit(otherId, other);
  cluster.announce('w', 2);
  expect(cluster.assigned()).toEqual([`w/${otherId}`]);
  cluster.takeOver();
  expect(cluster.assigned()).toEqual([`w/${otherId}`]);
  cluster.write([{ kind: 'delete', key: pausedTaskKey(paused) }]);
  expect(cluster.assigned()).toHaveLength(task.limit === undefined ? 2 : 1);
});

test('a paused backlog is moved once, and then costs no writes', () => {
  const cluster = new Dispatching();
  cluster.submit('mail', SHELL, 600);
  cluster.write([put(pausedTaskKey('mail'), {})]);
  cluster.announce('w', 1);
  expect(cluster.assigned(500)).toEqual([]);
  const parked = cluster.read(KEYS.queued);
  cluster.takeOver();
  cluster.submit('other', SHELL);
  expect(cluster.assigned()).toEqual(['w/other']);
  expect([parked.length, cluster.read(KEYS.queued)]).toEqual([600, parked]);
});

const change = (member: Member, what: string, name = 'mail'): Message | undefined =>
  member.ask('n1/scheduler', { type: 'change-task', name, change: what } as Message);

test('a running attempt finishes, and its retry waits until the task is resumed', () => {
  const member = new Member();
  member.submit('a');
  expect([change(member, 'pause'), change(member, 'pause')]).toMatchObject([
    { isDuplicate: false },
    { isDuplicate: true },
  ]);
  expect(member.running).toEqual(['mail=a']);
  member.node.node.workDone(member.node.works.shift()!.workId, { ok: false, error: 'no', mayHaveHappened: false });
  member.submit('b');
  member.passMs(3_000, 20);
  expect([member.running, member.read(KEYS.due)]).toEqual([[], []]);
  change(member, 'resume');
  member.passMs(100, 10);
  expect(member.running.toSorted()).toEqual(['mail=a', 'mail=b']);
});

test('a slot that was reserved just before the pause is not used after it', () => {
  const member = new Member();
  member.node.tell('n1/scheduler', { type: 'change-task', name: 'mail', change: 'pause' } as Message, {
    sequence: 9_000,
  });
  member.node.tell('n1/scheduler', { type: 'submit', submissionId: 'a', task: MAIL } as Message, { sequence: 9_001 });
  member.passMs(500);
  expect([member.running, member.read(KEYS.queued).length]).toEqual([[], 1]);
});

test.each([
  ['without a dispatcher', () => new Member(2, { assigns: false }), 'mail', 'needs a dispatcher'],
  ['for a run id', () => new Member(), 'mail=a', 'name: use up to 64 letters'],
])('a pause is refused %s', (_, open, name, reason) => {
  const member = open();
  member.passMs(15_000, 100);
  expect(change(member, 'pause', name)).toMatchObject({ type: 'rejected', reason: expect.stringContaining(reason) });
  expect(member.ask('n1/scheduler', { type: 'paused-tasks', name } as Message)).toMatchObject({ names: [] });
});
