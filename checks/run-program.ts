// The entry point of `npm run bench`, `npm run demo` and `npm run tool`. It starts the program that the first argument names.
import { execFileSync, spawn } from 'node:child_process';

const PROGRAMS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  bench: {
    actors: 'bench/peers/actors',
    archive: 'bench/archive/main',
    backlog: 'bench/backlog/main',
    bugs: 'bench/bugs/main',
    'capacity-drill': 'checks/drills/capacity/main',
    connectivity: 'bench/connectivity',
    databases: 'bench/databases/main',
    debugger: 'bench/debugger/main',
    durable: 'bench/durable/main',
    exploration: 'bench/exploration',
    features: 'bench/features/main',
    flow: 'bench/flow',
    growth: 'bench/growth/main',
    history: 'checks/day-of-history',
    idle: 'bench/idle',
    'large-state': 'bench/large-state/main',
    papers: 'bench/papers/papers',
    peers: 'bench/peers/main',
    processes: 'bench/processes/main',
    protocols: 'bench/protocols/main',
    'remote-drill': 'checks/drills/remote/main',
    'remote-path': 'bench/peers/remote-path',
    schedules: 'bench/schedules',
    sessions: 'checks/drills/remote/idle-sessions',
    'state-machine': 'bench/state-machine',
    'task-cost': 'bench/task-cost/main',
    throughput: 'bench/throughput/main',
    ticks: 'bench/ticks',
  },
  demo: {
    cluster: 'checks/drills/failover/main',
    drill: 'checks/drills/maintenance/main',
    recording: 'checks/drills/recording/main',
    recovery: 'checks/drills/recovery',
    upgrade: 'checks/drills/maintenance/upgrade',
  },
  tool: {
    applications: 'checks/applications/main',
    calendar: 'checks/calendar-oracle',
    'dashboard-pictures': 'checks/docs/generate/dashboard-pictures',
    'debugger-pictures': 'checks/docs/generate/debugger-pictures',
    'hunt-coverage': 'checks/hunt-coverage/main',
    portable: 'checks/portable/main',
  },
};
const NEED_GC = ['databases', 'durable', 'processes'];

function run(module: string, args: readonly string[], nodeFlags: readonly string[] = []): void {
  const child = spawn(process.execPath, [...nodeFlags, `dist/${module}.js`, ...args], { stdio: 'inherit' });
  // The terminal sends Ctrl-C to the child too. Wait until the child has stopped its nodes.
  process.on('SIGINT', () => undefined);
  process.on('SIGTERM', () => child.kill());
  child.on('exit', (code) => (process.exitCode = code ?? 1));
}

const [script = '', name = '', ...args] = process.argv.slice(2);
const programs = new Map(Object.entries(PROGRAMS[script] ?? {}));
const program = programs.get(name);
const usage = `npm run ${script} -- NAME [OPTIONS] runs one of: ${[...programs.keys()].join(', ')}`;

if (program !== undefined) {
  if (name === 'bugs') execFileSync('npm', ['ci', '--ignore-scripts', '--prefix', 'bench/bugs'], { stdio: 'inherit' });
  run(program, args, NEED_GC.includes(name) ? ['--expose-gc'] : []);
} else if (script === 'bench') {
  // The simulator's benchmarks are sections of one program, which validates their names.
  if (['-h', '--help'].includes(name)) console.log(`${usage}\n`);
  run('bench/main', process.argv.slice(3));
} else {
  console.error(usage);
  process.exitCode = 2;
}
