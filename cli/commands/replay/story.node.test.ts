import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import v8 from 'node:v8';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { runHere, type EndedCommand } from '../../../dist/cli/command-line.fixture.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'orrery-replay-'));
symlinkSync(join(root, 'examples/02-transfers'), join(folder, 'example'), 'dir');
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const replay = (seed: number, ...more: readonly string[]): Promise<EndedCommand> =>
  runHere(folder, 'replay', './example/scenario.ts#transfersForgetful', '--seed', String(seed), ...more);

describe('orrery replay of a failing run', () => {
  it('shows the messages, observations and faults that led to the violation', async () => {
    const { code, stdout } = await replay(61);
    expect(code).toBe(1);
    expect(stdout).toMatch(
      / {2}! \w+\/account receives from teller\/teller \(teller:\d+\): \w+ id=\w+ amount=\d+\n +observes moved/,
    );
    expect(stdout).toMatch(/: crash on /);
    expect(stdout).toContain('--lines 25');
  });

  it('shows the trace instead with --lines, and writes both to JSON', async () => {
    const { stdout } = await replay(61, '--lines', '4', '--json', 'run.json');
    expect(stdout).not.toContain('what led to it');
    expect(stdout).toMatch(/ms\tfault\tkind\tevent\ttarget\n/);
    expect(stdout.match(/\tdelivery\t|\tstep\t|\tobservation\t/g)?.length ?? 0).toBeGreaterThan(0);
    const document = JSON.parse(readFileSync(join(folder, 'run.json'), 'utf8')) as Record<string, unknown[]>;
    expect(document['trace']!.length).toBeGreaterThan(100);
    expect(document['story']!.length).toBeLessThanOrEqual(20);
  });

  it('shows the trace instead if the heap is too small to record every turn', async () => {
    const small = { ...v8.getHeapStatistics(), heap_size_limit: 48 * 2 ** 20 + 50_000 };
    const statistics = vi.spyOn(v8, 'getHeapStatistics').mockReturnValue(small);
    vi.stubEnv('NODE_OPTIONS', '');
    onTestFinished(() => {
      statistics.mockRestore();
      vi.unstubAllEnvs();
    });
    const { code, stdout, stderr } = await replay(61);
    expect(code).toBe(1);
    expect(stdout).not.toContain('what led to it');
    expect(stderr).toContain('shown only up to 10 steps');
  });

  it('shows the end of the trace if nothing failed', async () => {
    const { code, stdout } = await replay(1);
    expect(code).toBe(0);
    expect(stdout).not.toContain('what led to it');
    expect(stdout).toContain('all properties held');
  });
});
