import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import { scenario, type ScenarioDefinition } from '../../define-scenario.js';
import { explore } from '../../hunt/explore.js';
import type { Scenario } from '../../scenario.js';
import { nodeProcess } from '../node-process.js';
import { simulate, writeProject } from '../simulate.fixture.js';

const PRELUDE = `const [assert, fs, http] = ['assert', 'fs', 'http'].map(require), sleep = require('timers/promises').setTimeout;
  const send = (path) => new Promise((done, fail) => http.get('http://server' + path, { signal: AbortSignal.timeout(5000) },
    (response) => done(response.resume().headers.result)).on('error', fail));
  const call = (path) => send(path).catch(() => sleep(100).then(() => call(path)));
  const serve = (handle) => http.createServer((request, response) => response.writeHead(200, { result: String(handle(request.url)) }).end()).listen(80);\n`;

function cluster(programs: { server?: string; client?: string }, options: Partial<ScenarioDefinition> = {}): Scenario {
  const ids = Object.keys(programs) as ('server' | 'client')[];
  const folder = writeProject({
    'lazy.mjs': '',
    'node_modules/pool/index.js': 'setTimeout(() => {}, 3_600_000);',
    ...Object.fromEntries(ids.map((id) => [`${id}.cjs`, PRELUDE + programs[id]])),
  });
  return scenario({
    name: 'aimed',
    programs: { main: (id) => [nodeProcess(join(folder, `${id}.cjs`))] },
    setup: () => ({ nodes: ids.map((id) => ({ id, role: id, program: 'main' })) }),
    ...options,
  });
}

const failureOf = async (given: Scenario, seeds: number, first = 1): Promise<string | undefined> =>
  (await explore(given, { seeds: { first, last: first + seeds - 1 } })).failure?.result.violations[0]?.message;

const payment = (afterMs: number) => ({
  server: 'let charges = 0; serve(() => ++charges);',
  client: `sleep(${afterMs}).then(() => call('/pay')).then((charges) => assert.equal(charges, 1, 'charged twice'));`,
});

describe('aimed faults', () => {
  test.each([0, 20_000, 600_000])('find a double charge after %i ms within 30 seeds', async (afterMs) => {
    const paying = cluster(payment(afterMs), { faults: {} });
    for (let range = 0; range < sized(2, 20); range++)
      expect(await failureOf(paying, 30, 1 + 100 * range)).toContain('charged twice');
  });

  test('are listed in a plan that repeats the run, and obey the limits', async () => {
    const busy = cluster(
      {
        server: `serve((path) => fs.appendFileSync('log', path));`,
        client: `(async () => { for (const name of 'abab') await sleep(1400, await call('/' + name)); })();`,
      },
      { faults: { maxFaults: 5 } },
    );
    const counts = [];
    for (let seed = 1; seed <= sized(15, 300); seed++) {
      const { result, violation } = await simulate(busy, { seed }, { narrate: false });
      const again = (await simulate(busy, { seed, plan: result.plan })).result;
      expect([violation, again.fingerprint, again.plan, again.simulatedMs]).toEqual([
        undefined,
        result.fingerprint,
        result.plan,
        result.simulatedMs,
      ]);
      counts.push(result.plan.faults.length);
    }
    expect(Math.max(...counts)).toBe(5);
  });

  test('stay inside a given faultMs, and the hunt names what they missed', async () => {
    const programs = { ...payment(5000), server: `serve(() => (fs.writeFileSync('order-17.json', '{}'), 1));` };
    const { warnings } = await explore(cluster(programs, { faults: {}, faultMs: 3000 }), { seeds: 10 });
    expect(warnings).toEqual([
      'connections that were never tested under a fault (run more seeds): "client -> server:80"',
      'files whose writes were never interrupted by a fault (run more seeds): "*.json on server"',
    ]);
    expect((await explore(cluster(programs, { faults: {} }), { seeds: 10 })).warnings).toEqual([]);
  });

  test('count as hits, unlike a fault while nothing happens', async () => {
    const crash = {
      name: 'crash',
      fault: 'crash',
      target: { kind: 'node', node: 'server' },
      forMs: 10,
      params: {},
    } as const;
    const hits = [];
    for (const at of [{ ms: 50 }, { on: 'socket:request', subject: 'server (GET /pay)', occurrence: 1 }, { ms: 2000 }])
      hits.push(
        (await simulate(cluster(payment(0)), { seed: 1, plan: { faults: [{ ...crash, at }], processes: {} } })).result
          .faultHits,
      );
    expect(hits).toEqual([0, 1, 0]);
  });

  test('fail no request by default, even if the server is slow to start', async () => {
    const server = `import('./lazy.mjs').then(() => fs.promises.writeFile('ready', '')).then(() => sleep(20)).then(() => serve(() => 1));`;
    expect(
      await failureOf(cluster({ server, client: `send('/a').then(() => send('/b'));` }), sized(30, 1000)),
    ).toBeUndefined();
  });

  test('never deliver a response whose write a crash undid', async () => {
    const server = `serve((path) => { if (path === '/put') { fs.writeFileSync('a', '', { flush: true }); fs.writeFileSync('b', ''); } return fs.existsSync('b'); });`;
    const client = `call('/put').then(() => call('/get')).then((found) => assert.equal(found, 'true'));`;
    const at = { on: 'file:write', occurrence: 1 };
    const crash = {
      name: 'crash',
      fault: 'crash',
      at,
      target: { kind: 'observer' },
      forMs: 10,
      params: { loss: 'process' },
    } as const;
    const { failure, faults } = await explore(cluster({ server, client }), {
      seeds: 10,
      plan: { faults: [crash], processes: { slow: ['files'] } },
    });
    expect([failure?.result.violations, faults?.['crash']?.count]).toEqual([undefined, 10]);
  });
});

