import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { processScenario, simulate, writeProject } from '../simulate.fixture.js';

const MACHINE = `
import { startNode } from 'orrery/node';
import { raftClient, raftMember, stateMachine } from 'orrery/raft';
const counter = stateMachine({ init: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });
const listen = { host: '127.0.0.1', port: 0 };
const actors = [raftMember(counter, { members: ['n1'] })];
const node = await startNode({ node: 'n1', cluster: 'c', listen, peers: {}, dataDirectory: 'data/n1', actors });
console.log(String(await raftClient(node, counter).add()));
await node.stop();`;

const SCHEDULER = `
import { Scheduler } from 'orrery/tasks';
const scheduler = new Scheduler({ folder: 'data/n1' });
let calls = 0;
const count = scheduler.handle('count', () => void calls++);
await scheduler.start();
await (await count.submit(null, { key: 'once' })).result();
console.log(String(calls));
await scheduler.close();`;

test.each([
  ['a state machine', MACHINE],
  ['a scheduler', SCHEDULER],
])('%s starts empty, although a real run has left its data directory in the project', async (_name, program) => {
  const folder = writeProject({
    'main.mjs': `import { readdirSync } from 'node:fs'; console.log(readdirSync('data').join()); ${program}`,
    'data/fixtures/owner.json': '{ "name": "Ann" }',
  });
  const real = execFileSync(process.execPath, [join(folder, 'main.mjs')], { cwd: folder, encoding: 'utf8' });
  expect(real).toBe('fixtures\n1\n');
  const { lines, violation } = await simulate(processScenario(folder, { n1: 'main.mjs' }));
  expect({ lines, violation }).toEqual({ lines: ['fixtures', '1'], violation: undefined });
});
