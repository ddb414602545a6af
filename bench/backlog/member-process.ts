import { monitorEventLoopDelay } from 'node:perf_hooks';
import { Scheduler } from '../../service/library/index.js';
import type { Answer, Order } from './orders.js';

// One member of a cluster with a backlog: does what its parent orders, one thing after the other, and ends with it.

const HOUR_MS = 3_600_000;
const SUBMITTED_TOGETHER = 5_000;
const WAITING = {
  delayed: { delayMs: 100 * HOUR_MS },
  held: { limit: { key: 'mail', starts: 1, perMs: 24 * HOUR_MS } },
};

const [, , configuration = '{}'] = process.argv;
const scheduler = new Scheduler(JSON.parse(configuration) as ConstructorParameters<typeof Scheduler>[0]);
const later = scheduler.handle('send-mail', (_mail: { readonly to: string; readonly template: string }) => null);
const now = scheduler.handle('no-op', () => null);
const delay = monitorEventLoopDelay({ resolution: 5 });

async function fill({ from, count, waiting, inputBytes }: Extract<Order, { kind: 'fill' }>): Promise<void> {
  for (let at = from; at < from + count; at += SUBMITTED_TOGETHER) {
    const mails = Array.from({ length: Math.min(SUBMITTED_TOGETHER, from + count - at) }, (_, n) => ({
      to: `user-${at + n}@example.org`,
      template: `welcome${'.'.repeat(inputBytes)}`,
    }));
    await later.submitMany(mails, WAITING[waiting]);
  }
}

async function tasksPerSecond(inFlight: number, seconds: number): Promise<number> {
  const untilMs = performance.now() + 1000 * seconds;
  let done = 0;
  const submitOn = async (): Promise<void> => {
    do {
      await (await now.submit(null)).result();
      done += 1;
    } while (performance.now() < untilMs);
  };
  await Promise.all(Array.from({ length: inFlight }, submitOn));
  return done / seconds;
}

async function obey(order: Order): Promise<number> {
  switch (order.kind) {
    case 'fill':
      await fill(order);
      return order.count;
    case 'run':
      return tasksPerSecond(order.inFlight, order.seconds);
    case 'watch-loop':
      delay.reset();
      return 0;
    case 'collect':
      globalThis.gc?.();
      return process.pid;
    case 'loop-delay':
      return delay.percentile(order.percentile) / 1e6;
  }
}

process.on('disconnect', () => process.exit(0));
process.on('message', (order: Order) => {
  obey(order).then(
    (value) => process.send?.({ value } satisfies Answer),
    (error: unknown) => process.send?.({ failure: String(error) } satisfies Answer),
  );
});
await scheduler.start();
delay.enable();
process.send?.({ value: process.pid } satisfies Answer);
