import { describe, expect, test } from 'vitest';
import type { EndOfRun } from '../../sim/properties/property.js';
import { effectAtMostOnce, effectTokensRise, submissionIsOneRun } from './effects.js';
import {
  attemptsBounded,
  claimsExclusive,
  runEndsOnce,
  overlapsSkipped,
  recordsReadable,
  reportsExclusive,
  transitionsLegal,
} from './runs.js';
import { schedulerFigures } from './figures.js';
import { deposedPlannersCommitNothing, mandatesExclusive } from './planners.js';
import {
  acceptedTasksEnd,
  acceptedTasksThatSpreadEnd,
  runsEnd,
  runsThatSpreadEnd,
  onePlannerAtLast,
  submissionsEnd,
  schedulesKeepUp,
  ticksGoOn,
} from './progress.js';
import {
  changed,
  violationOf,
  DONE,
  endAt,
  PENDING,
  recordOf,
  RETRIED,
  RUNNING,
  setup,
  tick,
  type PropertyCase,
  type Observed,
} from './observations.fixture.js';

const attempt = { executionId: 'e', attempt: 1, token: 2 };
const report = { ...attempt, revision: 4, outcome: 'succeeded', state: 'SUCCEEDED' };

const cases: readonly PropertyCase[] = [
  [
    'transitions-legal',
    transitionsLegal,
    [
      changed(PENDING),
      changed(PENDING, 'n2'),
      changed(RUNNING),
      changed({ ...DONE, revision: 9 }),
      changed(RUNNING, 'n2'),
    ],
    [changed(PENDING), changed({ ...DONE, revision: 2 }), changed({ ...RUNNING, revision: 7 })],
  ],
  ['transitions-legal', transitionsLegal, [changed(PENDING)], [changed(PENDING), changed({ ...RUNNING, version: 3 })]],
  [
    'transitions-legal',
    transitionsLegal,
    [changed(RUNNING)],
    [changed(RUNNING), changed({ ...RETRIED, revision: 2 }, 'n2')],
  ],
  [
    'transitions-legal',
    transitionsLegal,
    [changed(RUNNING), changed(RETRIED)],
    [changed({ ...RUNNING, attempt: 2, version: 4, revision: 6 }), changed({ ...DONE, revision: 7 })],
  ],
  [
    'execution-ends-once',
    runEndsOnce,
    [changed(DONE), changed(DONE, 'n2')],
    [changed(DONE), changed({ ...DONE, revision: 8 })],
  ],
  [
    'claims-exclusive',
    claimsExclusive,
    [
      ['n1', 0, 'attempt-claimed', attempt],
      ['n2', 0, 'attempt-claimed', { ...attempt, attempt: 2, token: 9 }],
    ],
    [
      ['n1', 0, 'attempt-claimed', attempt],
      ['n2', 0, 'attempt-claimed', { ...attempt, token: 3 }],
    ],
  ],
  [
    'claims-exclusive',
    claimsExclusive,
    [],
    [
      ['n1', 0, 'attempt-claimed', { ...attempt, token: 9 }],
      ['n2', 0, 'attempt-claimed', { ...attempt, attempt: 2, token: 3 }],
    ],
  ],
  [
    'reports-exclusive',
    reportsExclusive,
    [['n1', 0, 'attempt-reported', report]],
    [
      ['n1', 0, 'attempt-reported', report],
      ['n2', 0, 'attempt-reported', { ...report, token: 9, attempt: 2 }],
    ],
  ],
  ['attempts-bounded', attemptsBounded, [changed({ ...RUNNING, attempt: 10 })], [changed({ ...RUNNING, attempt: 11 })]],
  [
    'overlaps-skipped',
    overlapsSkipped,
    [changed(PENDING), changed(DONE), changed({ ...PENDING, executionId: 'f', revision: 5 })],
    [changed(PENDING), changed(DONE), changed({ ...PENDING, executionId: 'f', revision: 3 })],
  ],
  [
    'overlaps-skipped',
    overlapsSkipped,
    [changed({ ...PENDING, executionId: 'f', revision: 5 }), changed({ ...DONE, revision: 5 })],
    [changed({ ...PENDING, executionId: 'f', revision: 5 }), changed({ ...PENDING, revision: 5 })],
  ],
  ['records-readable', recordsReadable, [changed(PENDING)], [['n1', 0, 'record-damaged', { key: 'k' }]]],
  [
    'effect-at-most-once',
    effectAtMostOnce,
    [
      ['sink', 0, 'effect-applied', attempt],
      ['sink', 0, 'effect-refused', { ...attempt, reason: 'duplicate' }],
    ],
    [
      ['sink', 0, 'effect-applied', attempt],
      ['sink', 0, 'effect-applied', { ...attempt, attempt: 2, token: 5 }],
    ],
  ],
  [
    'effect-tokens-rise',
    effectTokensRise,
    [
      ['sink', 0, 'effect-applied', { ...attempt, token: 5 }],
      ['sink', 0, 'effect-refused', { ...attempt, reason: 'stale' }],
    ],
    [
      ['sink', 0, 'effect-applied', { ...attempt, token: 5 }],
      ['sink', 0, 'effect-refused', { ...attempt, reason: 'duplicate' }],
    ],
  ],
  [
    'effect-tokens-rise',
    effectTokensRise,
    [],
    [
      ['sink', 0, 'effect-applied', attempt],
      ['sink', 0, 'effect-refused', { ...attempt, token: 5, reason: 'stale' }],
    ],
  ],
  [
    'submission-is-one-execution',
    submissionIsOneRun,
    [
      ['n1', 0, 'task-accepted', { submissionId: 's', taskId: 't', executionId: 'e', isDuplicate: false }],
      ['n2', 0, 'task-accepted', { submissionId: 's', taskId: 't', executionId: 'e', isDuplicate: true }],
    ],
    [
      ['n1', 0, 'task-accepted', { submissionId: 's', taskId: 't', executionId: 'e', isDuplicate: false }],
      ['n2', 0, 'task-accepted', { submissionId: 's', taskId: 't', executionId: 'f', isDuplicate: false }],
    ],
  ],
  [
    'deposed-planners-commit-nothing',
    deposedPlannersCommitNothing,
    [
      ['n2', 0, 'plan-committed', { token: 2, revision: 9 }],
      ['n1', 5, 'plan-committed', { token: 1, revision: 8 }],
    ],
    [
      ['n2', 0, 'plan-committed', { token: 2, revision: 9 }],
      ['n1', 5, 'execution-reaped', { token: 1, revision: 10, executionId: 'e' }],
    ],
  ],
  [
    'mandates-exclusive',
    mandatesExclusive,
    [
      ['n1', 0, 'planner-active', { token: 1 }],
      ['n1', 5, 'planner-active', { token: 1 }],
    ],
    [
      ['n1', 0, 'planner-active', { token: 1 }],
      ['n2', 5, 'planner-active', { token: 1 }],
    ],
  ],
  [
    'submissions-end',
    submissionsEnd,
    [
      ['c1', 0, 'submission-sent', { submissionId: 's', taskId: 't', tries: 1 }],
      ['c1', 5, 'submission-ended', { submissionId: 's', how: 'accepted' }],
    ],
    [['c1', 0, 'submission-sent', { submissionId: 's', taskId: 't', tries: 3 }]],
  ],
  [
    'one-planner-at-last',
    onePlannerAtLast,
    [
      ['n1', 0, 'planner-active', { token: 1 }],
      ['n1', 1, 'node-crashed'],
      ['n2', 2, 'planner-active', { token: 2 }],
    ],
    [
      ['n1', 0, 'planner-active', { token: 1 }],
      ['n2', 2, 'planner-active', { token: 2 }],
    ],
  ],
  ['one-planner-at-last', onePlannerAtLast, [['n1', 0, 'planner-active', { token: 1 }]], []],
];

