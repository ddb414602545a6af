import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as wait } from 'node:timers/promises';
import { Scheduler, type SchedulerSettings } from '../../tasks/index.js';
import { priorityAndLimitOf } from './queued.js';
import type { OrderResult, Order } from './orders.js';

// One member of the backlog benchmark. It executes its parent's commands one at a time, and exits with its parent.

const HOUR_MS = 3_600_000;
const SUBMITTED_TOGETHER = 5_000;
const PROBE_EVERY_MS = 50;
const PROBES_MAX = 2_400;
const TENANTS = 100;
const WAITING = {
  delayed: { delayMs: 100 * HOUR_MS },
  held: { limit: { key: 'mail', starts: 1, perMs: 24 * HOUR_MS } },
  tenant: { limit: { key: 'mail', starts: 1, perMs: 24 * HOUR_MS }, fairnessKey: 'big' },
};

const [, , configuration = '{}'] = process.argv;
const scheduler = new Scheduler({
  ...(JSON.parse(configuration) as SchedulerSettings),
  // Members are killed on purpose, so warnings are expected. Log only errors.
  log: (level, ...line) => void (level === 'error' && console.error(...line)),
});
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

async function tasksPerSecond({
  inFlight,
  seconds,
  atOnce,
  hasTenants,
}: Extract<Order, { kind: 'run' }>): Promise<number> {
  const untilMs = performance.now() + 1000 * seconds;
  let done = 0;
  const submitOn = async (): Promise<void> => {
    while (performance.now() < untilMs) {
      const options = {
        ...(atOnce !== undefined && priorityAndLimitOf(done, atOnce)),
        ...(hasTenants && { fairnessKey: `small-${done % TENANTS}` }),
      };
      await (await now.submit(null, options)).result();
      done += 1;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, submitOn));
  return done / seconds;
}

/**
 * Keeps submitting tasks until one completes. A single task would not be enough: it could be assigned to a dead worker
 * and wait for the lease to expire, or be rejected while the cluster is unavailable.
 */
async function probe(): Promise<number> {
  let isServed = false;
  const tryOne = async (): Promise<void> => {
    await (await now.submit(null)).result();
    isServed = true;
  };
  for (let count = 1; count <= PROBES_MAX; count++) {
    tryOne().catch(() => undefined);
    await wait(PROBE_EVERY_MS);
    if (isServed) return count;
  }
  throw new Error(`none of ${PROBES_MAX} tasks completed`);
}

async function execute(order: Order): Promise<number> {
  switch (order.kind) {
    case 'fill':
      await fill(order);
      return order.count;
    case 'run':
      return tasksPerSecond(order);
    case 'probe':
      return probe();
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
  execute(order).then(
    (value) => process.send?.({ value } satisfies OrderResult),
    (error: unknown) => process.send?.({ failure: String(error) } satisfies OrderResult),
  );
});
await scheduler.start();
delay.enable();
process.send?.({ value: process.pid } satisfies OrderResult);
