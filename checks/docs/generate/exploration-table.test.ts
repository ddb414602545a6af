import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { runHere } from '../../../cli/command-line.fixture.js';
import { explorationDocuments } from './docs.js';
import { comparisonType, favouredStrategy, withMeasurements, type Outcome } from './exploration-table.js';

const MEASURED = 'bench/exploration.json';
const STRATEGIES = 'docs/reference/strategies.md';
const BUGS = 'props/planted/README.md';
const PAGE = 'before\n<!-- exploration:begin -->\nold\n<!-- exploration:end -->\nafter\n';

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

it.each([
  [
    STRATEGIES,
    [
      '| swarm | 1 of 2 | 1.5 s | not found | 21.5 s | 20.0 s |',
      '| pct | 0 of 2 | not found | not found | 40.0 s | 20.0 s |',
      'Not found by any strategy: two.',
      '`swarm` performs best',
    ],
  ],
  [BUGS, ['| one | raft | 7 runs, 1.5 s | - 90 runs, 20.0 s |']],
] as const)('inserts the results between the markers of %s, idempotently', (path, shown) => {
  const once = withMeasurements(path, PAGE, JSON.stringify(measured));
  for (const text of shown) expect(once).toContain(text);
  expect(once.startsWith('before\n')).toBe(true);
  expect(once.endsWith('after\n')).toBe(true);
  expect(once).not.toContain('old');
  expect(withMeasurements(path, once, JSON.stringify(measured))).toBe(once);
});

it('the pages show the current results (`npm run docs` regenerates them)', () => {
  const documents = explorationDocuments('.');
  expect(documents.map(({ path }) => path)).toEqual([STRATEGIES, BUGS]);
  for (const { path, text } of documents) expect(readFileSync(path, 'utf8'), path).toBe(text);
});

it('prefers the strategy that finds the most bugs, and breaks ties by time', () => {
  const withOutcomes = (...all: readonly Readonly<Record<string, Outcome>>[]): typeof measured => ({
    ...measured,
    bugs: all.map((outcomes, n) => ({ bug: `bug ${n}`, scenario: 'raft', expects: 'safety', outcomes })),
  });
  expect(favouredStrategy(withOutcomes({ swarm: found(1, 900), pct: found(1, 100) }))).toBe('pct');
  const second = { swarm: found(5, 19_000), pct: missed(5, 20_000) };
  expect(favouredStrategy(withOutcomes({ swarm: found(1, 900), pct: found(1, 100) }, second))).toBe('swarm');
});

it('prefers no strategy until each has been run on every bug', () => {
  const [one, two] = measured.bugs;
  const partly = { ...measured, bugs: [one!, { ...two!, outcomes: { swarm: found(1, 1) } }] };
  expect(favouredStrategy(partly)).toBeUndefined();
  expect(favouredStrategy({ ...measured, strategies: ['swarm'] })).toBeUndefined();
  expect(withMeasurements(STRATEGIES, PAGE, JSON.stringify(partly))).toContain('The comparison is incomplete');
});

it('rejects a page without markers, and invalid results', () => {
  expect(() => withMeasurements(BUGS, 'no markers', JSON.stringify(measured))).toThrow(`${BUGS} lacks the markers`);
  expect(() => withMeasurements(BUGS, PAGE, '{}')).toThrow();
});

it('the default hunt strategy is the one that performs best in the benchmark', async ({ skip }) => {
  const measurements = existsSync(MEASURED) ? readFileSync(MEASURED, 'utf8') : undefined;
  const favoured =
    measurements === undefined ? undefined : favouredStrategy(comparisonType.parse(JSON.parse(measurements)));
  if (favoured === undefined) return skip(`${MEASURED} does not compare all strategies yet`);
  const { stdout } = await runHere('.', 'hunt', '--help');
  expect(/--explore .*?default:\s+"([^"]+)"/s.exec(stdout)?.[1]).toBe(favoured);
});
