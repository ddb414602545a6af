import { expect, test } from 'vitest';
import { ticksFallToOneEdition } from './editions.js';
import { tickHasOneOutcome, ticksAccounted, ticksAccountedAtLast, ticksKnown, ticksMakeRuns } from './ticks.js';
import {
  changed,
  violationOf,
  PENDING,
  setup,
  tick,
  type PropertyCase,
  type Observed,
} from '../observations.fixture.js';

const SECOND_MS = 1000;

/**
 * Builds the observations for one generation of a schedule that ticks every second from `fromS` to `toS`, except at
 * `missingS`.
 */
function edition(generation: number, fromS: number, toS: number, missingS?: number): readonly Observed[] {
  const ofSchedule = { taskId: 'every-second', generation };
  const facts: Observed[] = [];
  for (let dueS = fromS; dueS <= toS; dueS++) {
    if (dueS !== missingS) {
      facts.push(['n1', 0, 'tick-recorded', { ...tick, ...ofSchedule, nominalMs: dueS * SECOND_MS }]);
    }
  }
  const planned = { startMs: (fromS - 1) * SECOND_MS, throughMs: toS * SECOND_MS, revision: 5 };
  return [...facts, ['n1', 0, 'schedule-changed', { ...ofSchedule, ...planned }]];
}

/**
 * Builds the observations for a schedule that is redefined at second 10. The old generation was processed only up to
 * second 9, but also has `superseded` ticks up to second 20, so its ticks overlap those of the new generation.
 */
function endedAhead(...clusterTimesS: readonly number[]): readonly Observed[] {
  const superseded = edition(1, 10, 20).filter(([, , type]) => type === 'tick-recorded');
  const times = clusterTimesS.map((timeS): Observed => ['n1', 0, 'cluster-time', { clusterMs: timeS * SECOND_MS }]);
  return [...times, ...edition(1, 1, 9), ...superseded, ...edition(2, 10, 30).toReversed()];
}

/**
 * Builds observations in which one generation of a schedule records the tick of second 34 while the clock is `earlyS`
 * seconds ahead. The next generation records the same tick again, on time.
 */
function hadEarly(earlyS: number): readonly Observed[] {
  const at = (runS: number, facts: readonly Observed[]): Observed[] =>
    facts.map(([node, , ...observed]) => [node, runS * SECOND_MS, ...observed]);
  return [
    ['n1', 0, 'cluster-time', { clusterMs: earlyS * SECOND_MS }],
    ...at(34 - earlyS, edition(1, 34, 34)),
    ['n1', 33 * SECOND_MS, 'cluster-time', { clusterMs: 33 * SECOND_MS }],
    ...at(34, edition(2, 34, 34)),
  ];
}

function missedBy(node: string): readonly Observed[] {
  return [
    [node, 0, 'tick-unaccounted', tick],
    [node, 0, 'ticks-audited', { taskId: 't', unaccounted: 1 }],
  ];
}

const RECORDED: Observed = ['n1', 0, 'tick-recorded', tick];

