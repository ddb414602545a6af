import { expect, it } from 'vitest';
import { gossipCoordinator } from '../../protocols/gossip/index.js';
import { leaseCoordinator } from '../../protocols/lease/index.js';
import { replicatedLeaseCoordinator } from '../../protocols/lease/replicated/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { type Coordinator } from '../../protocols/coordinator/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import { SingleNode, taskOf, withCoordinatorHandlers } from '../single-node.fixture.js';
import { schedulerActors } from '../program.js';
import { put } from '../store/operations.js';

const maxStateBytes = 60_000;
const raft = { keepEntries: 0 };
const SMALL: readonly (readonly [string, Coordinator, Plain])[] = [
  ['raft', raftCoordinator, { maxStateBytes, ...raft }],
  ['lease', leaseCoordinator, { store: { maxStateBytes } }],
  ['replicated lease', replicatedLeaseCoordinator, { store: { maxStateBytes, raft, limits: { historyEvents: 20 } } }],
];

function alone(coordinator: Coordinator, options: Plain): SingleNode {
  const cluster = { members: ['n1'], stores: coordinator.name === 'lease' ? ['n1'] : [] };
  const stores = cluster.stores.flatMap((id) => coordinator.storeActors(id, cluster, options));
  const actors = [...stores, ...coordinator.memberActors('n1', cluster, options)];
  return new SingleNode({ ...coordinator, memberActors: () => actors }, ...schedulerActors(coordinator.guarantees));
}

it.each(SMALL)(
  'rejects new tasks while the %s store is full, and accepts them again when it has room',
  (_, coordinator, options) => {
    const node = alone(coordinator, options);
    node.passMs(3_000, 20);
    let submissions = 0;
    const submit = () => {
      const submissionId = `s${++submissions}`;
      const task = { ...taskOf('mail', { kind: 'delay', delayMs: 3_600_000 }), description: 'x'.repeat(200) };
      return node.ask('n1/scheduler', { type: 'submit', submissionId, task } as never);
    };
    let answer = submit();
    while (answer?.type === 'accepted' && submissions < 500) answer = submit();
    expect(answer).toMatchObject({
      type: 'rejected',
      reason: expect.stringMatching(/store is full.*maxStateBytes/),
    });
    expect(submissions).toBeGreaterThan(20);
    // Existing runs can still be listed and deleted.
    expect(node.ask('n1/scheduler', { type: 'list', limit: 1 } as never)?.type).toBe('listed');
    node.write(['scheduler/executions/', 'scheduler/due/'].map((prefix) => ({ kind: 'delete-prefix', prefix })));
    for (let second = 0; second < 70; second++) {
      node.passMs(1_000, 100);
      for (const prepared of node.node.storage.prepared.values()) prepared.state = 'ready';
    }
    submit();
    expect(submit()?.type).toBe('accepted');
  },
);

it('keeps dedupe keys for their whole time, and refuses only new keys once their space is used up', () => {
  const coordinator = raftCoordinator;
  const actors = coordinator.memberActors('n1', { members: ['n1'], stores: [] }, { maxStateBytes, ...raft });
  const history = { retentionCount: 1, retentionLeastMs: 500, pruneEveryMs: 1_000, dedupeKeyMs: 100_000 };
  const node = new SingleNode(
    { ...coordinator, memberActors: () => actors },
    ...schedulerActors(coordinator.guarantees, history),
  );
  node.passMs(16_000, 100);
  let submissions = 0;
  const submit = (dedupeKey: string) => {
    const request = { type: 'submit', submissionId: `s${++submissions}`, task: { ...taskOf('hook'), dedupeKey } };
    const answer = node.ask('n1/scheduler', request as never);
    node.passMs(100, 50);
    for (const { workId } of node.node.works.splice(0)) node.node.node.workDone(workId, { ok: true, value: null });
    for (const prepared of node.node.storage.prepared.values()) prepared.state = 'ready';
    return answer;
  };
  let answer = submit('first');
  while (answer?.type === 'accepted' && submissions < 400) answer = submit(`k${submissions}`);
  expect(answer).toMatchObject({ type: 'rejected', reason: expect.stringMatching(/room for about 1\d\d dedupe keys/) });
  const [warning] = node.node.observed.filter(({ observation }) => observation.type === 'dedupe-keys-high');
  expect(warning?.observation['count']).toBeLessThan(Number(warning?.observation['countMax']));
  expect([submit('first'), submit('')]).toMatchObject([{ isDuplicate: true }, { isDuplicate: false }]);
  node.passMs(120_000, 200);
  expect(submit('first')).toMatchObject({ type: 'accepted', isDuplicate: false });
});

