// Deploys new code while durable runs wait. Patched code keeps each run on its branch. Code that does not match a run's
// journal pauses the run until a later deploy.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Run, Scheduler } from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import { schemaOf } from '../../host/tasks.js';
import { expect, expectMention, expectMs, REACTION_MS, resultsOf, untilAborted } from '../expect.js';
import { OwnScheduler } from '../interruptions.js';
import { scriptOf } from './durable-cases.js';
import { Ledger } from './ledger.js';

/** The ways in which the new code differs from the journal. */
const CHANGES = ['renamed', 'removed', 'kind', 'handler', 'schema'] as const;
/** `patched` guards new code with `run.patched`, and `deprecated` has dropped the old branch. */
type Version = 'old' | 'patched' | 'deprecated';

/**
 * Registers a function that returns the branches that it takes before and after a wait. With the input `interrupted`,
 * the old version's step hangs.
 */
function registerPatch(scheduler: Scheduler, version: Version): void {
  scheduler.durable('patch', async (input: string, run) => {
    const branch = (): Promise<string> => {
      if (version === 'deprecated') run.deprecatePatch('change');
      const name = version === 'deprecated' || (version === 'patched' && run.patched('change')) ? 'new' : 'old';
      return run.step(name, ({ signal }) =>
        input === 'interrupted' && version === 'old' ? untilAborted(signal) : name,
      );
    };
    if (input === 'waits first') await run.waitFor('go');
    const first = await branch();
    if (input === 'waits') await run.waitFor('go');
    return `${first} ${await branch()}`;
  });
}

/**
 * Registers a function for one of `CHANGES`, named by the ledger. In the version `patched`, it has that change, and no
 * longer matches its journal.
 */
function registerChange(scheduler: Scheduler, version: Version, ledger: Ledger): void {
  const change = version === 'patched' && ledger.name;
  if (change === 'handler') return void scheduler.handle(ledger.name, () => 'handler');
  scheduler.durable(
    ledger.name,
    async (input, run) => {
      ledger.expectConstant("the schema's default", input);
      if (change === 'removed') return 'removed';
      await (change === 'kind' ? run.sleep('book', { ms: 0 }) : scriptOf(run, ledger).book(change || 'book'));
      return run.waitFor('go');
    },
    { schema: schemaOf(() => (change === 'schema' ? undefined : { id: randomUUID() })) },
  );
}

/** Deploys `old`, `patched`, `old` again and `deprecated`. There is one run in `changed` for each of `CHANGES`. */
export async function deploys(): Promise<void> {
  let version: Version = 'old';
  const ledgers = CHANGES.map((change) => new Ledger(change));
  const own = await new OwnScheduler((scheduler) => {
    registerPatch(scheduler, version);
    for (const ledger of ledgers) registerChange(scheduler, version, ledger);
  }).start();
  const deploy = async (next: Version, stop: 'close' | 'crash'): Promise<void> => {
    await sleep(2 * REACTION_MS);
    await own[stop]();
    version = next;
    await own.start();
  };
  // A handle belongs to one scheduler, so each deploy needs new ones.
  const current = ({ id }: Run<unknown>): Run<unknown> => own.scheduler.run(id);
  const wake = (runs: Run<unknown>[]) => Promise.all(runs.map((run) => current(run).signal('go', 'woken')));
  // The input says where a run is at the first deploy: waiting between its two branches, waiting before both, or inside
  // its first step.
  const older = await own.scheduler.task('patch').submitMany(['waits', 'waits first', 'interrupted']);
  const changed = await Promise.all(CHANGES.map((change) => own.scheduler.task(change).submit(null)));

  await deploy('patched', 'crash');
  // The changed runs wake up and are paused, because their code differs. The first of them is cancelled instead.
  await Promise.all([wake([...older.slice(0, 2), ...changed.slice(1)]), current(itemAt(changed, 0)).cancel()]);
  expect('the branches of older runs', await resultsOf(older.map(current)), ['old old', 'new new', 'old old']);
  const newer = await own.scheduler.task('patch').submit('waits');
  await sleep(REACTION_MS);
  expectMention('why a run is paused', await current(itemAt(changed, 1)).heldBack(), 'book');

  // The rollback lets the changed runs continue, and pauses the newer run, which has taken the patched branch.
  await deploy('old', 'close');
  await wake([newer]);
  expect('the runs after a rollback', await resultsOf(changed.map(current)), ['CANCELLED', ...Array(4).fill('woken')]);
  ledgers.forEach((ledger, index) => ledger.expectCalls(index === 0 ? 'book -book' : 'book'));

  await deploy('deprecated', 'close');
  const deployedMs = performance.now();
  expect('the branches of a newer run', await current(newer).result(), 'new new');
  expectMs('the wait of a paused run after a deploy', performance.now() - deployedMs, 0, 2_000);
  await own.close();
}
