import type { Program } from '../../runtime/actor/actor.js';
import type { PlainObject } from '../../runtime/schema/data.js';
import type { Scenario } from '../../sim/index.js';

/** The faults to inject in addition to switching builds. The ordinary scenarios cover the remaining faults. */
export const OTHER_FAULTS = Object.freeze([
  'crash',
  'pause',
  'slow-node',
  'partition',
  'drop',
  'duplicate',
  'clock-skew',
  'unsynced-lost',
  'slow-disk',
]);
/** The kinds of simulated node that switch between builds. Clients and checkers always run the current build. */
export const CHANGED_PROGRAMS = Object.freeze(['member', 'store']);

export function currentProgramName(program: string): string {
  return `${program}-of-this-build`;
}

/** Returns a scenario whose nodes start on another build and then switch back and forth between the two builds. */
export function mixing(scenario: Scenario, others: Scenario['programs'], otherVersion: number): Scenario {
  const changed = CHANGED_PROGRAMS.filter((program) => program in scenario.programs && program in others);
  const swarm = scenario.faults === 'none' ? {} : scenario.faults;
  const programs = changed.flatMap((program) => [
    [program, capVersion(otherVersion, others[program]!)] as const,
    [currentProgramName(program), scenario.programs[program]!] as const,
  ]);
  const builds = Object.fromEntries(changed.map((program) => [program, [currentProgramName(program)]]));
  return {
    ...scenario,
    name: `${scenario.name}-of-two-builds`,
    programs: { ...scenario.programs, ...Object.fromEntries(programs) },
    faults: { ...swarm, faults: ['switch-program', 'rolling-upgrade', ...OTHER_FAULTS], faultPoints: [], builds },
    properties: { ...scenario.properties, sometimes: {} },
  };
}

/**
 * Limits the cluster version that an old node announces to `version`. Scenarios pass the current build's
 * `newestVersion` to every node, but the older build may not support that version.
 */
function capVersion(version: number, program: Program): Program {
  return (node, params) => {
    const settings = params as PlainObject | null;
    const newestVersion = settings?.['newestVersion'];
    if (typeof newestVersion !== 'number') return program(node, params);
    return program(node, { ...settings, newestVersion: Math.min(version, newestVersion) });
  };
}
