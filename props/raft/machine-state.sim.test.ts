import { expect, it } from 'vitest';
import { raftAnswers, raftMember, stateMachine } from '../../protocols/node/raft/index.js';
import { applyEntry } from '../../protocols/raft/state-machine/applying.js';
import { newReplica } from '../../protocols/raft/state-machine/replica.js';
import { actor, combineMessages, messages, t } from '../../runtime/index.js';
import { runInline, scenario, type Scenario } from '../../sim/index.js';
import { sized } from '../../test-support/long-run.fixture.js';
import { RecordedRun } from '../../web/debugger/replay/recorded-run.js';
import { machineState } from './index.js';

const IDS = Array.from({ length: 30 }, (_, id) => id);
const FAST = {
  electionTimeoutMs: { min: 150, max: 300 },
  heartbeatMs: 50,
  forwardTimeoutMs: 200,
  compactAfterEntries: 3,
};

const list = stateMachine({
  init: () => ({ items: [] }),
  commands: {
    add(state, id, { observe }) {
      state.items.push({ id });
      observe({ type: 'adding', id });
      observe({ type: 'added', item: state.items.at(-1) });
      if (id % 5 === 0) throw new Error('refused');
    },
  },
});

/** Repeats each command on changing members until it has a result. */
const client = actor(combineMessages('client', messages('client', { call: { id: t.int } }), raftAnswers), {
  init: (members) => ({ members, sent: 0 }),
  on: {
    call(context, state, { id }) {
      const propose = { type: 'propose', requestId: `r${id}`, command: { name: 'add', value: id } };
      context.ask(`${state.members[state.sent++ % state.members.length]}/raft`, propose, { timeoutMs: 300, tag: id });
    },
    'propose-failed': (context) => context.setTimer(context.uniqueId(), 40, { type: 'call', id: context.answerTag }),
  },
  signals: { askTimedOut: (context, _state, { tag }) => context.send(context.self, { type: 'call', id: tag }) },
});

/** Two groups with one name get the same commands. Each must report exactly the items in its final state, in order. */
function twoGroups(size: number): Scenario {
  const groups = ['a', 'b'].map((name) => Array.from({ length: size }, (_, n) => name + n));
  const matchesState = (members: string[]) => () => {
    const seen = [];
    return {
      watches: ['adding', 'added'],
      observe: ({ node, observation }) =>
        void (members.includes(node) && seen.push(observation.item ?? observation.id)),
      end(run) {
        const { items } = machineState(run, 'raft', members);
        expect(items).toHaveLength(24);
        expect(seen).toEqual(items.flatMap((item) => [item.id, item]));
      },
    };
  };
  return scenario({
    name: 'observing-commands',
    programs: {
      member: (_node, members) => [raftMember(list, { members, ...FAST })],
      client: (_node, members) => [{ name: 'client', definition: client, params: members }],
    },
    setup: () => ({
      nodes: groups.flatMap((members, n) => [
        ...members.map((id) => ({ id, program: 'member', params: members })),
        { id: `c${n}`, program: 'client', params: members, role: 'client' },
      ]),
      workload: IDS.flatMap((id) =>
        ['c0', 'c1'].map((node) => ({ atMs: 500 + 70 * id, to: `${node}/client`, message: { type: 'call', id } })),
      ),
    }),
    faults: { faults: ['crash', 'slow-disk', 'partition'], maxDown: 1, reactTo: ['added'] },
    healMs: 3000,
    properties: { eventually: { a: matchesState(groups[0]), b: matchesState(groups[1]) } },
  });
}

it.each([1, 3])('reports each command once, on %i members under faults', (size) => {
  for (let seed = 1; seed <= sized(8, 200); seed++) {
    const { violations, trace } = runInline(twoGroups(size), { seed }, { keepTrace: true });
    expect(violations).toEqual([]);
    expect(trace.filter(({ record }) => record?.observation.type === 'added')).toHaveLength(48);
  }
});

it('has the same fingerprint in the debugger', () => {
  const tested = twoGroups(1);
  const { fingerprint, setup, plan } = runInline(tested, { seed: 1 }, {});
  expect(new RecordedRun(tested, { runCase: { seed: 1, setup, plan } }).runToEnd(() => {})).toBe(fingerprint);
});

it.each([
  [{ type: 'x', at: new Date(0) }, /observation\.at/],
  [{ type: 'x', n: 1n }, /observation\.n/],
  [{ type: 'x', text: 'x'.repeat(2 ** 20) }, /too large/],
  [{ type: 'raft-voted' }, /observation\.type/],
  [{ type: 'x', raftEntry: '1' }, /observation\.raftEntry/],
  [undefined, /observation\.type/],
  ['x', /observation\.type/],
])('fails the command, and not the member, for invalid observation %#', (observation, message) => {
  const replica = { ...newReplica(), agreed: {}, hasVersion15: true, data: {} };
  const commands = { run: (_state, _input, { observe }) => observe(observation) };
  expect(applyEntry({ commands }, replica, { name: 'run' }, 1).result.thrown.message).toMatch(message);
});
