import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { runHere } from '../../../dist/cli/command-line.fixture.js';
import type { CheckDocument } from './check-document.js';

const CLI = resolve(import.meta.dirname, '../../../dist/cli/main.js');
const folder = mkdtempSync(join(tmpdir(), 'orrery-check-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function file(name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
}

async function check(
  ...args: readonly string[]
): Promise<{ readonly code: number; readonly out: string; readonly err: string }> {
  const { code, stdout, stderr } = await runHere(folder, 'check', ...args);
  return { code, out: stdout, err: stderr };
}

const legal = file('legal.log', '0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read 1\n');
const illegal = file('illegal.log', '0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read 2\n');
/** A history that is slow to check: 64 concurrent compare-and-sets, and a read of a value that was never written. */
const hard = file(
  'hard.log',
  [
    '99 :invoke :write 0\n99 :ok :write 0',
    ...Array.from({ length: 64 }, (_, process) => `${process} :invoke :cas [${process >> 3} ${process & 7}]`),
    '100 :invoke :read nil\n100 :ok :read 100',
    ...Array.from({ length: 64 }, (_, process) => `${process} :ok :cas [${process >> 3} ${process & 7}]`),
  ].join('\n'),
);

describe('orrery check', () => {
  it('exits with 0 and prints a table if all histories are legal', async () => {
    const { code, out } = await check(legal, legal, '--model', 'cas-register');
    expect(code).toBe(0);
    expect(out.split('\n')[0]).toBe('history\tverdict\toperations\tpending\tpartitions\tsearch steps\ttime\tproblem');
    expect(out).toContain(`${legal}\tlegal\t2\t0\t1\t`);
    expect(out).toContain('2 histories: 2 legal, 0 illegal');
  });

  it.each(['wgl', 'jit'])('exits with 1 and explains an illegal history, with %s', async (algorithm) => {
    const { code, out } = await check(legal, illegal, '-m', 'cas-register', '--algorithm', algorithm);
    expect(code).toBe(1);
    expect(out).toContain(`${illegal}:3: not linearizable: no valid order includes read() → 2 (process 1)`);
    expect(out).toMatch(/read\(\) → 2 \(process 1, line \d+\) conflicts with write\(1\) .* left the state at 1/);
  });

  it('exits with 4 if a history is undecided within the budget, and with 1 if another is illegal', async () => {
    const undecided = await check(legal, hard, '-m', 'cas-register', '--budget', '1');
    expect(undecided.code).toBe(4);
    expect(undecided.out).toMatch(/hard\.log\tunknown\t.*out of time/);
    expect(undecided.out).toContain('1 legal, 0 illegal, 1 undecided');
    expect((await check(hard, illegal, '-m', 'cas-register', '--budget', '1')).code).toBe(1);
  });

  it('reports undecided if the budget runs out while the file is being read', async () => {
    const event = (index: number, type: string): string =>
      `{"process":${index % 7},"type":"${type}","f":"write","value":{"of":"${'x'.repeat(300)}","is":1768913364476147350}}\n`;
    const long = file(
      'long.jsonl',
      Array.from({ length: 150_000 }, (_, index) => event(index, 'invoke') + event(index, 'ok')).join(''),
    );
    const { code, out } = await check(long, '-m', 'cas-register', '--budget', '1');
    expect(code).toBe(4);
    expect(out).toContain('out of time');
    expect(out).toContain('1 undecided');
  }, 60_000);

  it("rejects bytes that are invalid in the file's encoding", async () => {
    const latin = join(folder, 'latin.log');
    writeFileSync(latin, Buffer.from('0 :invoke :write "a"\n0 :ok :write "é"\n', 'latin1'));
    const { code, err } = await check(latin, '-m', 'cas-register');
    expect(code).toBe(2);
    expect(err).toContain('latin.log: not valid text');
  });

  it('parses --initial without losing precision, and accepts EDN', async () => {
    const read = (value: string): string =>
      file(
        'read.edn',
        `{:process 1, :type :invoke, :f :read, :value nil}\n{:process 1, :type :ok, :f :read, :value ${value}}`,
      );
    const codes = [
      await check(read('1768913364476147350'), '-m', 'cas-register', '--initial', '1768913364476147350'),
      await check(read('1768913364476147351'), '-m', 'cas-register', '--initial', '1768913364476147350'),
      await check(read('#{:a 2}'), '-m', 'cas-register', '--initial', '#{2 :a}'),
      await check(read('{:a 1}'), '-m', 'cas-register', '--initial', '{"a":1}'),
    ].map(({ code }) => code);
    expect(codes).toEqual([0, 1, 0, 0]);
  });

  it('reports the elements that a set lost, without printing an order', async () => {
    const lost = file('set.log', '0 :invoke :add 1\n0 :ok :add 1\n1 :invoke :read nil\n1 :ok :read #{}\n');
    const { code, out } = await check(lost, '-m', 'set', '--picture', join(folder, 'set.html'));
    expect(code).toBe(1);
    expect(out).toContain('1 is missing, although its add (line 1) had completed before the read started');
    expect(out).not.toContain('longest valid order');
  });

  it('writes JSON and an HTML report', async () => {
    const [document, page] = [join(folder, 'results.json'), join(folder, 'why.html')];
    await check(legal, illegal, '-m', 'cas-register', '--json', document, '--picture', page);
    const { version, verdict, histories } = JSON.parse(readFileSync(document, 'utf8')) as CheckDocument;
    expect({ version, verdict }).toEqual({ version: 1, verdict: 'illegal' });
    expect(histories.map((history) => history.verdict)).toEqual(['legal', 'illegal']);
    expect(histories[1]?.counterexample).toMatchObject({
      culprit: { process: 1, line: 3, text: 'read() → 2' },
      prefix: [{ text: 'write(1)' }],
      states: ['1'],
    });
    const html = readFileSync(page, 'utf8');
    expect(html).toContain('illegal.log is not linearizable');
    expect(html).toContain('not linearizable from this point');
    expect(html).not.toMatch(/<script|https?:\/\/(?!www\.w3\.org)/);
    expect((await check(legal, '-m', 'cas-register', '--picture', page)).err).toContain('was not written');
  });

  it('takes the model and initial value from the history, unless the command line overrides them', async () => {
    const own = file(
      'own.jsonl',
      '{"history":1,"model":"cas-register","initial":7}\n{"process":0,"type":"invoke","f":"read"}\n{"process":0,"type":"ok","f":"read","value":7}\n',
    );
    expect((await check(own)).code).toBe(0);
    expect((await check(own, '--initial', '8')).code).toBe(1);
  });

  it('checks against a custom model', async () => {
    const model = file(
      'counter.ts',
      `import type { linearizability } from 'orrery/props';
       export const counter: linearizability.Model<number> = {
         name: 'counter',
         initial: () => 0,
         step: (count, { f, result }) => (f === 'add' ? count + 1 : result === undefined || result === count ? count : undefined),
         stateKey: (count) => count,
       };`,
    );
    const add = (process: number): string =>
      `{"process":${process},"type":"invoke","f":"add"}\n{"process":${process},"type":"ok","f":"add"}\n`;
    const get = (value: number): string =>
      `{"process":9,"type":"invoke","f":"get"}\n{"process":9,"type":"ok","f":"get","value":${value}}\n`;
    expect((await check(file('two.jsonl', add(0) + add(1) + get(2)), '-m', model)).code).toBe(0);
    const wrong = await check(file('three.jsonl', add(0) + add(1) + get(3)), '-m', `${model}#counter`);
    expect(wrong.code).toBe(1);
    expect(wrong.out).toMatch(/get\(\) → 3 .* conflicts with .* left the state at 2/);
  });

  it.each<[string, () => readonly string[], string]>([
    ['no model', () => [legal], 'does not name a model. Use --model (built-in models: cas-register, kv,'],
    [
      'an unknown model',
      () => [legal, '-m', 'stack'],
      'unknown model "stack". Use a file such as ./my-model.ts, or one of the built-in models: cas-register, kv, multi-register, mutex, lease, queue',
    ],
    [
      'an operation that the model does not know',
      () => [legal, '-m', 'queue'],
      'legal.log:1: unknown operation "write"; expected one of enqueue, dequeue',
    ],
    ['a missing file', () => ['nowhere.log', '-m', 'kv'], 'nowhere.log: no such file'],
    ['a folder', () => ['.', '-m', 'kv'], 'this is a directory. Specify the history files in it.'],
    [
      'a malformed line',
      () => [file('bad.log', '0 :invoke :write 1\n0 :ok :write [1'), '-m', 'cas-register'],
      'bad.log:2: unexpected end of file; expected ]',
    ],
    [
      'a malformed initial value',
      () => [legal, '-m', 'cas-register', '--initial', 'x'],
      '--initial x is not valid JSON',
    ],
    [
      'an initial value for a mutex',
      () => [legal, '-m', 'mutex', '--initial', '1'],
      '--initial: a mutex has no initial value',
    ],
    [
      'an invalid custom model',
      () => [legal, '-m', file('none.mjs', 'export const mine = { name: "x" };')],
      'a model needs the functions initial, step, stateKey',
    ],
    [
      'an unwritable output path',
      () => [legal, '-m', 'kv', '--json', 'no/where.json'],
      '--json no/where.json: no such directory',
    ],
  ])('exits with 2 for %s', async (_, args, message) => {
    const { code, err, out } = await check(...args());
    expect(err).toContain(message);
    expect({ code, out }).toEqual({ code: 2, out: '' });
  });

  it('checks weaker guarantees', async () => {
    const late = file('late.log', '0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read nil\n');
    expect((await check(late, '-m', 'cas-register')).code).toBe(1);
    expect((await check(late, '-m', 'cas-register', '--guarantee', 'sequential')).code).toBe(0);
    expect((await check(late, '-m', 'cas-register', '--guarantee', 'sessions')).code).toBe(0);
    const own = file('own.log', '0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read nil\n0 :ok :read nil\n');
    for (const guarantee of ['sequential', 'sessions', 'read-your-writes']) {
      const { code, out } = await check(own, '-m', 'cas-register', '--guarantee', guarantee);
      expect(code).toBe(1);
      expect(out).toContain('read() → nil');
    }
    expect((await check(own, '-m', 'cas-register', '--guarantee', 'monotonic-reads')).code).toBe(0);
    expect((await check(own, '-m', 'queue', '--guarantee', 'sessions')).code).toBe(2);
  });

  it('teaches', () => {
    const help = execFileSync(process.execPath, [CLI, 'check', '--help'], { encoding: 'utf8' });
    for (const word of ['cas-register', 'multi-register', 'JSON lines', 'Jepsen EDN', 'Exit codes: 0'])
      expect(help).toContain(word);
  });
});
