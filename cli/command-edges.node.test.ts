import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runHere } from '../dist/cli/command-line.fixture.js';
import { BUILT_IN_NAMES } from '../props/built-in-scenarios.js';
import { corpusFilesUnder, readCorpus } from '../props/mutation/corpus.js';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const MAIN = join(ROOT, 'dist/cli/main.js');
const folder = mkdtempSync(join(tmpdir(), 'orrery-edges-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

async function orrery(...args: readonly string[]): Promise<Ended> {
  const { code, stdout, stderr } = await runHere(folder, ...args);
  return { code, out: stdout, err: stderr };
}

/**
 * Runs `orrery` in a child process. Needed when the code calls `process.exit`, and for stack traces, which vitest
 * rewrites.
 */
function orreryProcess(...args: readonly string[]): Ended {
  const options = { cwd: folder, encoding: 'utf8' as const, timeout: 60_000 };
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...args], options);
  return { code: status, out: stdout, err: stderr };
}

/** Writes a scenario file with one actor, which receives one message and runs `handler` on it. */
function scenarioFile(name: string, handler: string, top = '', more = ''): string {
  writeFileSync(
    join(folder, `${name}.ts`),
    `import { actor, messages, t } from 'orrery';
import { scenario } from 'orrery/sim';
${top}
const Cell = messages('cell', { put: { value: t.int } });
const cell = actor(Cell, { init: () => ({}), on: { put(context, state, { value }) { void value; ${handler} } } });
export const mine = scenario({
  name: '${name}',
  programs: { server: () => [{ name: 'cell', definition: cell, params: null }] },
  setup: (random) => ({
    nodes: [{ id: 'n1', program: 'server', params: null, role: 'server' }],
    workload: [{ atMs: 10, to: 'n1/cell', message: { type: 'put', value: random.between(0, 9) } }],
  }),
  faultMs: 100,
  healMs: 100,
  faults: 'none',
  properties: { always: {}, eventually: {}, sometimes: {} },
  ${more}
});
`,
  );
  return `./${name}.ts`;
}

