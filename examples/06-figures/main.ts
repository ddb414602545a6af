import { Scheduler } from 'orrery/tasks';

const SOLD = new Map([
  ['Berlin', 120],
  ['Wien', 80],
]);
const scheduler = new Scheduler({ folder: 'orrery-out/figures' });

const figures = scheduler
  .workflow<{ day: string }>('figures', { timeoutMs: 3_600_000 })
  .step('shops', [], () => [...SOLD.keys()])
  .each('sales', 'shops', (shop) => ({ shop, sold: SOLD.get(shop) ?? 0 }))
  .step('total', ['sales'], (_input, { sales }) => sales.reduce((sum, { sold }) => sum + sold, 0))
  .stepIf('praise', ['total'], { step: 'total', above: 150 }, ({ day }, { total }) => `${total} sold on ${day}`)
  .onFailure('alert', ['total'], ({ day }) => console.error(`no figures for ${day}`));

await scheduler.start();
const run = await figures.submit({ day: 'Monday' });
const { total, praise } = await run.result();
console.log(total, praise);
await scheduler.close();
