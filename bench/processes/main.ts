import { BroadcastChannel } from 'node:worker_threads';
import { hunt } from '../../sim/hunt/index.js';
import { flag, parseFlags } from '../flags.js';
import { printTable } from '../tables.js';
import { usedCpuMs } from '../usage.js';
import { MEMORY_CHANNEL, READINGS, shopModule, type Memory } from './hunted.js';
import { CLIENT_KINDS, type ClientKind } from './shop.js';

const MEMORY_SAMPLES = 5;
const RUN_TIMEOUT_MS = 600_000;

interface Figures {
  readonly requests: number;
  readonly client: ClientKind;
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

/** Runs the same hunt as `orrery hunt --workers 1 --no-verify`. The times include starting its thread and compiling. */
async function measure(requests: number, client: ClientKind, wantedSeeds: number): Promise<Figures> {
  const sampleSeeds = Math.max(READINGS, Math.ceil(wantedSeeds / MEMORY_SAMPLES));
  // The heap is measured at the start of a seed, so the last sample needs extra seeds.
  const seeds = sampleSeeds * MEMORY_SAMPLES + READINGS;
  const reference = {
    module: shopModule({ requests, client, sampleSeeds }),
    export: 'default',
    params: {},
  };
  const memory: Memory[] = [];
  const channel = new BroadcastChannel(MEMORY_CHANNEL);
  channel.onmessage = (event) => memory.push((event as { data: Memory }).data);
  const total = { steps: 0, simulatedMs: 0 };
  const [startedMs, startedCpuMs] = [performance.now(), usedCpuMs()];
  const [report] = await hunt({
    scenarios: [{ name: 'shop', reference }],
    seeds: { first: 1, last: seeds },
    workers: 1,
    placement: { kind: 'inline' },
    isGuarded: true,
    verify: 'none',
    failuresWanted: 1,
    limits: { timeoutMs: RUN_TIMEOUT_MS },
    onOutcome(_scenario, { run }) {
      total.steps += run.steps;
      total.simulatedMs += run.simulatedMs;
    },
  }).finally(() => channel.close());
  const wallMs = performance.now() - startedMs;
  const cpuMs = usedCpuMs() - startedCpuMs;
  const [failure] = report!.groups;
  if (failure !== undefined) throw new Error(`a seed failed, so the timing means nothing: ${JSON.stringify(failure)}`);
  return {
    requests,
    client,
    seeds,
    stepsPerSeed: total.steps / seeds,
    simulatedSecondsPerSeed: total.simulatedMs / seeds / 1000,
    seedsPerMinute: (seeds * 60_000) / wallMs,
    timesRealTime: total.simulatedMs / wallMs,
    seedsPerCpuMinute: (seeds * 60_000) / cpuMs,
    timesCpuTime: total.simulatedMs / cpuMs,
    memory,
  };
}

function print(columns: readonly Figures[]): void {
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
  const header = row('', ({ requests, client }) => `${whole(requests)} REQUESTS, ${client}`);
  printTable(header, rows);
}

const flags = parseFlags('Measures how fast the simulator runs Express servers, and whether its memory grows.', {
  requests: flag.numbers('the requests in a seed', [100, 1000], 10, 100_000),
  client: flag.someOf('how the client sends them', CLIENT_KINDS),
  seeds: flag.number('the seeds of the first size', 1000, 1, 1_000_000),
  json: flag.on('print one JSON document'),
});
if (globalThis.gc === undefined)
  throw new Error('the benchmark needs node --expose-gc; use npm run bench -- processes');
const columns: Figures[] = [];
for (const requests of flags.requests) {
  // Larger workloads get fewer seeds, so that each takes about as long as the first.
  const count = Math.ceil((flags.seeds * flags.requests[0]!) / requests);
  for (const client of flags.client) {
    console.error(`${count} seeds of ${requests} requests with ${client}`);
    columns.push(await measure(requests, client, count));
  }
}
if (flags.json) console.log(JSON.stringify(columns, undefined, 2));
else print(columns);