describe('cases that could be mistaken for success', () => {
  it('reports a module whose top-level await never settles', () => {
    writeFileSync(join(folder, 'waits.mjs'), 'await new Promise(() => undefined);\n');
    const { code, err } = orreryProcess('hunt', './waits.mjs', '--seeds', '1');
    expect(err).toContain('has a top-level await that never settles');
    expect(code).toBe(2);
  });

  it.each([
    ['the scenario module', 'process.exit(0);', ''],
    ['an imported module', "import './ends.js';", ''],
    ['a setup', '', 'setup: () => process.exit(0),'],
    ['a property', '', 'properties: { always: { odd: () => ({ end: () => process.exit(0) }) } },'],
  ])('reports a process.exit call in %s', (_what, top, more) => {
    writeFileSync(join(folder, 'ends.ts'), 'export {};\nprocess.exit(0);\n');
    const file = scenarioFile('exits', '', top, more);
    for (const [verb, ...options] of [
      ['hunt', '--workers'],
      ['replay', '--seed'],
      ['hunt', '--explore', 'coverage', '--seeds'],
    ] as const) {
      const { code, out, err } = orreryProcess(verb, file, ...options, '1');
      expect(out + err).toMatch(/process\.exit/);
      expect(code).toBeOneOf([1, 2]);
    }
  });

  it('reports a hunt whose time budget ran out before the first seed', async () => {
    // The hunt reads the scenario's name before it starts a seed.
    const sleep = 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5)';
    scenarioFile('prompt', '');
    const source = `import { mine } from './prompt.js'; export const late = { ...mine, get name() { ${sleep}; return 'late'; } };`;
    writeFileSync(join(folder, 'late.ts'), source);
    const { code, out } = await orrery('hunt', './late.ts', '--time-budget', '1ms');
    expect(out).toContain('no seeds were run, so nothing was tested');
    expect(code).toBe(4);
  });

  it('reports a setup that hangs during an exhaustive search', async () => {
    const file = scenarioFile('endless', '', '', 'setup: () => { for (;;); },');
    const { code, err } = await orrery('hunt', file, '--explore', 'exhaustive', '--seeds', '9', '--seed-timeout', '1');
    expect(err).toContain('endless: setup() did not return within 1 s');
    expect(code).toBe(2);
  });

  it('rejects an empty regressions folder', async () => {
    mkdirSync(join(folder, 'hollow'));
    const { code, err } = await orrery('regressions', 'hollow');
    expect(err).toContain('hollow contains no artifacts');
    expect(code).toBe(2);
  });

  it.each(['--name', '--broke', '--planted'])('rejects %s without --keep', async (option) => {
    const { code, err } = await orrery('regressions', option, 'lost-vote');
    expect(err).toContain(`${option} requires --keep`);
    expect(code).toBe(2);
  });

  it.each([
    [
      '{"process":0,"type":"invoke","f":"read","value":["x",null]}\n{"process":0,"type":"ok","f":"read","value":["x",1]}',
    ],
    ['{:process 0 :type :invoke :f :read :value [3 nil]} {:process 0 :type :ok :f :read :value [3 1]}'],
    ['INFO  jepsen.util - 0 :invoke :read [7 nil]\nINFO  jepsen.util - 0 :ok :read [7 1]'],
  ])('warns about a history of key-value pairs that is checked without --independent: %s', async (history) => {
    writeFileSync(join(folder, 'by-key'), `${history}\n`);
    expect((await orrery('check', 'by-key', '--model', 'cas-register')).err).toMatch(
      /warning: by-key: line 1 .*--independent/,
    );
    expect((await orrery('check', 'by-key', '--model', 'cas-register', '--independent')).err).not.toContain('warning');
  });

  it('fails on an empty history, unless it is accepted', async () => {
    writeFileSync(join(folder, 'idle.jsonl'), '{"history":1,"model":"kv"}\n');
    const { code, err } = await orrery('check', 'idle.jsonl');
    expect(err).toContain('idle.jsonl: the history has no operations');
    expect(code).toBe(4);
    expect((await orrery('check', '--accept', 'idle.jsonl', 'idle.jsonl')).code).toBe(0);
  });
});

it('a replay that hangs in its first turn turns the nondeterminism guard off afterwards', async () => {
  const { code, out, err } = await orrery(
    'replay',
    scenarioFile('stuck', 'for (;;);'),
    '--seed',
    '1',
    '--seed-timeout',
    '1',
  );
  expect(out).toContain('violated: run-ends at step n1:1');
  expect(err).not.toContain('NondeterminismError');
  expect(code).toBe(1);
});

it.each([
  ['the handler', 'missing();'],
  ['the runtime, for an invalid message', `context.send('n1/cell', { type: 'put', value: undefined });`],
  ['the runtime, for an invalid timer', `context.setTimer('late', NaN, { type: 'put', value: 1 });`],
])("a replay shows the user's source line for an error thrown by %s", (_what, handler) => {
  const { out } = orreryProcess('replay', scenarioFile('thrower', handler), '--seed', '1');
  expect(out).toMatch(/^n1\/cell failed at step n1:1: .* \(\S+thrower\.ts:5:\d+\)$/m);
});

it.each([
  ['throw new Error("at load");', /cannot be loaded: Error: at load \(\S+unloaded\.ts:2:7\)$/m],
  ['export const odd = nowhere;', /ReferenceError: nowhere is not defined \(\S+unloaded\.ts:2:20\)$/m],
  ['throw null;', /cannot be loaded: it threw null$/m],
])('shows the source line when a module fails to load: %s', (code, expected) => {
  writeFileSync(join(folder, 'unloaded.ts'), `type Nothing = never;\n${code}\n`);
  expect(orreryProcess('hunt', './unloaded.ts')).toMatchObject({
    code: 2,
    err: expect.stringMatching(expected) as string,
  });
});