test.each(cases)('%s', (_name, make, good, bad) => {
  expect(violationOf(make(setup), good)).toBeUndefined();
  expect(violationOf(make(setup), bad)).toEqual(expect.any(String));
});

describe('progress', () => {
  const accepted: Observed = [
    'n1',
    0,
    'task-accepted',
    { submissionId: 's', taskId: 't', executionId: 'e', isDuplicate: false },
  ];
  const time: Observed = ['n1', 0, 'cluster-time', { clusterMs: 1_000_000 }];

  test('an accepted task counts as lost if no node saw it or if it is stuck', () => {
    expect(violationOf(acceptedTasksEnd(), [time, accepted, changed(DONE)])).toBeUndefined();
    expect(violationOf(acceptedTasksEnd(), [time, accepted])).toMatch(/no node has ever seen it/);
    expect(violationOf(acceptedTasksEnd(), [time, accepted, changed(RUNNING)])).toMatch(/is RUNNING/);
    expect(violationOf(runsEnd(), [time, changed(RUNNING)])).toMatch(/is RUNNING/);
  });

  test('a run need not have ended if it is not due or changed only recently', () => {
    expect(
      violationOf(acceptedTasksEnd(), [time, accepted, changed({ ...PENDING, notBeforeMs: 1_060_000 })]),
    ).toBeUndefined();
    expect(violationOf(acceptedTasksEnd(), [time, accepted, changed(RUNNING, 'n1', 50_000)])).toBeUndefined();
    expect(
      violationOf(acceptedTasksEnd(), [time, accepted, changed(DONE), changed(RUNNING, 'n2', 50)]),
    ).toBeUndefined();
  });

  test('on gossip, a run need not end if only permanently failed members knew about it', () => {
    const left: EndOfRun = { ...endAt(60_000), core: ['n2'] };
    for (const facts of [
      [time, accepted],
      [time, accepted, changed(RUNNING)],
    ]) {
      expect(violationOf(acceptedTasksEnd(), facts, left)).toBeDefined();
      expect(violationOf(acceptedTasksThatSpreadEnd(), facts, left)).toBeUndefined();
      expect(violationOf(acceptedTasksThatSpreadEnd(), facts)).toBeDefined();
    }
    expect(violationOf(runsThatSpreadEnd(), [time, changed(RUNNING)], left)).toBeUndefined();
    expect(violationOf(runsThatSpreadEnd(), [time, changed(RUNNING)])).toMatch(/is RUNNING/);
    const spread: readonly Observed[] = [time, accepted, changed(PENDING, 'n2'), changed(RUNNING, 'n1')];
    expect(violationOf(acceptedTasksThatSpreadEnd(), spread, left)).toMatch(/is RUNNING/);
    expect(violationOf(runsThatSpreadEnd(), spread, left)).toMatch(/is RUNNING/);
  });

  test('schedules keep ticking after healing', () => {
    const schedule: Observed = [
      'n1',
      0,
      'task-accepted',
      { submissionId: 's', taskId: 'every-second', executionId: '', isDuplicate: false },
    ];
    const late: Observed = ['n1', 55_000, 'tick-recorded', { ...tick, taskId: 'every-second' }];
    const early: Observed = ['n1', 45_000, 'tick-recorded', { ...tick, taskId: 'every-second' }];
    expect(violationOf(ticksGoOn(setup), [schedule, late])).toBeUndefined();
    expect(violationOf(ticksGoOn(setup), [schedule, early])).toMatch(/every-second has not ticked/);
  });

  test('schedules are planned up to the current cluster time', () => {
    const time: Observed = ['n1', 0, 'cluster-time', { clusterMs: 1_000_000 }];
    const cursor = { taskId: 'every-second', generation: 1, startMs: 1_000_000, revision: 5 };
    const through = (throughMs: number): Observed => ['n1', 59_000, 'schedule-changed', { ...cursor, throughMs }];
    expect(violationOf(schedulesKeepUp(setup), [time, through(1_058_000)])).toBeUndefined();
    expect(violationOf(schedulesKeepUp(setup), [time, through(1_030_000)])).toMatch(/30000 ms behind/);
    expect(violationOf(schedulesKeepUp(setup), [time, through(1_600_000)])).toMatch(/540000 ms ahead/);
  });
});

