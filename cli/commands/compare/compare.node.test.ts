import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import type { EndedCommand } from '../../command-line.fixture.js';
import type { Comparison } from '../../../web/report/comparison.js';

const MAIN = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'orrery-compare-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

writeFileSync(join(folder, 'one.yaml'), 'tasks: [{ id: a, schedule: now, run: { shell: "true" } }]');
const SHORT = '--tasks one.yaml --coordinators gossip --situations leader-dies --seeds 1..1 --thread-ms 100'.split(' ');

const compare = (...args: readonly string[]) => compareWith({}, ...args);

function compareWith(env: NodeJS.ProcessEnv, ...args: readonly string[]): Promise<EndedCommand> {
  return new Promise((resolve, reject) => {
    const options = { cwd: folder, encoding: 'utf8' as const, maxBuffer: 1 << 26, timeout: 100_000 };
    const child = execFile(
      process.execPath,
      [MAIN, 'compare', ...args],
      { ...options, env: { ...process.env, ...env } },
      (error, stdout, stderr) => {
        if (child.killed || error?.signal) reject(new Error(`orrery compare timed out or was killed:\n${stderr}`));
        else resolve({ code: Number(error?.code ?? 0), stdout, stderr });
      },
    );
  });
}

/** An environment in which no two whole runs on a thread have the same fingerprint. */
function divergingLate(): NodeJS.ProcessEnv {
  const file = join(folder, 'diverge.mjs');
  writeFileSync(
    file,
    `import { PlacedRun } from '${new URL('../sim/placement/placed-run.js', pathToFileURL(MAIN)).href}';
    const { run } = PlacedRun.prototype;
    let count = 0;
    PlacedRun.prototype.run = async function (spec, options) {
      const ended = await run.call(this, spec, options);
      return spec.cutAtMs ? ended : { ...ended, result: { ...ended.result, fingerprint: 'run' + ++count } };
    };`,
  );
  return { NODE_OPTIONS: `--import=${pathToFileURL(file).href}` };
}

describe('orrery compare', () => {
  it('prints its tables first, and says last how much it repeated on threads', async () => {
    const { stdout, stderr } = await compare(...SHORT.slice(0, -2), '--json', '-');
    expect(stderr).toMatch(
      /\tgossip\n[^]*rerunning 1 seed[^]*\ndeterminism check passed: 1 of 1 simulation .*, in full\n$/,
    );
    const [check] = (JSON.parse(stdout) as Comparison).placements;
    expect(check?.threads).toBe(check?.inline);
  });

  it('repeats only the start of a run with --thread-ms, and needs no temporary folder', async () => {
    const missing = join(folder, 'one.yaml', 'tmp');
    const { stdout, stderr } = await compareWith({ TMPDIR: missing, TEMP: missing }, ...SHORT);
    expect(stdout, stderr).toMatch(/\ndeterminism check passed: .*, for the first 0% of their time\n$/);
  });

  it('fails if the longest outage has another fingerprint when it is repeated', async () => {
    const { code, stdout, stderr } = await compareWith(divergingLate(), ...SHORT, '--json', '-');
    expect(stderr).toMatch(/seed 1 is not deterministic: fingerprint run\d, then run\d/);
    expect(code).toBe(3);
    expect(stderr).not.toContain('determinism check passed');
    expect(stdout).toMatch(/"failedSeeds": \[\s*1\s*\]/);
  });

  it('notices a difference after --thread-ms without a report', async () => {
    expect((await compareWith(divergingLate(), ...SHORT)).code).toBe(3);
  });

  it('gives each coordinator the same faults, takes one sample per run, and saves the longest outage', async () => {
    const args = '--tasks one.yaml --coordinators raft lease --situations leader-dies majority-lost --seeds 6..6';
    const outputs = '--thread-seeds 0 --workers 1 --out found --json - --report report.html';
    const { code, stdout, stderr } = await compare(...args.split(' '), ...outputs.split(' '));
    expect(code, stderr).toBe(0);
    const { situations, worst } = JSON.parse(stdout) as Comparison;
    const report = readFileSync(join(folder, 'report.html'), 'utf8');
    for (const { coordinator, why, replayCommand } of worst) {
      const cells = situations.flatMap(({ coordinators }) =>
        coordinators.filter((one) => one.coordinator === coordinator),
      );
      expect(cells.map(({ samples }) => samples.map(({ faults }) => faults.map(({ kind }) => kind)))).toEqual([
        [['crash']],
        [['crash', 'crash']],
      ]);
      const longest = `${(Math.max(...cells.flatMap(({ samples }) => samples.map((one) => one.outageMs))) / 1000).toFixed(1)} s`;
      expect(why).toContain(longest);
      expect(stderr).toContain(`\t${longest}`);
      expect(report).toContain(`<b>${coordinator}</b>, seed 6: ${longest} without service`);
      expect(replayCommand).toMatch(/replay found.compare-\w+-6\.json$/);
    }
    expect(worst.map(({ coordinator }) => coordinator)).toEqual(['raft', 'lease']);
  });
});
