import { isTerminal, reasonOf as whyEnded, type RunRecord } from '../../../scheduler/model/index.js';
import { placeInList, type PlaceInList } from '../../../scheduler/requests/index.js';
import { isPaused } from '../../../scheduler/store/index.js';
import { withoutPlaceholders } from '../../../service/client/run-facts.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { noteGaps } from '../../client/missing-history.js';
import { formatDuration, printTable, type Output } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { ListFlags } from '../../client/flags.js';
import { heldBackReasons } from '../../client/format-held-back.js';
import { formatCron, stripControls } from '../../client/format.js';
import { filterOf, pastTimeMs } from '../../client/search-options.js';
import { withNode, type NodeClient, type Result } from '../../client/with-node.js';

export function runsAsShown({ open, done }: Pick<Result<'listed'>, 'open' | 'done'>): object {
  return { open: open.map(withoutPlaceholders), done: done.map(withoutPlaceholders) };
}

export async function listTasks(flags: ListFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const listed = await fetchList(client, flags);
    if (flags.json === true) output.print(JSON.stringify({ ...listed, ...runsAsShown(listed) }, null, 2));
    else printList(output, listed, await heldBackReasons(client, listed.open));
    noteGaps(output, listed.gaps);
    if (listed.schedules.length === flags.limit)
      output.note('there may be more schedules; run "orrery schedule list" to see all');
    return EXIT.fine;
  });
}

/** Fetches the runs that match the options, newest first. */
export async function fetchList(
  client: NodeClient,
  { limit, before, ...flags }: ListFlags,
  only: { readonly workflows?: true } = {},
): Promise<Result<'listed'>> {
  const request = {
    verb: 'list',
    ...only,
    limit,
    ...filterOf(flags),
    ...(before === undefined ? {} : { before: await placeOf(client, before) }),
  } as const;
  return (await client.ask(request)) as Result<'listed'>;
}

/** Parses `--before`, which is a run id, a time, or a duration before now. */
async function placeOf(client: NodeClient, text: string): Promise<PlaceInList> {
  if (/[=@~]/.test(text)) {
    const { execution } = (await client.ask({ verb: 'show', executionId: text })) as Result<'shown'>;
    if (execution === null) throw new UsageError(`--before: the run ${text} no longer exists. Use a time instead.`);
    return placeInList(execution);
  }
  try {
    return { executionId: '', atMs: pastTimeMs(text) };
  } catch {
    throw new UsageError(
      `--before: ${JSON.stringify(text)} is not a run id or a time. Use an id from \`list\`, a time such as 2026-01-31T08:00:00Z, or 2h for two hours ago.`,
    );
  }
}

function printList(
  output: Output,
  { open, done, schedules, next }: Result<'listed'>,
  heldBack: ReadonlyMap<string, string>,
): void {
  const heads = ['EXECUTION', 'STATE', 'ATTEMPT', 'WORKER', 'CREATED', 'ENDED', 'REASON'];
  const rows = [...open, ...done].map((run) => [
    run.executionId,
    colouredState(output, run),
    String(run.attempt),
    run.claim?.worker ?? run.history.at(-1)?.worker ?? '',
    formatTime(output, run.createdMs),
    isTerminal(run.state) ? formatTime(output, run.finishedMs) : '',
    heldBack.get(run.executionId) ?? [dueOf(run), reasonOf(output, run)].filter(Boolean).join('; '),
  ]);
  printTable(output, heads, rows, [2]);
  if (next !== undefined) output.note(`next page: --before ${formatPlace(next)}`);
  if (schedules.length === 0) return;
  const scheduleRows = schedules.map((cursor) => [
    cursor.task.id,
    formatCron(cursor.task),
    String(cursor.generation),
    isPaused(cursor) ? 'paused' : new Date(cursor.throughMs).toISOString(),
  ]);
  printTable(output, ['SCHEDULE', 'CRON', 'GENERATION', 'PLANNED THROUGH'], scheduleRows, [2]);
}

/** Formats a cursor for `--before`. A search that has stopped early has only a time. */
export function formatPlace({ executionId, atMs }: PlaceInList): string {
  return executionId || new Date(atMs).toISOString();
}

/** Describes when a pending run is due, if that is in the future. */
export function dueOf({ state, notBeforeMs }: RunRecord): string | undefined {
  return state === 'PENDING' && notBeforeMs > Date.now() ? `due at ${new Date(notBeforeMs).toISOString()}` : undefined;
}

/** Formats a time as an age on a terminal, and as an ISO timestamp otherwise. */
export function formatTime(output: Output, atMs: number): string {
  return output.isTerminal ? `${formatDuration(Math.max(0, Date.now() - atMs))} ago` : new Date(atMs).toISOString();
}

const REASON_WIDTH = 60;

/** Why the last attempt did not succeed, on one line. */
function reasonOf(output: Output, { history }: RunRecord): string {
  const last = history.at(-1);
  return last === undefined ? '' : formatReason(output, whyEnded(last));
}

export function formatReason(output: Output, text: string): string {
  const reason = stripControls(text).replace(/\s+/g, ' ');
  return output.isTerminal && reason.length > REASON_WIDTH ? `${reason.slice(0, REASON_WIDTH - 1)}…` : reason;
}

export function colouredState({ colours }: Output, { state }: RunRecord): string {
  if (state === 'SUCCEEDED') return colours.green(state);
  if (state === 'FAILED') return colours.red(state);
  return state === 'RUNNING' ? colours.cyan(state) : state === 'CANCELLED' ? colours.yellow(state) : state;
}
