import { expect, test } from 'vitest';
import { PlanningNode } from '../../service/node/planning-node.fixture.js';
import type { TaskDefinition } from '../model/task.js';
import { taskOf } from '../single-node.fixture.js';
import { KEYS, lastPartOf, rolloutKey } from '../store/keys.js';
import { put } from '../store/operations.js';

const KEPT_MS = 5_000;
const HISTORY = { retentionMs: KEPT_MS, dedupeKeyMs: KEPT_MS, pruneEveryMs: 1_000 };
const YEARLY = {
  kind: 'cron',
  expression: '0 0 1 6 *',
  timeZone: 'UTC',
  misfire: 'skip',
  misfireGraceMs: 0,
  overlap: 'skip',
} as const;

function withRollout(task: TaskDefinition): TaskDefinition {
  const versions = [
    {
      name: 'v2',
      executor: { kind: 'function', name: 'next', input: null } as const,
      simulate: task.simulate,
      weight: 100,
    },
  ];
  return { ...task, rollout: { name: task.id, stable: 'v1', versions, rollBack: null } };
}

function runOnce(node: PlanningNode, name: string, submissionId = '1'): void {
  node.request({ type: 'submit', submissionId, task: withRollout(taskOf(name)), keepsSchedule: true });
  node.work(1_500, 0);
}

function namesUnder(node: PlanningNode, prefix: string): readonly string[] {
  return node.read(prefix).map(({ key }) => lastPartOf(key));
}

test('an idle rollout is removed, unless it has a schedule or a rollback', () => {
  const node = new PlanningNode(HISTORY);
  node.request({ type: 'submit', submissionId: 's', task: withRollout(taskOf('scheduled', YEARLY)) });
  node.request({ type: 'change-schedule', taskId: 'scheduled', change: 'pause' });
  node.request({ type: 'change-version', name: 'resumed', version: 'v2', change: 'roll-back', force: true });
  node.request({ type: 'change-version', name: 'resumed', version: 'v2', change: 'resume' });
  node.request({ type: 'change-version', name: 'rolled-back', version: 'v2', change: 'roll-back', force: true });
  for (const name of ['idle', 'scheduled']) runOnce(node, name);
  expect(namesUnder(node, KEYS.rollouts)).toEqual(['idle', 'resumed', 'rolled-back', 'scheduled']);
  for (let n = 0; n < 6; n++) runOnce(node, 'busy', String(n));
  expect(namesUnder(node, KEYS.rollouts)).toEqual(['busy', 'rolled-back', 'scheduled']);
  expect(namesUnder(node, KEYS.rolledBack)).toEqual(['rolled-back']);
  expect(node.request({ type: 'rollouts', name: 'busy' })).toMatchObject({
    rollouts: [{ versions: [{ attempts: 6 }] }],
  });
});

test('a rollback is removed after 400 idle days, and a dispatcher that cached it still assigns the task', () => {
  const node = new PlanningNode(HISTORY);
  node.request({ type: 'change-version', name: 'old', version: 'v2', change: 'roll-back', force: true });
  runOnce(node, 'old');
  const record = node.read(rolloutKey('old'))[0]!.value as object;
  node.write([put(rolloutKey('old'), { ...record, idleSinceMs: -400 * 86_400_000 })]);
  node.passMs(2_000, 50);
  expect([...node.read(KEYS.rollouts), ...node.read(KEYS.rolledBack)]).toEqual([]);
  runOnce(node, 'old', '2');
  expect(node.completed).toHaveLength(2);
});
