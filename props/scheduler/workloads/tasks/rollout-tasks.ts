import type { Random } from '../../../../runtime/ports.js';
import { rollBackRuleOf, type Version } from '../../../../scheduler/model/index.js';
import type { TaskDefinition } from '../../../../scheduler/index.js';
import type { WorkItem } from '../../../../sim/setup.js';
import { failing } from './failing-tasks.js';
import { operation } from '../operator.js';
import { cron } from './default-tasks.js';

/** The rollout that an operator rolls back and later tries to resume. */
const OPERATED = 'operated';
const EVERY_3_S = Object.freeze(cron('*/3 * * * * *', { misfire: 'skip', misfireGraceMs: 5_000, overlap: 'allow' }));

/** Generates tasks with good and bad versions, tasks with a retry budget, and a task with an expiring dedupe key. */
export function drawRolloutTasks(random: Random): readonly TaskDefinition[] {
  const versioned = (id: string, how: Partial<TaskDefinition['simulate']>, share: Partial<Version>): TaskDefinition => {
    const { executor, simulate } = failing(id, how);
    const version = { name: 'v2', executor, simulate, ...share } as Version;
    const latency = how.minDurationMs === undefined ? {} : { slow: 2, slowerThanMs: 600 };
    const rollBack = id === OPERATED ? null : rollBackRuleOf({ failures: random.between(1, 4), ...latency });
    return {
      ...failing(id, {}),
      attributes: { region: 'eu' },
      rollout: { name: id, stable: 'v1', versions: [version], rollBack },
    };
  };
  const retryBudget = { percent: random.between(0, 60), floor: random.between(3, 6), perMs: 3_000 };
  const limit = { key: 'thrifty', retryBudget };
  return [
    versioned('broken', { exitCode: 1 }, { weight: random.between(50, 100) }),
    { ...versioned('broken-ticks', { exitCode: 1 }, { when: { region: ['eu'] } }), schedule: EVERY_3_S },
    versioned('sluggish', { minDurationMs: 700, maxDurationMs: 900 }, { weight: 100 }),
    versioned(OPERATED, {}, { hash: { of: 'region', from: 0, to: 99 } }),
    { ...failing('spends', { failFirst: 2 }), limit },
    { ...failing('earns', {}), limit },
    { ...failing('debounced', {}), dedupeKey: 'once', dedupeForMs: random.between(1_000, 8_000) },
  ];
}

/**
 * Generates an operator's requests to roll back and resume a task version. Requires the `operator` actor on the first
 * client.
 */
export function drawVersionChanges(random: Random): readonly WorkItem[] {
  const change = (atMs: number, how: 'roll-back' | 'resume'): WorkItem =>
    operation(atMs, random.between(1, 3), {
      type: 'change-version',
      name: OPERATED,
      version: 'v2',
      change: how,
      force: true,
    });
  return [change(random.between(3_000, 12_000), 'roll-back'), change(random.between(18_000, 29_000), 'resume')];
}

/**
 * Duplicates each submission that has an expiring dedupe key. Both are sent concurrently, so that two API actors race
 * for the key.
 */
export function rivalsOf(items: readonly WorkItem[]): readonly WorkItem[] {
  return items
    .filter(({ message }) => (message['task'] as TaskDefinition | undefined)?.dedupeForMs !== undefined)
    .map((item) => ({
      ...item,
      message: { ...item.message, submissionId: `rival-${String(item.message['submissionId'])}` },
    }));
}