describe('the end of a run', () => {
  test.each([
    'setTimeout(fail, 900_000)',
    'setInterval(fail, 86_400_000).unref()',
    'setInterval(() => {}, 1000); sleep(60_000).then(() => setTimeout(fail, 600_000))',
  ])('waits for %s', async (code) => {
    const programs = {
      server: `const fail = () => assert.fail('late'); serve(() => { ${code} });`,
      client: `call('/');`,
    };
    expect(await failureOf(cluster(programs), 1)).toContain('late');
    expect(await failureOf(cluster(programs, { healMs: 30_000 }), 1)).toBeUndefined();
  });

  test('does not wait for a periodic job, and warns about a timer that is too many steps away', async () => {
    const periodic = 'setInterval(() => {}, 100);';
    expect((await simulate(cluster({ server: periodic }, { faults: 'none' }))).result.simulatedMs).toBe(33_000);
    const distant = cluster(
      { server: `${periodic} setTimeout(() => {}, 3_600_000);` },
      { faults: 'none', properties: {} },
    );
    expect((await simulate(distant)).result.steps).toBeLessThan(1500);
    expect((await explore(distant, { seeds: 1 })).warnings).toEqual([
      expect.stringContaining('setTimeout(3600000) on server'),
      expect.stringContaining('setInterval(100) on server'),
    ]);
  });

  test("the warning about a package's timer names its line", async () => {
    const { warnings } = await explore(
      cluster(
        { server: "require('pool'); setInterval(() => fs.writeFileSync('/tmp/beat', ''), 100);" },
        { faults: 'none', properties: {} },
      ),
      {
        seeds: 1,
      },
    );
    expect(warnings.join()).toMatch(/setTimeout\(3600000\) on server, first set at \S*pool.index.js:1/);
  });

  test.each([
    ['a reaper', 'setTimeout(() => setInterval(() => {}, 1000), 5)', 0],
    ['a schedule', 'setInterval(() => {}, 1000)', 1],
    ['a poller', `setTimeout(() => setInterval(() => require('fs').writeFileSync('a', 'b'), 1000), 5)`, 1],
  ])('with the default faults and %s in a package has only warnings that need action', async (_name, code, count) => {
    const folder = writeProject({ 'node_modules/timer/index.js': code });
    const server = `serve(() => {}); require(${JSON.stringify(join(folder, 'node_modules/timer'))});`;
    const { warnings } = await explore(cluster({ server, client: `call('/');` }), { seeds: 1 });
    expect(warnings).toEqual(Array(count).fill(expect.stringMatching(/^periodic work/)));
  });

  test.each([
    ['setInterval(sweep, 60_000).unref()', 3_600_000],
    ['setInterval(sweep, 1000)', 900_000],
    ['(async () => { for (;;) sweep(await sleep(10_000)); })()', 900_000],
  ])('follows %s to an expiry after %i ms', async (code, expiryMs) => {
    const server = `serve(() => {}); const sweep = () => assert(performance.now() < ${expiryMs}, 'expired'); ${code};`;
    expect(await failureOf(cluster({ server, client: `fetch('http://server');` }), 1)).toContain('expired');
  });

  test('warns that a sweep may have more to do, and reaches it with healMs', async () => {
    const programs = {
      server: `serve(() => {}); setInterval(() => assert(performance.now() < 9_000_000, 'expired'), 60_000).unref();`,
      client: `fetch('http://server');`,
    };
    expect((await explore(cluster(programs, { faults: 'none' }), { seeds: 1 })).warnings).toEqual([
      expect.stringMatching(/^periodic work .*healMs.*: "setInterval\(60000\) on server"$/),
    ]);
    expect(await failureOf(cluster(programs, { healMs: 10_000_000 }), 1)).toContain('expired');
  });
});

describe('a client that runs out of work', () => {
  const STUCK = 'async function stuck() { await new Promise(() => {}); }\n';

  test.each([
    'stuck().catch(() => process.exit(1));',
    'if (require.main === module) void stuck();',
    'sleep(5).then(() => new Promise(() => {}));',
  ])('fails if it is stuck in %s', async (code) => {
    expect(await failureOf(cluster({ client: STUCK + code }), 1)).toMatch(/client did not finish.*client\.cjs:\d/);
  });

  test.each(['stuck(); sleep(5);', 'Promise.race([stuck(), sleep(5)]);', 'setTimeout(stuck);'])(
    'gets only a warning for %s',
    async (code) => {
      const { failure, warnings } = await explore(cluster({ client: STUCK + code }, { faults: 'none' }), { seeds: 1 });
      expect([failure, warnings]).toEqual([
        undefined,
        [expect.stringMatching(/awaits that had not finished.*client\.cjs:6/)],
      ]);
    },
  );
});

test.each([
  `require('util').promisify(require('crypto').pbkdf2)('a', 'b', 1, 8, 'sha1')`,
  `import('./lazy.mjs')`,
  `fs.promises.readFile(__filename)`,
])('%s sometimes outlasts a timer of 20 ms', async (code) => {
  const client = `const timer = setTimeout(() => assert.fail('slow'), 20); ${code}.then(() => clearTimeout(timer));`;
  expect(await failureOf(cluster({ client }), 30)).toContain('slow');
});
