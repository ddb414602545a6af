import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runHere } from '../../../cli/command-line.fixture.js';
import type { CheckDocument } from '../../../testing/recording/check-report.js';
import { checkRecordedProperties } from '../../../testing/recording/check-recordings.js';
import { historyOf } from '../../../props/recorded/incarnation-history.js';
import { readRecording } from '../../../runtime/node/recording/read-recording.js';
import type { RecordedProgram } from '../../../service/recording/recorded-program.js';
import type { FaultPlan } from '../../../sim/index.js';
import { Ledger } from '../../../props/trials/cluster/ledger.js';

// These modules spawn programs by relative path, so they must be imported from the build.
const built = (name: string): string => new URL(`../../../dist/${name}.js`, import.meta.url).href;
const { Cluster } = (await import(
  built('props/trials/cluster/cluster')
)) as typeof import('../../../props/trials/cluster/cluster.js');
const { NODES } = (await import(built('checks/drills/example-workload'))) as typeof import('../example-workload.js');
const { recordRun } = (await import(
  built('checks/drills/recording/recorded-run')
)) as typeof import('./recorded-run.js');

const folder = mkdtempSync(join(tmpdir(), 'orrery-recorded-'));
const cluster = new Cluster(folder, new Ledger(), console.error);
let settled: Date;

beforeAll(async () => ({ settled } = await recordRun(cluster, 6000, {})), 400_000);
afterAll(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true, force: true });
});

async function check(...args: readonly string[]): Promise<CheckDocument> {
  const { code, stdout, stderr } = await runHere(folder, 'recording', 'check', ...args, '--json');
  expect(code, stdout + stderr).toBe(0);
  return JSON.parse(stdout) as CheckDocument;
}

function killedNode(): string {
  return NODES.find((node) => readdirSync(join(folder, node, 'recording')).length === 2)!;
}

describe('the recordings of three processes, one of which was killed', () => {
  it('replay to the same states and satisfy all properties', async () => {
    const { lives: recordings, judgement } = await check(
      ...NODES,
      '--sink',
      'sink',
      '--settled',
      settled.toISOString(),
    );
    expect(recordings.map(({ end }) => end).sort()).toEqual(['abrupt', 'stopped', 'stopped', 'stopped']);
    for (const { equal, firstStep, lastStep } of recordings) {
      expect(equal.effects).toBe(lastStep - firstStep + 1);
      expect(equal.state).toBeGreaterThan(10);
    }
    expect(judgement?.judged).toEqual(
      expect.arrayContaining(['committed-is-on-majority', 'effect-at-most-once', 'accepted-tasks-end']),
    );
  });

  it('violate a property if a second leader is added', () => {
    const recordings = NODES.flatMap((node) => readRecording(join(folder, node)));
    const histories = recordings.map(historyOf);
    const leader = histories.find(({ observed }) =>
      observed.some(({ observation }) => observation.type === 'raft-became-leader'),
    )!;
    const twin = { ...leader, node: 'n4', observed: leader.observed.map((record) => ({ ...record, node: 'n4' })) };
    const { violations } = checkRecordedProperties(
      recordings[0]!.header.program as RecordedProgram,
      [...histories, twin],
      () => undefined,
      {},
    );
    expect(violations.map(({ property }) => property)).toContain('election-safety');
  });

  it('are checked as far as possible if one is truncated or missing', async () => {
    const others = NODES.filter((node) => node !== killedNode());
    const file = join(folder, 'short/life-000001.rec');
    cpSync(join(folder, killedNode(), 'recording/life-000001.rec'), file);
    truncateSync(file, statSync(file).size >> 1);
    const { lives: recordings, judgement } = await check('short', ...others);
    expect(recordings[0]?.end).toBe('cut short');
    expect(judgement?.observationsLeftOut).toBeGreaterThan(0);
    expect((await check('short')).judgement?.notJudged['committed-is-on-majority']).toMatch(
      /recording of n. is missing/,
    );
  });

  it('convert to a scenario without task inputs, and a plan that contains the kill', async () => {
    const made = await runHere(folder, 'recording', 'scenario', ...NODES, '--from', '2000-01-01', '--out', '.');
    expect(made.code, made.stderr).toBe(0);
    const { faults } = JSON.parse(readFileSync(join(folder, 'plan.json'), 'utf8')) as FaultPlan;
    expect(faults.find(({ fault }) => fault === 'crash')?.target).toEqual({ kind: 'node', node: killedNode() });
    const scenario = readFileSync(join(folder, 'scenario.ts'), 'utf8');
    expect(scenario).toContain('"pulse"');
    expect(scenario).not.toMatch(/summarise|numbers/);
    const hunted = await runHere(folder, 'hunt', 'scenario.ts', '--plan', 'plan.json', '--seeds', '2..2', '-w', '1');
    expect(hunted).toMatchObject({ code: 0, stdout: expect.stringContaining('ok incident: 1 seed') });
  });
});
