import { describe, expect, it } from 'vitest';
import { journal, raftSafety } from '../../props/raft/index.js';
import { gossipSafety } from '../../props/gossip/index.js';
import { leaseSafety } from '../../props/lease/index.js';
import { gossipCoordinator, gossipOptions, membershipSpec } from '../../protocols/gossip/index.js';
import { leaseCoordinator } from '../../protocols/lease/index.js';
import { replicatedLeaseCoordinator } from '../../protocols/lease/replicated/index.js';
import { raftCoordinator, raftMember, stateMachine } from '../../protocols/node/raft/index.js';
import type { ActorSpec } from '../../runtime/actor/actor.js';
import { actor, messages, t, type Message, type Observation } from '../../runtime/index.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { scenario, type ScenarioDefinition } from '../define-scenario.js';
import { findEvidence } from '../explanation/story/evidence.js';
import { runInline, type InlineOptions, type PlannedFault, type RunResult, type Scenario } from '../index.js';
import { processScenario, simulate, writeProject } from '../process/simulate.fixture.js';

const calendar = createCalendar();
const [A, B] = [
  ['a1', 'a2', 'a3'],
  ['b1', 'b2', 'b3'],
];

function cluster(
  ids: string[],
  program: (node: string) => readonly ActorSpec[],
  more: Partial<ScenarioDefinition> = {},
  workload = [],
): Scenario {
  const setup = () => ({ nodes: ids.map((id) => ({ id, program: 'node' })), workload });
  return scenario({
    name: 'groups',
    programs: { node: program },
    setup,
    faults: 'none',
    faultMs: 4000,
    healMs: 0,
    properties: {},
    ...more,
  });
}

function run(tested: Scenario, faults: readonly PlannedFault[] = [], options: Partial<InlineOptions> = {}): RunResult {
  return runInline(tested, { seed: 1, plan: { faults } }, { calendar, ...options });
}

const failed = ({ violations }: RunResult): string[] => violations.map(({ property }) => property);
const on = (node: string, fault: string, ms: number, params = {}): PlannedFault => ({
  name: fault,
  fault,
  at: { ms },
  target: { kind: 'node', node },
  forMs: 10,
  params,
});

/** Makes an actor report something else than it did. */
function misreporting(change: (observation: Observation, node: string) => Observation): Partial<InlineOptions> {
  return { tamper: { observation: (record) => ({ ...record, observation: change(record.observation, record.node) }) } };
}

/** Plants a bug: a member whose election timer fires takes its own vote for a majority. */
function selfElecting(spec: ActorSpec): ActorSpec {
  const { on } = spec.definition;
  const electionDue = (context, state, message) => {
    state.configuration = { ...state.configuration, voters: [context.node] };
    on['election-due'](context, state, message);
  };
  return { ...spec, definition: { ...spec.definition, on: { ...on, 'election-due': electionDue } } };
}

