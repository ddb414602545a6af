import { PROBES, type Application, type Job, type Operation } from './application.js';
import type { Dice } from './dice.js';
import { API_EXERCISES, FLOW_EXERCISES, REMOTE_EXERCISES } from './operating-exercises.js';
import { INTERRUPTED_EXERCISES, LIBRARY_EXERCISES, RACE_EXERCISES, type Exercise } from './themes.js';

export function drawOperations(dice: Dice, application: Application, jobs: readonly Job[]): Operation[] {
  const { theme, features, cluster } = application;
  const gapsMs = dice.list(2, 6, () => dice.pick([0, dice.between(480, 530), 900]));
  const operations: (Operation | undefined)[] = [
    ...drawForTheme(dice, application),
    dice.maybe(theme === 'pauses' ? 1 : 6, {
      kind: 'pause',
      task: dice.pick(jobs).program.task,
      forMs: dice.between(500, 4_000),
    }),
    dice.maybe(features.includes('signals') ? 1 : 10, { kind: 'cart', isPaused: dice.oneIn(2), gapsMs }),
    dice.maybe(cluster ? 3 : 1, {
      kind: 'probe',
      probe: dice.pick(cluster ? [...PROBES, 'malformed-requests'] : PROBES),
    }),
    ...drawExercises(dice, application).map((exercise) => ({ kind: 'exercise' as const, exercise })),
  ];
  return operations.filter((operation) => operation !== undefined);
}

function drawForTheme(dice: Dice, { theme, members }: Application): Operation[] {
  const restart = {
    kind: 'restart',
    member: dice.pick(members),
    downMs: dice.pick([0, 3_000]),
    archive: 'kept',
  } as const;
  switch (theme) {
    case 'deploys':
      return dice.list(1, 2, () => ({
        kind: 'deploy',
        release: dice.pick(['plain', 'original', 'patched', 'patched']),
        graceMs: dice.pick([0, 300, 5_000]),
      }));
    case 'restart':
      return [{ ...restart, archive: dice.pick(['kept', 'deleted', 'damaged']) }];
    case 'restore':
      return [{ kind: 'restore', cancelsFirst: !dice.oneIn(3) }];
    case 'failover':
      return [{ kind: 'hand-over', to: dice.pick(members) }];
    case 'membership':
      return [{ kind: 'replace', stopsFirst: dice.oneIn(4), viaLearner: dice.oneIn(2) }];
    case 'outbox':
      return dice.list(0, 1, () => ({ kind: 'probe', probe: 'rejected-rows' }));
    case 'shared-archive':
      return [
        dice.pick<Operation>([
          { kind: 'archive-outage', forMs: dice.between(1_000, 5_000), restarted: dice.pick([[], ['n1']]) },
          { kind: 'archive-lock', forMs: dice.between(5_000, 9_000) },
        ]),
      ];
    default:
      return [];
  }
}

function drawExercises(dice: Dice, { settings, cluster, outlivesHistory }: Application): Exercise[] {
  // The pruning of the archive expects all runs to be old.
  if (outlivesHistory) return [];
  const local = [...LIBRARY_EXERCISES, ...FLOW_EXERCISES, ...RACE_EXERCISES, ...(cluster ? [] : INTERRUPTED_EXERCISES)];
  // Embedded seeds run the same exercises at a fraction of the cost.
  if (cluster !== undefined)
    return dice.list(0, 1, () => dice.pick(dice.pick([local, API_EXERCISES, REMOTE_EXERCISES])));
  if (settings !== 'config') return dice.some(5, local);
  return [...dice.some(3, local), ...dice.some(2, [...API_EXERCISES, ...REMOTE_EXERCISES])];
}
