// `npm run bench -- ticks` compares how fast Orrery's calendar and the croner library compute a schedule's next firing
// time. The two implementations alternate in one process, so their ratio is valid even on a busy machine.
import { Cron } from 'croner';
import { createCalendar } from '../runtime/node/calendar.js';
import { median } from './medians.js';
import { printTable } from './tables.js';

const FROM_MS = Date.UTC(2026, 0, 1);
const UNTIL_MS = Date.UTC(2036, 0, 1);
const ROUNDS = 5;
const TURN_MS = 200;
const SCHEDULES = [
  ['* * * * *', 'America/New_York'],
  ['30 2 * * *', 'America/New_York'],
  ['0 18 * * FRIL', 'America/New_York'],
  ['0 0 29 2 *', 'America/New_York'],
  ['30 2 * * *', 'UTC'],
] as const;

type Next = (afterMs: number) => number | undefined;

/**
 * Computes a schedule's consecutive firing times, starting over after ten years. Returns how many were computed per
 * second.
 */
function speedOf(next: Next): number {
  const startedAtMs = performance.now();
  let ticks = 0;
  let atMs = FROM_MS;
  for (; performance.now() - startedAtMs < TURN_MS; ticks++) {
    atMs = next(atMs) ?? FROM_MS;
    if (atMs > UNTIL_MS) atMs = FROM_MS;
  }
  return (ticks * 1000) / (performance.now() - startedAtMs);
}

const rows = SCHEDULES.map(([expression, timeZone]) => {
  const croner = new Cron(expression, { timezone: timeZone, paused: true });
  const ours: number[] = [];
  const others: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const calendar = createCalendar();
    ours.push(speedOf((afterMs) => calendar.nextTick(expression, timeZone, afterMs)));
    others.push(speedOf((afterMs) => croner.nextRun(new Date(afterMs))?.getTime()));
  }
  const [here, there] = [median(ours)!, median(others)!];
  const figures = [here, there].map((ticks) => Math.round(ticks).toLocaleString('en-GB'));
  return [`${expression} ${timeZone}`, ...figures, `${(here / there).toFixed(1)} ×`];
});
printTable(['SCHEDULE', 'TICKS/S', 'CRONER', 'RATIO'], rows);
