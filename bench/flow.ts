// Compares the throughput of no-op tasks without keys, with fairness keys and with order keys.
import { setTimeout as wait } from 'node:timers/promises';
import { Scheduler, type SubmitOptions } from '../tasks/index.js';
import { flag, parseFlags } from './flags.js';
import { median } from './medians.js';
import { printTable } from './tables.js';
import { startCounting } from './task-cost/counters.js';
import { inTemporaryFolder } from './temporary-folder.js';
import { usedCpuMs } from './usage.js';

const HELP = `Compares no-op tasks without keys, with fairness keys and with order keys, on an embedded scheduler with 100
slots. The variants take turns. Each ratio is the median of the rounds, and compares a variant with "none" in its round.

The load "steady" calls submit(), with 200 calls in flight, while the tasks run. With "backlog", no task finishes
until all are submitted.`;

const SLOTS = 100;
const IN_FLIGHT = 200;
const COUNTS = ['turns', 'requests', 'operations'];
const TIME_MAX_MS = 600_000;

const flags = parseFlags(HELP, {
  keys: flag.numbers('the numbers of distinct keys', [10_000], 1, 1_000_000),
  tasks: flag.number('the tasks in each measurement', 20_000, 100, 1_000_000),
  rounds: flag.number('the number of rounds', 3, 1, 100),
  loads: flag.someOf('the loads', ['steady', 'backlog']),
  counts: flag.on('also count turns, store requests and operations per task, which slows the tasks down'),
});

interface Variant {
  readonly name: string;
  readonly optionsOf: (index: number) => SubmitOptions;
}

/** Microseconds of wall time and of CPU time, and any counts, all per task. */
type Cost = Readonly<Record<string, number>>;
type Measure = (load: string, variant: Variant, tasks: number) => Promise<Cost>;

function variantsOf(keyCounts: readonly number[]): readonly Variant[] {
  return [
    { name: 'none', optionsOf: () => ({}) },
    ...keyCounts.flatMap((keys): Variant[] => [
      { name: `${keys} fairness keys`, optionsOf: (index) => ({ fairnessKey: `key-${index % keys}` }) },
      { name: `${keys} order keys`, optionsOf: (index) => ({ orderKey: `key-${index % keys}` }) },
    ]),
  ];
}

function measurer(scheduler: Scheduler): Measure {
  const counters = flags.counts ? startCounting() : {};
  const totals = (): Cost => ({ ...counters, wall: 1000 * performance.now(), cpu: 1000 * usedCpuMs() });
  let finished = 0;
  let held: Promise<void> | undefined;
  const noop = async (_index: number): Promise<void> => {
    await held;
    finished++;
  };
  const task = scheduler.handle('noop', noop, { timeoutMs: TIME_MAX_MS });
  return async (load, { optionsOf }, tasks) => {
    let release = (): void => undefined;
    held = load === 'backlog' ? new Promise((resolve) => (release = resolve)) : undefined;
    finished = 0;
    let next = 0;
    const before = totals();
    const submitter = async (): Promise<void> => {
      while (next < tasks) await task.submit(next, optionsOf(next++));
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, submitter));
    release();
    for (const endMs = performance.now() + TIME_MAX_MS; finished < tasks; await wait(5)) {
      if (performance.now() > endMs) throw new Error(`only ${finished} of ${tasks} tasks finished`);
    }
    return Object.fromEntries(Object.entries(totals()).map(([name, total]) => [name, (total - before[name]!) / tasks]));
  };
}

async function rowsOf(measure: Measure, load: string): Promise<readonly (readonly string[])[]> {
  const { keys, tasks, rounds } = flags;
  const variants = variantsOf(keys);
  for (const variant of variants) await measure(load, variant, Math.ceil(tasks / 5));
  const costs = variants.map((): Cost[] => []);
  for (let round = 0; round < rounds; round++) {
    // Each round starts with another variant, so that no variant always follows the same one.
    for (let step = 0; step < variants.length; step++) {
      const index = (round + step) % variants.length;
      costs[index]!.push(await measure(load, variants[index]!, tasks));
    }
  }
  return variants.map(({ name }, index) => {
    const own = (field: string): number => median(costs[index]!.map((cost) => cost[field]))!;
    const ratio = (field: string): string =>
      median(costs[index]!.map((cost, round) => costs[0]![round]![field]! / cost[field]!))!.toFixed(2);
    const counts = flags.counts ? COUNTS.map((field) => own(field).toFixed(2)) : [];
    return [load, name, (1e6 / own('wall')).toFixed(0), ratio('wall'), own('cpu').toFixed(0), ratio('cpu'), ...counts];
  });
}

await inTemporaryFolder(async (folder) => {
  const scheduler = new Scheduler({ folder, concurrency: SLOTS });
  const rows: (readonly string[])[] = [];
  try {
    const measure = measurer(scheduler);
    await scheduler.start();
    for (const load of flags.loads) rows.push(...(await rowsOf(measure, load)));
  } finally {
    await scheduler.close({ graceMs: 0 });
  }
  const counts = flags.counts ? COUNTS.map((name) => name.toUpperCase()) : [];
  printTable(['LOAD', 'KEYS', 'TASKS/S', 'RATIO', 'CPU µs', 'RATIO BY CPU', ...counts], rows);
});
