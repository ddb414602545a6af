import { expect, it } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { runInline, type FaultPlan, type Scenario } from '../../sim/index.js';
import { raftScenario } from '../scenarios/raft.js';
import { leaderReturns } from './leader-returns.js';

/** Cuts every link from 1 s to 24 s. The scenario's own fault phase ends at 15 s. */
const plan: FaultPlan = {
  faults: [
    {
      name: 'cut',
      fault: 'drop',
      at: { ms: 1000 },
      target: { kind: 'all' },
      forMs: 23_000,
      params: { ppm: 1_000_000 },
    },
  ],
};

function violatedBy(scenario: Scenario): readonly string[] {
  const phases = { faultMs: 25_000, healMs: 5000 };
  const result = runInline(scenario, { seed: 21, plan, phases }, { calendar: createCalendar() });
  return result.violations.map(({ property }) => property);
}

it('counts the time without a leader from the end of the fault phase, however long that phase is', () => {
  expect(violatedBy(raftScenario)).toEqual([]);
  const early = { eventually: { 'leader-returns': leaderReturns(raftScenario.faultMs) } };
  expect(violatedBy({ ...raftScenario, properties: early })).toEqual(['leader-returns']);
});
