import { expect, test } from 'vitest';
import { RAFT_ACTOR } from '../../protocols/raft/index.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { runInline, type PlannedFault } from '../../sim/index.js';
import { schedulerRaftScenario } from '../scenarios/scheduler/basic.js';
import { DEFAULT_TASKS } from './index.js';

function lastingCrash(ms: number): PlannedFault {
  const target = { kind: 'node', node: 'n3' } as const;
  return { name: 'crash', fault: 'crash', at: { ms }, target, params: {}, outlastsHealing: true };
}

/** Runs three members without the actors that `isMissing` selects, and returns the violated properties. */
function violated(faults: readonly PlannedFault[], isMissing = (_node: string, _actor: string) => false) {
  const { programs, setup } = schedulerRaftScenario;
  const scenario = {
    ...schedulerRaftScenario,
    setup: (random) => setup(random, { tasks: DEFAULT_TASKS.slice(0, 1), copies: 1 }),
    programs: {
      ...programs,
      member: (node, params) => programs['member']!(node, params).filter(({ name }) => !isMissing(node, name)),
    },
  };
  const { violations } = runInline(scenario, { seed: 1, plan: { faults } }, { calendar: createCalendar() });
  return violations.map(({ property }) => property);
}

test('progress is not required if a member dies before the Raft group has formed', () => {
  expect(violated([lastingCrash(0)])).toEqual([]);
});

test('progress is not required if only one of the surviving members can vote', () => {
  const target = { kind: 'links', from: ['n1'], to: ['n3'] } as const;
  const hold = { name: 'hold', fault: 'hold', at: { ms: 0 }, forMs: 16_000, target, params: { order: 'drawn' } };
  expect(violated([hold, lastingCrash(15_000)])).toEqual([]);
});

test('progress is required if the group does not form although all members are up', () => {
  expect(violated([], (node, actor) => node === 'n3' && actor === RAFT_ACTOR)).toEqual(
    expect.arrayContaining(['one-planner-at-last', 'submissions-end']),
  );
});

test('progress is required if a member dies after the group has formed', () => {
  expect(violated([lastingCrash(15_000)], (_node, actor) => actor === 'planner')).toContain('one-planner-at-last');
});
