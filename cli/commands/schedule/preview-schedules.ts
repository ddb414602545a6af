import { z } from 'zod';
import { createCalendar } from '../../../runtime/node/calendar.js';
import type { Calendar } from '../../../runtime/ports.js';
import type { KnownSchedule } from '../../../scheduler/requests/index.js';
import { readDefinitions } from '../../../scheduler/task-files/index.js';
import {
  idleReasonOf,
  isIn,
  LIMITS,
  namespaceOf,
  qualified,
  type TaskDefinition,
} from '../../../scheduler/model/index.js';
import { interpretFile, valueOf } from '../../../service/parsing/source-text.js';
import { FileFaultsError } from '../../../service/parsing/yaml-text.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { processOutput, type Output } from '../../../terminal/output.js';
import { selectsNode, withDefaultNode, type NodeFlags } from '../../client/flags.js';
import { asTasksOf } from '../../client/namespaced-tasks.js';
import { namespaceOfToken, withNode } from '../../client/with-node.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { readSchedules } from './list-schedules.js';
import { compareTicks, previewOf, type Preview, type PreviewedSchedule } from './preview.js';
import { TICKS_SHOWN } from '../../../testing/simulate/limits.js';
import { noteZoneWarnings } from './zone-warnings.js';

export interface PreviewFlags extends NodeFlags {
  readonly against?: string;
  readonly task?: string;
  readonly namespace?: string;
  readonly from?: number;
  readonly count: number;
  readonly json?: true;
}

const previewDocument: z.ZodType<Preview> = z.strictObject({
  zoneData: z.string().max(40),
  from: z.iso.datetime(),
  count: z.int().min(1).max(TICKS_SHOWN.max),
  schedules: z.array(
    z.strictObject({
      task: z.string(),
      when: z.string(),
      timeZone: z.string(),
      ticks: z.array(z.iso.datetime()).max(TICKS_SHOWN.max),
    }),
  ),
});

/** Shows the next ticks of the schedules in a file or in the cluster, optionally compared with another version. */
export async function previewSchedules(file: string | undefined, flags: PreviewFlags): Promise<number> {
  const { against, json, count, ...named } = flags;
  const node = file === undefined ? withDefaultNode(named) : named;
  if (file === undefined && !selectsNode(node)) {
    throw new UsageError("specify a definitions file, or use --config to preview a node's schedules");
  }
  const calendar = createCalendar();
  const earlier = against === undefined ? undefined : readEarlier(against, calendar);
  const earlierMs = earlier !== undefined && 'from' in earlier ? Date.parse(earlier.from) : undefined;
  const fromMs = flags.from ?? earlierMs ?? Date.now();
  const preview = (tasks: readonly TaskDefinition[]): Preview => previewOf(calendar, tasks, fromMs, count);
  const { known, namespace = flags.namespace } = selectsNode(node) ? await readCurrent(node, flags.namespace) : {};
  const task = flags.task && qualified(namespace ?? '', flags.task);
  const current = known && preview(known.map((schedule) => schedule.task));
  const defined =
    file === undefined ? [] : asTasksOf(namespace, readDefinitionsFile(file, calendar, { mayBeEmpty: true }));
  const now = file === undefined ? current! : preview(defined);
  const otherwise =
    earlier && ('from' in earlier ? asPreviewOf(namespace, earlier) : preview(asTasksOf(namespace, earlier)));
  const before = otherwise ?? (file === undefined ? undefined : current);
  const shown = { ...now, schedules: now.schedules.filter((schedule) => task === undefined || schedule.task === task) };
  if (task !== undefined && shown.schedules.length === 0) throw new UsageError(`no schedule named ${task}`);
  const output = processOutput();
  if (json === true) output.print(JSON.stringify(before === undefined ? shown : { ...shown, before }, null, 2));
  else printPreview(output, shown, before);
  if (json !== true && task === undefined)
    printMissing(output, shown, before, otherwise === undefined ? known : undefined);
  for (const {
    task: { id },
    isPaused,
  } of known ?? []) {
    if (isPaused && (task ?? id) === id) output.note(`${id} is paused, so its ticks will not run until it is resumed`);
  }
  const previewed = file === undefined ? (known ?? []).map((schedule) => schedule.task) : defined;
  const isShown = ({ id }: TaskDefinition): boolean => (task ?? id) === id;
  for (const { id, schedule } of previewed.filter(isShown)) {
    const reason = idleReasonOf(schedule);
    if (reason !== undefined) output.note(`${id} is ${reason}, so it runs only with "orrery schedule run ${id}"`);
  }
  noteZoneWarnings(output, defined.filter(isShown));
  return EXIT.fine;
}

