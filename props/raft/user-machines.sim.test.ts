import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import { raftAnswers, raftMember } from '../../protocols/raft/index.js';
import { decode, encode } from '../../protocols/raft/state-machine/requests.js';
import { stateMachine } from '../../protocols/raft/state-machine/state-machine.js';
import { actor, combineMessages, messages, t } from '../../runtime/index.js';
import { anyKey, anyValue, plainValue } from '../values.fixture.js';
import { firstState, modelOf, picture, randomCommand, runRandomCommand } from './random-commands.fixture.js';
import { runInline, scenario } from '../../sim/index.js';
import { copyState } from '../../sim/properties/copy-state.js';

const MEMBERS = ['n1', 'n2', 'n3'];
const FAST = { electionTimeoutMs: { min: 150, max: 300 }, heartbeatMs: 50, forwardTimeoutMs: 200 };

/** Sends each command until it has a result, and again much later, to see whether the stored result has changed. */
const client = actor(combineMessages('client', messages('client', { call: { id: t.int } }), raftAnswers), {
  init: (commands) => ({ commands, sent: 0 }),
  on: {
    call(context, state, { id }) {
      const propose = { type: 'propose', requestId: `r${id}`, command: state.commands[id] };
      context.ask(`${MEMBERS[state.sent++ % 3]}/raft`, propose, { timeoutMs: 300, tag: id });
    },
    proposed: (context, _state, { index, result }) =>
      context.observe({ type: 'result', id: context.answerTag, index, result }),
    'propose-failed': (context) => retry(context, context.answerTag),
  },
  signals: { askTimedOut: (context, _state, { tag }) => retry(context, tag) },
});

function retry(context, id) {
  context.setTimer(context.uniqueId(), 40, { type: 'call', id });
}

/**
 * Runs the commands on three members under faults. Returns the results in log order, and the members' final states.
 * With `differs`, the leader must report that the states differ, and no other failure is allowed.
 */
function replicate({ seed, commands, programs, parameters, scripted = () => [], healMs = 5000, differs = false }) {
  const results = [];
  const replicas = [];
  const restores = new Set();
  const specsOf = (machine) => () => [raftMember(machine, { members: MEMBERS, ...FAST, ...parameters })];
  const calls = (fromMs) =>
    commands.map((_, id) => ({ atMs: fromMs + 90 * (id - (id % 3)), to: 'c/client', message: { type: 'call', id } }));
  const definition = scenario({
    name: 'user-machine',
    programs: {
      ...Object.fromEntries(Object.entries(programs).map(([name, machine]) => [name, specsOf(machine)])),
      client: () => [{ name: 'client', definition: client, params: commands }],
    },
    setup: () => ({
      nodes: [...MEMBERS.map((id) => ({ id, program: 'first' })), { id: 'c', program: 'client', role: 'client' }],
      workload: [...calls(500), ...calls(4000)],
    }),
    faultMs: 4000,
    toleratesActorFailures: differs,
    healMs,
    faults: { faults: ['crash', 'partition', 'pause'], scripted },
    properties: {
      eventually: {
        collects: () => ({
          observe({ observation }) {
            if (observation.type === 'result') results.push(observation);
            if (['raft-recovered', 'raft-snapshot-installed'].includes(observation.type))
              restores.add(observation.type);
          },
          end: (run) => void replicas.push(...MEMBERS.map((node) => run.state(node, 'raft').replica.machine)),
        }),
      },
    },
  });
  const { violations, failures = [] } = runInline(definition, { seed }, {});
  const isDifference = ({ text }) => /the states of n\d and n\d differ at log index/.test(text);
  expect([...violations, ...failures.filter((failure) => !(differs && isDifference(failure)))]).toEqual([]);
  expect(failures.some(isDifference), `whether the leader reports a difference in seed ${seed}`).toBe(differs);
  expect(results).toHaveLength(2 * commands.length);
  return { results: results.toSorted((left, right) => left.index - right.index), replicas, restores };
}

const isObject = (value) => typeof value === 'object' && value !== null && !ArrayBuffer.isView(value);
const define = (object, key, value) =>
  Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true });
const own = (object, key) => (Object.hasOwn(object, key) ? object[key] : null);

/** Changes a value in place, and the values inside it. */
function touch(value, depthLeft = 3) {
  if (value instanceof Uint8Array) value.reverse();
  if (!isObject(value) || depthLeft === 0) return;
  for (const field of Object.values(value)) touch(field, depthLeft - 1);
  if (Array.isArray(value)) value.push(value.length);
  else if (value instanceof Map) value.set(value.size, 'touched');
  else if (value instanceof Set) value.add(value.size);
  else if (value instanceof Date) value.setTime(value.getTime() + 1);
  else value.touched = typeof value.touched === 'number' ? value.touched + 1 : 1;
}