test('computes the figures from the observations', () => {
  const gauge = schedulerFigures(setup);
  const facts: readonly Observed[] = [
    ['n1', 0, 'cluster-time', { clusterMs: 1_000_000 }],
    ['n1', 100, 'planner-active', { token: 1 }],
    ['n1', 200, 'task-accepted', { submissionId: 's', taskId: 't', executionId: 'e', isDuplicate: false }],
    ['n1', 250, 'task-accepted', { submissionId: 's', taskId: 't', executionId: 'e', isDuplicate: true }],
    ['n1', 260, 'task-accepted', { submissionId: 'x', taskId: 't', executionId: 'lost', isDuplicate: false }],
    ['n1', 300, 'attempt-started', attempt],
    ['n1', 1_000, 'node-crashed'],
    ['n2', 2_500, 'planner-active', { token: 2 }],
    ['n2', 3_000, 'attempt-started', { ...attempt, attempt: 2, token: 7 }],
    ['sink', 3_050, 'effect-applied', attempt],
    ['sink', 3_060, 'effect-refused', { ...attempt, attempt: 2, token: 7, reason: 'duplicate' }],
    ['n2', 4_000, 'attempt-reported', { ...report, token: 7, attempt: 2 }],
    ['n1', 5_000, 'planner-active', { token: 3 }],
    ['n2', 5_400, 'planner-inactive', { token: 2 }],
    ['n2', 6_000, 'attempt-reported', { ...report, token: 9, attempt: 3 }],
    changed(DONE, 'n2', 6_000),
  ];
  for (const one of facts) gauge.observe(recordOf(one));
  expect(gauge.end(endAt(60_000))).toEqual({
    tasksAccepted: [2],
    tasksLost: [1],
    executionsSucceeded: [1],
    executedTwice: [1],
    attemptsRepeated: [1],
    effectsApplied: [1],
    effectsTwice: [0],
    effectsRefused: [1],
    splitBrainMs: [400],
  });
});
