// The drill's application. It submits the runs that are missing, signals each once it waits, and reports to its parent.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Scheduler, type Run } from '../../service/tasks/index.js';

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
const count = scheduler.handle('count', (length: number) => length);
const document = scheduler.durable('document', async (_input: null, run) => {
  const original = await run.step('read', text);
  const translation = await run.step('translate', text);
  const length = await run.call('count', count, original.length + translation.length);
  await run.waitFor('review');
  return length;
});

/** Returns true if the run has succeeded. */
async function review(run: Run<number>): Promise<boolean> {
  if (['PENDING', 'RUNNING'].includes((await run.state()) ?? '')) {
    if ((await run.heldBack())?.includes('"review"') === true) await run.signal('review', null, { key: 'once' });
    return false;
  }
  const length = await run.result();
  if (length !== 2 * RESULT_BYTES) throw new Error(`${run.id} has returned ${JSON.stringify(length)}`);
  return true;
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
for (let polls = 0; polls < 120; polls++) {
  const heldBack = await last.heldBack();
  if (heldBack?.includes('room in the store') === true) {
    report({ heldBack });
    break;
  }
  await sleep(500);
}
const open = new Set(runs);
// Runs start roughly in order, so the first open ones are polled. The window widens if none of them ends.
for (let window = 64; open.size > 0; await sleep(100)) {
  const before = open.size;
  await Promise.all([...open].slice(0, window).map(async (run) => (await review(run)) && open.delete(run)));
  window = open.size < before ? 64 : window + 16;
  report({ succeeded: runs.length - open.size });
}
await scheduler.close();
process.disconnect();