/** What a generated machine may do with a command. Each step returns a value that can become the result. */
const STEPS = {
  keepInMap: (state, { key, value }) => state.map.set(key, value).get(key),
  keepInObject: (state, { key, value }) => define(state.object, key, value)[key],
  keepCommand: (state, command) => (state.last = command),
  changeArgument: (_state, command) => (touch(command.value), command),
  changeKept: (state, { key }) => (
    touch(state.map.get(key)),
    touch(own(state.object, key)),
    state.map.get(key) ?? null
  ),
  changeLast: (state) => (touch(state.last?.value), state.last),
};
const KEEPS = ['keepInMap', 'keepInObject', 'keepCommand'];

const init = () => ({ map: new Map(), object: {}, last: null });
const runSteps = (steps, state, command) => steps.map((step) => STEPS[step](state, command)).at(-1);

function cases(value, { shares }) {
  const steps = fc
    .array(fc.constantFrom(...Object.keys(STEPS)), { minLength: 1, maxLength: 4 })
    .filter((chosen) => shares || chosen.filter((step) => KEEPS.includes(step)).length <= 1);
  return fc.uniqueArray(anyKey(shares), { minLength: 1, maxLength: 3 }).chain((keys) =>
    fc.record({
      seed: fc.integer({ min: 1, max: 1e6 }),
      kinds: fc.tuple(steps, steps, steps),
      inputs: fc.array(
        fc.record({ kind: fc.nat(2), key: fc.constantFrom(...keys), value }, { noNullPrototype: true }),
        {
          minLength: 15,
          maxLength: 30,
        },
      ),
      parameters: fc.record(
        {
          compactAfterEntries: fc.integer({ min: 2, max: 12 }),
          keepEntries: fc.nat(2),
          snapshotStepBytes: fc.constantFrom(64, 262_144),
        },
        { noNullPrototype: true },
      ),
    }),
  );
}

/** Checks the results and replicas against one state that runs each command once, on its own copy of the input. */
function expectAgreement({ kinds, inputs }, results, replicas, copy) {
  const model = init();
  const expected = new Map();
  for (const { id, result } of results) {
    if (!expected.has(id)) expected.set(id, picture(runSteps(kinds[inputs[id].kind], model, copy(inputs[id]))));
    expect(picture(result)).toBe(expected.get(id));
  }
  expect(replicas.map((replica) => picture(replica))).toEqual(MEMBERS.map(() => picture(model)));
}

describe('machines that keep, change and return their arguments', () => {
  const numRuns = sized(15, 300);

  it('agree across snapshots and restarts, with the StateMachine interface', async () => {
    const reached = new Set();
    const check = (generated) => {
      const { kinds, inputs } = generated;
      const apply = (state, command) => ({ result: runSteps(kinds[command.kind], state, command) });
      const programs = { first: { init, apply, query: () => null } };
      const { results, replicas, restores } = replicate({ ...generated, commands: inputs, programs });
      expectAgreement(generated, results, replicas, structuredClone);
      for (const restore of restores) reached.add(restore);
    };
    await fc.assert(fc.property(cases(plainValue, { shares: false }), check), { numRuns, endOnFailure: true });
    expect(reached).toContain('raft-recovered');
  });

  it('agree with stateMachine(), also on objects that are in the state twice', async () => {
    const check = (generated) => {
      const { kinds, inputs } = generated;
      const run = (state, command) => runSteps(kinds[command.kind], state, command);
      const commands = inputs.map((input) => ({ name: 'run', ...encode(input, 'input') }));
      const programs = { first: stateMachine({ init, commands: { run } }) };
      const { results, replicas } = replicate({ ...generated, commands, programs });
      const decoded = results.map(({ id, result }) => ({ id, result: decode(result) }));
      const states = replicas.map(({ data }) => data);
      expectAgreement(generated, decoded, states, structuredClone);
      expect(replicas[0].upgradedAt, 'the leader had to repair the replicas').toBe(0);
    };
    await fc.assert(fc.property(cases(anyValue, { shares: true }), check), { numRuns, endOnFailure: true });
  });
});

it('commands that throw change nothing, with snapshots and comparisons in progress, under faults', async () => {
  const reached = new Set();
  // The padding takes three slices, so commands run before a snapshot or a hash has read the objects behind it.
  const init = () => ({ padding: Array.from({ length: 9000 }, () => 0), state: firstState() });
  const first = stateMachine({ init, commands: { run: ({ state }, command) => runRandomCommand(state, command) } });
  let seed = 0;
  const check = (inputs) => {
    const compactAfterEntries = 1 + (++seed % 5);
    const commands = inputs.map((input) => ({ name: 'run', ...encode(input, 'input') }));
    const parameters = { compactAfterEntries, keepEntries: 0, snapshotStepBytes: 64, snapshotChunkBytes: 8192 };
    const { results, replicas, restores } = replicate({ seed, commands, programs: { first }, parameters });
    const model = modelOf(firstState);
    const expected = new Map();
    for (const { id, result } of results) {
      if (!expected.has(id))
        expected.set(
          id,
          model.run(() => decode(structuredClone(commands[id]))),
        );
      expect(result.thrown?.message ?? picture(decode(result))).toBe(expected.get(id));
    }
    // A property gets copies of the states, which have no locks. The results have shown those.
    for (const { data } of replicas) expect(picture(data.state)).toBe(picture(copyState(model.state(), '', '')));
    expect(replicas[0].upgradedAt, 'the leader had to repair the replicas').toBe(0);
    for (const restore of restores) reached.add(restore);
  };
  const inputs = fc.array(randomCommand, { minLength: 24, maxLength: 30 });
  await fc.assert(fc.property(inputs, check), { numRuns: sized(8, 300), endOnFailure: true });
  expect([...reached].sort()).toEqual(['raft-recovered', 'raft-snapshot-installed']);
});

