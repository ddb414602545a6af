import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { processOutput, renderTable } from '../../terminal/output.js';
import { parseFlags, wholeNumbers } from '../flags.js';
import type { Totals } from './counters.js';

const HELP = `Prints what one no-op task costs an embedded scheduler with 100 slots. Needs Linux.

  --loads LIST    any of these (default: all)
                    lone     one task at a time, and its result()
                    single   submit(), with 200 calls in flight
                    results  the same, and each caller waits for result()
                    bulk     submitMany(), with 1,000 inputs per call
  --nodes LIST    the sizes of the Raft clusters, whose members share one process (default: 1,3)
  --tasks N       how many tasks to measure; the lone load runs a twentieth of them (default: 20000)
  --against DIR   also measure another build; DIR is its dist folder

Columns, all per task: CPU time; bytes written to disks and sockets; actor turns; requests to the store; comparisons
and operations in those requests; and calls that pack or unpack a record.`;

const LOADS = ['lone', 'single', 'results', 'bulk'];
const COLUMNS = ['CPU µs', 'bytes', 'turns', 'requests', 'operations', 'copies'];
const LONE_SHARE = 1 / 20;
const TIME_MAX_MS = 600_000;

const { values } = parseFlags({
  options: {
    loads: { type: 'string', default: LOADS.join() },
    nodes: { type: 'string', default: '1,3' },
    tasks: { type: 'string', default: '20000' },
    against: { type: 'string', multiple: true, default: [] },
    help: { type: 'boolean', short: 'h', default: false },
  },
});

function measure(dist: string, nodes: number, load: string, tasks: number): readonly string[] {
  const count = 4 * Math.ceil((load === 'lone' ? LONE_SHARE * tasks : tasks) / 4);
  const child = [fileURLToPath(new URL('measure.js', import.meta.url)), dist, String(nodes), load, String(count)];
  const totals = JSON.parse(
    execFileSync(process.execPath, child, { encoding: 'utf8', timeout: TIME_MAX_MS }),
  ) as Totals;
  return COLUMNS.map((name) => totals[name]!.toFixed(totals[name]! < 100 ? 2 : 0));
}

function main(): void {
  const loads = values.loads.split(',');
  const unknown = loads.find((load) => !LOADS.includes(load));
  if (unknown !== undefined) throw new RangeError(`--loads: there is no load "${unknown}"; use ${LOADS.join(', ')}`);
  const [tasks = 0] = wholeNumbers('tasks', values.tasks, 100, 1_000_000);
  const own = fileURLToPath(new URL('../..', import.meta.url));
  const rows = wholeNumbers('nodes', values.nodes, 1, 5).flatMap((nodes) =>
    loads.flatMap((load) =>
      [own, ...values.against].map((dist) => [
        dist === own ? 'this build' : dist,
        load,
        String(nodes),
        ...measure(dist, nodes, load, tasks),
      ]),
    ),
  );
  const output = processOutput();
  const header = ['BUILD', 'LOAD', 'NODES', 'CPU µs', ...COLUMNS.slice(1).map((name) => name.toUpperCase())];
  output.print(renderTable(output, header, rows, [2, 3, 4, 5, 6, 7, 8]));
}

if (values.help) console.log(HELP);
else main();
