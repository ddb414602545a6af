/*
 * Start-up time is mostly module loading. These tests run real programs and limit what they load. If one fails, load
 * the new code with `import()` where it is needed, or import a smaller index file. Raise a limit only if every user of
 * that entry point needs the code.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';

const root = resolve(import.meta.dirname, '../..');
const MAIN = join(root, 'dist/cli/main.js');

const HOOKS = `
import { appendFileSync } from 'node:fs';
export function load(url, context, next) {
  appendFileSync(new URL('loaded', import.meta.url), url + '\\n');
  return next(url, context);
}`;

/** Runs Node with these arguments in a folder that has a node's configuration, and reports what it imported. */
function loadedBy(...args: readonly string[]) {
  const cwd = temporaryFolder();
  const files = {
    'hooks.mjs': HOOKS,
    'register.mjs': `import { register } from 'node:module'; register('./hooks.mjs', import.meta.url);`,
    'orrery.yaml': `{ node: n1, cluster: c, listen: '127.0.0.1:0', coordinator: raft, dataDirectory: data, executors: { functions: stop.mjs } }`,
    'tasks.yaml': `{ version: 1, tasks: [{ id: a, schedule: manual, run: { shell: 'true' } }] }`,
    // The node loads its task functions after its other components.
    'stop.mjs': `process.reallyExit(0);`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const options = { cwd, encoding: 'utf8', timeout: 120_000 } as const;
  const { stdout, stderr } = spawnSync(
    process.execPath,
    ['--import', pathToFileURL(join(cwd, 'register.mjs')).href, ...args],
    options,
  );
  const urls = readFileSync(join(cwd, 'loaded'), 'utf8').split('\n');
  const packages = new Set(urls.flatMap((url) => /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1] ?? []));
  const modules = urls.filter((url) => url.includes('/dist/') && !url.includes('/node_modules/')).length;
  return { urls, packages: [...packages].sort(), modules, output: stdout + stderr };
}

const IMPORT = `import { Scheduler } from ${JSON.stringify(join(root, 'dist/tasks/index.js'))};`;
const ONE_TASK = `${IMPORT}
const scheduler = new Scheduler({ folder: 'data' });
const task = scheduler.handle('greet', (name) => 'Hello, ' + name);
await scheduler.start();
console.log(await (await task.submit('Ann')).result());
await scheduler.close();`;

const script = (source: string): readonly string[] => ['--input-type=module', '-e', source];

/** Runs a command without the bundle, so that the hooks see the modules that the bundle would evaluate. */
const unbundled = (...args: readonly string[]): readonly string[] =>
  script(`import { runCommandLine } from ${JSON.stringify(join(root, 'dist/cli/command-line.js'))};
await runCommandLine(${JSON.stringify(args)});`);

it.each([
  {
    entry: 'importing orrery/tasks',
    args: script(`${IMPORT} console.log(Scheduler.name);`),
    prints: 'Scheduler',
    packages: ['@noble/hashes'],
    maxModules: 155,
  },
  {
    entry: 'a scheduler with a folder',
    args: script(ONE_TASK),
    prints: 'Hello, Ann',
    packages: ['@noble/hashes', 'msgpackr', 'seedrandom'],
    maxModules: 640,
  },
  {
    entry: 'orrery --help',
    args: [MAIN, '--help'],
    prints: 'Usage',
    packages: ['commander', 'picocolors'],
    maxModules: 10,
  },
  {
    entry: 'orrery node',
    args: [MAIN, 'node'],
    prints: '',
    packages: ['@exodus/bytes', '@noble/hashes', 'commander', 'msgpackr', 'picocolors', 'seedrandom', 'yaml', 'zod'],
    maxModules: 670,
  },
  {
    entry: 'orrery task list',
    args: unbundled('task', 'list'),
    prints: 'no node is running',
    packages: ['@exodus/bytes', '@noble/hashes', 'cli-table3', 'commander', 'msgpackr', 'picocolors', 'yaml', 'zod'],
    maxModules: 220,
  },
  {
    entry: 'orrery status',
    args: unbundled('status', '--folder', 'data'),
    prints: 'no node is running',
    packages: ['@noble/hashes', 'cli-table3', 'commander', 'picocolors'],
    maxModules: 90,
  },
  {
    entry: 'orrery task submit',
    args: unbundled('task', 'submit', 'tasks.yaml', '--folder', 'data'),
    prints: 'no node is running',
    packages: ['@exodus/bytes', '@noble/hashes', 'cli-table3', 'commander', 'picocolors', 'yaml'],
    maxModules: 135,
  },
])('$entry loads only what it needs', ({ args, prints, packages, maxModules }) => {
  const loaded = loadedBy(...args);
  expect(loaded).toMatchObject({ packages, output: expect.stringContaining(prints) });
  expect(loaded.modules).toBeLessThanOrEqual(maxModules);
});

it.each(['status', 'task submit tasks.yaml', 'workflow list'])('orrery %s runs from the bundle', (command) => {
  const { modules, packages, output } = loadedBy(MAIN, ...command.split(' '), '--folder', 'data');
  expect({ modules, packages }).toEqual({ modules: 3, packages: [] });
  expect(output).toContain('no node is running');
});

it('orrery/coordinator loads nothing of a real node, so that actors can import it', () => {
  const importsOf = (entry: string): string[] =>
    loadedBy(...script(`import ${JSON.stringify(join(root, 'dist', entry))};`)).urls;
  const pure = new Set(importsOf('protocols/recipes/index.js'));
  const added = importsOf('protocols/node/coordinator/index.js').filter((url) => !pure.has(url));
  const ofRequests = /runtime.node.(request-error.js$|requests.)/;
  expect(added.filter((url) => ofRequests.test(url))).not.toEqual([]);
  expect(added.filter((url) => /^node:|runtime.node/.test(url) && !ofRequests.test(url))).toEqual([]);
});
