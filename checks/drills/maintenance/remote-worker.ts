// A remote worker of the upgrade drill, which runs on the library of any build. It reports its effects to the drill.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { applyEffect } from '../../../props/trials/cluster/in-node/functions.js';
import type * as Library from '../../../tasks/index.js';

export interface WorkerSettings {
  /** The folder of the build whose library to load. */
  readonly clone: string;
  readonly name: string;
  readonly url: readonly string[];
  readonly token: string;
}
type Input = { readonly workMs: number };

const { clone, ...connection } = JSON.parse(process.argv[2] ?? '') as WorkerSettings;
const { exports } = JSON.parse(readFileSync(join(clone, 'package.json'), 'utf8')) as {
  exports: { './tasks': { default: string } };
};
const { Scheduler } = (await import(pathToFileURL(join(clone, exports['./tasks'].default)).href)) as typeof Library;

const scheduler = new Scheduler({ ...connection, slots: 16 });
scheduler.handle('work', async ({ workMs }: Input, { idempotencyKey, attempt, fencingToken }) => {
  await wait(workMs);
  await applyEffect({ executionId: idempotencyKey, attempt, fencingToken });
});
// A run that sleeps through an upgrade replays a journal that the other release wrote.
scheduler.durable('durable-work', async ({ workMs }: Input, run) => {
  const executionId = await run.step('prepare', () => run.id);
  await run.sleep('rest', { ms: workMs });
  await run.step('apply', ({ attempt, fencingToken }) => applyEffect({ executionId, attempt, fencingToken }));
});

process.on('disconnect', () => process.exit(1));
process.on('SIGTERM', () => void scheduler.close({ graceMs: 60_000 }).then(() => process.exit(0)));
await scheduler.start();
console.log('the worker has started');