type CurrentSchedules = { readonly known: readonly KnownSchedule[]; readonly namespace: string | undefined };

/**
 * Reads the schedules of the given namespace, which defaults to the namespace of the access token. If neither is set,
 * reads all schedules.
 */
async function readCurrent(node: NodeFlags, named: string | undefined): Promise<CurrentSchedules> {
  let current: CurrentSchedules | undefined;
  await withNode(node, async (client) => {
    const namespace = named ?? (await namespaceOfToken(client));
    current = { known: await readSchedules(client, namespace), namespace };
    return EXIT.fine;
  });
  if (current === undefined) throw new UsageError('could not read the schedules from the node. Try again.');
  return current;
}

/** Reads the `--against` file, which contains either definitions or saved `--json` output. */
function readEarlier(file: string, calendar: Calendar): readonly TaskDefinition[] | Preview {
  return interpretFile(file, LIMITS.fileBytes, (source) => {
    if (source.kind === 'map' && source.entries.some(({ key }) => key === 'zoneData')) {
      const { before: _, ...document } = valueOf(file, source) as { readonly before?: unknown };
      const read = previewDocument.safeParse(document);
      if (read.success) return read.data;
      const { path, message } = read.error.issues[0]!;
      throw new UsageError(`${file}: ${path.join('.')}: ${message}. Regenerate the file with --json.`);
    }
    const { tasks, faults } = readDefinitions(file, source, calendar);
    if (faults.length > 0) throw new FileFaultsError(faults);
    return tasks;
  });
}

/**
 * Adapts a saved preview (from `--against`) to the selected namespace. If the preview has schedules in that namespace,
 * only those are kept. Otherwise the preview is assumed to have no namespace, and its task ids get the namespace as a
 * prefix.
 */
function asPreviewOf(namespace: string | undefined, saved: Preview): Preview {
  if (namespace === undefined) return saved;
  const own = saved.schedules.filter(({ task }) => isIn(namespace, task));
  if (own.length > 0) return { ...saved, schedules: own };
  const ofFile = saved.schedules.filter(({ task }) => namespaceOf(task) === '');
  return { ...saved, schedules: ofFile.map((one) => ({ ...one, task: qualified(namespace, one.task) })) };
}

function printPreview(output: Output, now: Preview, before: Preview | undefined): void {
  const other = before === undefined || before.zoneData === now.zoneData ? '' : `, compared with ${before.zoneData}`;
  output.print(`time zone data ${now.zoneData}${other}`);
  for (const schedule of now.schedules) {
    const earlier = before?.schedules.find(({ task }) => task === schedule.task);
    output.print('');
    if (before === undefined) printTicks(output, schedule);
    else if (earlier === undefined) printTicks(output, schedule, ', new');
    else printChange(output, { ...earlier, count: before.count }, { ...schedule, count: now.count });
  }
}

/**
 * Prints the schedules that are in `before` but missing from the previewed definitions file (`now`). Schedules that
 * were created with a command are skipped, because they are not expected to be in the file.
 */
function printMissing(
  output: Output,
  now: Preview,
  before: Preview | undefined,
  current: readonly KnownSchedule[] = [],
): void {
  const left = new Set(now.schedules.map(({ task }) => task));
  for (const { task, isFromFile } of current) if (!isFromFile) left.add(task.id);
  for (const { task, when, timeZone, ticks } of before?.schedules ?? []) {
    if (left.has(task)) continue;
    output.print(`\n${task}  ${when}, not in this file`);
    for (const tick of ticks) output.print(output.colours.red(`- ${localTime(tick, timeZone)}`));
  }
}

function printTicks(output: Output, { task, when, timeZone, ticks }: PreviewedSchedule, note = ''): void {
  output.print(`${task}  ${when}${note}`);
  for (const tick of ticks) output.print(`  ${localTime(tick, timeZone)}`);
  if (ticks.length === 0) output.print('  no more ticks');
}

type Counted = PreviewedSchedule & Pick<Preview, 'count'>;

function printChange(output: Output, before: Counted, now: Counted): void {
  const { red, green } = output.colours;
  const isSame = before.when === now.when;
  output.print(isSame ? `${now.task}  ${now.when}` : `${now.task}  ${before.when} becomes ${now.when}`);
  const ticks = compareTicks(before, now);
  for (const { tick, isIn } of ticks) {
    if (isIn === 'before') output.print(red(`- ${localTime(tick, now.timeZone)}`));
    else
      output.print(isIn === 'now' ? green(`+ ${localTime(tick, now.timeZone)}`) : `  ${localTime(tick, now.timeZone)}`);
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
