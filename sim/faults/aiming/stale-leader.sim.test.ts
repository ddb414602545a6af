import { expect, test } from 'vitest';
import { PRELUDE } from '../../process/kernel-node/programs.fixture.js';
import { processScenario, simulate, writeProject } from '../../process/simulate.fixture.js';

const SERVER = `${PRELUDE}
import { createServer } from 'node:http';
const members = ['n1', 'n2', 'n3'];
const peers = Object.fromEntries(members.map((id) => [id, { host: id, port: 7100 }]));
const machine = stateMachine({ init: () => ({ value: 0 }), commands: { add: (state) => ++state.value } });
const group = raftClient(await startInPair([raftMember(machine, { members })], { peers, listen: peers[hostname()] }), machine);
let value;
createServer(async (request, response) => {
  if (group.status().role !== 'leader') value = undefined;
  else if (request.url === '/add') value = await group.add(undefined, { timeoutMs: 1500 }).catch(() => value);
  response.end(String(value));
}).listen(3000);`;

const CLIENT = `
import { setTimeout as sleep } from 'node:timers/promises';
let newest = 0;
const call = (id, path) => fetch('http://' + id + ':3000' + path).then((response) => response.text()).then(Number, () => NaN);
for (const id of ['n1', 'n2', 'n3']) void (async () => {
  for (const end = performance.now() + 8000; performance.now() < end; await sleep(1000)) {
    const least = newest;
    if ((await call(id, '/get')) < least) throw new Error('stale read');
    newest = Math.max(newest, (await call(id, '/add')) || 0);
  }
})();`;

test('the default faults depose a leader that serves reads from its memory, for long enough to catch it', async () => {
  const folder = writeProject({ 'server.mjs': SERVER, 'client.mjs': CLIENT });
  const plain = processScenario(folder, { n1: 'server.mjs', n2: 'server.mjs', n3: 'server.mjs', c: 'client.mjs' });
  const setup = (random) => {
    const { nodes, workload } = plain.setup(random);
    return { workload, nodes: nodes.map((node) => ({ ...node, role: node.id === 'c' ? 'client' : 'server' })) };
  };
  const scenario = { ...plain, setup, faults: {}, faultMs: 8000, healMs: 0 };
  let isFound = false;
  for (let seed = 1; seed <= 200 && !isFound; seed++) {
    const { violation = '', result } = await simulate(scenario, { seed }, { narrate: false, keepTrace: false });
    isFound = violation.includes('stale read') && result.plan.faults.some(({ name }) => name.startsWith('late-step'));
  }
  expect(isFound).toBe(true);
});
