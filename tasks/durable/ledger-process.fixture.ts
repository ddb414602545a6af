// Runs a durable function that prints each step. With a second argument, the process dies in the middle of that step.
import { writeSync } from 'node:fs';
import { Scheduler } from '../index.js';

const [settings = '', fatalStep] = process.argv.slice(2);
const scheduler = new Scheduler(JSON.parse(settings) as { folder: string });
const ledger = scheduler.durable('ledger', async (_input: null, run) => {
  for (const name of ['a', 'b', 'c']) {
    await run.step(name, ({ idempotencyKey, fencingToken }) => {
      writeSync(1, `${JSON.stringify({ name, idempotencyKey, fencingToken })}\n`);
      if (name === fatalStep) process.kill(process.pid, 'SIGKILL');
    });
  }
});
await scheduler.start();
await (await ledger.submit(null, { key: 'only' })).result();
await scheduler.close();
