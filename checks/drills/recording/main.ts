/**
 * `npm run demo -- recording --runs 20 --for 10m --at-once 4` records three-node clusters under load while nodes are
 * killed. It then checks and replays each run with `orrery recording check`.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Command } from 'commander';
import { durationMs, wholeNumber } from '../../../terminal/option-values.js';
import { formatCount, formatDuration } from '../../../terminal/output.js';
import { Cluster } from '../../../props/trials/cluster/cluster.js';
import { Ledger } from '../../../props/trials/cluster/ledger.js';
import { MAIN } from '../../../props/trials/cluster/process-group.js';
import { NODES } from '../example-workload.js';
import { recordRun } from './recorded-run.js';

const CHECK_LIMIT_MS = 1_800_000;
/** Clusters that share a machine use slower heartbeats, and stagger their starts and restarts. */
const SHARING = Object.freeze({ heartbeatMs: 500, electionTimeoutMs: { min: 3000, max: 6000 } });
const APART_MS = 35_000;

const options = new Command('npm run demo -- recording')
  .option('--runs <n>', 'number of clusters to run', wholeNumber(1, 1000), 1)
  .option('--for <time>', 'duration of the load on each cluster, such as 10m (default: 20s)', durationMs)
  .option('--at-once <n>', 'number of clusters to run concurrently', wholeNumber(1, 32), 1)
  .option('--keep <folder>', 'keep the data directories in this folder, even for runs that pass')
  .parse()
  .opts<{ runs: number; for?: number; atOnce: number; keep?: string }>();
const forMs = options.for ?? 20_000;
const running = new Set<Cluster>();
const interrupted = new AbortController();

/** Rejects with the command's output if a replay differs or a property fails. */
async function check(cluster: Cluster, settled: Date): Promise<string> {
  const directories = NODES.map((node) => cluster.dataDirectory(node));
  const checkOptions = ['--sink', cluster.dataDirectory('sink'), '--settled', settled.toISOString()];
  const args = [MAIN, 'recording', 'check', ...directories, ...checkOptions];
  return (await promisify(execFile)(process.execPath, args, { timeout: CHECK_LIMIT_MS, signal: interrupted.signal }))
    .stdout;
}

async function isRunGood(run: number): Promise<boolean> {
  const folder = resolve(options.keep ?? tmpdir());
  mkdirSync(folder, { recursive: true });
  const cluster = new Cluster(mkdtempSync(join(folder, 'orrery-recorded-')), new Ledger(), console.error);
  running.add(cluster);
  console.log(`starting run ${run} of ${options.runs} in ${cluster.folder}, for ${formatDuration(forMs)}`);
  try {
    const { tasks, kills, settled } = await recordRun(cluster, forMs, options.atOnce > 1 ? SHARING : {});
    const report = await check(cluster, settled);
    console.log(`run ${run} PASSED: ${formatCount(tasks, 'task')}, ${formatCount(kills, 'kill')}\n${report}`);
    if (options.keep === undefined) rmSync(cluster.folder, { recursive: true });
    return true;
  } catch (error) {
    const { message, stdout = '' } = error as Error & { readonly stdout?: string };
    console.log(`run ${run} FAILED (files kept in ${cluster.folder}): ${message}\n${stdout}`);
    return false;
  } finally {
    void cluster.close();
    running.delete(cluster);
  }
}

for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => {
    for (const cluster of running) void cluster.close();
    interrupted.abort();
    process.exit(130);
  });
}
let started = 0;
let good = 0;
await Promise.all(
  Array.from({ length: options.atOnce }, async (_, lane) => {
    await sleep(lane * Math.min(APART_MS, forMs / options.atOnce));
    while (started < options.runs) if (await isRunGood(++started)) good++;
  }),
);
console.log(`${good} of ${options.runs} runs passed the checks and replayed identically`);
process.exitCode = good === options.runs ? 0 : 1;
