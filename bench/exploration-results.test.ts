import { expect, it } from 'vitest';
import { comparisonType, describeOutcome, describeStrategies, type Outcome } from './exploration-results.js';

const found = (runs: number, cpuMs: number): Outcome => ({ found: true, runs, cpuMs, statesSeen: 1, budgetMs: 20_000 });
const missed = (runs: number, cpuMs: number): Outcome => ({ ...found(runs, cpuMs), found: false });
const measured = comparisonType.parse({
  version: 2,
  node: 'v20.20.0',
  processor: 'a processor',
  strategies: ['swarm', 'pct'],
  bugs: [
    {
      bug: 'one',
      scenario: 'raft',
      expects: 'safety',
      outcomes: { swarm: found(7, 1_500), pct: missed(90, 20_000) },
    },
    {
      bug: 'two',
      scenario: 'raft',
      expects: 'safety',
      outcomes: { swarm: missed(80, 20_000), pct: missed(85, 20_000) },
    },
  ],
});

it('summarises each strategy, and counts a missed bug as slower than any other', () => {
  expect(describeStrategies(measured).slice(1)).toEqual([
    ['swarm', '1 of 2', '1.5 s', 'not found', '21.5 s', '20.0 s'],
    ['pct', '0 of 2', 'not found', 'not found', '40.0 s', '20.0 s'],
  ]);
});

it('marks a missed bug with a dash', () => {
  expect([found(7, 1_500), missed(90, 20_000)].map(describeOutcome)).toEqual(['7 runs, 1.5 s', '- 90 runs, 20.0 s']);
});
