import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { runHere, type EndedCommand } from '../dist/cli/command-line.fixture.js';
import { acknowledgesInTime, acknowledgesTooEarly } from './canary.fixture.js';

const FIXTURE = fileURLToPath(new URL('./canary.fixture.ts', import.meta.url));
const SEEDS = 60;
const folder = mkdtempSync(join(tmpdir(), 'orrery-canary-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const orrery = (...args: readonly string[]): Promise<EndedCommand> => runHere(folder, ...args);

/**
 * Hunts for the bug in the canary scenario and replays the failure. Throws if the hunt finds nothing or the failure
 * does not reproduce.
 */
async function findCanaryBug(exported: string, ...more: readonly string[]): Promise<string> {
  const out = mkdtempSync(join(folder, 'out-'));
  const target = `${FIXTURE}#${exported}`;
  const hunt = await orrery('hunt', target, '--seeds', `1..${SEEDS}`, '--workers', '1', '--out', out, ...more);
  const [artifact] = readdirSync(out);
  if (hunt.code !== 1 || artifact === undefined || !hunt.stdout.includes('keptSurvives')) {
    throw new Error(`the bug was not found: the hunt of ${exported} exited with ${hunt.code}\n${hunt.stdout}`);
  }
  const replay = await orrery('replay', join(out, artifact), '--lines', '0');
  if (replay.code !== 1 || !replay.stdout.includes('reproduces, as recorded')) {
    throw new Error(`the failure did not reproduce: replay exited with ${replay.code}\n${replay.stdout}`);
  }
  return hunt.stdout;
}

describe('the canary bug', () => {
  it('is found by every seed-based exploration strategy, and reproduces on replay', async () => {
    for (const strategy of ['swarm', 'random', 'pct']) {
      const printed = await findCanaryBug('acknowledgesTooEarly', '--explore', strategy);
      expect(printed).toMatch(new RegExp(`${acknowledgesTooEarly.name}: seed \\d+ failed`));
    }
  });

  it('is not reported in the fixed version of the scenario', async () => {
    await expect(findCanaryBug('acknowledgesInTime')).rejects.toThrow(/the bug was not found: .* exited with 0/);
    expect(acknowledgesInTime.name).not.toBe(acknowledgesTooEarly.name);
  });

  it('is not found if the hunt injects no faults', async () => {
    const plan = join(folder, 'nothing.json');
    writeFileSync(plan, '{ "faults": [] }');
    const blind = findCanaryBug('acknowledgesTooEarly', '--plan', plan);
    await expect(blind).rejects.toThrow(/the bug was not found: .* exited with (0|4)/);
  });
});
