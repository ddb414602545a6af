import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NodeOverview } from '../../../service/http/api/node-overview.js';
import { freePort } from '../../../test-support/free-port.js';
import type { Report } from './application.js';
import { flag, parseFlags } from '../../../bench/flags.js';

const KILLS = 2;
const TIMEOUT_MS = 3_600_000;
const { runs, heapMb } = parseFlags(
  'Passes far more bytes through a scheduler than its heap holds, and kills it twice.',
  {
    runs: flag.number('the number of runs; 300 fill the store', 2000, 300, 1e6),
    heapMb: flag.number('the size of the heap', 256, 1, 1e6),
  },
);
const folder = mkdtempSync(join(tmpdir(), 'orrery-capacity-'));
const http = `127.0.0.1:${await freePort()}`;
const seen = { succeeded: 0, peakPercent: 0, heldBack: '', advice: '' };

async function measure(): Promise<void> {
  const { capacity, advice } = (await (await fetch(`http://${http}/api/v1/status`)).json()) as NodeOverview;
  if (capacity) seen.peakPercent = Math.max(seen.peakPercent, Math.round((100 * capacity.used) / capacity.limit));
  if (advice?.includes('holds back') === true) seen.advice = advice;
}

/** Runs the application until it ends, or kills it when `killAt` runs have succeeded. */
async function runUntil(killAt: number): Promise<void> {
  const execArgv = [`--max-old-space-size=${heapMb}`];
  const child = fork(new URL('application.js', import.meta.url), [folder, http, String(runs)], {
    execArgv,
    timeout: TIMEOUT_MS,
  });
  child.on('message', (report: Report) => Object.assign(seen, report).succeeded >= killAt && child.kill('SIGKILL'));
  const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
  if (seen.succeeded >= killAt) console.log(`killed after ${seen.succeeded} runs`);
  else if (code !== 0) throw new Error(`the application ended with ${signal ?? code} after ${seen.succeeded} runs`);
}

// The application does not respond while it restarts.
setInterval(() => void measure().catch(() => undefined), 1_000).unref();
setInterval(
  () => console.error(`${seen.succeeded} of ${runs} runs, store at most ${seen.peakPercent}%`),
  30_000,
).unref();
try {
  for (let kill = 1; kill <= KILLS; kill++) await runUntil((kill * runs) / (KILLS + 1));
  await runUntil(Infinity);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
console.log(`${seen.succeeded} of ${runs} runs succeeded, and the store was at most ${seen.peakPercent}% full`);
console.log(`status: ${seen.advice}\nthe last run: ${seen.heldBack}`);
if (seen.succeeded < runs || seen.advice === '' || seen.heldBack === '') process.exitCode = 1;
