import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { runHere, type EndedCommand } from '../../../dist/cli/command-line.fixture.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'orrery-state-'));
symlinkSync(join(root, 'examples/02-transfers'), join(folder, 'example'), 'dir');
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const state = (...more: readonly string[]): Promise<EndedCommand> =>
  runHere(folder, 'replay', './example/scenario.ts#transfersForgetful', '--seed', '61', ...more);

describe('orrery replay --state', () => {
  it("shows an actor's state after one of its steps, and what the step changed", async () => {
    const whole = await state('--state', 'bob/account', '--at', 'bob:7');
    expect(whole.stdout).toMatch(
      /^bob\/account after step bob:7, [\d.]+ ms: withdraw\n\{\s+balance: 229,\s+decided: Map\(\d\) \{/,
    );
    const { stdout } = await state('--state', 'bob/account', '--at', 'bob:7', '--diff');
    expect(stdout).toContain("\nbalance: 276 -> 229\ndecided.t4: nothing -> 'done'\n");
  });

  it("uses the actor's last turn if the step is on another node, and reports a crash in between", async () => {
    const { stdout, stderr } = await state('--state', 'bob/account', '--at', 'teller:316');
    expect(stdout).toMatch(/^bob\/account after step bob:152, /);
    expect(stderr).toContain("the actor's node went down between that step and teller:316");
  });

  it('rejects an unknown actor or step, and --diff without --state', async () => {
    const refused = async (...options: readonly string[]): Promise<string> => {
      const { code, stderr } = await state(...options);
      expect(code).toBe(2);
      return stderr;
    };
    expect(await refused('--state', 'bob/nobody')).toContain('Actors on that node: account');
    expect(await refused('--state', 'bob')).toContain('such as n1/counter');
    expect(await refused('--state', 'bob/account', '--at', 'bob:99999')).toContain('the run has no such step');
    expect(await refused('--diff')).toContain('require --state NODE/ACTOR');
  });
});