const cases: readonly PropertyCase[] = [
  [
    'ticks-fall-to-one-edition',
    ticksFallToOneEdition,
    [...edition(1, 1, 9), ...edition(2, 10, 30)],
    [...edition(1, 1, 9), ...edition(2, 11, 30)],
  ],
  [
    'ticks-fall-to-one-edition: a tick in two editions fails',
    ticksFallToOneEdition,
    [],
    [...edition(1, 1, 9), ...edition(2, 9, 30)],
  ],
  [
    'ticks-fall-to-one-edition: a gap fails even after the clock was set back by minutes',
    ticksFallToOneEdition,
    [...edition(1, 401, 430), ...edition(2, 31, 60)],
    [...edition(1, 401, 430), ...edition(2, 31, 60, 41)],
  ],
  [
    'ticks-fall-to-one-edition: superseded ticks may repeat only if some clock had reached them',
    ticksFallToOneEdition,
    endedAhead(20, 9),
    endedAhead(9, 0),
  ],
  [
    'ticks-fall-to-one-edition: superseded ticks may repeat only if the clock was set back',
    ticksFallToOneEdition,
    endedAhead(20, 9),
    endedAhead(20),
  ],
  [
    'ticks-fall-to-one-edition: a tick may repeat if it was far too early, but not after a small correction',
    ticksFallToOneEdition,
    hadEarly(10),
    hadEarly(3),
  ],
  [
    'ticks-fall-to-one-edition: an early tick may be reported again, but a lagging node does not excuse a repeat',
    ticksFallToOneEdition,
    [...hadEarly(10), ...edition(1, 34, 34)],
    hadEarly(10).map((facts, n): Observed => (n === 0 ? ['n2', facts[1], facts[2], facts[3]!] : facts)),
  ],
  [
    'ticks-fall-to-one-edition: a gap is allowed only among ticks that were past retention when reported',
    ticksFallToOneEdition,
    [['n1', 0, 'cluster-time', { clusterMs: (86_400 + 20) * SECOND_MS }], ...edition(1, 1, 60, 11)],
    [['n1', 0, 'cluster-time', { clusterMs: (86_400 + 10) * SECOND_MS }], ...edition(1, 1, 60, 11)],
  ],
  [
    'tick-has-one-outcome',
    tickHasOneOutcome,
    [
      ['n1', 0, 'tick-recorded', tick],
      ['n2', 0, 'tick-recorded', tick],
    ],
    [
      ['n1', 0, 'tick-recorded', tick],
      ['n2', 0, 'tick-recorded', { ...tick, outcome: 'coalesced' }],
    ],
  ],
  ['tick-has-one-outcome', tickHasOneOutcome, [], [['n1', 0, 'tick-recorded', { ...tick, version: 2 }]]],
  ['ticks-accounted', ticksAccounted, [['n1', 0, 'tick-recorded', tick]], [['n1', 0, 'tick-unaccounted', tick]]],
  ['ticks-known', ticksKnown, [['n1', 0, 'tick-recorded', tick]], [['n1', 0, 'tick-unknown', tick]]],
  [
    'ticks-accounted-at-last',
    ticksAccountedAtLast,
    [
      ['n1', 0, 'ticks-audited', { taskId: 't', unaccounted: 1 }],
      ['n1', 9, 'ticks-audited', { taskId: 't', unaccounted: 0 }],
    ],
    [
      ['n1', 0, 'ticks-audited', { taskId: 't', unaccounted: 1 }],
      ['n2', 9, 'ticks-audited', { taskId: 't', unaccounted: 0 }],
    ],
  ],
  ['ticks-accounted-at-last', ticksAccountedAtLast, [RECORDED, ...missedBy('cut-off')], missedBy('cut-off')],
  ['ticks-accounted-at-last', ticksAccountedAtLast, [RECORDED], [RECORDED, ...missedBy('n2')]],
  [
    'ticks-accounted-at-last',
    ticksAccountedAtLast,
    [['cut-off', 0, 'tick-recorded', tick], ...missedBy('n2')],
    [['cut-off', 0, 'tick-recorded', tick], RECORDED, ...missedBy('n2')],
  ],
  [
    'ticks-accounted-at-last',
    ticksAccountedAtLast,
    [['cut-off', 0, 'tick-recorded', tick], ...missedBy('n2'), ['n2', 1, 'node-started', {}]],
    [
      ['cut-off', 0, 'tick-recorded', tick],
      ...missedBy('n2'),
      ['n2', 1, 'node-started', {}],
      ['n1', 2, 'tick-recorded', { ...tick, generation: 9 }],
      ['n2', 2, 'tick-unaccounted', { ...tick, generation: 9 }],
      ['n2', 2, 'ticks-audited', { taskId: 't', unaccounted: 1 }],
    ],
  ],
  [
    'ticks-make-executions',
    ticksMakeRuns,
    [['n1', 0, 'tick-recorded', tick], changed(PENDING)],
    [['n1', 0, 'tick-recorded', tick]],
  ],
  ['ticks-make-executions', ticksMakeRuns, [changed({ ...PENDING, nominalMs: 0 })], [changed(PENDING)]],
];

test.each(cases)('%s', (_name, make, good, bad) => {
  expect(violationOf(make(setup), good)).toBeUndefined();
  expect(violationOf(make(setup), bad)).toEqual(expect.any(String));
});
