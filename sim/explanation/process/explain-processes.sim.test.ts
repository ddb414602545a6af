import { expect, test } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import type { PlannedFault } from '../../faults/plan.js';
import { BANK } from '../../process/bank.fixture.js';
import { fromEventLoop } from '../../process/microtasks.js';
import { processScenario, writeProject, type Mains } from '../../process/simulate.fixture.js';
import { runInline } from '../../world/run-inline.js';
import { endLines } from '../format/story-lines.js';
import { observedOnce } from '../../../props/observed-once.js';
import type { Scenario } from '../../scenario.js';
import { explainRun, pointOfNoReturn, raceRemark, storyLines, tryOtherSeeds, type ExecuteRun } from '../index.js';
import { isAimed } from '../../faults/aiming/activity.js';

const calendar = createCalendar();

/** Explains the first seed that fails. */
function explain(
  files: Record<string, string>,
  mains: Mains,
  faults: readonly PlannedFault[] = [],
  fields: Partial<Scenario> = {},
) {
  const folder = writeProject(files);
  const scenario = { ...processScenario(folder, mains), ...fields };
  const execute: ExecuteRun = (runCase, options) => runInline(scenario, runCase, { ...options, calendar });
  return fromEventLoop(() => {
    for (let seed = 1; seed <= 30; seed++) {
      const { setup, plan, violations } = runInline(
        scenario,
        { seed, plan: { faults, ...(faults.some(isAimed) && { processes: {} }) } },
        { calendar },
      );
      if (violations[0] === undefined) continue;
      const [runCase, target] = [{ seed, setup, plan }, violations[0]];
      const { story } = explainRun(scenario, runCase, target, execute)!;
      const lines = [...storyLines(story).flatMap((event) => event.lines), ...endLines(story), raceRemark(story) ?? ''];
      const text = lines.join('\n').replaceAll(`${folder}/`, '').replaceAll(/ +/g, ' ');
      return { text, story, otherSeeds: () => [...tryOtherSeeds(scenario, runCase, target, [0], execute)].at(-1)![0]! };
    }
    throw new Error('no seed failed');
  });
}

test('the explanation of a lost update shows the two requests that raced, among ten', async () => {
  const { text } = await explain(BANK, { n1: 'server.ts', c1: 'client.mjs' });
  const [, first] = /while (n1:\d+) is still waiting at server.ts:8/.exec(text) ?? [];
  expect(text).toContain('n1 receives from c1: POST /balance\n');
  expect(text).toContain(`server.ts:6 const current: Cents = balance; // → 120 (the same as in ${first})`);
  expect(text).toContain(`n1 continues ${first} (POST /balance) after setTimeout(20)`);
  expect(text.match(/balance = current \+ 10; \/\/ → 130/g)).toHaveLength(2);
  expect(text).toContain('prints: \\u001b[31m<b>balance 130');
  expect(text).toContain('sends to c1: 200 OK 130 (for POST /balance)');
  expect(text).toContain('c1 receives from n1: 200 OK 190 (for GET /balance)');
  expect(text).toMatch(/Possible race: .* Both got 120 at server.ts:6, and 130 at server.ts:9\.$/);
  expect(text).not.toMatch(/tcp-|handles timer|→ 110/);
});

test('the explanation of a missing fsync shows the write, the crash and what was lost', async () => {
  const program = `import fs from 'node:fs';
    if (fs.existsSync('/db.json')) JSON.parse(fs.readFileSync('/db.json', 'utf8'));
    let count = 0;
    setInterval(() => {
      fs.writeFileSync('/db.tmp', JSON.stringify({ count: ++count }));
      fs.renameSync('/db.tmp', '/db.json');
    }, 10);`;
  const target = { kind: 'node', node: 'n1' } as const;
  const crash = { name: 'f1', fault: 'crash', at: { ms: 500 }, target, forMs: 10, params: { loss: 'power' } };
  const { text } = await explain({ 'main.mjs': program }, { n1: 'main.mjs' }, [crash]);
  expect(text).toMatch(
    /writes 12 bytes to \/db.tmp: \{"count":\d+\}\nrenames \/db.tmp to \/db.json\n[^]*node-crashed[^]*lost in the crash: .*lost unsynced changes[^]*main.mjs:2 if/,
  );
});

