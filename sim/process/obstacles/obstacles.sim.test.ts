import { describe, expect, test } from 'vitest';
import { explore } from '../../hunt/explore.js';
import { runBothWays } from '../conformance/compare.fixture.js';
import { processScenario, simulateProgram, writeProject } from '../simulate.fixture.js';

/** A project with one package, `tool`. */
function project(tool: string, main = `require('tool');`, others: Record<string, string> = {}) {
  return {
    'main.cjs': `${main}\nsetTimeout(() => console.log('up'), 50);`,
    'node_modules/tool/index.js': `const child = require('node:child_process'); ${tool}`,
    'node_modules/tool/addon.node': '',
    ...others,
  };
}

async function outcomeOf(...args: Parameters<typeof project>): Promise<string> {
  const { lines, violation } = await simulateProgram(project(...args));
  return violation ?? lines.join();
}

const LATER = `setTimeout(require('tool').run);`;

describe('probes', () => {
  test.each([
    [`try { process.binding('buffer'); } catch {}`],
    [`const ask = () => child.execSync('git log'); try { ask(); } catch {}`],
    [`child.exec('git log', (error) => error.message);`],
    [`require('node:util').promisify(child.execFile)('git').catch(() => {});`],
    [`(async () => child.spawn('git'))().catch(() => {});`],
    [`if (child.spawnSync('git').status === 0) throw new Error();`],
    [`require('node:repl'); try { require('node:_http_common'); } catch {}`],
    [`exports.run = () => { try { child.execFileSync('tput', ['cols']); } catch {} };`, LATER],
  ])('the run continues after %s', async (tool, main = undefined) => {
    expect(await outcomeOf(tool, main)).toBe('up');
  });

  test.each([
    [`child.execSync('work');`, `try { require('tool'); } catch {}`],
    [
      `try { child.execSync('work'); } catch (error) { if (!error.status) throw error; }`,
      `try { require('tool'); } catch {}`,
    ],
    [`try { child.execSync('work'); } catch { throw new Error('install me'); }`],
    [`child.spawnSync('work');`],
    [`process.exit(child.spawnSync('work').status || 0);`],
    [`(async () => child.spawn('work'))();`, `process.on('unhandledRejection', () => {}); require('tool');`],
    [`exports.run = () => { try { child.execSync('work'); } catch {} };`, LATER],
    [`exports.run = () => { try { child.execSync('work'); } catch {} };`, `require('tool').run();`],
    [`const job = child.spawn('work'); while (job.isRunning());`],
    [`child.spawn('work'); process.exit(0);`],
  ])('the run is refused after %s', async (tool, main = undefined) => {
    expect(await outcomeOf(tool, main)).toMatch(/^process-unsupported: n1: child_process.\w+\(\) cannot .*main.cjs/);
  });

  test('a hunt lists a probe once', async () => {
    const folder = writeProject(project(`try { process.binding('util'); } catch {}`));
    const { warnings } = await explore(processScenario(folder, { n1: 'main.cjs', n2: 'main.cjs' }), { seeds: 2 });
    expect(warnings!.filter((text) => text.includes('binding'))).toEqual([
      expect.stringMatching(/^probes [^"]*"process.binding\(\) in tool"$/),
    ]);
  });

  test('cluster is a primary without workers', async () => {
    const { real, simulated } = await runBothWays(`import cluster, { isPrimary } from 'node:cluster';
      console.log(isPrimary, cluster.isWorker, cluster.worker, cluster.workers, cluster.listenerCount('message'));
      cluster.on('message', console.log).emit('message', 1);
      cluster.disconnect(() => console.log('disconnected'));`);
    expect(simulated).toEqual(real);
  });
});

describe('a refusal', () => {
  test('lists every obstacle that loading meets', async () => {
    const tool = `require('./addon.node'); child.execSync('work').toString().trim();`;
    expect(await outcomeOf(tool, `require('tool');\nrequire('node:dgram').createSocket('udp4').bind(1);`)).toMatch(
      /execSync.*main.cjs:1.*Obstacle 2 of 2: dgram.createSocket.*main.cjs:2.*Also loaded.*addon.node/,
    );
  });

  test.each([
    ['@nestjs/core', '{}'],
    ['unheard-of', '{ "keywords": ["framework"] }'],
  ])('does not advise faking %s', async (name, manifest) => {
    const outcome = await outcomeOf('', `require('${name}');`, {
      [`node_modules/${name}/package.json`]: manifest,
      [`node_modules/${name}/index.js`]: `require('node:cluster').fork();`,
    });
    expect(outcome).toContain(`configure ${name} not to need it`);
    expect(outcome).not.toContain('fake');
  });
});

describe('a native addon', () => {
  const SEARCH = `let addon; try { addon = require('./addon.node'); } catch {} if (!addon) throw new Error('install me');`;
  const REFUSED = /^process-unsupported: n1: the native addon addon.node of the package tool .*\{ 'tool':/;

  test.each([
    `module.exports = require('./addon.node');`,
    `process.dlopen(module, __dirname + '/addon.node');`,
    `try { module.exports = require('./addon.node'); } catch (error) { if (error.code !== 'MODULE_NOT_FOUND') throw error; }`,
    `${SEARCH} addon.formats().png.alias = 1; exports.run = () => addon.resize();`,
    `class Db extends require('./addon.node').Db {} exports.run = () => new Db();`,
    `const result = require('./addon.node').compute(); exports.run = () => result + 1;`,
    `module.exports = require('./search.mjs');`,
  ])('is refused only when it is used: %s', async (tool) => {
    const others = {
      'node_modules/tool/search.mjs': `import { createRequire } from 'node:module';
        const require = createRequire(import.meta.url); ${SEARCH} export const { run } = addon;`,
    };
    expect(await outcomeOf(tool, undefined, others)).toBe('up');
    expect(await outcomeOf(tool, `const { run } = require('tool'); try { run(); } catch {}`, others)).toMatch(REFUSED);
  });

  test.each([
    `try { require('tool'); } catch { console.log('fallback'); }`,
    `import('tool').catch(() => console.log('fallback'));`,
    `(async () => { try { await import('tool'); } catch { console.log('fallback'); } })();`,
    `require('optional');`,
  ])('throws in a guarded load: %s', async (main) => {
    const others = { 'node_modules/optional/index.js': `try { require('tool'); } catch { console.log('fallback'); }` };
    for (const tool of [SEARCH, `require('./addon.node');`])
      expect(await outcomeOf(tool, main, others)).toBe('fallback,up');
  });

  test("is not guarded by an error handler around the user's application", async () => {
    const main = `try { require('./app.cjs'); } catch { console.log('failed'); }`;
    expect(await outcomeOf(SEARCH, main, { 'app.cjs': `require('tool');` })).toBe('up');
  });

  test.each([
    `exports.run = () => { try { require('./addon.node'); } catch {} };`,
    `module.exports = { ...require('./addon.node'), run() {} };`,
  ])('is not blamed for a later failure: %s', async (tool) => {
    const outcome = await outcomeOf(tool, `${LATER} setTimeout(() => { throw new Error('own'); }, 20);`);
    expect(outcome).toMatch(/^process-failed: n1: uncaught exception/);
  });

  test.each([
    [`sharp.cache(false); sharp.concurrency(1);`, /^up$/],
    [`sharp.concurrency() + 1;`, /^process-unsupported/],
    [`sharp.pipeline();`, /^process-unsupported.*the call comes from tool/],
  ])('can be tuned but not used after loading: %s', async (calls, outcome) => {
    const others = {
      'node_modules/sharp/index.js': `module.exports = require('./sharp.node');`,
      'node_modules/sharp/sharp.node': '',
    };
    const tool = `const sharp = require('sharp'); exports.run = () => { ${calls} };`;
    expect(await outcomeOf(tool, LATER, others)).toMatch(outcome);
  });

  test('is named if its package cannot work with a placeholder', async () => {
    expect(await outcomeOf(`if (require('./addon.node').version !== 2) throw new Error();`)).toMatch(REFUSED);
    expect(await outcomeOf(`module.exports = { ...require('./addon.node') };`, LATER)).toContain('addon.node');
  });
});

describe('bcrypt and argon2', () => {
  const IMPORTS = `import bcrypt from 'bcrypt'; import * as argon2 from 'argon2'; const cheap = { memoryCost: 1024 };`;

  test('compute and check the same hashes as on Node', async () => {
    const { real, simulated } = await runBothWays(`${IMPORTS}
      const first = await bcrypt.hash('pässword', '$2b$04$abcdefghijklmnopqrstuu');
      console.log(first, await bcrypt.compare('pässword', first), bcrypt.compareSync('other', first), bcrypt.getRounds(first));
      const second = await argon2.hash('pässword', { ...cheap, salt: Buffer.alloc(16) });
      console.log(second, await argon2.verify(second, 'pässword'), await argon2.verify(second, 'other'));
      await argon2.hash('', { salt: Buffer.alloc(1) }).catch((error) => console.log(error.message));
      bcrypt.hash('', 'no salt', (error) => console.log(error.message));`);
    expect(real.lines).toHaveLength(4);
    expect(simulated).toEqual(real);
  });

  const OPTIONAL = `try { require('bcrypt'); console.log('addon'); } catch { console.log('fallback'); }`;

  test('leave a package its fallback if the installation is broken', async () => {
    const broken = { 'node_modules/bcrypt/index.js': `require('./a.node');`, 'node_modules/bcrypt/a.node': '' };
    expect(await outcomeOf(OPTIONAL, undefined, broken)).toBe('fallback,up');
  });

  test("take the place of a package's fallback", async () => {
    expect(await outcomeOf(OPTIONAL)).toBe('addon,up');
  });

  test('take their salts from the seed', async () => {
    const program = `${IMPORTS} console.log(await bcrypt.hash('a', 4)); console.log(await argon2.hash('a', cheap));`;
    const hashes: string[] = [];
    for (const seed of [1, 1, 2]) hashes.push(...(await simulateProgram(program, {}, { seed })).lines);
    expect(hashes.map((hash) => hashes.indexOf(hash))).toEqual([0, 1, 0, 1, 4, 5]);
  });
});
