import { expect, test } from 'vitest';
import { entriesIn, report } from './service.fixture.js';

const BANK = { bank: { module: './bank.cjs', role: 'sink' } };

/** `/race` replies with `status` to the first request that overlaps with another. Any other path replies with 200. */
const server = (status: number): string => `let running = 0, hasRefused = false;
  require('http').createServer(async ({ url }, response) => {
    if (url === '/race') {
      if (running++ > 0 && !hasRefused) [response.statusCode, hasRefused] = [${status}, true];
      await fetch('http://bank/rates');
      await require('timers/promises').setTimeout(50);
      if (--running === 0) hasRefused = false;
    }
    response.end();
  }).listen(80);`;

test.each([
  [
    'a server error in its first request fails',
    500,
    "await get('race'); await get('other')",
    ['send + send: responses'],
  ],
  [
    'another success in its last request fails',
    201,
    "await get('other'); await get('race')",
    ['send + send: responses'],
  ],
  ['a conflict that it retries passes', 409, "while (!(await get('race')).ok); await get('other')", []],
  ['a lost conflict passes', 409, "await get('race'); await get('other')", []],
])('an operation that returns nothing, with %s', async (_name, status, code, entries) => {
  const files = {
    'api.mjs': `const require = process.getBuiltinModule; ${server(status)}`,
    'api.test.mjs': `import { simulateServers } from 'orrery/vitest';
      const get = (path) => fetch('http://api/' + path);
      simulateServers('api', { operations: { async send() { ${code}; } } });`,
  };
  const text = await report('', BANK, 1, {}, files);
  expect(entriesIn(text), text).toEqual(entries);
});

test.each([
  [201, ['send + send: GET bank/sms']],
  [200, []],
])('a second GET to a sink that replies with %i', async (status, entries) => {
  const code = `let running = 0;
    async function handle() {
      if (running++ > 0) await fetch('http://bank/sms?to=ann');
      await fetch('http://bank/sms?to=ann');
      await sleep(50).then(() => running--);
    }`;
  const bank = `require('http').createServer((_, response) => Object.assign(response, { statusCode: ${status} }).end()).listen(80)`;
  const text = await report(code, BANK, 1, {}, { 'bank.cjs': bank });
  expect(entriesIn(text), text).toEqual(entries);
});

test('a race does not delay a POST to a sink until its timeout', async () => {
  const code = `const post = (path) => fetch('http://bank/' + path, { method: 'POST', signal: AbortSignal.timeout(900) });
    async function handle() {
      await post('quotes');
      await post('charges').catch(() => post('charges'));
      setTimeout(post, 600, 'mails');
    }`;
  expect(await report(code, BANK, 1, { healMs: 3000 })).toMatch(/^0 failures/);
});