it('on gossip, rejects new tasks while there is still room to finish the others, and survives a completely full store', () => {
  const node = alone(gossipCoordinator, { registersMax: 60 });
  node.passMs(3_000, 20);
  const submit = (n: number) => {
    const task = { ...taskOf('mail'), timeoutMs: 600_000 };
    return node.ask('n1/scheduler', { type: 'submit', submissionId: `s${n}`, task } as never);
  };
  const answers = Array.from({ length: 60 }, (_, n) => submit(n));
  expect(answers.at(-1)).toMatchObject({ type: 'rejected', reason: expect.stringContaining('registersMax') });
  expect(() => Array.from({ length: 30 }, (_, n) => node.write([put(`other/${n}`, n)]))).toThrow(
    'registers is reached',
  );
  expect(node.node.works).not.toEqual([]);
  for (const { workId } of node.node.works.splice(0)) node.node.node.workDone(workId, { ok: true, value: null });
  node.passMs(5_000, 50);
  expect(node.ask('n1/scheduler', { type: 'list', limit: 1 } as never)?.type).toBe('listed');
});

it('a full store does not reject a resent submission whose run it fails to look up', () => {
  let readFails = false;
  const failing = withCoordinatorHandlers(gossipCoordinator, (handle, context, { type }) => {
    if (!readFails || type !== 'read' || context.sender !== 'n1/scheduler') return handle(context);
    context.answer(context.replyTo(), { type: 'failed', requestId: '', error: 'invalid', detail: '' });
  });
  const node = alone(failing, { registersMax: 60 });
  node.passMs(3_000, 20);
  const submit = (n: number) =>
    node.ask('n1/scheduler', { type: 'submit', submissionId: `s${n}`, task: taskOf('mail') } as never);
  expect(Array.from({ length: 60 }, (_, n) => submit(n)).at(-1)).toMatchObject({ type: 'rejected' });
  expect(submit(0)).toMatchObject({ type: 'accepted' });
  readFails = true;
  expect(submit(0)).toMatchObject({ error: 'unavailable' });
});

it('counts the signal keys that outlast their runs as dedupe keys, and then still accepts duplicates', () => {
  const actors = raftCoordinator.memberActors('n1', { members: ['n1'], stores: [] }, { maxStateBytes, ...raft });
  const history = { retentionCount: 1, retentionLeastMs: 500, pruneEveryMs: 1_000 };
  const node = new SingleNode(
    { ...raftCoordinator, memberActors: () => actors },
    ...schedulerActors(raftCoordinator.guarantees, history),
  );
  node.passMs(16_000, 100);
  const task = { ...taskOf('hook'), dedupeKey: 'k', dedupeWhileOpen: true };
  let submissions = 0;
  const submit = (key: string) => {
    const submissionId = `s${++submissions}`;
    const signal = { id: submissionId, name: 'paid', value: null, key };
    const answer = node.ask('n1/scheduler', { type: 'submit', submissionId, task, signal } as never);
    // This worker does not read the signal, so it gets the run twice.
    for (let count = 0; count < 2; count++) {
      node.passMs(100, 50);
      for (const { workId } of node.node.works.splice(0)) node.node.node.workDone(workId, { ok: true, value: null });
    }
    for (const prepared of node.node.storage.prepared.values()) prepared.state = 'ready';
    node.passMs(100, 50);
    return answer;
  };
  let answer = submit('first');
  while (answer?.type === 'accepted' && submissions < 400) answer = submit(`e${submissions}`);
  expect(answer).toMatchObject({ type: 'rejected', reason: expect.stringContaining('dedupe keys') });
  expect([submit('first'), submit('')]).toMatchObject([{ isDuplicate: true }, { type: 'accepted' }]);
});
