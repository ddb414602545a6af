// A small HTTP application with a lost update, for the tests of the tools.
const SERVER = `import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
type Cents = number;
let balance: Cents = 100;
createServer(async (request, response) => {
  const current: Cents = balance;
  if (request.method === 'POST') {
    await sleep(20);
    balance = current + 10;
    console.log(\`\\x1b[31m<b>balance \${balance}\`);
  }
  response.end(String(balance));
}).listen(80);
`;

/** Only the third and the fourth deposit overlap. */
const CLIENT = `import assert from 'node:assert';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
const call = (method) => new Promise((resolve) => request('http://n1/balance', { method }, resolve).end()).then(text);
const timesMs = [100, 200, 300, 301, 400, 500, 600, 700, 800, 900];
await Promise.all(timesMs.map((ms) => sleep(ms).then(() => call('POST'))));
const balance = await call('GET');
assert.equal(balance, '200');
`;

/** Returns the source of a scenario in which n1 runs `server` and c1 runs client.mjs. */
export function scenarioSource(server: string, faults = "'none'"): string {
  return `import { nodeProcess, scenario } from 'orrery/sim';
export default scenario({
  name: 'bank',
  programs: {
    server: () => [nodeProcess(new URL('./${server}', import.meta.url))],
    client: () => [nodeProcess(new URL('./client.mjs', import.meta.url))],
  },
  setup: () => ({
    nodes: [
      { id: 'n1', program: 'server', params: null, role: 'server' },
      { id: 'c1', program: 'client', params: null, role: 'client' },
    ],
    workload: [],
  }),
  faults: ${faults},
  faultMs: 2000,
  healMs: 2000,
  properties: {},
});
`;
}

export const BANK = { 'server.ts': SERVER, 'client.mjs': CLIENT, 'scenario.ts': scenarioSource('server.ts') };
