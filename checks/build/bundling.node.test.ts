import { execFile } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { build, type Plugin } from 'esbuild';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';

const root = resolve(import.meta.dirname, '../..');

/** Reads a YAML configuration, runs a task, and tries the features that load files from the package. */
const APPLICATION = `
async function main() {
  let url;
  const log = (_level, event, { address }) => event === 'http-listens' && (url = 'http://' + address);
  const scheduler = new Scheduler({ config: 'n1.yaml', log });
  const next = scheduler.handle('next', (n) => n + 1);
  await scheduler.start();
  const resultOf = async (task) => (await task.submit(1)).result();
  const inOwnThread = async () => resultOf(scheduler.handle('double', inThread('work.mjs', 'double')));
  const seen = {
    result: await resultOf(next),
    thread: await inOwnThread().catch((error) => error.message),
    dashboard: await (await fetch(url)).text(),
    metrics: await (await fetch(url + '/metrics')).text(),
    hasGlobalRequire: 'require' in globalThis,
  };
  await scheduler.close();
  console.log(JSON.stringify(seen));
}
main();`;

function project({ hasPackage }: { readonly hasPackage: boolean }): string {
  const folder = temporaryFolder();
  const config =
    'node: n1\ncluster: c\nlisten: 127.0.0.1:0\nhttp: 127.0.0.1:0\ncoordinator: raft\ndataDirectory: data\n';
  writeFileSync(join(folder, 'n1.yaml'), config);
  writeFileSync(join(folder, 'work.mjs'), 'export const double = (n) => 2 * n;');
  mkdirSync(join(folder, 'node_modules'));
  if (hasPackage) symlinkSync(root, join(folder, 'node_modules/orrery'));
  return folder;
}

async function runIn(cwd: string, ...args: readonly string[]): Promise<unknown> {
  const env = { ...process.env, NODE_PATH: '' };
  return JSON.parse((await promisify(execFile)(process.execPath, args, { cwd, env })).stdout);
}

/**
 * An esbuild plugin that acts as if Orrery's optional peer dependencies were not installed. esbuild tolerates a missing
 * package in a `require` inside `try`, but not in an `import`.
 */
const WITHOUT_PEERS: Plugin = {
  name: 'without-peers',
  setup: (bundler) =>
    bundler.onResolve({ filter: /^(@opentelemetry|@grpc|etcd3|prom-client|protobufjs|koffi)/ }, ({ path, kind }) =>
      kind === 'require-call' ? { external: true } : { errors: [{ text: `${path} is not installed` }] },
    ),
};

async function bundleInto(folder: string, format: 'cjs' | 'esm'): Promise<string> {
  const outfile = join(folder, format === 'cjs' ? 'main.cjs' : 'main.mjs');
  const contents = `import { inThread, Scheduler } from 'orrery/tasks';${APPLICATION}`;
  const stdin = { contents, resolveDir: root };
  await build({ stdin, outfile, format, bundle: true, platform: 'node', logLevel: 'error', plugins: [WITHOUT_PEERS] });
  return outfile;
}

const WORKING = { result: 2, thread: 2, dashboard: expect.stringContaining('<html'), hasGlobalRequire: false };

it.each(['cjs', 'esm'] as const)(
  'a standalone %s bundle runs tasks and explains which features need the package',
  async (format) => {
    const folder = project({ hasPackage: false });
    const needsPackage = expect.stringContaining('Install orrery in a node_modules folder next to the bundle');
    expect(await runIn(folder, await bundleInto(folder, format))).toEqual({
      ...WORKING,
      thread: needsPackage,
      dashboard: needsPackage,
      metrics: expect.stringContaining('prom-client, which is not installed next to the bundle'),
    });
  },
);

it('a bundle uses the files of the package that is installed next to it', async () => {
  const folder = project({ hasPackage: true });
  expect(await runIn(folder, await bundleInto(folder, 'esm'))).toMatchObject(WORKING);
});

it('`require` loads the CommonJS copy if it cannot load ES modules, as in jest, and the ES modules otherwise', async () => {
  const folder = project({ hasPackage: true });
  const requireAll = `for (const name of Object.keys(require('orrery/package.json').exports)) if (name !== './vitest') require('orrery' + name.slice(1));`;
  writeFileSync(
    join(folder, 'main.cjs'),
    `${requireAll}const { inThread, Scheduler } = require('orrery/tasks');${APPLICATION}`,
  );
  expect(await runIn(folder, '--no-experimental-require-module', 'main.cjs')).toMatchObject(WORKING);
  const isOneModule = `import('orrery/tasks').then(({ Scheduler }) => console.log(Scheduler === require('orrery/tasks').Scheduler))`;
  expect(await runIn(folder, '-e', isOneModule)).toBe(true);
});
