import { watching } from '../../props/watching.js';
import type { Random } from '../../runtime/ports.js';
import { NEWEST_VERSION } from '../../scheduler/model/index.js';
import type { Lookout, PlannedFault, Scenario, Setup } from '../../sim/index.js';
import { CHANGED_PROGRAMS, currentProgramName, OTHER_FAULTS } from './mixing.js';

/**
 * Adds a rolling upgrade to a scenario. First one member is upgraded to the current build and rolled back, and then all
 * members are upgraded one by one. No member is rolled back after that. A real cluster would reject the old build once
 * it has raised its cluster version, but the simulated network does not model that rejection.
 */
export function upgrading(mixed: Scenario): Scenario {
  const swarm = mixed.faults === 'none' ? {} : mixed.faults;
  const sometimes = {
    'goes-up': reachesNewestVersion,
    'waits-for-old-node': () => watching(['version-waits'], () => true),
  };
  return {
    ...mixed,
    faults: { ...swarm, faults: OTHER_FAULTS, scripted: drawUpgrade },
    properties: { ...mixed.properties, sometimes },
  };
}

function drawUpgrade({ nodes }: Setup, random: Random): readonly PlannedFault[] {
  const members = nodes.filter(({ role }) => role === 'server');
  const changeOf = (from: string) => ({ from, program: currentProgramName(from), downMs: random.between(1, 1_500) });
  const [triedAtMs, triedForMs] = [random.between(500, 4_000), random.between(2_000, 5_000)];
  const trial: PlannedFault = {
    name: 'trial',
    fault: 'switch-program',
    at: { ms: triedAtMs },
    forMs: triedForMs,
    target: { kind: 'node', node: members[random.between(0, members.length - 1)]!.id },
    params: changeOf('member'),
  };
  const upgrades = CHANGED_PROGRAMS.map((program): PlannedFault => ({
    name: `upgrade-of-${program}`,
    fault: 'rolling-upgrade',
    at: { ms: triedAtMs + triedForMs + random.between(100, 4_000) },
    target: { kind: 'all' },
    params: { ...changeOf(program), everyMs: random.between(10, 2_500) },
  }));
  return [trial, ...upgrades];
}

function reachesNewestVersion(): Lookout {
  return watching(['version-reached'], ({ version }) => version === NEWEST_VERSION);
}
