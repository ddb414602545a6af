import { expect, test } from 'vitest';
import type { Coordinator, Operation } from '../../protocols/coordinator/index.js';
import { gossipCoordinator } from '../../protocols/gossip/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { nodeOf } from '../../runtime/actor/address.js';
import type { Message } from '../../runtime/schema/data.js';
import { NEWEST_VERSION, OLDEST_VERSION } from '../model/cluster-versions.js';
import { schedulerActors } from '../program.js';
import { exampleRun, intercepted, SingleNode, taskOf, withCoordinatorHandlers } from '../single-node.fixture.js';
import { claimKey, KEYS, openKey, understoodVersionKey } from '../store/keys.js';
import { put } from '../store/operations.js';
import { UPGRADER_ACTOR } from './after-upgrade.js';
import type { ClusterNodes } from './upgrader.js';
import { claimed } from '../model/run/run.js';

const atVersion = (version: number) => put(KEYS.clusterVersion, { version });
const announced = (node: string, version: number) => put(understoodVersionKey(node), { version });
const OLD_RUN = put(openKey('old=1'), exampleRun('old=1', 'PENDING', 4e12));

/** The member n1, whose scheduler finds `contents` in the store. Its peers respond with the versions in `answers`. */
class Upgrading extends SingleNode {
  answers: Record<string, number> = {};
  #sequence = 1_000;

  constructor(contents: readonly Operation[], nodes: Partial<ClusterNodes> = {}, coordinator = raftCoordinator) {
    const store = { isFilled: false };
    const cluster = { newest: NEWEST_VERSION, members: ['n1'], stores: [], ...nodes };
    const filledFirst = withCoordinatorHandlers(coordinator, (handle, context) => {
      if (store.isFilled || context.sender !== `n1/${UPGRADER_ACTOR}`) handle(context);
    });
    super(filledFirst, ...schedulerActors(coordinator.guarantees, null, cluster));
    this.write(contents);
    store.isFilled = true;
  }
  run(ms: number): this {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      this.passMs(100, 20);
      for (const { to, message, correlation } of this.node.sent.splice(0)) {
        const version = this.answers[nodeOf(to)];
        if (message.type !== 'tell-version' || version === undefined) continue;
        const envelope = { from: to, correlation: -correlation, sequence: this.#sequence++, toIncarnation: 1 };
        this.node.tell(`n1/${UPGRADER_ACTOR}`, { type: 'newest-version', version } as Message, envelope);
      }
    }
    return this;
  }
  observed(type: string) {
    return this.node.observed.map(({ observation }) => observation).filter((one) => one.type === type);
  }
  get reached() {
    return this.observed('version-reached').map(({ version }) => version);
  }
  submit() {
    return this.ask('n1/scheduler', { type: 'submit', submissionId: 's', task: taskOf('mail') } as Message)?.type;
  }
}

test('a new cluster starts at the newest version, without waiting for its other members', () => {
  const member = new Upgrading([], { members: ['n1', 'n2'] }).run(10_000);
  expect([member.reached, member.submit()]).toEqual([[NEWEST_VERSION], 'accepted']);
});

test('a new cluster starts at the version that one of its nodes is pinned to', () => {
  const member = new Upgrading([], { members: ['n1', 'n2', 'n3'] });
  member.answers = { n2: NEWEST_VERSION, n3: OLDEST_VERSION };
  expect(member.run(8_000).reached).toEqual([OLDEST_VERSION]);
  expect(new Upgrading([], { newest: OLDEST_VERSION }).run(8_000).reached).toEqual([OLDEST_VERSION]);
});

test('an empty gossip replica does not shut out a member that it has not heard from', () => {
  const member = new Upgrading([], { members: ['n1', 'n2'] }, gossipCoordinator).run(8_000);
  expect([member.reached, member.submit()]).toEqual([[OLDEST_VERSION], 'accepted']);
});

test.each([
  ['without a version', []],
  ['at version 13', [atVersion(13), announced('n2', 13)]],
])('the scheduler does not touch a store %s until every member is new', (_case, version) => {
  const member = new Upgrading([OLD_RUN, ...version], { members: ['n1', 'n2'] }).run(12_000);
  expect(member.observed('version-waits')).toMatchObject([{ version: OLDEST_VERSION, nodes: 'n2' }]);
  expect([member.reached, member.submit()]).toEqual([[], 'scheduler-failed']);
  expect(member.ask('n1/scheduler', { type: 'list', limit: 10 } as Message)?.type).toBe('scheduler-failed');
  expect(member.read('scheduler').map(({ key, version }) => [key, version])).toEqual([[openKey('old=1'), 1]]);
  expect(member.read('election')).toEqual([]);

  member.answers = { n2: NEWEST_VERSION };
  member.write([announced('n2', NEWEST_VERSION)]);
  expect([member.run(3_000).reached, member.submit()]).toEqual([[NEWEST_VERSION], 'accepted']);
  expect(member.read(KEYS.due).map(({ key }) => key)).toEqual([expect.stringContaining('old=1')]);
});

