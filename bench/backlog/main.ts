import { processOutput, renderTable } from '../../terminal/output.js';
import { parseFlags, wholeNumbers } from '../flags.js';
import { COORDINATORS } from './cluster.js';
import { measureBacklog, type Figures, type Plan } from './measure.js';

const HELP = `Measures how a backlog of waiting tasks affects throughput, memory, restart time and failover.

  --pending N,N,...  numbers of waiting tasks (10000,100000)
  --held             waiting tasks are due but held by a limit, instead of delayed by days
  --tenant           like --held, but the waiting tasks have one fairness key, and the running tasks 100 others
  --queued           running tasks have three priorities and ten limits
  --in-flight N      tasks submitted and without a result yet; there are 48 slots (50)
  --prefetch N       total prefetch of all members (0)
  --control          compare with a second cluster that runs concurrently without a backlog
  --input-bytes N    extra input bytes per waiting task (0)
  --seconds N,N,...  measuring time for no backlog, then for each size; the last value repeats (10)
  --coordinator C    ${COORDINATORS.join(', ')} (raft)
  --nodes N          members, all on this machine: 1 to 3 (1)
  --json             print one JSON document`;

const { values } = parseFlags({
  options: {
    pending: { type: 'string', default: '10000,100000' },
    held: { type: 'boolean', default: false },
    tenant: { type: 'boolean', default: false },
    queued: { type: 'boolean', default: false },
    'in-flight': { type: 'string', default: '50' },
    prefetch: { type: 'string', default: '0' },
    control: { type: 'boolean', default: false },
    'input-bytes': { type: 'string', default: '0' },
    seconds: { type: 'string', default: '10' },
    coordinator: { type: 'string', default: 'raft' },
    nodes: { type: 'string', default: '1' },
    json: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
});

/** The results table draws throughput as bars. The bar for an empty backlog is this many characters long. */
const BAR_LENGTH = 10;

function print(all: readonly Figures[]): void {
  const none = all[0]!;
  const share = ({ tasksPerSecond, controlTasksPerSecond = none.tasksPerSecond }: Figures): number =>
    tasksPerSecond / controlTasksPerSecond;
  const columns: Readonly<Record<string, (figures: Figures) => string>> = {
    pending: ({ pending }) => pending.toLocaleString('en'),
    'tasks/s': ({ tasksPerSecond }) => tasksPerSecond.toFixed(0),
    relative: (figures) => `${'█'.repeat(Math.round(BAR_LENGTH * share(figures)))} ${share(figures).toFixed(2)}`,
    MB: ({ memoryBytes }) => (memoryBytes / 1e6).toFixed(0),
    'kB per task': ({ memoryBytes, pending }) => written((memoryBytes - none.memoryBytes) / pending / 1000, 2),
    'restart s': ({ restartMs }) => written(restartMs / 1000, 1),
    'store restart s': ({ storeRestartMs }) => written(storeRestartMs / 1000, 1),
    'store startup s': ({ storeStartMs }) => written(storeStartMs / 1000, 1),
    'failover s': ({ takeOverMs }) => written(takeOverMs / 1000, 1),
    'loop delay ms': ({ loopDelayMs }) => loopDelayMs.map((ms) => ms.toFixed(0)).join(' / '),
    'while filling': ({ fillingDelayMs }) => fillingDelayMs.map((ms) => ms.toFixed(0)).join(' / '),
    snapshots: ({ snapshots }) => String(snapshots),
    losses: ({ losses }) => String(losses),
  };
  const heads = Object.keys(columns);
  const rows = all.map((figures) => Object.values(columns).map((cell) => cell(figures)));
  const output = processOutput();
  output.print(renderTable(output, heads, rows, [...heads.keys()]));
}

function written(value: number, digits: number): string {
  return Number.isNaN(value) ? '–' : value.toFixed(digits);
}

function planOfFlags(): Plan {
  const coordinator = COORDINATORS.find((name) => name === values.coordinator);
  if (coordinator === undefined) throw new RangeError(`--coordinator must be one of ${COORDINATORS.join(', ')}`);
  const pending = wholeNumbers('pending', values.pending, 1, 2_000_000).toSorted((left, right) => left - right);
  const [inputBytes = 0] = wholeNumbers('input-bytes', values['input-bytes'], 0, 400_000);
  const seconds = wholeNumbers('seconds', values.seconds, 1, 600);
  const [nodes = 1] = wholeNumbers('nodes', values.nodes, 1, 3);
  const [inFlight = 50] = wholeNumbers('in-flight', values['in-flight'], nodes, 1000);
  const [prefetch = 0] = wholeNumbers('prefetch', values.prefetch, 0, 1024);
  return {
    coordinator,
    nodes,
    pending,
    waiting: values.tenant ? 'tenant' : values.held ? 'held' : 'delayed',
    inputBytes,
    seconds,
    inFlight,
    prefetch,
    isQueued: values.queued,
    hasControl: values.control,
  };
}

async function main(): Promise<void> {
  if (values.help) return console.log(HELP);
  const plan = planOfFlags();
  const figures = await measureBacklog(plan, console.error);
  if (values.json) console.log(JSON.stringify({ ...plan, figures }, null, 2));
  else print(figures);
}

await main();