describe('Raft', () => {
  const shards = (node: string) =>
    ['x', 'y'].map((name) => raftMember(journal, { members: A.includes(node) ? A : B }, name));
  const broken = (node: string) =>
    shards(node).map((spec) => (spec.name === 'y' && B.includes(node) ? selfElecting(spec) : spec));

  it.each([{}, { always: raftSafety }])('tells groups apart by name and by members', (properties) => {
    expect(
      run(cluster([...A, ...B], shards, { properties, followEvery: 1 }), [on('b1', 'crash', 2500)]).violations,
    ).toEqual([]);
  });

  it('finds a bug in one of four groups, and the observations that show it', () => {
    const tested = cluster([...A, ...B], broken);
    const result = run(tested, [], { keepTrace: true });
    expect(result.violations).toMatchObject([
      {
        property: 'leader-was-elected',
        kind: 'always',
        message: expect.stringMatching(/^in the group "y", b\d became leader/),
      },
    ]);
    const { needed } = findEvidence(tested, result, result.violations[0], undefined);
    expect([...needed].map(({ type }) => type)).toContain('raft-became-leader');
  });

  it('applies a listed property once, under the name in the list', () => {
    const listing = (always) => failed(run(cluster(B, broken, { properties: { always } })));
    expect(listing(raftSafety)).toEqual(['leader-was-elected']);
    expect(listing({ mine: raftSafety['leader-was-elected'] })).toEqual(['mine']);
    expect(listing({ 'leader-was-elected': () => ({}) })).not.toContain('leader-was-elected');
  });

  it('excuses a lost disk, unless the property is listed', () => {
    const alone = (properties) =>
      cluster(['a1'], () => [raftMember(journal, { members: ['a1'] })], { properties, healMs: 3000 });
    expect(failed(run(alone({}), [on('a1', 'wipe', 3000)]))).toEqual([]);
    expect(failed(run(alone({ always: raftSafety }), [on('a1', 'wipe', 3000)]))).not.toEqual([]);
  });

  it('follows the model in the turns that a stateMachine adds', () => {
    const machine = stateMachine({ init: () => ({}), commands: {} });
    const tested = cluster(A, () => [raftMember(machine, { members: A })], {
      properties: { always: raftSafety },
      followEvery: 1,
    });
    expect(run(tested).violations).toEqual([]);
  });

  it('compares the results of the members, unless the scenario tolerates a difference', () => {
    const lying = misreporting((seen, node) =>
      seen.type === 'raft-applied' && node === 'a1' ? { ...seen, stateHash: 1 } : seen,
    );
    expect(failed(run(cluster(A, shards), [], lying))).toEqual(['state-machine-safety']);
    expect(failed(run(cluster(A, shards, { toleratesActorFailures: true }), [], lying))).toEqual([]);
  });

  it('adds nothing to what a hunt expects of the properties', () => {
    const { usage = [] } = run(cluster(A, shards), [], { trackUsage: true });
    expect(usage.filter((fact) => fact.includes('always.'))).toEqual([]);
  });

  it('checks the actors that a process starts', async () => {
    const folder = writeProject({
      'main.mjs': `
        import { hostname } from 'node:os';
        import { startNode } from 'orrery/node';
        import { raftMember, stateMachine } from 'orrery/raft';
        const peers = { n1: { host: 'n1', port: 7100 }, n2: { host: 'n2', port: 7100 } };
        const member = raftMember(stateMachine({ init: () => ({}), commands: {} }), { members: ['n1', 'n2'] });
        const actors = [(${String(selfElecting)})(member)];
        await startNode({ node: hostname(), cluster: 'c', listen: peers[hostname()], peers, dataDirectory: 'data', allowPlaintext: true, actors });`,
    });
    const { violation } = await simulate(processScenario(folder, { n1: 'main.mjs', n2: 'main.mjs' }));
    expect(violation).toMatch(/^leader-was-elected: n\d became leader of term 1 without a quorum/);
  });
});

/** Passes each request of the workload on to its node's coordinator. */
const client: ActorSpec = {
  name: 'client',
  params: null,
  definition: actor(messages('client', { request: { json: t.string } }), {
    init: () => ({}),
    on: { request: (context, _state, { json }) => context.send(`${context.node}/coordinator`, JSON.parse(json)) },
  }),
};
const request = (node: string, atMs: number, message: Message) => ({
  atMs,
  to: `${node}/client`,
  message: { type: 'request', json: JSON.stringify(message) },
});
const campaigns = (nodes: string[]) =>
  nodes.map((node, n) => request(node, 100 + 100 * n, { type: 'campaign', election: 'boss', candidate: node }));