it('merged shards report which seeds failed, and why', async () => {
  const file = scenarioFile('sevens', `if (value === 7) throw new Error('seven');`);
  for (const shard of ['1/2', '2/2']) {
    await orrery(
      'hunt',
      file,
      '--seeds',
      '40',
      '--keep-going',
      '--workers',
      '1',
      '--shard',
      shard,
      '--json',
      `${shard[0]}.json`,
    );
  }
  const { code, out, err } = await orrery('hunt', '--merge', '1.json', '2.json');
  const failed = Number(/40 seeds, (\d+) failed/.exec(out)?.[1]);
  expect(failed).toBeGreaterThan(0);
  expect([...out.matchAll(/^sevens: seed \d+ failed\n {2}actor-failed at step n1:1/gm)]).toHaveLength(failed);
  expect(err).toContain('the artifacts are on the machines that ran the shards');
  expect(code).toBe(1);
});

it('a picture circles the violation, and --from-ms must be before the end of the run', async () => {
  const file = scenarioFile('throwing', `throw new Error('at once');`);
  const drawn = await orrery('replay', file, '--seed', '1', '--picture', 'run.svg');
  expect(drawn.code).toBe(1);
  const picture = readFileSync(join(folder, 'run.svg'), 'utf8');
  expect(picture).toMatch(/<circle [^>]*class="violated"><title>actor-failed at step n1:1: [^<]*at once/);
  const late = await orrery('replay', file, '--seed', '1', '--picture', 'late.svg', '--from-ms', '5000');
  expect(late.err).toContain('--from-ms 5000: the run ended at');
  expect(late.code).toBe(2);
});

describe('the examples of --help', () => {
  const helps = new Map<string, string>();
  const examples: string[] = [];
  beforeAll(async () => {
    for (const command of ['hunt', 'replay', 'minimise', 'regressions', 'verify', 'compare', 'check', 'mutants']) {
      const { out } = await orrery(command, '--help');
      helps.set(command, out);
      examples.push(...[...out.matchAll(/^ {2}orrery (.+)$/gm)].map(([, line]) => line!.trim()));
    }
  });

  it('use only built-in scenario names', () => {
    const named = examples.flatMap((line) => {
      const [, words] = /^(?:hunt|replay|verify) ((?:[a-z]+ )+)/.exec(`${line} `) ?? [];
      return words === undefined ? [] : words.trim().split(' ');
    });
    expect(named.length).toBeGreaterThan(10);
    for (const name of named) expect(BUILT_IN_NAMES).toContain(name);
  });

  it('belong to commands whose options all appear in the documentation', () => {
    const guides = readdirSync(join(ROOT, 'docs/simulation')).map((name) => `simulation/${name}`);
    const pages = [...guides, ...['command-line', 'strategies', 'histories'].map((name) => `reference/${name}.md`)].map(
      (name) => readFileSync(join(ROOT, 'docs', name), 'utf8'),
    );
    const documented = new Set(pages.flatMap((page) => page.match(/--[a-z-]+/g) ?? []));
    for (const command of ['hunt', 'replay', 'minimise', 'regressions', 'verify', 'check', 'mutants']) {
      const help = helps.get(command) ?? '';
      const options = [...help.matchAll(/^ {2}(?:-\w, )?(--[a-z-]+)/gm)].map(([, name]) => name!);
      expect(options.length).toBeGreaterThan(4);
      for (const option of options.filter((name) => name !== '--help'))
        expect(documented, `orrery ${command}`).toContain(option);
    }
  });

  it('name only planted bugs that exist', () => {
    const names = readCorpus(corpusFilesUnder(ROOT)).map(({ name }) => name);
    const asked = examples.flatMap((line) => /--only (\S+)/.exec(line)?.[1] ?? []);
    expect(asked.length).toBeGreaterThan(0);
    for (const name of asked) expect(names).toContain(name);
  });
});
