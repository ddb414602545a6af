import { describe, expect, test } from 'vitest';
import { threadGuard } from '../../guard/guard.js';
import { runBothWays } from '../conformance/compare.fixture.js';
import { processScenario, simulate, writeProject } from '../simulate.fixture.js';

const PRELUDE = `
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { actor, messages, t } from 'orrery';
import { coordinatorClient } from 'orrery/coordinator';
import * as orrery from 'orrery/node';
import { raftClient, raftCoordinator, raftMember, stateMachine } from 'orrery/raft';
const Messages = messages('probe', { add: { n: t.int }, act: {}, work: { kind: t.string }, ignore: {} });
const probe = (act = () => {}, more = {}) => ({ name: 'probe', params: null, definition: actor(Messages, {
  init: () => ({ total: 0, asker: null }),
  on: {
    add(context, state, { n }) { state.total += n; context.save(state); context.reply({ type: 'added', total: state.total }); },
    act(context, state) { context.reply({ type: 'acted', value: act(context, state) ?? null }); },
    work(context, state, { kind }) { state.asker = context.replyTo(); context.startWork(kind, 2); },
    ignore() {},
  },
  signals: {
    workDone: (context, { asker }, _work, result) => context.answer(asker, { type: 'worked', result }),
    stopping: (context) => context.observe({ type: 'stopping' }),
  },
  ...more,
}) });
const start = (actors, options) => orrery.startNode({
  node: 'n1', cluster: 'c', listen: { host: '127.0.0.1', port: 0 }, peers: {}, dataDirectory: 'data', actors, ...options,
});
const show = (value) => console.log(JSON.stringify(value));
const outcome = (promise) => promise.then(show, (e) => show([e.name, e.code, e.mayHaveHappened, e.message]));
const pair = { n1: { host: 'n1', port: 7100 }, n2: { host: 'n2', port: 7100 } };
const startInPair = (actors, options) => start(actors, { node: hostname(), peers: pair, allowPlaintext: true, ...options });
`;

describe('startNode does the same on the kernel and on a real machine', () => {
  test.each<[string, string]>([
    [
      'asks, and their errors',
      `const node = await start([probe()]);
       await outcome(node.ask('probe', { type: 'add', n: 2 }));
       await outcome(node.ask('probe', { type: 'add', n: 'two' }));
       await outcome(node.ask('nobody', { type: 'add', n: 1 }));
       await outcome(node.ask('n9/probe', { type: 'add', n: 1 }));
       await outcome(node.ask('probe', { type: 'ignore' }, { timeoutMs: 20 }));
       show([node.node, node.incarnation, node.version, node.port > 0, node.stateOf('probe'), [...node.deadLetterCounts]]);
       await node.stop();`,
    ],
    [
      'local clients',
      `const node = await start([probe((context) => context.send('n1.local/named', { type: 'news' }))]);
       const got = [];
       node.connect((id, message) => got.push([id, message]), 'named').ask('probe', { type: 'act' });
       while (got.length < 2) await sleep(5);
       show(got);
       await node.stop();`,
    ],
    [
      'work, and the environment of a handler',
      `process.env.COLOUR = 'red';
       const work = { double: async (n) => (await sleep(5), 2 * n), fail() { throw new Error('no'); } };
       const node = await start([probe(() => (console.log('in a handler'), process.env.COLOUR))], { work });
       for (const kind of ['double', 'fail', 'other']) await outcome(node.ask('probe', { type: 'work', kind }));
       await outcome(node.ask('probe', { type: 'act' }));
       await node.stop();`,
    ],
    [
      'stop',
      `const seen = [];
       const node = await start([probe()], { observed: ({ actor, observation }) => actor && seen.push(observation.type) });
       const pending = outcome(node.ask('probe', { type: 'ignore' }));
       await Promise.all([node.stop(), node.stop(), pending]);
       await outcome(node.ask('probe', { type: 'act' }));
       show([seen, node.signal.reason.message, node.stateOf('probe')]);`,
    ],
    [
      'dead letters during a stop',
      `const stopping = (context) => context.send('n1/probe', { type: 'ignore' });
       await (await start([{ ...probe(undefined, { signals: { stopping } }), name: 'first' }, probe()], { event: show })).stop();`,
    ],
    [
      'peers',
      `await outcome(start([], { peers: pair }));
       const node = await start([], { peers: { n1: { host: '127.0.0.1', port: 1 } } });
       await outcome(Promise.try(() => node.setPeers(pair)));
       show([node.peers, node.isConnectedTo('n2')]);
       await node.stop();`,
    ],
    [
      'a state machine and a coordinator',
      `const counter = stateMachine({ init: () => ({ n: 0 }), commands: { add: (state, n, { notify }) => (notify(n), state.n += n) } });
       const cluster = { members: ['n1'], stores: [] };
       const node = await start([raftMember(counter, { members: ['n1'] }, 'counter'), ...raftCoordinator.memberActors('n1', cluster, null)]);
       const [group, store] = [raftClient(node, counter, 'counter'), coordinatorClient(node)];
       const notices = group.notices();
       show([await group.add(2), await group.add(3, { requestId: 'a' }), await group.add(3, { requestId: 'a' })]);
       await store.lock('l', async () => show((await store.put('k', 1), await store.get('k')).value));
       await node.stop();
       show(await Array.fromAsync(notices));`,
    ],
  ])('%s', async (_name, program) => {
    const { real, simulated } = await runBothWays(PRELUDE + program);
    expect(real.exit).toBe(0);
    expect(simulated).toEqual(real);
  });

  test('a halt', async () => {
    const { real, simulated } = await runBothWays(
      `${PRELUDE}
      const failing = { ...probe(() => { throw new Error('broken'); }), supervision: { strategy: 'escalate' } };
      const node = await start([failing], { event: ({ type }) => show(type), halted: () => show(node.signal.aborted) });
      await node.ask('probe', { type: 'act' }).catch(({ code }) => show(code));
      process.exit(1);`,
      1,
      { toleratesActorFailures: true },
    );
    expect(real.lines).toEqual(['"actor-failed"', 'true', '"stopped"']);
    expect(simulated).toEqual({ lines: real.lines, exit: expect.stringMatching(/^node-halted: .*escalates/) });
  });
});