test("a crash says which of the user's timeouts it has destroyed, and not those of libraries", async () => {
  const program = `import fs from 'node:fs';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { later } from 'library';
    if (fs.existsSync('/lock')) throw new Error('the lock was never released');
    fs.writeFileSync('/lock', '', { flush: true });
    for (const ms of [900, 800]) setTimeout(() => fs.rmSync('/lock'), ms);
    clearTimeout(setTimeout(() => {}, 700));
    later();
    await sleep(1000);`;
  const library = 'exports.later = () => setTimeout(() => {}, 5000);';
  const target = { kind: 'node', node: 'n1' } as const;
  const crash = { name: 'f1', fault: 'crash', at: { ms: 500 }, target, forMs: 10, params: { loss: 'process' } };
  const files = { 'main.mjs': program, 'node_modules/library/index.js': library };
  const { text } = await explain(files, { n1: 'main.mjs' }, [crash]);
  expect(text.match(/(?<=destroys the pending ).*/g)?.sort()).toEqual([
    expect.stringMatching(/^setTimeout\(1000\) from main.mjs:9, set in n1:\d+$/),
    expect.stringMatching(/^setTimeout\([89]00\) from main.mjs:6, set in n1:\d+, and 1 more from that line$/),
  ]);
});

test('other seeds change the random numbers of a process', async () => {
  const program = `setTimeout(() => { if (Math.random() < 0.3) throw new Error('unlucky'); }, 100);`;
  const { otherSeeds } = await explain({ 'main.mjs': program }, { n1: 'main.mjs' });
  const { failed, tried } = await fromEventLoop(otherSeeds);
  expect(failed).toBeLessThan(tried);
});

test('an explanation shows who closed a connection, and the lines of packages', async () => {
  const { text } = await explain(
    {
      'server.cjs': `require('net').createServer(require('idle').limit).listen(80);`,
      'client.cjs': `setTimeout(() => require('net').connect(80, 'n1').on('end', require('idle').complain), 100);`,
      'node_modules/idle/index.js': `exports.limit = (socket) => setTimeout(() => {
socket.destroy();
}, 1000);
exports.complain = (isEarly = true) => {
if (isEarly)
throw new Error('closed');
};`,
    },
    { n1: 'server.cjs', c1: 'client.cjs' },
  );
  expect(text).toContain(
    'n1 handles setTimeout(1000)\ncloses the connection from c1\n in idle/index.js:2 socket.destroy();',
  );
  expect(text).toMatch(/the connection to n1 ends, because n1 closed it in n1:\d+/);
  expect(text).toContain('in idle/index.js:5 if (isEarly)\n in idle/index.js:6 throw');
});

test('an explanation shows where a chunk was split', async () => {
  const { text } = await explain(
    {
      'server.cjs': `require('net').createServer((socket) => socket.on('data', (chunk) => require('assert').equal(chunk, 'é'))).listen(80);`,
      'client.cjs': `setTimeout(() => require('net').connect(80, 'n1').end('é'), 100);`,
    },
    { n1: 'server.cjs', c1: 'client.cjs' },
  );
  expect(text).toContain('split inside a UTF-8 character, between "\\xc3" and "\\xa9"');
});

test('one other seed is too few to call a failure certain', () => {
  expect(pointOfNoReturn([{ atUs: 0, failed: 1, tried: 1 }])).toBeUndefined();
});

test('an explanation shows the retry of a request whose response was lost, long before the failure', async () => {
  const { text } = await explain(
    {
      'server.cjs': `let count = 0;
        require('http').createServer((request, response) => response.end(String(request.url === '/charge' ? ++count : count))).listen(80);`,
      'client.mjs': `const get = async (path) => (await fetch('http://n1/' + path)).text();
        await get('charge').catch(() => get('charge'));
        for (let page = 0; page < 20; page++) await get('page' + page);
        if ((await get('count')) !== '1') throw new Error('charged twice');`,
    },
    { n1: 'server.cjs', c1: 'client.mjs' },
    [
      {
        name: 'reset',
        fault: 'reset',
        at: { on: 'socket:response', occurrence: 1, node: 'n1' },
        target: { kind: 'links', from: ['n1'], to: ['c1'] },
        forMs: 1,
        params: {},
      },
    ],
  );
  expect(text.match(/n1 receives from c1: GET \/charge/g)).toHaveLength(2);
});

