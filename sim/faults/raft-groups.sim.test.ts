import { describe, expect, it } from 'vitest';
import { raftMember, stateMachine } from '../../protocols/node/raft/index.js';
import { addressOf } from '../../runtime/actor/address.js';
import { builtInScenario, scenario } from '../define-scenario.js';
import { drawSetup } from '../draw-setup.js';
import { nodeProcess } from '../process/node-process.js';
import { simulate } from '../process/simulate.fixture.js';
import type { Scenario } from '../scenario.js';
import type { FaultPlan } from './plan.js';
import { drawPlan } from './swarm.js';

const SEEDS = Array.from({ length: 300 }, (_, n) => n + 1);
const members = ['n1', 'n2', 'n3'];
const counter = stateMachine({ init: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });
const workload = Array.from({ length: 20 }, (_, n) => ({
  atMs: 2000 + 250 * n,
  to: addressOf(members[n % 3]!, 'raft'),
  message: { type: 'propose', requestId: `r${n}`, command: { name: 'add' } },
}));
const definition = {
  name: 'group',
  faults: {},
  faultMs: 8000,
  healMs: 3000,
  programs: { member: () => [raftMember(counter, { members })] },
  setup: () => ({ nodes: members.map((id) => ({ id, program: 'member' })), workload }),
  properties: {},
};
const actors = scenario(definition);
const processes = scenario({
  ...definition,
  programs: { member: () => [nodeProcess(new URL(import.meta.url))] },
  setup: () => ({ nodes: members.map((id) => ({ id, program: 'member' })) }),
});

const planOf = (of: Scenario, seed: number): FaultPlan => drawPlan(of, drawSetup(of, seed), seed);
const seedsWith = (of: Scenario, start: string): number[] =>
  SEEDS.filter((seed) => planOf(of, seed).faults.some(({ name }) => name.startsWith(start)));

describe('the standard faults of a replicated service', () => {
  it.each([
    ['actors', actors],
    ['processes', processes],
  ])('let a group of %s form before most patterns, but not before all', (_name, of) => {
    const startsMsOf = (pattern: RegExp): number[] =>
      SEEDS.flatMap((seed) => planOf(of, seed).faults).flatMap(({ name, at }) =>
        pattern.test(name) && 'ms' in at ? [at.ms] : [],
      );
    expect(new Set(startsMsOf(/^shared-server-bridge/))).toEqual(new Set([2000]));
    const startsMs = startsMsOf(/power-cut-1-unsynced/);
    expect(startsMs.filter((ms) => ms < 2000).length).toBeLessThan(startsMs.length / 4);
    expect(Math.min(...startsMs)).toBeLessThan(1000);
  });

  it('partition processes as often as actors', () => {
    expect(seedsWith(processes, 'partition')).toEqual(seedsWith(actors, 'partition'));
    expect(seedsWith(processes, 'shared-server')).toEqual(seedsWith(actors, 'shared-server'));
  });

  it('make a follower install a snapshot', async () => {
    const types = new Set<string>();
    for (const seed of SEEDS.slice(0, 30)) {
      if (types.has('raft-snapshot-installed')) break;
      const { observations, violation } = await simulate(actors, { seed }, { narrate: false });
      expect(violation).toBeUndefined();
      for (const { type } of observations) types.add(type);
    }
    expect(types).toContain('raft-snapshot-installed');
  });

  it('add no snapshots to a built-in scenario, or to one that lists its kinds', () => {
    expect(seedsWith(builtInScenario(definition), 'early-snapshots')).toEqual([]);
    expect(seedsWith(scenario({ ...definition, faults: { faults: ['crash'] } }), 'early-snapshots')).toEqual([]);
  });
});
