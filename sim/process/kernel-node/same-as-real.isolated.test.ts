// Each program runs on the kernel and as real processes with sockets and files, and must print the same.
import { describe, expect, test } from 'vitest';
import { freePort } from '../../../test-support/free-port.js';
import { runBothWays } from '../conformance/compare.fixture.js';
import { PRELUDE, run, runClusterBothWays } from './programs.fixture.js';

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
      'invalid calls and messages',
      `const attempt = (call) => outcome(Promise.try(call).then(() => 'done'));
       const node = await start([probe()], { peers: { n2: { host: '127.0.0.1', port: 1 } }, limits: { maxFrameBytes: 9000 }, event() {} });
       await attempt(() => node.renewTls({}));
       await attempt(() => node.ask('n2/probe', { type: 'act', text: 'x'.repeat(10_000) }, { timeoutMs: 50 }));
       await attempt(() => node.ask('probe', { type: 'act', at: new Date(0) }));
       await attempt(() => node.ask('probe', { type: 'other' }));
       await attempt(() => node.ask('probe', { type: 'act' }, { signal: AbortSignal.abort() }));
       show([node.releaseOf('n2'), node.deadLetters]);
       await node.stop();
       show(node.port);`,
    ],
    [
      'a port that is taken',
      `const { createServer } = await import('node:net');
       const server = createServer();
       const listen = (port) => new Promise((done) => server.once('error', ({ code }) => done(code)).listen(port, '127.0.0.1', done));
       await listen(0);
       await start([], { listen: { host: '127.0.0.1', port: server.address().port } }).then((node) => node.stop(), ({ name, message }) => show([name, message.replaceAll(/:\\d+/g, '')]));
       await new Promise((done) => server.close(done));
       const node = await start([]);
       const { port } = node;
       show(await listen(port));
       await node.stop();
       show((await listen(port)) ?? 'free');
       server.close();`,
    ],
    [
      'observations, events, timers, and work during a stop',
      `const seen = [];
       const hang = (_input, { signal }) => new Promise((done) => (seen.push('work'), signal.addEventListener('abort', () => done(seen.push('aborted')))));
       const act = (context, state) => state.total++ ? context.observe({ type: 'fired' }) : context.setTimer('t', 5, { type: 'act' });
       const node = await start([probe(act)], {
         work: { hang }, observed: ({ actor, observation }) => actor && seen.push(observation.type), event: ({ type, reason }) => seen.push([type, reason]),
       });
       await node.ask('probe', { type: 'act' });
       while (!seen.includes('fired')) await sleep(5);
       const working = outcome(node.ask('probe', { type: 'work', kind: 'hang' }));
       while (!seen.includes('work')) await sleep(5);
       await Promise.all([node.stop(), working]);
       show(seen.toSorted());`,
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

describe('several nodes do the same', () => {
  const pair = async () => ({ n1: await freePort(), n2: await freePort() });

  test('asks, tells, setPeers, and the state after a crash', async () => {
    const { real, simulated } = await runClusterBothWays(
      `const tell = (context) => context.send((id === 'n1' ? 'n2' : 'n1') + '/probe', { type: 'add', n: 10 });
       const node = await startMember([probe(tell)], { event() {}, ...(id === 'n1' && { peers: {} }) });
       const total = () => node.stateOf('probe').total;
       const add = (n) => node.ask('n2/probe', { type: 'add', n }, PATIENT).then(({ total }) => total, ({ code }) => code);
       say(node.incarnation, total());
       if (id === 'n2') {
         await until(() => total() >= 10);
         // The reply comes once the total is on disk.
         if (node.incarnation === 1) await node.ask('probe', { type: 'add', n: 100 }).then(restart);
         await node.ask('probe', { type: 'act' });
         await until(() => total() > 111);
       } else {
         say(await add(1), node.isConnectedTo('n2'));
         node.setPeers(peers);
         await until(() => node.isConnectedTo('n2'));
         say(await add(1), Object.keys(node.peers));
         await node.ask('probe', { type: 'act' });
         await until(() => total() === 10);
         say(await add(1));
         node.setPeers({});
         say(await add(1), node.isConnectedTo('n2'));
       }
       await node.stop();`,
      await pair(),
    );
    expect(real).toEqual([
      ...['[1,0]', '["invalid",false]', '[1,["n2"]]', '[112]', '["invalid",false]'].map((line) => `n1 ${line}`),
      ...['n2 [1,0]', 'n2 [2,111]'],
    ]);
    expect(simulated).toEqual(real);
  });

  test('a Raft client, a lock, and a member that is added with its address and then crashes', async () => {
    const { real, simulated } = await runClusterBothWays(
      `const log = stateMachine({
         init: () => [],
         commands: { add: (items, item) => items.push(item), fail() { throw new RangeError('no'); } },
         queries: { all: (items) => items },
       });
       const cluster = { members: ['n1'], stores: ['n1'] };
       const actors = [raftMember(log, { members: ['n1'] }), ...leaseCoordinator.memberActors(id, cluster, null), probe()];
       if (id === 'n1') actors.push(...leaseCoordinator.storeActors(id, cluster, null));
       const node = await startMember(actors, { peers: { n1: peers.n1 }, event() {} });
       const [group, store] = [raftClient(node, log), coordinatorClient(node)];
       if (id === 'n1') {
         await group.addMember('n2', peers.n2, PATIENT);
         say(group.status().voters, Object.keys(node.peers));
         await store.put('go', true, PATIENT);
         await until(() => node.stateOf('probe').total > 0);
       } else {
         await until(() => store.get('go').catch(() => undefined));
         say(await group.add('a', { requestId: 'once', ...PATIENT }));
         if (node.incarnation === 1) restart();
         say(await group.fail(undefined, PATIENT).catch(({ code, mayHaveHappened, cause }) => [code, mayHaveHappened, cause.name]));
         await store.lock('l', ({ guard }) => store.put('k', 1, { guard }));
         say(await group.all(undefined, PATIENT), (await store.get('k', PATIENT)).value);
         await node.ask('n1/probe', { type: 'add', n: 1 }, PATIENT);
       }
       await node.stop();`,
      await pair(),
    );
    expect(real).toEqual([
      'n1 [["n1","n2"],["n2"]]',
      'n2 [1]',
      'n2 [1]',
      'n2 [["failed",false,"RangeError"]]',
      'n2 [["a"],1]',
    ]);
    expect(simulated).toEqual(real);
  });
});

describe('the kernel refuses by name what it cannot do', () => {
  test.each([
    [`await start([], { node: 'other' });`, 'the id "other" on the simulated node n1'],
    [`await (await start([])).stop(); await start([]);`, 'a second startNode()'],
    [`await start([], { dataDirectory: randomUUID() }); process.exit(1);`, 'another dataDirectory'],
    [`await start([{ ...probe(), name: 'process' }]);`, 'an actor named "process"'],
    [`await start([], { condition: () => '' });`, 'the option condition'],
    [`(await start([])).transport;`, 'node.transport'],
    [`(await start([])).raiseVersion(2);`, 'node.raiseVersion()'],
    [`orrery.readJournal('data');`, 'readJournal()'],
  ])('at %s', async (program, message) => {
    const { violation } = await run(program, ['n1'], { restart: true });
    expect(violation).toMatch(/^process-unsupported: /);
    expect(violation).toContain(message);
  });
});
