import { flag, parseFlags } from '../flags.js';
import { printRows } from '../tables.js';
import { COORDINATORS } from './cluster.js';
import { measureBacklog, type Figures, type Plan } from './measure.js';

const flags = parseFlags('Measures how a backlog of waiting tasks affects throughput, memory, restarts and failover.', {
  pending: flag.numbers('numbers of waiting tasks', [10_000, 100_000], 1, 2_000_000),
  held: flag.on('waiting tasks are due but held by a limit, instead of delayed by days'),
  tenant: flag.on('like --held, but the waiting tasks have one fairness key, and the running tasks 100 others'),
  queued: flag.on('running tasks have three priorities and ten limits'),
  inFlight: flag.number('tasks submitted and without a result yet; there are 48 slots', 50, 1, 1000),
  prefetch: flag.number('total prefetch of all members', 0, 0, 1024),
  control: flag.on('compare with a second cluster that runs concurrently without a backlog'),
  inputBytes: flag.number('extra input bytes per waiting task', 0, 0, 400_000),
  seconds: flag.numbers('measuring time for no backlog, then for each size; the last value repeats', [10], 1, 600),
  coordinator: flag.oneOf('the coordinator', COORDINATORS),
  nodes: flag.number('members, all on this machine', 1, 1, 3),
  json: flag.on('print one JSON document'),
});

/** The results table draws throughput as bars. The bar for an empty backlog is this many characters long. */
const BAR_LENGTH = 10;

function print(all: readonly Figures[]): void {
  const none = all[0]!;
  const share = ({ tasksPerSecond, controlTasksPerSecond = none.tasksPerSecond }: Figures): number =>
    tasksPerSecond / controlTasksPerSecond;
  printRows(all, {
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
  });
}

function written(value: number, digits: number): string {
  return Number.isNaN(value) ? '–' : value.toFixed(digits);
}

if (flags.inFlight < flags.nodes) throw new RangeError('--in-flight must be at least --nodes');
const plan: Plan = {
  ...flags,
  pending: flags.pending.toSorted((left, right) => left - right),
  waiting: flags.tenant ? 'tenant' : flags.held ? 'held' : 'delayed',
  isQueued: flags.queued,
  hasControl: flags.control,
};
const figures = await measureBacklog(plan, console.error);
if (flags.json) console.log(JSON.stringify({ ...flags, figures }, null, 2));
else print(figures);
