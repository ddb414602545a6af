import type { KnownSchedule } from '../../../scheduler/requests/index.js';
import type { Output } from '../../../terminal/output.js';
import { compareTicks, type Preview, type PreviewedSchedule } from './preview.js';

/** Prints each schedule's ticks. With a baseline, added ticks get a `+` and removed ticks a `-`. */
export function printPreview(output: Output, preview: Preview, baseline: Preview | undefined): void {
  const hasOtherZoneData = baseline !== undefined && baseline.zoneData !== preview.zoneData;
  output.print(`time zone data ${preview.zoneData}${hasOtherZoneData ? `, compared with ${baseline.zoneData}` : ''}`);
  for (const schedule of preview.schedules) {
    const oldSchedule = baseline?.schedules.find(({ task }) => task === schedule.task);
    output.print('');
    if (baseline === undefined) printTicks(output, schedule);
    else if (oldSchedule === undefined) printTicks(output, schedule, ', new');
    else printChange(output, { ...oldSchedule, count: baseline.count }, { ...schedule, count: preview.count });
  }
}

/**
 * Prints the schedules that the baseline has and the preview lacks. If the baseline is a cluster, pass its schedules:
 * those that were created with a command are skipped, because they are not expected to be in a file.
 */
export function printMissing(
  output: Output,
  preview: Preview,
  baseline: Preview,
  clusterSchedules: readonly KnownSchedule[],
): void {
  const skippedIds = new Set(preview.schedules.map(({ task }) => task));
  for (const { task, isFromFile } of clusterSchedules) if (!isFromFile) skippedIds.add(task.id);
  for (const { task, when, timeZone, ticks } of baseline.schedules) {
    if (skippedIds.has(task)) continue;
    output.print(`\n${task}  ${when}, not in this file`);
    for (const tick of ticks) output.print(output.colours.red(`- ${localTime(tick, timeZone)}`));
  }
}

function printTicks(output: Output, { task, when, timeZone, ticks }: PreviewedSchedule, note = ''): void {
  output.print(`${task}  ${when}${note}`);
  for (const tick of ticks) output.print(`  ${localTime(tick, timeZone)}`);
  if (ticks.length === 0) output.print('  no more ticks');
}

type CountedSchedule = PreviewedSchedule & Pick<Preview, 'count'>;

function printChange(output: Output, oldSchedule: CountedSchedule, newSchedule: CountedSchedule): void {
  const { red, green } = output.colours;
  const { task, when, timeZone } = newSchedule;
  output.print(oldSchedule.when === when ? `${task}  ${when}` : `${task}  ${oldSchedule.when} becomes ${when}`);
  const ticks = compareTicks(oldSchedule, newSchedule);
  for (const { tick, isIn } of ticks) {
    const time = localTime(tick, timeZone);
    if (isIn === 'before') output.print(red(`- ${time}`));
    else if (isIn === 'now') output.print(green(`+ ${time}`));
    else output.print(`  ${time}`);
  }
  if (ticks.length === 0) output.print('  no more ticks');
}

/** Formats a time in a time zone, such as `Sat 2026-03-28 02:30:00 +01:00`. */
function localTime(tick: string, timeZone: string): string {
  const at = new Date(tick);
  const shown = (locale: string, options: Intl.DateTimeFormatOptions): string =>
    new Intl.DateTimeFormat(locale, { ...options, timeZone }).format(at);
  const day = shown('en-GB', { weekday: 'short' });
  const time = shown('sv-SE', { dateStyle: 'short', timeStyle: 'medium' });
  const offset = /[+-]\d\d:\d\d$/.exec(shown('en-US', { timeZoneName: 'longOffset' }))?.[0] ?? '+00:00';
  return `${day} ${time} ${offset}`;
}
