import type { Scenario, SwarmOptions } from '../scenario.js';
import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';
import { validateAccept } from '../usage/findings.js';

/** All valid scenario fields, used to detect misspelt ones. */
const FIELDS = namesOf<Scenario>({
  name: 0,
  programs: 0,
  setup: 0,
  faultMs: 0,
  healMs: 0,
  endsWhen: 0,
  checksEarlyEnd: 0,
  faults: 0,
  properties: 0,
  minLatencyMs: 0,
  latencyMs: 0,
  latency: 0,
  core: 0,
  whyNotOwed: 0,
  abstractState: 0,
  toleratesActorFailures: 0,
  followEvery: 0,
  gauge: 0,
  sometimesAfterSeeds: 0,
  accept: 0,
  shrinkSetup: 0,
  simulateWork: 0,
  maxFrameBytes: 0,
});
const FAULT_OPTIONS = namesOf<SwarmOptions>({
  faults: 0,
  alsoFaults: 0,
  oftenOnly: 0,
  maxDown: 0,
  maxFaults: 0,
  maxDiskLost: 0,
  maxDriftPpm: 0,
  reactTo: 0,
  reactToMessages: 0,
  reactAgain: 0,
  cutsSpareClients: 0,
  builds: 0,
  faultPoints: 0,
  leavesBroken: 0,
  scripted: 0,
});

function namesOf<T>(all: Readonly<Record<keyof T, 0>>): readonly string[] {
  return Object.keys(all);
}

/** Validates a scenario. Returns the first error as `field: problem`, or undefined. */
export function validateScenario(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return 'expected a scenario object';
  const { name, programs, setup, faultMs, healMs, properties, faults, maxFrameBytes } = value as Partial<Scenario>;
  if (typeof name !== 'string' || name === '') return 'name: expected a non-empty string';
  if (typeof programs !== 'object' || programs === null) return 'programs: expected an object of programs by name';
  const odd = Object.keys(programs).find((program) => typeof programs[program] !== 'function');
  if (odd !== undefined)
    return `programs.${odd}: expected a function that returns a list, as in () => [nodeProcess(url)]`;
  if (typeof setup !== 'function') return 'setup: expected a function of (random, params)';
  if (typeof faultMs !== 'number') return 'faultMs: expected milliseconds';
  if (typeof healMs !== 'number') return 'healMs: expected milliseconds';
  if (maxFrameBytes !== undefined && !(Number.isSafeInteger(maxFrameBytes) && maxFrameBytes > 0))
    return 'maxFrameBytes: expected a positive integer';
  if (faults !== 'none' && (typeof faults !== 'object' || faults === null)) {
    return "faults: expected 'none' or an options object such as {}";
  }
  return (
    findUnknown('', value, FIELDS) ??
    (faults === 'none' ? undefined : findUnknown('faults.', faults, FAULT_OPTIONS)) ??
    validateAccept((value as Partial<Scenario>).accept) ??
    validateProperties(properties)
  );
}

function findUnknown(place: string, given: object, known: readonly string[]): string | undefined {
  const unknown = validateOptionNames(given, known);
  return unknown === undefined ? undefined : place + unknown;
}

const SECTIONS = ['always', 'eventually', 'sometimes'];

function validateProperties(properties: unknown): string | undefined {
  if (typeof properties !== 'object' || properties === null) {
    return `properties: expected an object with any of ${SECTIONS.join(', ')}`;
  }
  for (const [section, claims] of Object.entries(properties) as [string, unknown][]) {
    if (!SECTIONS.includes(section))
      return `properties.${section}: unknown section; expected one of ${SECTIONS.join(', ')}`;
    if (claims === undefined) continue;
    if (typeof claims !== 'object' || claims === null)
      return `properties.${section}: expected an object of properties by name`;
    const odd = Object.entries(claims as Record<string, unknown>).find(([, make]) => typeof make !== 'function');
    if (odd !== undefined) return `properties.${section}.${odd[0]}: expected a function of (setup)`;
  }
  return undefined;
}
