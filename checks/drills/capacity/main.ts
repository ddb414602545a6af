// Passes far more bytes through an embedded scheduler than its heap holds, and kills it twice.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NodeOverview } from '../../../service/http/api/node-overview.js';
import { freePort } from '../../../test-support/free-port.js';
import type { Report } from './application.js';
import { parseFlags } from '../../../bench/flags.js';

const KILLS = 2;
const TIMEOUT_MS = 3_600_000;
const { values } = parseFlags({
  options: { runs: { type: 'string', default: '2000' }, 'heap-mb': { type: 'string', default: '256' } },
});
const runs = Number(values.runs);
if (!Number.isInteger(runs) || runs < 300) throw new RangeError('--runs must be at least 300, so that the store fills');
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
  const execArgv = [`--max-old-space-size=${values['heap-mb']}`];
  const child = fork(new URL('application.js', import.meta.url), [folder, http, values.runs], {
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
