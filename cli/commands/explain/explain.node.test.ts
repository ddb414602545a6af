import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { runHere, type EndedCommand } from '../../../dist/cli/command-line.fixture.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'orrery-explain-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const scenario = './example/scenario.ts#transfersForgetful';
const orrery = (...args: readonly string[]): Promise<EndedCommand> => runHere(folder, ...args);

const explained = z.object({
  schemaVersion: z.literal(1),
  violation: z.object({ property: z.literal('movedOnce'), step: z.string() }),
  story: z.array(z.looseObject({ kind: z.string(), atUs: z.int() })),
  withoutLastFault: z.object({ fault: z.string() }),
  otherSeeds: z.array(z.object({ failed: z.int(), tried: z.int() })),
});

describe('orrery explain', () => {
  let artifact: string;
  beforeAll(async () => {
    symlinkSync(join(root, 'examples/02-transfers'), join(folder, 'example'), 'dir');
    await orrery('hunt', scenario, '--seeds', '61..61', '--workers', '1');
    artifact = join('orrery-out', readdirSync(join(folder, 'orrery-out'))[0]!);
  });

  it('shows the violation, and the crash between the two duplicate transfers', async () => {
    const { code, stdout, stderr } = await orrery('explain', artifact, '--json', 'why.json', '--out', 'small.json');
    expect(code).toBe(0);
    expect(stdout).toMatch(/^violated: movedOnce: (\w+) at (\w+) moved \d+ a second time\n/);
    expect(stdout).toMatch(/observes moved [^]*: crash on \w+[^]*! [^]*observes moved /);
    expect(stdout).toMatch(/Without crash-\d+, the run does not fail/);
    expect(stdout.split('\n').length).toBeLessThan(63);
    expect(stderr).toContain('minimising the run');
    const replayed = await orrery('replay', 'small.json');
    expect(replayed.stdout).toContain('reproduces, as recorded');
    expect(replayed.stdout).toContain(/step (\w+:\d+)/.exec(stdout)![1]);
  });

  it.each([
    ['an artifact', () => [artifact]],
    ['a seed', () => [scenario, '--seed', '61']],
  ])('saves the minimised run of %s, so that its step numbers can be replayed', async (_, what) => {
    const { stdout } = await orrery('explain', ...what(), '--budget-steps', '3000');
    const replayed = await orrery('replay', /replay (orrery-out\S+)/.exec(stdout)![1]!, '--lines', '1');
    expect(replayed.stdout).toContain(`movedOnce at step ${/step (\w+:\d+)/.exec(stdout)![1]},`);
    expect(replayed.stdout).toContain('reproduces, as recorded');
  });

  it('prints one row per event with --brief', async () => {
    const { stdout } = await orrery('explain', artifact, '--brief');
    expect(stdout).toMatch(/account observes moved [^]*: crash on \w+[^]*! \w+\/account observes moved .*\nUse --full/);
    expect(stdout.split('\n').length).toBeLessThanOrEqual(31);
  });

  it('writes the explanation as JSON', async () => {
    const { stdout } = await orrery('explain', artifact, '--budget-s', '20', '--json', '-');
    const { story, violation } = explained.parse(JSON.parse(stdout));
    expect(story.length).toBeLessThanOrEqual(20);
    expect(story).toContainEqual(
      expect.objectContaining({ isViolation: true, turn: expect.objectContaining({ step: violation.step }) }),
    );
  });

  it('stops minimising when the step budget runs out, and explains the smallest run so far', async () => {
    const { code, stdout, stderr } = await orrery('explain', artifact, '--budget-steps', '1');
    expect([code, stderr]).toEqual([0, expect.stringContaining('raise --budget-steps to search longer')]);
    expect(stdout).toMatch(/20 requests[^]*! [^]*No other seeds were tried/);
  });

  it('hunt --from branches before the point of no return and writes artifacts that replay', async () => {
    const { code, stdout } = await orrery('hunt', '--from', artifact, '--workers', '1', '--out', 'branches');
    expect([code, stdout]).toEqual([1, expect.stringMatching(/^branching from \S+ at \d+ ms/)]);
    const replayed = await orrery('replay', /artifact +(\S+)/.exec(stdout)![1]!, '--lines', '1');
    expect(replayed.stdout).toMatch(/jitter-\d+[^]*reproduces, as recorded/);
    const late = await orrery('hunt', '--from', artifact, '--from-ms', '999999');
    expect([late.code, late.stderr]).toEqual([2, expect.stringContaining('Use at most')]);
  });

  it('groups the failures of several shards by cause in one report', async () => {
    const hunt = [
      'hunt',
      '--from',
      artifact,
      '--from-ms',
      '2900',
      '--seeds',
      '6',
      '-k',
      '--by-cause',
      '--workers',
      '1',
    ];
    for (const n of [1, 2]) await orrery(...hunt, '--shard', `${n}/2`, '--json', `${n}.json`, '--out', 'shards');
    const { code } = await orrery('hunt', '--merge', '1.json', '2.json', '--report', 'hunt.html');
    expect(code).toBe(1);
    expect(readFileSync(join(folder, 'hunt.html'), 'utf8')).toMatch(
      /movedOnce in account: withdraw, needs a restart<.*?[4-6] of [4-6]</,
    );
  });

  it('rejects a passing run, a missing seed and a property that did not fail', async () => {
    const passing = await orrery('explain', scenario, '--seed', '1');
    expect([passing.code, passing.stderr]).toEqual([2, expect.stringContaining('no property failed in this run')]);
    const seedless = await orrery('explain', scenario);
    expect([seedless.code, seedless.stderr]).toEqual([2, expect.stringContaining('specify a seed with --seed N')]);
    const other = await orrery('explain', artifact, '--property', 'nothing');
    expect([other.code, other.stderr]).toEqual([
      2,
      expect.stringContaining('did not fail in this run. Failed properties: movedOnce'),
    ]);
  });
});
