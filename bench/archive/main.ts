import { execFileSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { RunRecord } from '../../scheduler/model/index.js';
import { archived, finishedRun, openArchive } from '../../service/archive/runs.fixture.js';
import { flag, parseFlags } from '../flags.js';
import { printTable } from '../tables.js';
import { inTemporaryFolder } from '../temporary-folder.js';
import type { Figures, Mode } from './node-process.js';

const HELP = `Measures the SQLite archive of a single node. Needs Linux.

The runs belong to 100 tasks and cover six days. One in 50 has failed, and one in 10 has a key and an attribute. A query's
time is the slowest of five. CPU times are those of the node's main thread, and the lowest of the rounds.`;

const SPAN_MS = 6 * 86_400_000;
const BATCH = 5_000;

const { runs, tasks, rounds } = parseFlags(HELP, {
  runs: flag.numbers('the sizes of the archives to query; 0 skips the queries', [100_000, 1_000_000], 0, 10_000_000),
  tasks: flag.number('the no-op tasks in each round of the CPU measurement', 40_000, 10_000, 200_000),
  rounds: flag.number('how often to run them with and without the archive; 0 skips that', 3, 0, 20),
});

function runNumbered(number: number, endedMs: number): RunRecord {
  const task = `${number % 100 >= 90 ? 'acme:' : ''}task-${number % 100}`;
  const tagged = { dedupeKey: `order-${number}`, attributes: { customer: String(number % 997) } };
  return finishedRun({
    task,
    id: `${task}=${number}`,
    endedMs,
    durationMs: 20 + ((number * 7_919) % 2_000),
    ...(Math.floor(number / 100) % 50 === 0 && { error: `connect ECONNREFUSED 10.0.0.${number % 250}:5432` }),
    ...(number % 10 === 0 && { definition: tagged }),
  });
}

async function fill(folder: string, count: number): Promise<Figures> {
  const file = join(folder, 'archive', 'runs.sqlite');
  const archive = openArchive({ cluster: 'single', file });
  const nowMs = Date.now();
  for (let first = 0; first < count; first += BATCH) {
    const numbers = Array.from({ length: Math.min(BATCH, count - first) }, (_, offset) => first + offset);
    const batch = numbers.map((number) => runNumbered(number, nowMs - Math.ceil(SPAN_MS * (1 - number / count))));
    await archive.call('copy', batch.map(archived), nowMs);
  }
  await archive.close();
  return { 'file (MB)': statSync(file).size / 1e6, 'runs written per second': (1000 * count) / (Date.now() - nowMs) };
}

function measure(mode: Mode, count: number): Promise<Figures> {
  return inTemporaryFolder(async (folder) => {
    const written = mode === 'queries' ? await fill(folder, count) : {};
    const child = [fileURLToPath(new URL('node-process.js', import.meta.url)), mode, folder, String(count)];
    const printed = execFileSync(process.execPath, child, { encoding: 'utf8', timeout: 300_000 });
    return { ...(JSON.parse(printed) as Figures), ...written };
  });
}

function print(heads: readonly string[], columns: readonly Figures[]): void {
  const rows = Object.keys(columns[0]!).map((name) => [name, ...columns.map((column) => column[name]!.toFixed(1))]);
  printTable(['', ...heads], rows);
}

const sizes = runs.filter((size) => size > 0);
const queried: Figures[] = [];
for (const size of sizes) queried.push(await measure('queries', Math.max(size, 10_000)));
const heads = sizes.map((size) => `${size} RUNS`);
if (sizes.length > 0) print(heads, queried);

const loads: [Figures[], Figures[]] = [[], []];
for (let round = 0; round < rounds; round++) {
  loads[0].push(await measure('without-archive', tasks));
  loads[1].push(await measure('with-archive', tasks));
}
const lowest = (all: readonly Figures[]): Figures => ({
  'running a task (µs)': Math.min(...all.map(({ runUs }) => runUs!)),
  'removing it from the store (µs)': Math.min(...all.map(({ removeUs }) => removeUs!)),
});
if (rounds > 0) print(['WITHOUT ARCHIVE', 'WITH ARCHIVE'], loads.map(lowest));
