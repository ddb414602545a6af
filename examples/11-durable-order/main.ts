import { Scheduler } from 'orrery/tasks';
import { defineOrder } from './order.js';

const [command, id] = process.argv.slice(2);
if (id === undefined || !['place', 'approve', 'reject'].includes(command ?? '')) {
  console.error('usage: node main.js place|approve|reject ORDER_ID');
  process.exit(2);
}

const scheduler = new Scheduler({ folder: 'data' });
const order = defineOrder(scheduler, {
  charge: ({ cents }) => console.log(`charged ${cents} cents`),
  refund: ({ cents }) => console.log(`refunded ${cents} cents`),
  ship: () => console.log('handed to the carrier'),
});
await scheduler.start();

// With the same key, a second submission returns the existing run.
const run = await order.submit({ id, cents: 90_000 }, { key: id });
if (command === 'place') {
  while ((await run.heldBack()) === undefined && ['PENDING', 'RUNNING'].includes((await run.state()) ?? ''))
    await new Promise((resolve) => setTimeout(resolve, 50));
  console.log(`${run.id}: ${(await run.heldBack()) ?? (await run.result())}`);
} else {
  await run.signal('review', { approved: command === 'approve' });
  console.log(`${run.id}: ${await run.result()}`);
}
await scheduler.close();
