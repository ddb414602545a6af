import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres } from '../../database/databases.js';
import { writeProject } from '../../process/simulate.fixture.js';
import { entriesIn, report } from './service.fixture.js';

const BANK = { bank: { module: './bank.cjs', role: 'sink' } };
/** `isRacing()` makes two outside calls, and returns whether another request was running at its start. */
const HELPERS = String.raw`const fs = load('fs');
  const log = (line, path = '/tmp/payouts.log') => fs.appendFileSync(path, line + '\n');
  const count = () => (fs.existsSync('/tmp/n') ? Number(fs.readFileSync('/tmp/n', 'utf8')) : 0);
  let running = 0, isPaid = false, requests = 0;
  async function isRacing() {
    const others = running++;
    await fetch('http://bank', { method: 'POST' });
    await fetch('http://bank', { method: 'POST' }).finally(() => running--);
    return others > 0;
  }`;
const LOG = ['api:/tmp/payouts.log'];

const RAISE_AND_SET = {
  'api.test.mjs': `import { simulateServers } from 'orrery/vitest';
      simulateServers('api', { operations: { raise: () => fetch('http://api/raise'), set: () => fetch('http://api/set') } });`,
};

const reportOf = (code: string, startUp = '', servers: object = BANK, options = {}) =>
  report(`${HELPERS} ${startUp}; async function handle() { ${code} }`, servers, 1, options);

test('a payout that a race appends twice fails with its line, until the file is accepted', async () => {
  const code = "if (await isRacing()) log('paid 500'); log('paid 500')";
  const text = await reportOf(code);
  expect(text).toMatch(
    /^1 failure[^]*send \+ send: .*payouts.log.*\n +\+ paid 500\n.*In send, the message to bank .* was delayed.\n.*accept/,
  );
  expect(await reportOf(code, '', BANK, { accept: entriesIn(text) })).toMatch(/^0 failures and 0 warnings/);
});

test.each([
  ['a wrong amount beside a time and an id', 'log([Date.now(), crypto.randomUUID(), await isRacing() ? 7 : 5])', LOG],
  ['a line that comes late', "if (await isRacing()) setTimeout(log, 500, 'again'); log('paid')", LOG],
  [
    'a payout that only the first trial makes',
    "const was = isPaid; await isRacing(); was || log('paid'); isPaid = true",
    LOG,
  ],
  [
    'a lost update of a file',
    "const n = count(); await isRacing(); fs.writeFileSync('/tmp/n', String(n + 1))",
    ['api:/tmp/n'],
  ],
  [
    'a doubled random value without a separator',
    "for (let n = (await isRacing()) ? 2 : 1; n--; ) fs.appendFileSync('/tmp/n', load('crypto').randomBytes(8).toString('hex'))",
    ['api:/tmp/n'],
  ],
  ['a wrong amount in one token with an id', 'log(`pay-${Date.now()}-${(await isRacing()) ? 700 : 500}`)', LOG],
  [
    'a wrong total beside a request counter',
    'const id = ++requests; log(JSON.stringify({ req: { id }, paid: (await isRacing()) ? 7 : 5 }))',
    LOG,
  ],
  [
    'a line that two calls append, if the requests reach them at different times',
    `await sleep(await isRacing() ? 15 : 0);
    for (const part of ['paid', ' 500\\n']) await fs.promises.appendFile('/tmp/payouts.log', part)`,
    LOG,
  ],
  [
    'a folder that only a race leaves',
    "if (await isRacing()) fs.mkdirSync('/tmp/lock', { recursive: true })",
    ['api:/tmp/lock'],
  ],
])('%s fails', async (_name, code, entries) => {
  const text = await reportOf(code);
  expect(entriesIn(text), text).toEqual(entries);
});

test('a lost update of a file that a periodic job writes too fails', async () => {
  const job = `let total = 0; setInterval(() => fs.writeFileSync('/tmp/n', String(++total)), 310)`;
  const text = await reportOf('if (!(await isRacing())) total += 1000', job);
  expect(entriesIn(text), text).toEqual(['api:/tmp/n']);
});

