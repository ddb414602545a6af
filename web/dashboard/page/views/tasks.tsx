import type { VNode } from 'preact';
import { currentData } from '../api/client.js';
import { usePausedTasks, useTaskStats } from '../api/queries.js';
import { rangeOrDefault } from '../api/ranges.js';
import { RangePicker, SelectFilter, TextFilter } from '../components/filters.js';
import { Loaded, Page } from '../components/layout.js';
import { Gaps } from '../components/run-table.js';
import { Badge } from '../components/state.js';
import { Pager, Table, type Column } from '../components/table.js';
import { LastError, RecentResults, slowdownOf, Trend, type TaskStats } from '../components/task-columns.js';
import { formatCount, formatDuration, plural } from '../format.js';
import { href, taskHref, useLocation } from '../location.js';

const PAGE_SIZE = 50;
const ORDERS = [
  ['failures', 'Most failures'],
  ['slowdown', 'Largest slowdown'],
  ['runs', 'Most runs'],
  ['name', 'Name'],
] as const;

export function TasksView(): VNode {
  const { name, sort, offset, range: rangeName } = useLocation().query;
  const range = rangeOrDefault(rangeName);
  const stats = useTaskStats(range, { name, sort, offset, limit: PAGE_SIZE });
  const columns = columnsOf(range.name, currentData(usePausedTasks())?.names ?? []);
  const nextOffset = Number(offset ?? 0) + PAGE_SIZE;
  const subtitle = `${stats.data ? plural(stats.data.total, 'task') : 'Tasks'} with runs that ended in the last ${range.label}`;
  return (
    <Page title="Tasks" subtitle={subtitle} actions={<RangePicker range={range} />}>
      <div class="filters" role="search">
        <TextFilter field="name" label="Task name" hint="contains…" />
        <SelectFilter field="sort" label="Sort by" options={ORDERS} />
      </div>
      <Gaps gaps={stats.data?.gaps} />
      <section class="card" aria-label="Results" aria-busy={stats.isPlaceholderData}>
        <Loaded query={stats}>
          {({ tasks, total }) => (
            <>
              <Table
                rows={tasks}
                keyOf={({ task }) => task}
                columns={columns}
                empty={`No ${name === undefined ? '' : 'matching '}task has finished a run in the last ${range.label}.`}
              />
              <Pager field="offset" current={offset} next={nextOffset < total ? nextOffset : null} />
            </>
          )}
        </Loaded>
      </section>
    </Page>
  );
}

function columnsOf(range: string, paused: readonly string[]): readonly Column<TaskStats>[] {
  return [
    {
      title: 'Task',
      kind: 'main',
      cell: ({ task }) => (
        <>
          <a href={taskHref(task, { range })}>{task}</a> {paused.includes(task) && <Badge state="paused" />}
        </>
      ),
    },
    { title: 'Recent runs', kind: 'plain', cell: (stats) => <RecentResults stats={stats} /> },
    { title: 'Succeeded', kind: 'number', cell: ({ succeeded }) => formatCount(succeeded) },
    {
      title: 'Failed',
      kind: 'number',
      cell: ({ task, failed }) =>
        failed === 0 ? '0' : <a href={href('runs', { state: 'failed', task, range })}>{formatCount(failed)}</a>,
    },
    {
      title: 'Typical duration',
      kind: 'number',
      cell: ({ typicalMs }) => (typicalMs === null ? null : formatDuration(typicalMs)),
    },
    {
      title: 'Change',
      kind: 'plain',
      cell(stats) {
        const factor = slowdownOf(stats);
        return factor && <Trend factor={factor} />;
      },
    },
    { title: 'Last error', kind: 'text', cell: (stats) => stats.failed > 0 && <LastError stats={stats} /> },
  ];
}
