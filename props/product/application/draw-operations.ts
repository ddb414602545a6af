import type { Application, Job, Operation } from './application.js';
import type { Hand } from './deal.js';
import type { Dice } from './dice.js';

/** Draws what the operator does in a seed: the operations of its theme, a few optional ones, and its exercises. */
export function drawOperations(
  dice: Dice,
  { probe, exercises }: Hand,
  application: Application,
  jobs: readonly Job[],
): Operation[] {
  const { theme, features, cluster } = application;
  // A cart's run ends 500 ms after its last item (`programs/host/durable.ts`), so the middle gap races with that end.
  const gapsMs = dice.list(2, 6, () => dice.pick([0, dice.between(480, 530), 900]));
  // `maybe(1, …)` always returns its operation, so a theme or feature that needs one gets it.
  const operations: (Operation | undefined)[] = [
    ...drawForTheme(dice, application),
    dice.maybe(theme === 'pauses' ? 1 : 6, {
      kind: 'pause',
      task: dice.pick(jobs).program.task,
      forMs: dice.between(500, 4_000),
    }),
    dice.maybe(features.includes('signals') ? 1 : 10, { kind: 'cart', isPaused: dice.oneIn(2), gapsMs }),
    dice.maybe(cluster ? 3 : 1, { kind: 'probe', probe }),
    ...exercises.map((exercise) => ({ kind: 'exercise' as const, exercise })),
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