test('a store of the last release is migrated by its markers, without waiting for the other members', () => {
  const member = new Upgrading([OLD_RUN, atVersion(OLDEST_VERSION)], { members: ['n1', 'n2'] }).run(8_000);
  expect(member.reached).toEqual([OLDEST_VERSION]);
  expect(member.observed('records-migrated')).toMatchObject([{ migration: 'claimed-runs', converted: 1, left: 0 }]);
});

test('the scheduler does not start on a store that is newer than this node', () => {
  expect(new Upgrading([atVersion(NEWEST_VERSION + 1)]).run(8_000).submit()).toBe('scheduler-failed');
});

test('a damaged open run is reported and kept, and the scheduler starts', () => {
  const member = new Upgrading([put(openKey('bad=1'), { state: 7 }), atVersion(OLDEST_VERSION)]).run(8_000);
  expect(member.observed('record-damaged')).toContainEqual({ type: 'record-damaged', key: openKey('bad=1') });
  expect([member.read(openKey('bad=1')).length, member.submit()]).toEqual([1, 'accepted']);
});

test.each([
  ['is lost at once after a full stop', [], 'PENDING'],
  ['goes on while a worker of the last release may be running it', [atVersion(OLDEST_VERSION)], 'RUNNING'],
])('an attempt with a live claim %s', (_case, version, state) => {
  const claim = { worker: 'n2', session: 's', leaseId: 'l', claimedMs: 1 };
  const run = claimed(exampleRun('old=1', 'PENDING', 4e12), claim);
  const contents = [
    put(openKey('old=1'), run),
    put(claimKey('old=1'), claim),
    announced('n2', NEWEST_VERSION),
    ...version,
  ];
  const member = new Upgrading(contents, { members: ['n1', 'n2'] });
  if (version.length === 0) member.answers = { n2: NEWEST_VERSION };
  member.run(9_000);
  expect(member.read(KEYS.claims)).toHaveLength(state === 'RUNNING' ? 1 : 0);
  expect(member.observed('records-migrated').at(-1)).toMatchObject({ left: state === 'RUNNING' ? 1 : 0 });
});

test('an upgrade waits for current members only, not for removed ones', () => {
  const member = new Upgrading([atVersion(OLDEST_VERSION)], { members: ['n1', 'n3'] }).run(12_000);
  expect(member.observed('version-waits')).toMatchObject([{ version: NEWEST_VERSION, nodes: 'n3' }]);
  member.node.tell(`n1/${UPGRADER_ACTOR}`, { type: 'members-changed', members: ['n1'] } as Message, { sequence: 500 });
  expect(member.run(1_000).reached).toEqual([OLDEST_VERSION, NEWEST_VERSION]);
});

test.each([
  ['all nodes are new', 17, { n2: 17, s1: 17 }, [14, 17]],
  ['a member is older', 16, { n2: 16, s1: 17 }, [14, 16]],
  ['a store node is older', 17, { n2: 17, s1: 15 }, [14, 15]],
  ['a member was rolled back after it announced itself', 17, { n2: 16, s1: 17 }, [14, 16]],
  ['a store node stays at its version', 17, { n2: 17, s1: 14 }, [14]],
])('a cluster skips to the newest version that every node understands: %s', (_case, ofN2, answers, versions) => {
  const nodes = { newest: 17, members: ['n2', 'n1'], stores: ['s1'] };
  const member = new Upgrading([atVersion(14)], nodes).run(8_000);
  member.answers = answers;
  member.write([announced('n2', ofN2)]);
  expect(member.run(12_000).reached).toEqual(versions);
});

test.each([
  ['a new cluster', []],
  ['an upgrade', [announced('n1', 13), OLD_RUN]],
])('%s starts over after the write of its version has run out of retries', (_case, contents) => {
  const losing: Coordinator = intercepted(
    raftCoordinator,
    (message, nowMs) =>
      nowMs < 22_000 && message.type === 'txn' && JSON.stringify(message).includes(KEYS.clusterVersion),
  );
  expect(new Upgrading(contents, {}, losing).run(35_000).reached).toEqual([NEWEST_VERSION]);
});