it('members whose commands are not deterministic end with one state that has every command once, under faults', () => {
  const commands = Array.from({ length: 36 }, (_, id) => ({ name: 'add', value: id }));
  for (let seed = 1; seed <= sized(8, 400); seed++) {
    let calls = 0;
    const first = stateMachine({ init: () => [], commands: { add: (state, id) => state.push([id, calls++]) } });
    const parameters = { compactAfterEntries: 3 + (seed % 20), keepEntries: seed % 3, maxCommandBytes: 500 };
    const { results, replicas } = replicate({ seed, commands, programs: { first }, parameters, differs: true });
    expect(replicas[0].data.map(([id]) => id)).toEqual([...new Set(results.map(({ id }) => id))]);
    for (const { data } of replicas) expect(data, `seed ${seed}`).toEqual(replicas[0].data);
  }
});

it('members that differ only at the end of a large Map are repaired, under faults', () => {
  const commands = Array.from({ length: 36 }, (_, id) => ({ name: 'add', value: id }));
  for (let seed = 1; seed <= sized(1, 10); seed++) {
    let calls = 0;
    const add = (state, id) => {
      while (state.size < 250_000) state.set(state.size, 0);
      state.set(`added ${id}`, calls++);
    };
    const first = stateMachine({ init: () => new Map(), commands: { add } });
    // A comparison of this state runs every 80 seconds.
    const parameters = { heartbeatMs: 100, electionTimeoutMs: { min: 400, max: 800 } };
    const { replicas } = replicate({
      differs: true,
      seed,
      commands,
      programs: { first },
      healMs: 200_000,
      parameters,
    });
    const ends = replicas.map(({ data }) => [...data].slice(250_000));
    expect(ends[0]).toHaveLength(commands.length);
    for (const end of ends) expect(end, `seed ${seed}`).toEqual(ends[0]);
  }
});

describe('a new version of a stateMachine', () => {
  const first = stateMachine({
    init: () => ({ names: [], padding: 'x'.repeat(3000) }),
    commands: { add: (state, name) => state.names.push(name) },
  });
  // `added` depends on where a member's last snapshot was, so members that migrate on their own disagree.
  const second = stateMachine({
    version: 2,
    init: () => ({ names: new Set(), added: 0, padding: '' }),
    migrate: ({ names, padding }) => ({ names: new Set(names), added: 0, padding }),
    commands: { add: (state, name) => (state.added++, state.names.add(name).size) },
  });
  const commands = Array.from({ length: 36 }, (_, id) => ({ name: 'add', value: `name-${id}` }));
  const change = { from: 'first', program: 'second' };

  /** One member tries the new version and rolls back. Then all members are upgraded in turn. */
  const scripted = (_setup, random) => [
    {
      name: 'trial',
      fault: 'switch-program',
      at: { ms: random.between(900, 1200) },
      forMs: 500,
      target: { kind: 'node', node: MEMBERS[random.between(0, 2)] },
      params: { ...change, downMs: 20 },
    },
    {
      name: 'upgrade',
      fault: 'rolling-upgrade',
      at: { ms: 1900 },
      target: { kind: 'all' },
      params: { ...change, downMs: random.between(1, 150), everyMs: random.between(10, 300) },
    },
  ];

  it('leaves all members with one state that has every command once, under faults', () => {
    let upgraded = 0;
    for (let seed = 1; seed <= sized(12, 400); seed++) {
      // The state needs several log entries.
      const parameters = { compactAfterEntries: 3 + (seed % 20), keepEntries: seed % 3, maxCommandBytes: 1000 };
      const { results, replicas } = replicate({ seed, commands, programs: { first, second }, parameters, scripted });
      const firstResults = [...new Map(results.map(({ id, result }) => [id, result.value])).values()];
      expect(firstResults, `seed ${seed}`).toEqual(commands.map((_, id) => id + 1));
      for (const { data } of replicas) expect([...data.names]).toHaveLength(commands.length);
      // Other faults can keep the upgrade from reaching every member.
      if (replicas.some(({ data }) => Array.isArray(data.names))) continue;
      upgraded++;
      for (const replica of replicas) expect(replica.data, `seed ${seed}`).toEqual(replicas[0].data);
      expect(replicas[0]).toMatchObject({ agreed: { version: 2 }, data: { padding: 'x'.repeat(3000) } });
    }
    expect(upgraded).toBeGreaterThan(3);
  });
});
