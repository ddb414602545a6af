import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { flag, parseFlags } from '../flags.js';
import { printTable } from '../tables.js';
import type { Totals } from './counters.js';

const HELP = `Prints what one no-op task costs an embedded scheduler with 100 slots. Needs Linux.

Loads:
  lone     one task at a time, and its result()
  single   submit(), with 200 calls in flight
  results  the same, and each caller waits for result()
  bulk     submitMany(), with 1,000 inputs per call

Columns, all per task: CPU time; bytes written to disks and sockets; actor turns; requests to the store; comparisons
and operations in those requests; and calls that pack or unpack a record.`;

const COLUMNS = ['CPU µs', 'bytes', 'turns', 'requests', 'operations', 'copies'];
const LONE_SHARE = 1 / 20;
const TIME_MAX_MS = 600_000;

const flags = parseFlags(HELP, {
  loads: flag.someOf('the loads', ['lone', 'single', 'results', 'bulk']),
  nodes: flag.numbers('the sizes of the Raft clusters, whose members share one process', [1, 3], 1, 5),
  tasks: flag.number('how many tasks to measure; the lone load runs a twentieth of them', 20_000, 100, 1_000_000),
});

function measure(nodes: number, load: string, tasks: number): readonly string[] {
  const count = 4 * Math.ceil((load === 'lone' ? LONE_SHARE * tasks : tasks) / 4);
  const child = [fileURLToPath(new URL('measure.js', import.meta.url)), String(nodes), load, String(count)];
  const totals = JSON.parse(
    execFileSync(process.execPath, child, { encoding: 'utf8', timeout: TIME_MAX_MS }),
  ) as Totals;
  return COLUMNS.map((name) => totals[name]!.toFixed(totals[name]! < 100 ? 2 : 0));
}

const rows = flags.nodes.flatMap((nodes) =>
  flags.loads.map((load) => [load, String(nodes), ...measure(nodes, load, flags.tasks)]),
);
printTable(['load', 'nodes', ...COLUMNS], rows);
