import { describe, expect, it } from 'vitest';
import type { SentMessage } from '../network/arrival-plan.js';
import type { RunSpec, Scenario } from '../scenario.js';
import { runInline } from '../world/run-inline.js';
import { exploreInline, type Explored } from './explore-inline.js';
import { ExhaustiveSearch } from './exhaustive-search.js';
import {
  bookingScenario,
  copierScenario,
  courierScenario,
  forgetfulBookingScenario,
  greetingScenario,
  noCalendar,
} from './planted.fixture.js';
import type { StrategyName } from './strategy.js';

const STARTS = [1, 100_001, 300_001, 500_001, 700_001];

function search(strategy: StrategyName, scenario: Scenario, runs: number, firstSeed = 1): Explored {
  return exploreInline({
    strategy,
    scenario,
    params: null,
    firstSeed,
    lastSeed: firstSeed + runs - 1,
    calendar: noCalendar,
  });
}

describe('an ordering bug of depth two', () => {
  const BUDGET = 1_500;

  it.each<StrategyName>(['random', 'swarm'])('%s does not find it', { tags: 'long' }, (strategy) => {
    const { found, runs } = search(strategy, courierScenario, BUDGET);
    expect(found).toBeUndefined();
    expect(runs).toBe(BUDGET);
  });

  it.each([1, 100_001, 200_001])('pct finds it starting from seed %i', (firstSeed) => {
    const { found } = search('pct', courierScenario, BUDGET, firstSeed);
    expect(found?.result.violations[0]?.property).toBe('the fresh write is last');
  });
});

describe('a multi-stage bug', () => {
  const BUDGET = 1_500;
  const found = (strategy: StrategyName, starts = STARTS): number =>
    starts.filter((firstSeed) => search(strategy, copierScenario, BUDGET, firstSeed).found !== undefined).length;

  it.each<StrategyName>(['random', 'swarm'])('%s does not find it', { tags: 'long' }, (strategy) => {
    expect(found(strategy, STARTS.slice(0, 2))).toBe(0);
  });

  it('coverage finds it', { tags: 'long' }, () => {
    // The search usually finds the bug from four or five of the starting seeds, but any change to fault generation
    // changes that count.
    expect(found('coverage')).toBeGreaterThanOrEqual(1);
  });
});

describe('exhaustive search', () => {
  it('bounds its frontier when each run sends thousands of messages', () => {
    const options = { scenario: greetingScenario, params: null, seed: 1, firstNumber: 1, runsMax: 10_000 };
    const exploration = new ExhaustiveSearch(options);
    const message = { from: 'room', to: 'guest', type: 'hello', sentAtUs: 1_000 };
    const sends = Array.from({ length: 5_000 }, (_, n) => ({ ...message, occurrence: n + 1, sentAtUs: 1_000 * n }));
    for (let round = 0; round < 5; round++) {
      const candidates = exploration.nextRound();
      expect(candidates).toHaveLength(round === 0 ? 1 : 64);
      exploration.takeIn(candidates.map(({ number }) => ({ number, states: [], violations: [], sends })));
    }
    expect(exploration.summary).toMatchObject({ executions: 257, isComplete: false });
  });

  it('verifies three nodes and two messages under every order and every loss', () => {
    const { found, summary, runs } = search('exhaustive', bookingScenario, 1_000);
    expect(found).toBeUndefined();
    // With two messages A and B, the five delivery orders are: none, A, B, AB and BA. AB and BA deliver everything, so
    // they are run a second time to check liveness.
    expect(summary).toMatchObject({ kind: 'exhaustive', executions: 5, pruned: 0, isComplete: true });
    expect(runs).toBe(7);
  });

  it('finds the one failing order, with the fewest deliveries', () => {
    const { found } = search('exhaustive', forgetfulBookingScenario, 1_000);
    expect(found?.result.violations[0]?.property).toBe('nothing is held that was cancelled');
    const { arrivals } = found!.result;
    expect(arrivals?.kind === 'listed' && arrivals.messages.map(({ type }) => type)).toEqual(['cancel', 'reserve']);
  });

  it('reports when a bound cut the search short', () => {
    const { summary } = search('exhaustive', greetingScenario, 20);
    expect(summary).toMatchObject({ executions: 20, isComplete: false });
  });

  it('finds a request lost in a crash, and terminates with crashes enabled', () => {
    const options = {
      strategy: 'exhaustive' as const,
      scenario: bookingScenario,
      params: null,
      bounds: { crashesMax: 1 },
      firstSeed: 1,
      lastSeed: 1_000,
      calendar: noCalendar,
    };
    const { found } = exploreInline(options);
    expect(found?.result.violations[0]?.property).toBe('both requests were heard');
    expect(found?.result.plan.faults.map(({ fault }) => fault)).toEqual(['crash']);
    const whole = exploreInline({ ...options, isWanted: () => false });
    expect(whole.summary).toMatchObject({ isComplete: true, executions: 32 });
  });

  it('prunes equivalent orders and no others', () => {
    const fingerprints = (isReduced: boolean): { readonly seen: ReadonlySet<string>; readonly executions: number } => {
      const scenario = greetingScenario;
      const search = new ExhaustiveSearch({
        scenario,
        params: null,
        seed: 1,
        firstNumber: 1,
        runsMax: 100_000,
        isReduced,
      });
      const seen = new Set<string>();
      for (let round = search.nextRound(); round.length > 0; round = search.nextRound()) {
        search.takeIn(
          round.map(({ number, spec }) => {
            const sends: SentMessage[] = [];
            const onSend = (sent: SentMessage): void => void sends.push(sent);
            const { fingerprint, violations } = runInline(scenario, spec, { calendar: noCalendar, onSend });
            seen.add(fingerprint);
            return { number, states: [], violations, sends };
          }),
        );
      }
      expect(search.summary.isComplete).toBe(true);
      return { seen, executions: search.summary.executions };
    };
    const reduced = fingerprints(true);
    const whole = fingerprints(false);
    expect([...reduced.seen].sort()).toEqual([...whole.seen].sort());
    // Each of the three nodes is sent two messages, A and B, and can receive none, A, B, AB or BA. That gives 5 * 5 * 5
    // executions.
    expect(reduced.executions).toBe(125);
    expect(whole.executions).toBeGreaterThan(1_500);
  });
});

describe('a failure found by a strategy', () => {
  it.each<[StrategyName, Scenario]>([
    ['pct', courierScenario],
    ['coverage', copierScenario],
    ['exhaustive', forgetfulBookingScenario],
    ['portfolio', courierScenario],
  ])('depends only on the first seed and replays from its data alone: %s', (strategy, scenario) => {
    const start = STARTS.find((firstSeed) => search(strategy, scenario, 1_500, firstSeed).found !== undefined);
    const [first, again] = [1, 2].map(() => search(strategy, scenario, 1_500, start));
    expect(again?.runs).toBe(first?.runs);
    const { result } = first!.found!;
    expect(again?.found?.result.fingerprint).toBe(result.fingerprint);
    const { seed, setup, plan, arrivals } = result;
    // Replay as from an artifact, without the search or any generated input.
    const spec = JSON.parse(JSON.stringify({ seed, setup, plan, ...(arrivals === undefined ? {} : { arrivals }) }));
    const replayed = runInline(scenario, spec as RunSpec, { calendar: noCalendar });
    expect(replayed.fingerprint).toBe(result.fingerprint);
    expect(replayed.violations).toEqual(result.violations);
  });
});
