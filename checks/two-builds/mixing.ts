import type { Scenario } from '../../sim/index.js';

/** What builds differ by comes to light where they change; the rest is left to the scenarios themselves. */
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
/** Programs that only judge or ask are of this build alone. */
export const CHANGED_PROGRAMS = Object.freeze(['member', 'store']);

export function ofThisBuild(program: string): string {
  return `${program}-of-this-build`;
}

/** A scenario whose nodes begin with the programs of another build, and go back and forth between that and this one. */
export function mixing(scenario: Scenario, others: Scenario['programs']): Scenario {
  const changed = CHANGED_PROGRAMS.filter((program) => program in scenario.programs && program in others);
  const swarm = scenario.faults === 'none' ? {} : scenario.faults;
  const programs = changed.flatMap((program) => [
    [program, others[program]!] as const,
    [ofThisBuild(program), scenario.programs[program]!] as const,
  ]);
  const builds = Object.fromEntries(changed.map((program) => [program, [ofThisBuild(program)]]));
  return {
    ...scenario,
    name: `${scenario.name}-of-two-builds`,
    programs: { ...scenario.programs, ...Object.fromEntries(programs) },
    faults: { ...swarm, faults: ['switch-program', 'rolling-upgrade', ...OTHER_FAULTS], builds },
    properties: { ...scenario.properties, sometimes: {} },
  };
}
