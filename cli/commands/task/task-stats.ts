import type { TaskStats, TaskStatsQuery } from '../../../service/client/node-archive.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { formatDuration, printTable, type Output } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { expectResult } from '../../client/expect-result.js';
import type { NamespaceFlags } from '../../client/flags.js';
import { withNode } from '../../client/with-node.js';
import { noteGaps } from '../../client/missing-history.js';
import { formatReason } from './list-tasks.js';

export interface StatsFlags extends NamespaceFlags {
  readonly limit: number;
  readonly sort: TaskStatsQuery['sort'];
  readonly name?: string;
  readonly since?: number;
  readonly until?: number;
}

const DAY_MS = 86_400_000;
const HEADS = ['TASK', 'SUCCEEDED', 'FAILED', 'CANCELLED', 'TYPICAL', 'BEFORE', 'CHANGE', 'RECENT', 'LAST FAILURE'];

export async function printTaskStats(flags: StatsFlags): Promise<ExitCode> {
  const { limit, sort, name, namespace, until: toMs = Date.now(), since: fromMs = toMs - DAY_MS } = flags;
  if (fromMs >= toMs) throw new UsageError('--since must be earlier than --until.');
  return withNode(flags, async (client, output) => {
    const request = { verb: 'task-stats', fromMs, toMs, name, namespace, sort, limit, offset: 0 } as const;
    const stats = await expectResult(client, request, 'task-stats');
    if (flags.json === true) output.print(JSON.stringify(stats, null, 2));
    else
      printTable(
        output,
        HEADS,
        stats.tasks.map((task) => rowOf(output, task)),
        [1, 2, 3, 4, 5, 6],
      );
    if (stats.total > limit)
      output.note(`${limit} of ${stats.total} tasks are listed; use --limit or --name to see others`);
    noteGaps(output, stats.gaps);
    return EXIT.fine;
  });
}

function rowOf(output: Output, stats: TaskStats): readonly string[] {
  const { task, succeeded, failed, cancelled, typicalMs, previousTypicalMs, recent, lastFailure } = stats;
  const { green, red, yellow } = output.colours;
  const marks = recent.map(({ state }) =>
    state === 'SUCCEEDED' ? green('.') : state === 'FAILED' ? red('F') : yellow('C'),
  );
  const percent =
    typicalMs === null || !previousTypicalMs ? null : Math.round(100 * (typicalMs / previousTypicalMs - 1));
  return [
    task,
    ...[succeeded, failed, cancelled].map(String),
    ...[typicalMs, previousTypicalMs].map((durationMs) => (durationMs === null ? '' : formatDuration(durationMs))),
    percent === null ? '' : `${percent > 0 ? '+' : ''}${percent}%`,
    marks.reverse().join(''),
    formatReason(output, lastFailure?.reason ?? ''),
  ];
}
