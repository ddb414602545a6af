// Extracts the TypeScript examples of the library's manual into one folder per page, then compiles and runs them. A
// code block that starts with a file name is written to that file. A page's other blocks are joined into one program,
// which has a running scheduler.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { buildSync } from 'esbuild';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../../../test-support/free-port.js';
import * as application from './tasks-manual.fixture.js';

const GUIDE = 'docs/getting-started/job-queue.md';
const PAGES = [
  GUIDE,
  'docs/getting-started/from-bullmq.md',
  // simulating.md quotes examples/05-orders, which has its own tests.
  ...readdirSync('docs/scheduler')
    .filter((name) => name.endsWith('.md') && name !== 'simulating.md')
    .map((name) => `docs/scheduler/${name}`),
];
const FILE_NAME = /^\/\/ (\S+\.ts)\n/;
/** Matches a `console.log` call followed by a comment that gives the expected output. */
const OUTPUT = /console\.log\(.*\)[;,] \/\/ (.*)/g;
const PRELUDE = `
import { format } from 'node:util';
import { Scheduler } from 'orrery/tasks';
import { ${Object.keys(application).join(', ')} } from '../../../checks/docs/verify/tasks-manual.fixture.js';
export const printed: string[] = [];
const console = { ...globalThis.console, log: (...values: unknown[]) => void printed.push(format(...values)) };
const scheduler = new Scheduler({ folder: import.meta.dirname + '/data', log: () => undefined });
await scheduler.start();
`;

// Inside the repository, `orrery/tasks` resolves to the built package.
mkdirSync('orrery-out', { recursive: true });
const project = resolve(mkdtempSync('orrery-out/manual-'));
afterAll(() => rmSync(project, { recursive: true }));

const blocksOf = (page: string, language: string): string[] =>
  [...readFileSync(page, 'utf8').matchAll(/```(\w*)\n([^]*?)```/g)].flatMap(([, kind, code]) =>
    kind === language ? [code!] : [],
  );
const folderOf = (page: string): string => join(project, basename(page, '.md'));

const programs = PAGES.flatMap((page) => {
  mkdirSync(folderOf(page));
  let program = '';
  for (const code of blocksOf(page, 'ts')) {
    const name = FILE_NAME.exec(code)?.[1];
    if (name === undefined) program += code;
    else writeFileSync(join(folderOf(page), name), code);
  }
  if (program === '') return [];
  const file = join(folderOf(page), 'program.ts');
  writeFileSync(file, `${PRELUDE}${program}await scheduler.close({ graceMs: 0 });\n`);
  return [{ page, file, outputs: [...program.matchAll(OUTPUT)].map(([, output]) => output) }];
});

test("the examples compile with the guide's tsconfig.json", () => {
  writeFileSync(join(project, 'tsconfig.json'), blocksOf(GUIDE, 'json')[0]!);
  const compiler = 'node_modules/@typescript/native/bin/tsc';
  const args = [compiler, '-p', project, '--noEmit', '--rootDir', process.cwd()];
  const { stdout, status } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect({ stdout, status }).toEqual({ stdout: '', status: 0 });
});

test.concurrent.each(programs)('the examples of $page print what their comments say', async ({ file, outputs }) => {
  const { printed } = (await import(file)) as { printed: string[] };
  expect(printed).toEqual(expect.arrayContaining(outputs));
});

describe.each(['testing.md', 'testing-durable.md'])('the tests in docs/scheduler/%s', async (page) => {
  vi.stubEnv('ORRERY_SEEDS', '1..1');
  const folder = folderOf(page);
  for (const name of readdirSync(folder)) if (name.endsWith('.test.ts')) await import(join(folder, name));
});

function compile(page: string, name: string): string {
  const outfile = join(folderOf(page), `${name}.js`);
  const entryPoints = [join(folderOf(page), `${name}.ts`)];
  buildSync({ entryPoints, outfile, bundle: true, packages: 'external', platform: 'node', format: 'esm' });
  return outfile;
}

test('the first example of the manual runs and exits', () => {
  const options = { cwd: folderOf('README.md'), encoding: 'utf8' } as const;
  expect(execFileSync(process.execPath, [compile('README.md', 'main')], options)).toBe('Hello, Ada\n');
});

async function serve(file: string) {
  const port = await freePort();
  const options = { cwd: folderOf(GUIDE), env: { PORT: String(port) } };
  const server = spawn(process.execPath, [file], { ...options, stdio: ['ignore', 'pipe', 'ignore'] });
  onTestFinished(() => void server.kill('SIGKILL'));
  const exited = once(server, 'exit');
  let output = '';
  server.stdout.on('data', (chunk) => (output += String(chunk)));
  await expect.poll(() => output).toContain('listening on');
  const request = async (path: string, init?: RequestInit) =>
    (await fetch(`http://127.0.0.1:${port}${path}`, init)).text();
  const headers = { 'content-type': 'application/json' };
  return {
    request,
    signUp: (email: string) => request('/signups', { method: 'POST', headers, body: JSON.stringify({ email }) }),
    stop: async (signal: NodeJS.Signals) => (server.kill(signal), (await exited)[0] as unknown),
  };
}

test("the guide's web application responds as shown, and finishes a run after a crash", async () => {
  const file = compile(GUIDE, 'server');
  const shown = blocksOf(GUIDE, 'console').map((block) => block.split('\n')[1]);
  const first = await serve(file);
  expect(shown).toContain(await first.signUp('ada'));
  const accepted = await first.signUp('ada@example.org');
  await first.stop('SIGKILL');
  expect(shown).toContain(accepted);

  const second = await serve(file);
  const { id } = JSON.parse(accepted) as { id: string };
  await expect.poll(() => second.request(`/jobs/${id}`)).toContain('{"state":"SUCCEEDED","result":{"sentAt":');
  expect(JSON.parse(await second.signUp('ada@example.org'))).toEqual({ id, isDuplicate: true });
  expect(await second.stop('SIGTERM')).toBe(0);
});
