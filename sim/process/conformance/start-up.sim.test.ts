// What published applications do while they start.
import { expect, test } from 'vitest';
import { simulateProgram } from '../simulate.fixture.js';
import { runBothWays } from './compare.fixture.js';

test('a program loads the modules that it has written, copied, renamed or changed', async () => {
  const { real, simulated } = await runBothWays({
    'main.cjs': `const fs = require('node:fs');
      try { require('./made'); } catch (error) { console.log(error.code); }
      fs.mkdirSync('made');
      fs.copyFileSync('default.cjs', 'made/copy.cjs');
      fs.renameSync('old.cjs', 'made/moved.cjs');
      fs.writeFileSync('made/index.json', '[1]');
      fs.writeFileSync('settings.json', '"changed"');
      fs.writeFileSync('made/entry.mjs', 'import copy from "./copy.cjs"; export const name = copy;');
      console.log(require('./made'), require('./made/moved.cjs'), require('./settings'));
      fs.writeFileSync('default.cjs', 'module.exports = "changed";');
      console.log(require('./default.cjs'));
      import('./user.mjs').then(() => import('./made/index')).catch((error) => console.log(error.code));`,
    'default.cjs': `module.exports = require('node:path').basename(__filename);`,
    'old.cjs': `module.exports = 'old';`,
    'settings.json': '"original"',
    'user.mjs': `import { name } from './made/entry.mjs'; console.log(name);`,
  });
  expect(real.lines).toHaveLength(5);
  expect(simulated).toEqual(real);
});

test('HOME and PATH have defaults, which a program can change and delete', async () => {
  const { lines } = await simulateProgram({
    'main.cjs': `const { env } = process;
      console.log(env.HOME, require('node:fs').existsSync(env.HOME), 'PATH' in env);
      env.HOME = '/data';
      delete env.PATH;
      console.log(env.HOME, env.PATH);`,
  });
  expect(lines).toEqual(['/home/node true true', '/data undefined']);
});

test.each([
  ['npm -v', 'missing'],
  ['/usr/bin/git --version', 'missing'],
  ['rm -v file', 'refused'],
  ['./backup.sh -v', 'refused'],
  ['npm -v && npm install', 'refused'],
])('a package that runs `%s` after loading finds it %s', async (command, outcome) => {
  const { lines, violation } = await simulateProgram({
    'main.cjs': `setTimeout(require('tool'));`,
    'node_modules/tool/index.js': `module.exports = () =>
      require('node:child_process').exec('${command}', (error) => error && console.log('missing'));`,
  });
  expect(violation?.startsWith('process-unsupported') ? 'refused' : lines[0]).toBe(outcome);
});

test('code in a vm context gets the simulated clock and randomness', async () => {
  const program = {
    'main.cjs': `const vm = require('node:vm');
      const code = '[Date.now() - now, new Date() - now, new (class extends Date {})() - now, Math.random()].join()';
      const now = Date.now();
      console.log(vm.runInNewContext(code, { now }));
      console.log(new vm.Script(code).runInNewContext({ now }));
      console.log(vm.createScript(code).runInNewContext({ now }));
      console.log(vm.runInContext(code, vm.createContext({ now })));`,
  };
  const { lines } = await simulateProgram(program);
  expect(lines).toEqual(Array(4).fill(expect.stringMatching(/^0,0,0,0\./)));
  expect((await simulateProgram(program)).lines).toEqual(lines);
});

test('a vm context has the time zone and language of its process', async () => {
  const program = `import vm from 'node:vm';
    const code = \`[new Date(0).getHours(), new Date(0), Date(), +new Date(2020, 1), +new Date('2020-01-01T00:00'),
      Date.parse('1 May 2020'), new Date(0).setHours(3), new Date(0).toLocaleString(), [1.5, 1000n].toLocaleString(),
      'ä'.localeCompare('z'), Intl.DateTimeFormat().resolvedOptions().timeZone, new Intl.DateTimeFormat().format()].join()\`;
    const context = vm.createContext();
    for (process.env.TZ of ['Asia/Tokyo', 'America/Lima']) console.log(vm.runInContext(code, context) + '\\n' + eval(code));`;
  const { lines } = await simulateProgram(program, { env: { LANG: 'sv_SE' } });
  expect(lines).toEqual([lines[1], expect.stringMatching(/^9,/), lines[3], expect.stringMatching(/^19,/)]);
});

test('a vm context keeps its own classes, globals and options', async () => {
  const { real, simulated } = await runBothWays(`import vm from 'node:vm';
    const sandbox = {};
    vm.runInNewContext('date = new Date(5); same = date.constructor === Date && date instanceof Object', sandbox);
    console.log(sandbox, sandbox.date instanceof Date, vm.runInNewContext('typeof Date()'));
    console.log(vm.runInNewContext('Date + Math + Object', Object.freeze({ Date: 1, Math: 2, Object: 3 })));
    try { vm.runInNewContext('eval("1")', {}, { contextCodeGeneration: { strings: false } }); }
    catch (error) { console.log(error.name); }`);
  expect(real.exit).toBe(0);
  expect(simulated).toEqual(real);
});

test.each([
  [`__dirname + '/xdg-open', ['http://localhost:1337/admin']`, 'spawn,close 127'],
  [`'git', ['--version']`, 'spawn,close 127'],
  [`'xdg-open', ['report.pdf']`, 'refused'],
])('a package that calls spawn(%s) gets: %s', async (args, outcome) => {
  const { lines, violation } = await simulateProgram({
    'main.cjs': `setTimeout(require('tool'));`,
    'node_modules/tool/index.js': `module.exports = () => require('node:child_process').spawn(${args})
      .on('spawn', () => console.log('spawn')).on('close', (code) => console.log('close', code)).unref();`,
  });
  expect(violation?.startsWith('process-unsupported') ? 'refused' : lines.join()).toBe(outcome);
});
