// The drill's application. It submits the runs that are missing, signals each once it waits, and reports to its parent.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Scheduler, type Run } from '../../../tasks/index.js';

export type Report = { readonly succeeded: number } | { readonly heldBack: string };

const RESULT_BYTES = 400_000;
const CONCURRENCY = 8;
const [folder, http, runCount] = process.argv.slice(2) as [string, string, string];

const report = (message: Report): void => void process.send!(message);
const text = (): string => randomBytes(0.75 * RESULT_BYTES).toString('base64');

const scheduler = new Scheduler({
  folder,
  http,
  concurrency: CONCURRENCY,
  log: (level, message, fields) => level === 'error' && console.error(message, fields),
});
/** The runs that are about to wait. Polling all runs would cost more than executing them. */
const arrived = new Set<string>();
const count = scheduler.handle('count', (length: number) => length);
const document = scheduler.durable('document', async (_input: null, run) => {
  const original = await run.step('read', text);
  const translation = await run.step('translate', text);
  const length = await run.call('count', count, original.length + translation.length);
  arrived.add(run.id);
  await run.waitFor('review');
  return length;
});

/** Signals a run if it waits for its review. Returns false if it does not. */
async function review(run: Run<unknown>): Promise<boolean> {
  const isWaiting = (await run.heldBack())?.includes('"review"') === true;
  if (isWaiting) await run.signal('review', null, { key: 'once' });
  return isWaiting;
}

process.on('disconnect', () => process.exit());
await scheduler.start();
const runs = await Promise.all(
  Array.from({ length: Number(runCount) }, (_, index) =>
    document.submit(null, { key: `d${String(index).padStart(6, '0')}` }),
  ),
);
// No run is signalled until the store is full of waiting runs.
const last = runs.at(-1)!;
const isRestart = last.isDuplicate;
for (let polls = 0; polls < 600 && !isRestart; polls++) {
  const heldBack = await last.heldBack();
  if (heldBack?.includes('room in the store') === true) {
    report({ heldBack });
    break;
  }
  await sleep(500);
}
const open = new Set(runs.map(({ id }) => id));
for (const run of runs) {
  void run.result().then((length) => {
    if (length !== 2 * RESULT_BYTES) throw new Error(`${run.id} has returned ${JSON.stringify(length)}`);
    open.delete(run.id);
    report({ succeeded: runs.length - open.size });
  });
}
// An earlier process may have left waiting runs.
for (let from = 0; isRestart && from < runs.length; from += 100)
  await Promise.all(
    runs
      .slice(from, from + 100)
      .filter(({ id }) => open.has(id))
      .map(review),
  );
while (open.size > 0) {
  await Promise.all(
    [...arrived].map(async (id) => (!open.has(id) || (await review(scheduler.run(id)))) && arrived.delete(id)),
  );
  await sleep(250);
}
await scheduler.close();
process.disconnect?.();
