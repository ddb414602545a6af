import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { runHere } from '../../../dist/cli/command-line.fixture.js';
import type { CheckDocument } from './check-document.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-transactions-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function check(
  ...args: readonly string[]
): Promise<{ readonly code: number; readonly out: string; readonly err: string }> {
  const { code, stdout, stderr } = await runHere(folder, 'check', ...args);
  return { code, out: stdout, err: stderr };
}

/** Writes a Jepsen history with an invocation and a completion for each transaction. */
function history(
  name: string,
  ...transactions: readonly (readonly [asked: string, type: string, returned: string])[]
): string {
  const event = (process: number, type: string, value: string): string =>
    `{:process ${process}, :type :${type}, :f :txn, :value ${value}}\n`;
  const calls = transactions.map(([asked], process) => event(process, 'invoke', asked));
  const ends = transactions.map(([, type, returned], process) => event(process, type, returned));
  writeFileSync(join(folder, name), [...calls, ...ends].join(''));
  return name;
}

const skew = history(
  'skew.edn',
  ['[[:append :x 1] [:append :y 1]]', 'ok', '[[:append :x 1] [:append :y 1]]'],
  ['[[:r :x nil] [:r :y nil]]', 'ok', '[[:r :x [1]] [:r :y nil]]'],
);
const registers = history(
  'registers.edn',
  ['[[:w :x 1]]', 'ok', '[[:w :x 1]]'],
  ['[[:r :x nil]]', 'ok', '[[:r :x 1]]'],
);

describe('orrery check with transactions', () => {
  it('names the anomaly and shows its cycle, with lines and reasons', async () => {
    const { code, out } = await check(skew, '--model', 'list-append');
    expect(code).toBe(1);
    expect(out).toContain(
      'skew.edn: not strict-serializable. The history violates snapshot-isolation and all stronger models.',
    );
    expect(out).toContain('G-single, read skew');
    expect(out).toContain('  T2  line 2, process 1: r(x) = [1], r(y) = []\n');
    expect(out).toContain("  T1 → T2  wr: T2 read x = [1], which includes T1's append of 1\n");
    expect(out).toContain("  T2 → T1  rw: T2 read y = [], so it did not see T1's append of 1\n");
  });

  it('checks the requested consistency model', async () => {
    const { code, out } = await check(skew, '--model', 'list-append', '--consistency', 'read-committed');
    expect(code).toBe(0);
    expect(out).toContain('G-single (allowed)');
    expect((await check(registers, '--model', 'rw-register')).code).toBe(0);
  });

  it('detects an aborted read in a JSON lines file that names its model', async () => {
    const event = (process: number, type: string, value: string): string =>
      `{"process":${process},"type":"${type}","f":"txn","value":${value}}\n`;
    const text =
      '{"history":1,"model":"rw-register","initial":{"y":7}}\n' +
      `${event(0, 'invoke', '[["w","x",1]]')}${event(0, 'fail', '[["w","x",1]]')}` +
      `${event(1, 'invoke', '[["r","x",null],["r","y",null]]')}${event(1, 'ok', '[["r","x",1],["r","y",7]]')}`;
    writeFileSync(join(folder, 'aborted.jsonl'), text);
    const { code, out } = await check('aborted.jsonl');
    expect(code).toBe(1);
    expect(out).toContain('T1 read x = 1, which T2 wrote, but T2 aborted');
    expect(out).not.toContain('garbage-read');
  });

  it('writes JSON and an HTML report', async () => {
    expect((await check(skew, '--model', 'list-append', '--json', 'all.json', '--picture', 'why.html')).code).toBe(1);
    const { histories } = JSON.parse(readFileSync(join(folder, 'all.json'), 'utf8')) as CheckDocument;
    expect(histories[0]?.transactions).toMatchObject({
      consistency: 'strict-serializable',
      ruledOut: ['snapshot-isolation'],
      anomalies: [
        {
          name: 'G-single',
          isForbidden: true,
          count: 1,
          instances: [
            {
              transactions: [{ name: 'T1', process: 0, line: 1, text: 'append(x, 1), append(y, 1)' }, { line: 2 }],
              dependencies: [
                { from: 'T1', to: 'T2', kind: 'wr' },
                { from: 'T2', to: 'T1', kind: 'rw' },
              ],
            },
          ],
        },
      ],
    });
    const page = readFileSync(join(folder, 'why.html'), 'utf8');
    expect(page).toContain('Anomalies in skew.edn');
    expect(page.match(/class="transaction"/g)).toHaveLength(2);
    expect(page).not.toMatch(/<script|https?:\/\/(?!www\.w3\.org)/);
  });

  it.each<[string, readonly string[], string]>([
    ['the wrong workload', [skew, '-m', 'rw-register'], 'skew.edn:1: invalid step for rw-register: ["append","x",1]'],
    [
      '--consistency without transactions',
      [skew, '-m', 'kv', '--consistency', 'serializable'],
      '--consistency only applies to transactions',
    ],
    [
      '--guarantee with transactions',
      [skew, '-m', 'list-append', '--guarantee', 'sessions'],
      'Use --consistency instead',
    ],
    [
      '--algorithm with transactions',
      [skew, '-m', 'list-append', '--algorithm', 'jit'],
      '--algorithm does not apply to transactions',
    ],
    [
      'a result with missing steps',
      ['short.jsonl'],
      'short.jsonl:2: the invocation has 2 steps, but the result has 1 step; expected',
    ],
    [
      '--key-order with list-append',
      [skew, '-m', 'list-append', '--key-order', 'sequential'],
      '--key-order only applies to rw-register',
    ],
    ['--initial with list-append', [skew, '-m', 'list-append', '--initial', '1'], 'starts with empty lists'],
    [
      'an unknown model',
      [skew, '-m', 'list-append', '--consistency', 'eventual'],
      'Allowed choices are read-uncommitted',
    ],
  ])('exits with 2 for %s', async (_, args, message) => {
    const short =
      '{"history":1,"model":"rw-register"}\n{"process":0,"type":"invoke","f":"txn","value":[["w","x",1],["r","y",null]]}\n' +
      '{"process":0,"type":"ok","f":"txn","value":[["w","x",1]]}\n';
    writeFileSync(join(folder, 'short.jsonl'), short);
    const { code, err } = await check(...args);
    expect(err).toContain(message);
    expect(code).toBe(2);
  });
});
