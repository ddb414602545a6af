import { describe, expect, test } from 'vitest';
import { threadGuard } from '../../guard/guard.js';
import { processScenario, simulate, writeProject } from '../simulate.fixture.js';
import { PRELUDE, run } from './programs.fixture.js';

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

  test('if two peers have different cluster names', async () => {
    const { violation } = await run(`await startInPair([probe()], { cluster: hostname() });`, ['n1', 'n2']);
    expect(violation).toMatch(/^process-failed: .*has the cluster "n\d" and its peer n\d has "n\d"/);
  });

  test('if two peers have no cluster version in common', async () => {
    const upTo = (newestVersion: number): string =>
      `await startInPair([], hostname() === 'n1' ? { newestVersion: ${newestVersion} } : { oldestVersion: 2 });`;
    const { violation } = await run(upTo(1), ['n1', 'n2']);
    expect(violation).toMatch(/^process-failed: .*n1 accepts versions up to 1 and its peer n2 needs at least 2/);
    expect((await run(upTo(2), ['n1', 'n2'])).violation).toBeUndefined();
  });

  test("if a handler changes a value that it has sent, and isolation is 'share'", async () => {
    const { violation } = await run(`
      const act = (context) => { const list = []; context.observe({ type: 'seen', list }); list.push(1); };
      await (await start([probe(act)], { isolation: 'share' })).ask('probe', { type: 'act' });`);
    expect(violation).toContain('object is not extensible');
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

test("a state machine's functions get the globals of their process", async () => {
  const program = `const commands = { region: () => process.env.REGION };
    const init = () => ({ region: process.env.REGION });
    const machine = stateMachine({ init, commands, queries: { look: ({ region }) => region + process.env.REGION } });
    const clone = structuredClone;
    const client = raftClient(await start([raftMember(machine, { members: ['n1'] })]), machine);
    show([await client.region(), await client.look(), structuredClone === clone]);`;
  const hostClone = structuredClone;
  const { lines } = await run(program, ['n1'], { env: { REGION: 'eu' } });
  expect(lines).toEqual(['["eu","eueu",true]']);
  expect(structuredClone).toBe(hostClone);
});

test.each([
  ['a machine', `const { apply } = machine; machine.apply = (...args) => (note(), apply(...args));`, ''],
  [
    'a member',
    '',
    `const { propose } = member.definition.on; member.definition.on.propose = (...args) => (note(), propose(...args));`,
  ],
])('code that a program wraps around %s gets the globals of its process', async (_name, ofMachine, ofMember) => {
  const program = `const regions = new Set();
    const note = () => regions.add(process.env.REGION ?? 'none');
    const machine = stateMachine({ init: () => ({}), commands: { touch() {} } });
    ${ofMachine}
    const member = raftMember(machine, { members: ['n1'] });
    ${ofMember}
    await raftClient(await start([member]), machine).touch();
    show([...regions]);`;
  expect((await run(program, ['n1'], { env: { REGION: 'eu' } })).lines).toEqual(['["eu"]']);
});

test("an actor's message that exceeds the node's maxFrameBytes is dropped", async () => {
  const program = `const act = (context) => context.send('n2/probe', { type: 'work', kind: 'x'.repeat(10_000) });
    const event = ({ type, reason }) => show([type, reason]);
    const node = await startInPair([probe(act)], { limits: { maxFrameBytes: 9000 }, event });
    if (hostname() === 'n1') await node.ask('probe', { type: 'act' });`;
  const { lines, result } = await run(program, ['n1', 'n2']);
  expect(lines).toEqual(['["message-dropped","too-large"]']);
  expect(result.deadLetters).toMatchObject([{ reason: 'too-large' }]);
});

test('an idle follower runs no timer for its stateMachine, and a held lock writes nothing to the log', async () => {
  const { result, violation } = await run(
    `const members = ['n1', 'n2'];
    const machine = raftMember(stateMachine({ init: () => ({}), commands: {} }), { members }, 'machine');
    const cluster = { members, stores: members };
    const node = await startInPair([machine, ...raftCoordinator.memberActors(hostname(), cluster, null)]);
    if (hostname() === 'n1') await coordinatorClient(node).lock('a', () => sleep(60_000), { ttlMs: 2000 });`,
    ['n1', 'n2'],
  );
  const late = result.trace.filter((record) => record.kind === 'step' && record.atUs > 5_000_000);
  const ticks = late.filter(({ what }) => what === 'machine: upgrade-due');
  expect(violation).toBeUndefined();
  expect(new Set(ticks.map(({ node }) => node)).size).toBe(1);
  expect(late.filter(({ what }) => what === 'coordinator: read')).not.toEqual([]);
  expect(late.filter(({ what }) => what === 'coordinator: txn')).toEqual([]);
});
