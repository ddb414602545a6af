import { describe, expect, it } from 'vitest';
import type { CoordinatorFigures, CoordinatorName, Sample, SituationResult } from '../comparison.js';
import { comparisonPage } from './page.js';
import { answersOf, durationCell, rankingCell, slowestOf } from './summary.js';

const NOTHING = {
  tasksAccepted: 10,
  tasksRefused: 0,
  tasksLost: 0,
  executedTwice: 0,
  effectsTwice: 0,
  effectsRefused: 0,
  splitBrainMs: 0,
};

function sample(outageMs: number, index: number): Sample {
  const scheduled = { startsMs: [-500, outageMs], outage: { fromMs: 0, toMs: outageMs } };
  const timeline = { endMs: 20_000, leaders: [], submitted: { startsMs: [] }, scheduled };
  return { ...NOTHING, seed: index + 1, outageMs, standstillMs: 0, faults: [], timeline };
}

function leaderDies(raftMs: readonly number[], leaseMs: readonly number[]): SituationResult {
  const coordinators = [
    { coordinator: 'raft', samples: raftMs.map(sample) },
    { coordinator: 'lease', samples: leaseMs.map(sample) },
  ] as const;
  return { situation: 'leader-dies', coordinators };
}

function figures(coordinator: CoordinatorName, fields: Partial<CoordinatorFigures> = {}): CoordinatorFigures {
  const rest = { scenario: '', consistency: '', effectOnce: '', seeds: 3, failedSeeds: [], simulatedMs: 0, wallMs: 0 };
  return { ...NOTHING, ...rest, coordinator, ...fields };
}

function pageOf(situation: SituationResult): string {
  return comparisonPage({
    tasksFile: '<script>',
    firstSeed: 1,
    lastSeed: 3,
    situations: [situation],
    figures: [figures('raft'), figures('lease')],
    worst: [],
    placements: [],
    nodeVersion: '',
    zoneDataVersion: '',
  });
}

describe('the summary of a comparison', () => {
  it.each([
    [[1000, 1200, 1900], [2000, 2500, 3000], 'raft < lease'],
    [[4000, 4200, 4900], [2000, 2500, 3000], 'lease < raft'],
    [[1000, 1200, 2100], [2000, 2500, 3000], 'no clear difference'],
    [[1000, 1100, 1200], [1300, 1400, 1500], 'no clear difference'],
    [[1000, 1200], [5000, 6000], ''],
  ])('ranks %j and %j as "%s"', (raftMs, leaseMs, ranking) => {
    expect(rankingCell(leaderDies(raftMs, leaseMs))).toBe(ranking);
  });

  it('shows a median and a range, and no percentile', () => {
    expect([[3000, 1000, 2000], [2000], [0, 0]].map(durationCell)).toEqual(['2.0 s (1.0-3.0)', '2.0 s', 'none']);
  });

  it('takes the median of an even number of runs between the middle two', () => {
    expect(durationCell([1000, 3000])).toBe('2.0 s (1.0-3.0)');
  });

  it('lists equals in the order of their medians', () => {
    const { coordinators } = leaderDies([2200, 2200, 2200], [1900, 1900, 1900]);
    const gossip = { coordinator: 'gossip', samples: [4000, 4000, 4000].map(sample) } as const;
    expect(rankingCell({ situation: 'leader-dies', coordinators: [...coordinators, gossip] })).toBe(
      'lease = raft < gossip',
    );
  });

  it('says that only the design decides a tie, and what happened to submitted tasks', () => {
    const stopped = { ...sample(2000, 0), standstillMs: 2000 };
    const coordinators = [
      { coordinator: 'raft', samples: [stopped, stopped, stopped] },
      { coordinator: 'lease', samples: [sample(3000, 0), sample(3000, 1), { ...sample(9000, 2), standstillMs: 9000 }] },
    ] as const;
    const situations = [{ situation: 'leader-dies', coordinators }] as const;
    const [safest, fastest] = answersOf({ figures: [figures('raft'), figures('lease')], situations });
    expect(safest?.evidence).toContain('do not tell raft and lease apart, so the design decides');
    expect(fastest?.evidence).toBe(
      'the median time without service was 2.0 s on raft and 3.0 s on lease; ' +
        'submitted tasks stopped in 3 of 3 simulations on raft and 1 of 3 on lease',
    );
  });

  it('lets measured harm decide which is safest, and the design only if the harm is equal', () => {
    const safest = (raft: Partial<CoordinatorFigures>) =>
      answersOf({ figures: [figures('raft', raft), figures('lease')], situations: [] })[0]?.answer;
    expect([{}, { tasksLost: 1 }, { executedTwice: 1 }, { failedSeeds: [1] }].map(safest)).toEqual([
      'raft',
      'lease',
      'lease',
      'lease',
    ]);
  });

  it('draws the run that also stopped submitted tasks, if two look equally slow', () => {
    const samples = [sample(2940, 0), { ...sample(2900, 1), standstillMs: 2900 }];
    expect(slowestOf(samples)?.seed).toBe(2);
  });

  it("draws the run at the end of the table's range, with a legend, and escapes the name of the file", () => {
    const page = pageOf(leaderDies([1000, 5000, 1200], [2000, 2500, 3000]));
    expect(page).toContain('1.2 s (1.0-5.0)');
    // The axis runs from -2 s to 10 s.
    expect(page).toMatch(/seed 2: 5\.0 s without service.*?<rect x="16\.67%" width="41\.67%"[^>]*"outage"/);
    expect(page).toContain('longest time without service</li>');
    expect(page).not.toContain('<script>');
  });

  it('uses the noun "run" for no simulation, and explains the star and the store plainly', () => {
    const page = pageOf(leaderDies([900, 1000, 1100], [2000, 2100, 2200]));
    expect(page).not.toMatch(/\b(\d+|a|no|per|these|its|slowest|or) runs?\b/i);
    expect(page).toContain('* In most of these outages, only schedules stopped');
    expect(page).toContain('With lease, one extra simulated node is the store.');
  });

  it('shows a ranking and ranges only if the runs can carry them', () => {
    const [one, three] = [leaderDies([1000], [2000]), leaderDies([900, 1000, 1100], [2000, 2100, 2200])].map(pageOf);
    for (const words of ['>shortest first', 'shortest to longest outage', 'means that the medians differ']) {
      expect(one).not.toContain(words);
      expect(three).toContain(words);
    }
  });
});
