import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { sized } from '../test-support/long-run.fixture.js';
import { loadBuiltInScenarios } from './built-in-scenarios.js';
import { createCalendar } from '../runtime/node/calendar.js';
import { runInline } from '../sim/index.js';
import { FROZEN_SEEDS, frozenFingerprints, type Fingerprints } from './frozen-fingerprints.js';

const { fingerprints } = JSON.parse(readFileSync(new URL('./frozen-fingerprints.json', import.meta.url), 'utf8')) as {
  fingerprints: Fingerprints;
};
const scenarios = await loadBuiltInScenarios();
const calendar = createCalendar();
/**
 * `orrery node` passes messages to some actors by reference instead of copying them. Together, these scenarios run all
 * of those actors.
 */
const SHARING_MESSAGES = ['raft', 'lease', 'etcd', 'gossip', 'features'].map((name) => `scheduler-${name}`);
const REMEDY =
  'This seed runs differently than when props/frozen-fingerprints.json was written. If that is intended, run ' +
  '`npm run fingerprints` and explain the change in the commit message. Otherwise, find what changed the run.';

test('every built-in scenario has frozen fingerprints', () => {
  expect(Object.keys(fingerprints).sort()).toEqual(scenarios.map(({ name }) => name).sort());
});

test('runs with a violation are reported instead of frozen', () => {
  const passing = scenarios.find(({ name }) => name === 'runtime')!;
  const failing = { ...passing, properties: { always: { broken: () => ({ observe: () => 'wrong' }) } } };
  expect(() => frozenFingerprints([failing], calendar, [2, 3])).toThrow(
    'runtime, seed 2, violates broken: wrong\nruntime, seed 3, violates broken: wrong',
  );
});

// These runs are expensive, so each one is used for three checks. One check is that no actor mutates a message, because
// `orrery node` passes messages between the scheduler's actors by reference. With `freezeMessages`, such a mutation
// throws a TypeError.
describe.each(sized(FROZEN_SEEDS.slice(0, 1), FROZEN_SEEDS))('seed %i', (seed) => {
  test.each(scenarios.map((scenario) => [scenario.name, scenario] as const))(
    '%s passes, mutates no shared message and has its frozen fingerprint',
    (name, scenario) => {
      const freezeMessages = SHARING_MESSAGES.includes(name);
      const { violations, failures = [], fingerprint } = runInline(scenario, { seed }, { calendar, freezeMessages });
      expect(failures.filter((failure) => JSON.stringify(failure).includes('TypeError'))).toEqual([]);
      expect(violations).toEqual([]);
      expect(fingerprint, REMEDY).toBe(fingerprints[name]?.[seed]);
    },
  );
});
