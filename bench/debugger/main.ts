import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { BUILT_IN_NAMES } from '../../props/built-in-scenarios.js';
import { formatNumber, processOutput } from '../../terminal/output.js';
import { launchChromium, newPage, openFile, settled } from '../../web/debugger/chromium.fixture.js';
import { printTable } from '../tables.js';
import { OPENED, panning, steppingBack } from './in-page.js';
import { flag, parseFlags } from '../flags.js';

const FRAMES = 120;
const STEPS = 30;
/** The lowest acceptable frame rate. A browser at 60 frames per second occasionally drops a frame. */
const FRAME_RATE_LEAST = 59;
/**
 * Zoom levels, as the number of times that the visible range is halved. Around level 12 the chart switches from
 * histograms to individual arrows, so that level has the most arrows to draw.
 */
const ZOOMS = [1, 6, 11, 12, 13, 14, 17];

const { builtIn } = parseFlags('Measures the debugger in Chromium without a GPU. Exits with 1 if a target is missed.', {
  builtIn: flag.on("instead, check the size of each built-in scenario's file, and its fingerprint in the browser"),
});
const output = processOutput();
const browser = await launchChromium();
const page = await newPage(browser);
const system = await browser.newBrowserCDPSession();
const folder = mkdtempSync(join(tmpdir(), 'orrery-debugger-'));
const file = join(folder, 'run.html');
const rows: string[][] = [];

function report(what: string, value: number, isMet?: boolean, processorMs?: number): void {
  const aim = isMet === undefined ? '' : isMet ? 'met' : 'MISSED';
  rows.push([what, formatNumber(value), processorMs === undefined ? '' : formatNumber(processorMs), aim]);
  output.note(`${what}: ${formatNumber(value)}`);
  if (isMet === false) process.exitCode = 1;
}

/** Writes the debugger file and returns its number of events. */
function writePage(scenario: string): number {
  const args = [join(import.meta.dirname, '../../cli/main.js'), 'ui', scenario, '--seed', '1', '--html', file];
  return Number(
    /([\d,]+) events/.exec(execFileSync(process.execPath, args, { encoding: 'utf8' }))![1]!.replaceAll(',', ''),
  );
}

/** Measures the wall time and CPU time of `work`. The CPU time covers all of the browser's processes. */
async function timed<T>(work: () => Promise<T>): Promise<{ result: T; wallMs: number; processorMs: number }> {
  const usedMs = async (): Promise<number> =>
    (await system.send('SystemInfo.getProcessInfo')).processInfo.reduce((sum, { cpuTime }) => sum + cpuTime * 1000, 0);
  const [beforeMs, startMs] = [await usedMs(), performance.now()];
  return { result: await work(), wallMs: performance.now() - startMs, processorMs: (await usedMs()) - beforeMs };
}

async function measureBuiltIn(): Promise<void> {
  for (const name of BUILT_IN_NAMES) {
    const events = writePage(name);
    await openFile(page, file);
    const { size } = statSync(file);
    const isMet = size < 2_000_000 && (await page.isVisible('#status .good'));
    report(`${name}, ${formatNumber(events)} events: kB (under 2,000, same fingerprint as Node)`, size / 1000, isMet);
  }
}

async function measureLongRun(): Promise<void> {
  output.note('simulating a million events');
  const events = writePage(join(import.meta.dirname, 'long-run.js'));
  report('events (a million)', events, events >= 1_000_000);
  report('file, kB', statSync(file).size / 1000);
  const opening = await timed(() => page.goto(pathToFileURL(file).href).then(() => page.evaluate(OPENED)));
  report('time to open, ms (under 3,000)', opening.wallMs, opening.wallMs < 3000, opening.processorMs);
  const simulating = await timed(() => page.waitForSelector('#status :is(.good, .bad)', { timeout: 900_000 }));
  report(
    'time until states are available, ms (same fingerprint as Node)',
    simulating.wallMs,
    await page.isVisible('#status .good'),
    simulating.processorMs,
  );
  for (const share of [1, 0.1, 0.5]) {
    const event = Math.floor(events * share);
    await page.evaluate(`location.hash = 'event=${event}'`);
    await page.waitForSelector(`.position:has-text("event ${formatNumber(event)} of")`);
    await settled(page);
    const { result, processorMs } = await timed(() => page.evaluate<number[]>(steppingBack(STEPS)));
    const slowestMs = Math.max(...result);
    report(
      `slowest of ${STEPS} steps back from event ${formatNumber(event)}, ms (under 100)`,
      slowestMs,
      slowestMs < 100,
      processorMs / STEPS,
    );
  }
  for (let zoom = 1; zoom <= ZOOMS.at(-1)!; zoom++) {
    await page.keyboard.press('w');
    if (!ZOOMS.includes(zoom)) continue;
    const { result, processorMs } = await timed(() => page.evaluate<number>(panning(FRAMES)));
    const rate = (FRAMES * 1000) / result;
    report(
      `panning over 1/${formatNumber(2 ** zoom)} of the run, frames/s (60)`,
      rate,
      rate >= FRAME_RATE_LEAST,
      processorMs / FRAMES,
    );
  }
}

try {
  await (builtIn ? measureBuiltIn() : measureLongRun());
  printTable(['measurement (target)', 'measured', 'CPU ms each', ''], rows);
} finally {
  await browser.close();
  rmSync(folder, { recursive: true, force: true });
}