test('the explanation of a replicated service shows its commands and their requests, and not Raft', async () => {
  const server = `import { createServer } from 'node:http';
    import { hostname } from 'node:os';
    import { startNode } from 'orrery/node';
    import { raftClient, raftMember, stateMachine } from 'orrery/raft';
    const bank = stateMachine({
      init: () => ({ paid: new Map() }),
      commands: { pay: ({ paid }, id) => paid.set(id, (paid.get(id) ?? 0) + 1).get(id) },
    });
    const peers = { n1: { host: 'n1', port: 7100 }, n2: { host: 'n2', port: 7100 } };
    const actors = [raftMember(bank, { members: ['n1', 'n2'] })];
    const node = await startNode({ node: hostname(), cluster: 'c', listen: peers.n1, peers, allowPlaintext: true, dataDirectory: 'data', actors });
    const group = raftClient(node, bank);
    createServer(async ({ url }, response) => response.end(String(await group.pay(url.slice(1))))).listen(80);`;
  const client = `for (const [host, id] of [['n1', 't1'], ['n1', 't2'], ['n2', 't3'], ['n2', 't1']]) {
      await new Promise((resolve) => setTimeout(resolve, 100));
      if ((await (await fetch(\`http://\${host}/\${id}\`)).text()) !== '1') throw new Error(\`\${id} was paid twice\`);
    }`;
  const mains = { n1: 'server.mjs', n2: 'server.mjs', c1: 'client.mjs' };
  const { text } = await explain({ 'server.mjs': server, 'client.mjs': client }, mains);
  expect(text.match(/^(n\d receives from c1|changes).*|applies \S+/gm)).toEqual([
    'n1 receives from c1: GET /t1',
    'applies pay(t1)',
    'changes paid.t1: nothing -> 1',
    'n2 receives from c1: GET /t1',
    'applies pay(t1)',
    'changes paid.t1: 1 -> 2',
  ]);
  expect(text).not.toMatch(/append-entries|stateHash|Possible race/);
});

/** Explains a service in which `GET /NAME/INPUT` runs a command. The nodes n1 and n2 form one group, or one each. */
async function explainMachine(machine: string, client: string, members = "['n1', 'n2']"): Promise<string> {
  return (await explainService(machine, client, members)).text;
}

function explainService(machine: string, client: string, members: string, fields: Partial<Scenario> = {}) {
  const server = `import { createServer } from 'node:http';
    import { hostname } from 'node:os';
    import { startNode } from 'orrery/node';
    import { raftClient, raftMember, stateMachine } from 'orrery/raft';
    const machine = stateMachine(${machine});
    const peers = { n1: { host: 'n1', port: 7100 }, n2: { host: 'n2', port: 7100 } };
    const actors = [raftMember(machine, { members: ${members} })];
    const node = await startNode({ node: hostname(), cluster: 'c', listen: peers.n1, peers, allowPlaintext: true, dataDirectory: 'data', actors });
    createServer(async ({ url }, response) => {
      const [, name, input] = url.split('/');
      response.end(String(await raftClient(node, machine)[name](input)));
    }).listen(80);`;
  const prelude = `const call = async (path) => (await fetch('http://' + path)).text();
    await new Promise((resolve) => setTimeout(resolve, 100));`;
  const mains = { n1: 'server.mjs', n2: 'server.mjs', c1: 'client.mjs' };
  return explain({ 'server.mjs': server, 'client.mjs': prelude + client }, mains, [], fields);
}

test('an explanation shows the commands of two groups whose members have the same name', async () => {
  const text = await explainMachine(
    '{ init: () => [], commands: { pay: (paid, id) => paid.push(id) } }',
    "await call('n1/pay/t1'); await call('n2/pay/t1'); throw new Error('t1 was paid on both shards');",
    '[hostname()]',
  );
  expect(text.match(/\S+ applies \S+/g)).toEqual(['n1/raft applies pay(t1)', 'n2/raft applies pay(t1)']);
});

test('an explanation shows the last command although it mentions no id, and a shift as a removal', async () => {
  const text = await explainMachine(
    "{ init: () => ({ ready: [{ id: 'j1' }, { id: 'j2' }] }), commands: { take: ({ ready }) => ready.shift()?.id } }",
    "for (let i = 0; i < 3; i++) await call('n1/take/ann'); throw new Error('expected j1 and j2');",
  );
  expect(text.match(/^(n1 receives from c1|changes).*/gm)).toEqual([
    'n1 receives from c1: GET /take/ann',
    'changes ready.0: {id: j1} -> nothing',
    'n1 receives from c1: GET /take/ann',
    'changes ready.0: {id: j2} -> nothing',
    'n1 receives from c1: GET /take/ann',
    'changes nothing',
  ]);
});

test('an explanation shows a command that was acknowledged before it was applied', async () => {
  const server = `import { createServer } from 'node:http';
    import { startNode } from 'orrery/node';
    import { raftClient, raftMember, stateMachine } from 'orrery/raft';
    const commands = { add: (ids, id) => ids.push(id) };
    const machine = stateMachine({ init: () => [], commands });
    const actors = [raftMember(machine, { members: ['n1'] }), raftMember(machine, { members: ['n1', 'n2'] }, 'stuck')];
    const node = await startNode({ node: 'n1', cluster: 'c', listen: { host: '127.0.0.1', port: 0 }, peers: {}, dataDirectory: 'data', actors, event() {} });
    await raftClient(node, machine).add('j0');
    createServer(({ method, url }, response) => {
      if (method === 'PUT') void raftClient(node, machine, 'stuck').add(url.slice(1));
      response.end(method === 'PUT' ? 'accepted' : 'unknown');
    }).listen(80);`;
  const client = `await new Promise((resolve) => setTimeout(resolve, 3000));
    await fetch('http://n1/j1', { method: 'PUT' });
    await fetch('http://n1/j1').then((response) => response.text());
    throw new Error('j1 is unknown');`;
  const { text } = await explain(
    { 'server.mjs': server, 'client.mjs': client },
    { n1: 'server.mjs', c1: 'client.mjs' },
  );
  expect(text.match(/^(n1 receives from c1|note).*/gm)).toEqual([
    'n1 receives from c1: PUT /j1',
    'note: no member had applied the command add by the time of the violation',
    'n1 receives from c1: GET /j1',
  ]);
});

