// `npm run bench:processes` measures how fast the simulator runs Express servers, and whether its memory grows.
import { parseArgs } from 'node:util';
import { fromEventLoop, type Scenario } from '../../sim/user-index.js';
import { processOutput, renderTable } from '../../terminal/output.js';
import { wholeNumbers } from '../flags.js';
import { runOnce } from '../measure.js';
import { shopScenario } from './shop.js';

/** These seeds compile the modules and warm up the JIT. That cost is negligible in a long hunt. */
const WARM_UP_SEEDS = 5;
const MEMORY_SAMPLES = 5;

interface Memory {
  readonly afterSeeds: number;
  readonly heapMb: number;
  readonly rssMb: number;
}

interface Figures {
  readonly requests: number;
  readonly seeds: number;
  readonly stepsPerSeed: number;
  readonly simulatedSecondsPerSeed: number;
  readonly seedsPerMinute: number;
  readonly timesRealTime: number;
  /** CPU time includes V8's background threads, and does not depend on the machine's other load. */
  readonly seedsPerCpuMinute: number;
  readonly timesCpuTime: number;
  readonly memory: readonly Memory[];
}

async function measure(requests: number, seeds: number, hasBackups: boolean): Promise<Figures> {
  const scenario = shopScenario(requests, hasBackups);
  for (let seed = 1; seed <= WARM_UP_SEEDS; seed++) await timeSeed(scenario, seeds + seed);
  const total = { steps: 0, simulatedMs: 0, wallMs: 0, cpuMs: 0 };
  const memory: Memory[] = [];
  for (let seed = 1; seed <= seeds; seed++) {
    const run = await timeSeed(scenario, seed);
    for (const key of ['steps', 'simulatedMs', 'wallMs', 'cpuMs'] as const) total[key] += run[key];
    if (seed * MEMORY_SAMPLES >= (memory.length + 1) * seeds) memory.push(sampleMemory(seed));
  }
  return {
    requests,
    seeds,
    stepsPerSeed: total.steps / seeds,
    simulatedSecondsPerSeed: total.simulatedMs / seeds / 1000,
    seedsPerMinute: (seeds * 60_000) / total.wallMs,
    timesRealTime: total.simulatedMs / total.wallMs,
    seedsPerCpuMinute: (seeds * 60_000) / total.cpuMs,
    timesCpuTime: total.simulatedMs / total.cpuMs,
    memory,
  };
}

async function timeSeed(
  scenario: Scenario,
  seed: number,
): Promise<Record<'steps' | 'simulatedMs' | 'wallMs' | 'cpuMs', number>> {
  const [startedMs, startedCpu] = [performance.now(), process.cpuUsage()];
  const { steps, simulatedMs } = await fromEventLoop(() => runOnce(scenario, seed));
  const { user, system } = process.cpuUsage(startedCpu);
  return { steps, simulatedMs, wallMs: performance.now() - startedMs, cpuMs: (user + system) / 1000 };
}

function sampleMemory(afterSeeds: number): Memory {
  if (globalThis.gc === undefined) throw new Error('the benchmark needs node --expose-gc; use npm run bench:processes');
  globalThis.gc();
  const { heapUsed, rss } = process.memoryUsage();
  return { afterSeeds, heapMb: heapUsed / 1e6, rssMb: rss / 1e6 };
}

function printTable(columns: readonly Figures[]): void {
  const whole = (value: number): string => Math.round(value).toLocaleString('en-GB');
  const row = (name: string, cell: (figures: Figures) => string): string[] => [name, ...columns.map(cell)];
  const rows = [
    row('seeds', ({ seeds }) => whole(seeds)),
    row('steps per seed', ({ stepsPerSeed }) => whole(stepsPerSeed)),
    row('simulated s per seed', ({ simulatedSecondsPerSeed }) => simulatedSecondsPerSeed.toFixed(1)),
    row('seeds/min', ({ seedsPerMinute }) => whole(seedsPerMinute)),
    row('× real time', ({ timesRealTime }) => whole(timesRealTime)),
    row('seeds/min of CPU time', ({ seedsPerCpuMinute }) => whole(seedsPerCpuMinute)),
    row('× CPU time', ({ timesCpuTime }) => whole(timesCpuTime)),
    row('heap MB after each fifth', ({ memory }) => memory.map(({ heapMb }) => heapMb.toFixed(1)).join(' ')),
    row('RSS MB after each fifth', ({ memory }) => memory.map(({ rssMb }) => whole(rssMb)).join(' ')),
  ];
  const output = processOutput();
  const header = row('', ({ requests }) => `${whole(requests)} REQUESTS`);
  const numberColumns = columns.map((_, index) => index + 1);
  output.print(renderTable(output, header, rows, numberColumns));
}

const { values } = parseArgs({
  options: {
    requests: { type: 'string', default: '100,1000' },
    seeds: { type: 'string', default: '1000' },
    backups: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});
const sizes = wholeNumbers('requests', values.requests, 10, 100_000);
const seeds = wholeNumbers('seeds', values.seeds, 1, 1_000_000)[0]!;
const columns: Figures[] = [];
for (const requests of sizes) {
  // Larger workloads get fewer seeds, so that each takes about as long as the first.
  const count = Math.ceil((seeds * sizes[0]!) / requests);
  console.error(`${count} seeds of ${requests} requests`);
  columns.push(await measure(requests, count, values.backups));
}
if (values.json) console.log(JSON.stringify(columns, undefined, 2));
else printTable(columns);