function run(program: string, nodes = ['n1'], options = {}, scenarioFields = {}) {
  const folder = writeProject({ 'main.mjs': PRELUDE + program });
  const mains = Object.fromEntries(nodes.map((id) => [id, ['main.mjs', options] as const]));
  const scenario = { ...processScenario(folder, mains), faultMs: 8000, healMs: 0, ...scenarioFields };
  return simulate(scenario, { seed: 1 }, { guard: threadGuard() });
}

describe('a run fails', () => {
  test.each([
    ['Date.now()', 'reading the clock'],
    ['Math.random()', 'Math.random()'],
    ['randomUUID()', 'drawing random bytes'],
    ['void setTimeout(() => {}, 5)', 'setTimeout(5)'],
    ['void Promise.resolve()', 'a promise'],
    ['process.nextTick(() => {})', 'process.nextTick()'],
    ["void readFileSync('package.json')", 'using a file'],
  ])('if a handler calls %s', async (call, what) => {
    const { violation } = await run(`await (await start([probe(() => ${call})])).ask('probe', { type: 'act' });`);
    threadGuard().takeEscapes();
    expect(violation).toContain(`${what} in actor n1/probe`);
    expect(violation).toMatch(/\(\S*main\.mjs:\d+/);
  });

  test('if a handler ends the process', async () => {
    const { violation } = await run(
      `await (await start([probe(() => process.exit(0))])).ask('probe', { type: 'act' });`,
    );
    expect(violation).toContain("an actor's handler ended the process");
  });

  test.each([
    ['resolve()', /^process-unsupported: n1: actor probe settled a promise/],
    ['void Promise.resolve().then(leak)', /a promise in actor n1\/probe/],
  ])('if a handler calls %s, and no callback gets the globals of the host', async (call, message) => {
    const { violation } = await run(`
      const { promise, resolve } = Promise.withResolvers();
      const leak = () => void (globalThis.hasLeaked = true);
      void promise.then(leak);
      await (await start([probe(() => ${call})])).ask('probe', { type: 'act' });`);
    threadGuard().takeEscapes();
    expect('hasLeaked' in globalThis).toBe(false);
    expect(violation).toMatch(message);
  });

  test('if its node halts, even if the program ignores that', async () => {
    const { violation } = await run(`await start([probe(), probe()], { halted() {} }).catch(() => {});`);
    expect(violation).toMatch(/^node-halted: .*two actors named probe/);
  });

  test.each([
    ['replicas differ', 'void (state.host = hostname())', /states of n\d and n\d differ.*change/],
    ['a state cannot be stored', 'void (state.url = new URL("http://a"))', /state\.url/],
  ])('if %s', async (_name, command, message) => {
    const program = `
      const machine = stateMachine({ init: () => ({}), commands: { change: (state) => ${command} } });
      const node = await startInPair([raftMember(machine, { members: ['n1', 'n2'] })], { event() {} });
      await raftClient(node, machine).change().catch(() => {});`;
    expect((await run(program, ['n1', 'n2'])).violation).toMatch(message);
  });

  test('if a command depends on memory that a restart from a snapshot loses', async () => {
    const folder = writeProject({
      'main.mjs': `${PRELUDE}
        let calls = 0;
        const machine = stateMachine({ init: () => [], commands: { add: (ids) => ids.push(calls++) } });
        const node = await startInPair([raftMember(machine, { members: ['n1', 'n2'] })], { event() {} });
        await raftClient(node, machine).add();
        if (node.node === 'n2' && node.incarnation === 1) await sleep(1000).then(() => process.exit(1));`,
    });
    const mains = { n1: 'main.mjs', n2: ['main.mjs', { restart: true }] } as const;
    const scenario = { ...processScenario(folder, mains), faultMs: 9000, healMs: 0 };
    let violation: string | undefined;
    for (let seed = 1; seed <= 4; seed++) violation ??= (await simulate(scenario, { seed })).violation;
    expect(violation).toMatch(/states of n\d and n\d differ/);
  });

  test('if a command reads the clock, with advice for commands', async () => {
    const { violation } = await run(`
      const machine = stateMachine({ init: () => [], commands: { add: (times) => times.push(Date.now()) } });
      await raftClient(await start([raftMember(machine, { members: ['n1'] })]), machine).add();`);
    threadGuard().takeEscapes();
    expect(violation).toContain("pass the value in the command's input");
  });

  test.each([
    [`await start([], { node: 'other' });`, 'the id "other" on the simulated node n1'],
    [`await (await start([])).stop(); await start([]);`, 'a second startNode()'],
    [`await start([], { dataDirectory: randomUUID() }); process.exit(1);`, 'another dataDirectory'],
    [`await start([{ ...probe(), name: 'process' }]);`, 'an actor named "process"'],
    [`(await start([])).raiseVersion(2);`, 'node.raiseVersion()'],
    [`orrery.readJournal('data');`, 'readJournal()'],
  ])('at %s', async (program, message) => {
    const { violation } = await run(program, ['n1'], { restart: true });
    expect(violation).toMatch(/^process-unsupported: /);
    expect(violation).toContain(message);
  });
});

test('a process that exits takes its actors with it, and they recover when it restarts', async () => {
  const program = `
    const ticking = { start: (context) => context.setTimer('t', 500, { type: 'act' }) };
    const node = await start([probe((context) => context.observe({ type: 'tick' }), ticking)]);
    const { total } = await node.ask('probe', { type: 'add', n: 1 });
    show([node.incarnation, total]);
    if (total < 3) process.exit(1);`;
  const { lines, observations, violation } = await run(program, ['n1'], { restart: true });
  expect([lines, violation]).toEqual([['[1,1]', '[2,2]', '[3,3]'], undefined]);
  expect(observations.filter(({ type }) => type === 'tick' || type === 'stopping')).toHaveLength(1);
});

test('nodes reach each other only while each is a peer of the other', async () => {
  const program = `
    const node = await startInPair([probe()], hostname() === 'n2' ? { peers: {} } : {});
    const check = async () => show([node.isConnectedTo('n2'), await node.ask('n2/probe', { type: 'add', n: 1 }, { timeoutMs: 100 }).then(({ total }) => total, ({ code }) => code)]);
    await sleep(100);
    if (hostname() === 'n2') {
      await sleep(400);
      node.setPeers(pair);
      await sleep(2000);
      await node.stop();
    } else for (const ms of [0, 2000, 5500]) await sleep(ms).then(check);`;
  const { lines } = await run(program, ['n1', 'n2'], {}, { faultMs: 10_000 });
  expect(lines).toEqual(['[false,"timeout"]', '[true,1]', '[false,"timeout"]']);
});

test.each([
  [200, '[true,1]'],
  [5200, '[true,"timeout"]'],
])('a message waits up to 5 s for a peer that starts its node after %i ms', async (delayMs, line) => {
  const program = `
    if (hostname() === 'n2') await sleep(${delayMs});
    const node = await startInPair([probe()]);
    if (hostname() === 'n1') {
      const total = await node.ask('n2/probe', { type: 'add', n: 1 }, { timeoutMs: 6000 }).then(({ total }) => total, ({ code }) => code);
      show([node.isConnectedTo('n2'), total]);
    }`;
  expect((await run(program, ['n1', 'n2'])).lines).toEqual([line]);
});

test('clockJumped is called when the wall clock jumps', async () => {
  const jump = { name: 'jump', fault: 'clock-jump', at: { ms: 500 }, target: { kind: 'node', node: 'n1' } };
  const folder = writeProject({ 'main.mjs': `${PRELUDE} await start([], { clockJumped: () => show('jumped') });` });
  const plan = { faults: [{ ...jump, params: { offsetMs: 5000 } }] };
  const scenario = { ...processScenario(folder, { n1: 'main.mjs' }), faultMs: 3000, healMs: 0 };
  expect((await simulate(scenario, { seed: 1, plan })).lines).toEqual(['"jumped"']);
});
