// Compares the throughput of no-op tasks without keys, with fairness keys and with order keys.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { Turn } from '../runtime/actor/turn.js';
import { Scheduler, type SubmitOptions } from '../tasks/index.js';
import { processOutput, renderTable } from '../terminal/output.js';
import { parseFlags, wholeNumbers } from './flags.js';
import { median } from './medians.js';
import { startCounting } from './task-cost/counters.js';

const HELP = `Compares no-op tasks without keys, with fairness keys and with order keys, on an embedded scheduler with 100
slots. The variants take turns. Each ratio is the median of the rounds, and compares a variant with "none" in its round.

  --keys LIST    the numbers of distinct keys (default: 10000)
  --tasks N      the tasks in each measurement (default: 20000)
  --rounds N     (default: 3)
  --loads LIST   any of these (default: both)
                   steady    submit(), with 200 calls in flight, while the tasks run
                   backlog   the same, but no task finishes until all are submitted
  --counts       also count turns, store requests and operations per task, which slows the tasks down`;

const SLOTS = 100;
const IN_FLIGHT = 200;
const LOADS = ['steady', 'backlog'];
const COUNTS = ['turns', 'requests', 'operations'];
const TIME_MAX_MS = 600_000;

const { values } = parseFlags({
  options: {
    keys: { type: 'string', default: '10000' },
    tasks: { type: 'string', default: '20000' },
    rounds: { type: 'string', default: '3' },
    loads: { type: 'string', default: LOADS.join() },
    counts: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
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
  const counters = values.counts ? startCounting(Turn.prototype) : {};
  const totals = (): Cost => {
    const { user, system } = process.cpuUsage();
    return { ...counters, wall: 1000 * performance.now(), cpu: user + system };
  };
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
  const variants = variantsOf(wholeNumbers('keys', values.keys, 1, 1_000_000));
  const [tasks = 0] = wholeNumbers('tasks', values.tasks, 100, 1_000_000);
  const [rounds = 0] = wholeNumbers('rounds', values.rounds, 1, 100);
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
    const counts = values.counts ? COUNTS.map((field) => own(field).toFixed(2)) : [];
    return [load, name, (1e6 / own('wall')).toFixed(0), ratio('wall'), own('cpu').toFixed(0), ratio('cpu'), ...counts];
  });
}

async function main(): Promise<void> {
  const loads = values.loads.split(',');
  const unknown = loads.find((load) => !LOADS.includes(load));
  if (unknown !== undefined) throw new RangeError(`--loads: there is no load "${unknown}"; use ${LOADS.join(', ')}`);
  const folder = mkdtempSync(join(tmpdir(), 'orrery-flow-'));
  const scheduler = new Scheduler({ folder, concurrency: SLOTS });
  const rows: (readonly string[])[] = [];
  try {
    const measure = measurer(scheduler);
    await scheduler.start();
    for (const load of loads) rows.push(...(await rowsOf(measure, load)));
  } finally {
    await scheduler.close({ graceMs: 0 });
    rmSync(folder, { recursive: true });
  }
  const counts = values.counts ? COUNTS.map((name) => name.toUpperCase()) : [];
  const header = ['LOAD', 'KEYS', 'TASKS/S', 'RATIO', 'CPU µs', 'RATIO BY CPU', ...counts];
  const output = processOutput();
  output.print(renderTable(output, header, rows, [...header.keys()].slice(2)));
}

if (values.help) console.log(HELP);
else await main();
