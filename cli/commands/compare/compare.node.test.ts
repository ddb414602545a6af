import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import type { EndedCommand } from '../../command-line.fixture.js';
import { sized } from '../../../test-support/long-run.fixture.js';

const MAIN = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url));
/** These tasks simulate faster than the built-in ones. */
const TASKS = fileURLToPath(new URL('../../../examples/tasks.yaml', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'orrery-compare-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

writeFileSync(join(folder, 'one.yaml'), 'tasks: [{ id: a, schedule: now, run: { shell: "true" } }]');
const SHORT = '--tasks one.yaml --coordinators gossip --seeds 1..1 --thread-ms 100'.split(' ');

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

interface Document {
  readonly worst: readonly Readonly<Record<string, unknown>>[];
}

describe('orrery compare', () => {
  it('prints the table before it reruns a seed in threads, and then shows both fingerprints', async () => {
    const args = '--tasks one.yaml --coordinators gossip --seeds 1..1 --thread-seeds 1 --json -'.split(' ');
    const { stderr } = await compare(...args);
    expect(stderr).toMatch(
      /\tgossip\n[^]*rerunning 1 seed[^]*\nscheduler-gossip\t1\t(\w+)\t\1\ndeterminism check passed/,
    );
  });

  it('reruns only the start of a seed with --thread-ms, and says so', async () => {
    const args = '--tasks one.yaml --coordinators lease gossip --seeds 1..1 --thread-ms 1500'.split(' ');
    const { stdout } = await compare(...args);
    expect(stdout.match(/^scheduler-\w+\t1 \(first 1\.5 s\)\t(\w+)\t\1$/gm)).toHaveLength(2);
  });

  it('fails if the traced seed has another fingerprint', async () => {
    const { code, stdout, stderr } = await compareWith(divergingLate(), ...SHORT, '--json', '-');
    expect(stderr).toContain('seed 1 is not deterministic: fingerprint run1, then run2');
    expect(code).toBe(3);
    expect(stderr).not.toContain('determinism check passed');
    expect(stdout).toMatch(/"failedSeeds": \[\s*1\s*\]/);
  });

  it('notices a difference after --thread-ms without a report', async () => {
    const { code, stdout } = await compareWith(divergingLate(), ...SHORT);
    expect(code).not.toBe(0);
    expect(stdout).toContain('when run twice');
  });

  it('needs no temporary folder', async () => {
    const missing = join(folder, 'one.yaml', 'tmp');
    const { stdout, stderr } = await compareWith({ TMPDIR: missing, TEMP: missing }, ...SHORT);
    expect(stdout, stderr).toContain('determinism check passed');
  });

  it('reports the worst seed of each coordinator in its JSON output, with a replay command', async () => {
    const args = ['--seeds', sized('1..1', '1..2'), '--thread-seeds', '0', '--workers', '1', '--out', 'found'];
    const { stdout, stderr } = await compare(
      ...args,
      ...sized(['--tasks', TASKS], []),
      '--json',
      '-',
      '--report',
      'report.html',
    );
    expect(stderr).not.toContain('error');
    const { worst } = JSON.parse(stdout) as Document;
    expect(worst.map(({ coordinator }) => coordinator)).toEqual(['raft', 'lease', 'gossip']);
    const report = readFileSync(join(folder, 'report.html'), 'utf8');
    for (const { coordinator, seed, why, atMs, endMs, nodes, replayCommand, ...rest } of worst) {
      expect(rest).toEqual({});
      expect([1, 2]).toContain(seed);
      expect(why).toMatch(/\.$/);
      expect(atMs).toBeLessThanOrEqual(endMs as number);
      expect((nodes as readonly string[]).length).toBeGreaterThan(2);
      expect(report).toContain(`${String(coordinator)}, seed ${String(seed)}, the whole run`);
      const file = String(replayCommand).split(' ').at(-1)!;
      expect(JSON.parse(readFileSync(join(folder, file), 'utf8'))).toMatchObject({ seed });
    }
  });
});
