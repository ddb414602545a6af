// Exercises of rollouts: which version a run gets, and when a version is rolled back.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scheduler, TaskOptions } from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import { expect, fail, outcomeOf, REACTION_MS, resultsOf, untilAborted, upTo } from '../expect.js';
import { sideBySide } from '../interruptions.js';
import { resultOf } from './parts.js';

type Rule = NonNullable<NonNullable<TaskOptions['rollout']>['rollBack']>;
/** A run's input, which says how its only attempt ends. `lags` succeeds after 500 ms, and `hangs` times out. */
type Attempt = 'succeeds' | 'fails' | 'hangs' | 'lags' | 'cancelled' | 'stable-fails' | 'stable-succeeds';

/**
 * A rule and a series of attempts. Only the last attempt rolls the version back, unless the rule is `never`. The
 * `stable-` attempts run the stable version, whose failures are subtracted from those of the new one.
 */
const STORIES: [Rule, (Attempt | 'resume')[]][] = [
  [{ window: 3, failures: 2 }, ['fails', 'succeeds', 'succeeds', 'fails', 'cancelled', 'succeeds', 'hangs']],
  [{ slowerThanMs: 400, slow: 2, failures: 3 }, ['lags', 'fails', 'succeeds', 'lags']],
  [{ failures: 1 }, ['stable-fails', 'stable-succeeds', 'fails', 'fails']],
  [{ window: 2, failures: 1 }, ['stable-fails', 'fails', 'fails', 'fails']],
  [{ failures: 2 }, ['fails', 'resume', 'fails', 'fails']],
  ['never', upTo(5).map(() => 'fails')],
];

async function work(attempt: Attempt, { signal }: { signal: AbortSignal }): Promise<void> {
  if (attempt === 'fails' || attempt === 'stable-fails') fail();
  if (attempt === 'hangs' || attempt === 'cancelled') await untilAborted(signal);
  if (attempt === 'lags') await sleep(500);
}

/** Plays one of `STORIES`, and checks after each attempt whether the version has been rolled back. */
async function follow(scheduler: Scheduler, index: number): Promise<void> {
  const [rollBack, story] = itemAt(STORIES, index);
  const versions = [{ name: 'next', run: scheduler.handle(`next${index}`, work), when: { isStable: 'false' } }];
  const task = scheduler.handle(`stable${index}`, work, {
    timeoutMs: 1_000,
    retry: { maxAttempts: 1 },
    rollout: { versions, rollBack },
  });
  for (const [at, event] of story.entries()) {
    // A manual rollback and resume, after which the version's earlier failures no longer count.
    if (event === 'resume') {
      await task.versions.rollBack('next');
      await task.versions.resume('next');
      continue;
    }
    const isStable = String(event === 'stable-fails' || event === 'stable-succeeds');
    const run = await task.submit(event, { attributes: { isStable } });
    await (event === 'cancelled' ? sleep(200).then(() => run.cancel()) : resultsOf([run]));
    await sleep(REACTION_MS);
    expect(
      `whether ${story.slice(0, at + 1).join()} rolls back under ${JSON.stringify(rollBack)}`,
      (await task.versions.list()).some(({ rolledBack }) => rolledBack !== null),
      at === story.length - 1 && rollBack !== 'never',
    );
  }
}

/** A run gets its version by weight, by its attributes, or by the hash of an attribute. */
async function choices(scheduler: Scheduler): Promise<void> {
  const input = new Set([1n]);
  const define = (name: string, options: TaskOptions = {}) =>
    scheduler.handle(
      name,
      (given: Set<bigint>) => {
        expect("a version's input", given, input);
        return name;
      },
      options,
    );
  const run = define('new');
  const shares = define('shares', {
    rollout: { versions: upTo(4).map((index) => ({ name: `v${index}`, run, weight: 25 })) },
  });
  expect(
    'the versions under weights of 100',
    new Set(await resultsOf(await shares.submitMany(upTo(4).map(() => input)))),
    new Set(['new']),
  );
  const versions = [
    { name: 'absent', run: scheduler.task<Set<bigint>, string>('absent'), when: { plan: 'absent' } },
    { name: 'both', run, when: { plan: 'beta', region: 'eu' } },
    // A customer's bucket must never change, and c17 has bucket 22.
    { name: 'hashed', run, hash: { of: 'customer', from: 22, to: 22 } },
  ];
  const task = define('old', { rollout: { versions } });
  const twin = define('twin', { rollout: { name: 'old', versions } });
  const cases = [
    [{ plan: 'absent' }, 'old'],
    [{ plan: 'beta' }, 'old'],
    [{ plan: 'beta', region: 'eu' }, 'new'],
    [{ customer: 'c17' }, 'new'],
    [{ customer: 'c18' }, 'old'],
  ] as const;
  for (const [attributes, version] of cases)
    expect(
      `the version for ${JSON.stringify(attributes)}`,
      await resultOf(task.submit(input, { attributes })),
      version,
    );
  const options = { attributes: { customer: 'c17' }, namespace: 'tenant', delayMs: 1_000 };
  const earlier = await twin.submit(input, options);
  expect(
    'the rollback of an unused version',
    await outcomeOf(task.versions.within('tenant').rollBack('hashed')),
    'TaskRejected',
  );
  await task.versions.within('tenant').rollBack('hashed', { force: true });
  expect('the version of an earlier run in a shared rollout', await earlier.result(), 'twin');
}

export function rolloutRules(): Promise<void> {
  return sideBySide([choices, ...STORIES.map((_, index) => (scheduler: Scheduler) => follow(scheduler, index))]);
}