test('an atomic operation that writes data files fails, because their calls are not interrupted', async () => {
  const code = "await fetch('http://bank'); for (const name of 'ab') fs.writeFileSync('/tmp/' + name, '1')";
  const text = await reportOf(code, '', BANK, { operations: { send: { run() {}, atomic: true } } });
  expect(entriesIn(text), text).toEqual(['send: files']);
});

test('a lost update between two calls on a file fails', async () => {
  const code = `const { stat, readFile, writeFile } = load('fs').promises;
    load('fs').writeFileSync('/tmp/n', '0');
    async function handle({ req }) {
      await fetch('http://bank');
      if (req.url === '/set') return writeFile('/tmp/n', '100');
      for (let round = 0; round < 4; round++) await readFile('/tmp/n').then(() => stat('/tmp/n'));
      await writeFile('/tmp/n', String(Math.max(7, Number(await readFile('/tmp/n')))));
    }`;
  const text = await report(code, BANK, 1, { operations: { raise() {}, set() {} } }, RAISE_AND_SET);
  expect(entriesIn(text), text).toEqual(['api:/tmp/n']);
  expect(text).toMatch(/In raise, the call on n \(.*\) was delayed/);
});

test('an atomic update of a file passes once its calls are accepted as not checked', async () => {
  const code = "await isRacing(); fs.writeFileSync('/tmp/n', String(count() + 1))";
  expect(entriesIn(await reportOf(code))).toEqual(['send: files']);
  expect(await reportOf(code, '', BANK, { accept: ['send: files'] })).toMatch(/^0 failures and 0 warnings/);
});

test('a line that takes two calls does not pass, even if no trial tears it', async () => {
  const code = "await fetch('http://bank'); for (const part of ['paid', ' 500\\n']) fs.appendFileSync('/tmp/n', part)";
  expect(entriesIn(await reportOf(code))).toEqual(['send: files']);
});

test('a lost update with synchronous calls around a timer does not pass', async () => {
  const code = `await fetch('http://bank');
    await fs.promises.readFile('/tmp/n').catch(() => {});
    const n = count();
    await sleep(0);
    fs.writeFileSync('/tmp/n', String(Math.max(7, n)))`;
  expect(entriesIn(await reportOf(code))).toEqual(['send: files']);
});

test('an asynchronous write to a file passes, and is not fully checked with faults', async () => {
  const code = "await fetch('http://bank').catch(() => {}); await fs.promises.writeFile('/tmp/n', '1')";
  expect(await reportOf(code)).toMatch(/^0 failures and 0 warnings/);
  expect(entriesIn(await reportOf(code, '', BANK, { faults: {} }))).toEqual(['send: files']);
});

test('a lost update fails if it has synchronous calls around a call that does not conflict', async () => {
  const code = `const fs = load('fs'); fs.writeFileSync('/tmp/n', '0');
    async function handle({ req }) {
      if (req.url === '/set') return sleep(30).then(() => fs.writeFileSync('/tmp/n', '100'));
      const n = Number(fs.readFileSync('/tmp/n', 'utf8'));
      await fetch('http://bank');
      fs.writeFileSync('/tmp/n', String(Math.max(7, n)));
    }`;
  const text = await report(
    code,
    BANK,
    1,
    { operations: { raise() {}, set() {} }, accept: ['set: reaches nothing'] },
    RAISE_AND_SET,
  );
  expect(entriesIn(text), text).toEqual(['api:/tmp/n']);
});

test('a long stream to a file of its own passes', { tags: 'long' }, async () => {
  const code = `const file = await fs.promises.open('/tmp/' + crypto.randomUUID(), 'w');
    for (let line = 0; line < 60; line++) await file.write('a line');
    await file.close()`;
  expect(await reportOf(code)).toMatch(/^0 failures and 0 warnings/);
});