describe('the lease store', () => {
  const [members, stores] = [
    ['a1', 'a2', 'b1', 'b2'],
    ['as', 'bs'],
  ];
  function leases(more = {}, workload = [], storeIds = stores, namespaceOf = (_node: string) => ''): Scenario {
    const coordinator = storeIds.length > 2 ? replicatedLeaseCoordinator : leaseCoordinator;
    const program = (node: string) => {
      const own = { members, stores: storeIds.filter((id) => storeIds.length === 1 || id[0] === node[0]) };
      if (storeIds.includes(node)) return coordinator.storeActors(node, own, null);
      return [...coordinator.memberActors(node, own, { member: { namespace: namespaceOf(node) } }), client];
    };
    return cluster([...members, ...storeIds], program, more, [...campaigns(members), ...workload]);
  }
  const elected = ({ trace = [] }: RunResult) =>
    trace.filter((line) => line.kind === 'observation' && line.record.observation.type === 'elected').length;

  it.each([
    ['two stores', stores, () => ''],
    ['two replicated stores', ['as1', 'as2', 'as3', 'bs1', 'bs2', 'bs3'], () => ''],
    ['two namespaces of a store', ['as'], (node: string) => `${node[0]}/`],
  ])('allows a leader in each of %s', (_name, storeIds, namespaceOf) => {
    for (const properties of [{}, { always: leaseSafety }]) {
      const result = run(leases({ properties, faultMs: 6000 }, [], storeIds, namespaceOf), [], { keepTrace: true });
      expect([result.violations, elected(result)]).toEqual([[], 2]);
    }
  });

  it('finds a leader that the second store did not elect', () => {
    const lying = misreporting((seen, node) =>
      seen.type === 'elected' && node === 'b1' ? { ...seen, token: 99 } : seen,
    );
    expect(failed(run(leases(), [], lying))).toEqual(['owner-at-the-store']);
  });

  it('checks deadlines only while the clocks are right', () => {
    const lying = misreporting((seen) => (seen.type === 'session-extended' ? { ...seen, remainingMs: 60_000 } : seen));
    const [tested, crash] = [leases({ faultMs: 6000 }), { ...on('a1', 'crash', 1000), forMs: 5000 }];
    expect(failed(run(tested, [crash], lying))).toEqual(['lease-never-expires-early']);
    expect(failed(run(tested, [on('as', 'clock-drift', 0, { ppm: 100 }), crash], lying))).toEqual([]);
  });

  const txn = (requestId: string, operation) => ({ type: 'txn', requestId, compare: [], then: [operation], else: [] });
  const grant = (requestId: string) => ({ type: 'lease-grant-as', requestId, leaseId: 'job', ttlMs: 300 });
  it.each([
    ['deletes the leader', [txn('r', { kind: 'delete-prefix', prefix: 'election/' })]],
    ['reuses a lease id', [grant('r1'), grant('r2')]],
  ])('allows a client that %s', (_name, sent) => {
    const workload = sent.map((message, n) => request('a2', 1000 + 1000 * n, message));
    expect(run(leases({}, workload)).violations).toEqual([]);
  });
});

describe('gossip', () => {
  const gossiping = (node: string) => [
    ...gossipCoordinator.memberActors(node, { members: A.includes(node) ? A : B, stores: [] }, null),
    client,
  ];

  it('allows two clusters, and a leader on each side of a partition', () => {
    const cut: PlannedFault = {
      name: 'cut',
      fault: 'partition',
      at: { ms: 0 },
      target: { kind: 'links', from: ['a1'], to: ['a2', 'a3'] },
      params: {},
    };
    expect(
      run(cluster([...A, ...B], gossiping, { faultMs: 15_000 }, campaigns([...A, ...B])), [cut]).violations,
    ).toEqual([]);
  });

  it('finds a version that nobody wrote', () => {
    const lying = misreporting((seen) => (seen.type === 'register-merged' ? { ...seen, counter: 99 } : seen));
    expect(failed(run(cluster(A, gossiping, {}, campaigns(A)), [], lying))).toEqual(['versions-are-written-once']);
  });

  it.each([{}, { always: gossipSafety }])('checks membership next to another coordinator', (properties) => {
    const program = (node: string) => [
      membershipSpec({ node, seeds: A, options: gossipOptions(null) }),
      ...raftCoordinator.memberActors(node, { members: A, stores: [] }, null),
    ];
    expect(run(cluster(A, program, { properties })).violations).toEqual([]);
  });
});

it.each([
  ['raft', { type: 'raft-became-leader', term: 1 }],
  ['raft', { type: 'raft-appended' }],
  ['membership', { type: 'member-started', incarnation: 0 }],
  ['coordinator', { type: 'elected', election: 'e', token: 1, candidate: 'c' }],
  ['lease-store', { type: 'lease-expired', leaseId: 'l' }],
  ['lease-store', { type: 'revision-made' }],
])("leaves a user's own actor named %s alone, which observes %o", (name, observation) => {
  const definition = actor(messages('own', {}), {
    init: () => ({}),
    start: (context) => [1, 2].forEach(() => context.observe(observation)),
    on: {},
  });
  expect(run(cluster(A, () => [{ name, definition, params: null }])).violations).toEqual([]);
});
