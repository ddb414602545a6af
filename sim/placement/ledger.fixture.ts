// A scenario of processes that use HTTP, files, timers and randomness under faults.
import { scenarioSource } from '../process/bank.fixture.js';

const SERVER = `import { createServer } from 'node:http';
import { randomUUID } from 'node:crypto';
import { appendFile, open, readFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
await appendFile('/ledger', '');
createServer(async (request, response) => {
  try {
    await appendFile('/ledger', \`\${randomUUID()} \${Date.now()} \${await text(request)}\\n\`);
    const file = await open('/ledger', 'r+');
    if (Math.random() < 0.5) await file.sync();
    await file.close();
    response.end(await readFile('/ledger'));
  } catch (error) {
    response.writeHead(500).end(error.code);
  }
}).listen(80);
`;

const CLIENT = `import { setTimeout as sleep } from 'node:timers/promises';
import { observe } from 'orrery/process';
async function post() {
  await sleep(Math.random() * 2000);
  const options = { method: 'POST', body: String(performance.now()), signal: AbortSignal.timeout(500) };
  const length = await fetch('http://n1/', options).then(async (response) => (await response.text()).length).catch(() => -1);
  observe({ type: 'posted', length });
}
await Promise.all(Array.from({ length: 6 }, post));
`;

export const LEDGER = {
  'server.mjs': SERVER,
  'client.mjs': CLIENT,
  'scenario.mjs': scenarioSource('server.mjs', '{ maxDown: 1 }'),
};