test('the explanation of replicas that differ shows the first command after which they do', async () => {
  const text = await explainMachine(
    '{ init: () => ({}), commands: { add: (jobs, id) => void (jobs[id] = 1), own: (jobs, id) => void (jobs[id] = hostname()) } }',
    "for (const path of ['add/j1', 'own/j1', 'add/j2']) await call('n1/' + path);",
  );
  expect(text.match(/applies \S+/g)).toEqual(['applies own(j1)']);
  expect(text).toMatch(/now differs from n(\d): j1 is n\d here and n\1 there/);
  expect(text).not.toContain('append-entries');
});

test("a violation in a command's observation is marked at that command, without Raft's messages", async () => {
  const { text, story } = await explainService(
    "{ init: () => ({}), commands: { pay: (_, id, { observe }) => observe({ type: 'paid', id }) } }",
    "await call('n1/pay/t1'); await call('n2/pay/t1');",
    "['n1', 'n2']",
    { properties: { always: { paidOnce: observedOnce('paid', 'id') } } },
  );
  expect(storyLines(story).find(({ kind }) => kind === 'violation')?.lines[0]).toContain('applies pay(t1)');
  expect(text).not.toMatch(/append-|raftEntry/);
});

test("a violation in a command's observation is explained without the steps of a lock around it", async () => {
  const program = `import { hostname } from 'node:os';
    import { coordinatorClient } from 'orrery/coordinator';
    import { startNode } from 'orrery/node';
    import { raftClient, raftCoordinator, raftMember, stateMachine } from 'orrery/raft';
    const machine = stateMachine({ init: () => ({}), commands: { pay: (_, id, { observe }) => observe({ type: 'paid', id }) } });
    const members = ['n1', 'n2'];
    const peers = { n1: { host: 'n1', port: 7100 }, n2: { host: 'n2', port: 7100 } };
    const actors = [raftMember(machine, { members }, 'shop'), ...raftCoordinator.memberActors(hostname(), { members, stores: [] }, null)];
    const node = await startNode({ node: hostname(), cluster: 'c', listen: peers.n1, peers, allowPlaintext: true, dataDirectory: 'data', actors });
    await coordinatorClient(node).lock('till', () => raftClient(node, machine, 'shop').pay('t1'));`;
  const properties = { always: { paidOnce: observedOnce('paid', 'id') } };
  const { text } = await explain({ 'main.mjs': program }, { n1: 'main.mjs', n2: 'main.mjs' }, [], { properties });
  expect(text.match(/(?<=^n\d\/)\S+ \S+/gm)).toEqual(['shop applies', 'shop applies']);
});

test('a client that never finishes is explained by the request that it repeats, and by the final state', async () => {
  const { text } = await explainService(
    `{ init: () => ({ jobs: {} }), commands: { add: ({ jobs }, id) => void (jobs[id] = 'queued') },
       queries: { look: ({ jobs }, id) => jobs[id] } }`,
    `for (const id of ['j1', 'j2', 'j3']) await call('n1/add/' + id);
     while ((await call('n1/look/j1')) !== 'done') await new Promise((resolve) => setTimeout(resolve, 200));`,
    '[hostname()]',
    { faultMs: 0, healMs: 4000, properties: { eventually: { finishes: () => ({ end: () => 'c1 did not finish' }) } } },
  );
  expect(text.match(/applies \S+/g)).toEqual(['applies add(j1)']);
  expect(text).toMatch(/note: GET \/look\/j1 was sent \d+ times, until the end of the run/);
  expect(text).toContain('200 OK queued (for GET /look/j1)');
  expect(text.match(/.* holds .*/g)).toEqual(['n1/raft holds jobs.j1: queued']);
});

test('constants that two processes both compute are no sign of a race', async () => {
  const program = `const limit = 2 * 5;
    const options = { retries: 3 };
    await new Promise((resolve) => setTimeout(resolve, 100));
    throw new Error('failed');`;
  const { text } = await explain({ 'main.mjs': program }, { n1: 'main.mjs', n2: 'main.mjs' });
  expect(text).not.toContain('Possible race');
});