test('a temporary file that two requests share fails', async () => {
  const code = `const path = '/tmp/upload', own = crypto.randomUUID();
    await sleep(running++ * 50);
    await fs.promises.writeFile(path, own);
    const isOwn = (await fs.promises.readFile(path, 'utf8').catch(() => '')) === own;
    await fs.promises.rm(path, { force: true });
    await fetch('http://bank/' + isOwn, { method: 'POST' }).finally(() => running--);`;
  expect(entriesIn(await reportOf(code))).toEqual(['send + send: POST bank/false', 'send + send: POST bank/true']);
});

test('a torn line in a file that a periodic job appends to fails', async () => {
  const code = "for (const part of ['paid', ' 500\\n']) await fs.promises.appendFile('/tmp/payouts.log', part)";
  const text = await reportOf(`await sleep((await isRacing()) ? 15 : 0); ${code}`, "setInterval(log, 3100, 'alive')");
  expect(entriesIn(text), text).toEqual(LOG);
});

test.each([
  [
    'a request log',
    `const start = Date.now(); await isRacing();
    log(JSON.stringify({ at: new Date(), id: crypto.randomUUID(), status: 200, ms: Date.now() - start }), '/tmp/requests')`,
  ],
  ['a log that numbers its requests', 'const id = ++requests; await isRacing(); log(JSON.stringify({ req: { id } }))'],
  [
    'a log of client ports',
    'const remotePort = 32768 + running; await isRacing(); log(JSON.stringify({ remotePort }))',
  ],
  ['a log of a total in memory', "await isRacing(); log('total ' + (requests += 500))"],
  [
    'random values of any length',
    "await isRacing(); log([Math.random().toString(36).slice(2), Math.random() * 9].join(' '))",
  ],
  ['a line that one call appends', "await isRacing(); await fs.promises.appendFile('/tmp/n', 'paid 500\\n')"],
  ['a file for each request', "await isRacing(); fs.writeFileSync(`/tmp/${crypto.randomUUID()}.json`, '{}')"],
  ['a temporary file', "fs.writeFileSync('/tmp/upload', '1'); fs.rmSync('/tmp/upload'); await isRacing()"],
  ['a file that only a periodic job writes', 'await isRacing()', 'setInterval(() => log(Date.now()), 310)'],
])('%s passes', async (_name, code, startUp = '') => {
  expect(await reportOf(code, startUp)).toMatch(/^0 failures and 0 warnings/);
});

test.skipIf(!hasDatabases).each([
  ['its own new row passes', 'n', []],
  ["another request's new row fails", "await turn('SELECT max(id) n FROM orders')", LOG],
])('a line with the id of %s', { tags: 'long' }, async (_name, id, entries) => {
  const code = `const n = await turn('INSERT INTO orders DEFAULT VALUES RETURNING id AS n'); log('paid ' + ${id})`;
  const text = await reportOf(code, '', { db: postgres({ init: 'CREATE TABLE orders (id serial)' }) });
  expect(entriesIn(text), text).toEqual(entries);
});

test('files are compared if vitest transforms Orrery, as it does for a linked package', { tags: 'long' }, () => {
  const cwd = writeProject({
    'api.mjs': `const load = process.getBuiltinModule; ${HELPERS}
      load('http').createServer(async (_, response) => response.end(log(await isRacing()))).listen(80);`,
    'bank.cjs': "require('http').createServer((_, response) => response.end()).listen(80)",
    'api.test.mjs': `import { simulateServers } from 'orrery/vitest';
      const servers = { ...${JSON.stringify(BANK)}, api: './api.mjs' };
      simulateServers('api', { servers, healMs: 100, operations: { send: () => fetch('http://api') } });`,
    'vitest.config.mjs': 'export default {};',
  });
  const args = [resolve('node_modules/vitest/vitest.mjs'), 'run'];
  const { stdout, stderr } = spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
  expect(stdout + stderr).toContain(`add accept: ['${LOG[0]}']`);
});
