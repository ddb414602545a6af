import type { ComponentChildren, VNode } from 'preact';
import type { Series } from '../../../../service/http/api/history-routes.js';
import { currentData } from '../api/client.js';
import {
  useOpenBreakers,
  usePausedTasks,
  useQueueDepth,
  useRuns,
  useSeries,
  useStatus,
  useTaskStats,
} from '../api/queries.js';
import { rangeOrDefault, type Range } from '../api/ranges.js';
import { RangePicker } from '../components/filters.js';
import { HistoryChart, QueueDepthChart } from '../components/history-charts.js';
import { Card, Loaded, Notice, Page } from '../components/layout.js';
import { Gaps, RunLink, RunTable, RunTime, summaryOf } from '../components/run-table.js';
import { Table } from '../components/table.js';
import { LastError, RecentResults, slowdownOf, Trend } from '../components/task-columns.js';
import { Relative } from '../components/time.js';
import { formatCount, formatDuration, plural } from '../format.js';
import { href, runHref, taskHref, useLocation } from '../location.js';

const ROWS = 5;
/** The threshold of the shipped alert. */
const OLD_BACKLOG_MS = 15 * 60_000;

type Props = { readonly range: Range };

export function Overview(): VNode {
  const range = rangeOrDefault(useLocation().query['range']);
  const series = useSeries(range);
  return (
    <Page title="Overview" subtitle={`The last ${range.label}`} actions={<RangePicker range={range} />}>
      <Gaps gaps={series.data?.gaps} />
      <HeldBack />
      <OldBacklog />
      <Totals range={range} series={currentData(series)} />
      <FailingTasks range={range} />
      <div class="columns">
        <HistoryChart title="Throughput" query={series} />
        <HistoryChart title="Failures" query={series} />
        <HistoryChart title="Latency" query={series} />
        <QueueDepthChart range={range} />
        <SlowerTasks range={range} />
        <WaitingRuns />
      </div>
    </Page>
  );
}

function HeldBack(): VNode | null {
  const breakers = currentData(useOpenBreakers())?.open ?? [];
  const paused = currentData(usePausedTasks())?.names ?? [];
  const listOf = (names: readonly string[], noun: string): readonly string[] =>
    names.length === 0
      ? []
      : [`${plural(names.length, noun)} (${names.slice(0, 3).join(', ')}${names.length > 3 ? ', …' : ''})`];
  const causes = [...listOf(breakers, 'open circuit breaker'), ...listOf(paused, 'paused task')];
  if (causes.length === 0) return null;
  return (
    <Notice tone="warning">
      Runs are held back by {causes.join(' and ')}. <a href={href('limits')}>See the limits</a>
    </Notice>
  );
}

function OldBacklog(): VNode | null {
  const ageMs = currentData(useStatus())?.backlogAgeMs ?? 0;
  if (ageMs < OLD_BACKLOG_MS) return null;
  return (
    <Notice tone="warning">
      The oldest due run has waited {formatDuration(ageMs)}. Add workers, or check for paused tasks, limits and missing
      handlers. <a href={href('runs', { state: 'pending' })}>See the waiting runs</a>
    </Notice>
  );
}

function Totals({ range, series }: Props & { readonly series: Series | undefined }): VNode {
  const current = currentData(useQueueDepth(range))?.current;
  const sumOf = (field: 'succeeded' | 'failed'): number | undefined =>
    series?.buckets.reduce((sum, bucket) => sum + bucket[field], 0);
  const [succeeded, failed] = [sumOf('succeeded'), sumOf('failed')];
  const percent = failed && succeeded !== undefined ? (100 * failed) / (failed + succeeded) : 0;
  const later = current?.due === undefined ? 0 : current.waiting - current.due;
  const isSplit = current?.running !== null;
  return (
    <div class="tiles">
      <Tile label="Succeeded" count={succeeded} link={href('runs', { state: 'succeeded', range: range.name })} />
      <Tile
        label="Failed"
        count={failed}
        link={href('runs', { state: 'failed', range: range.name })}
        isBad={percent > 0}
      >
        {percent > 0 && `${percent < 0.1 ? '< 0.1' : percent.toFixed(1)}%`}
      </Tile>
      {isSplit && <Tile label="Running now" count={current?.running} link={href('runs', { state: 'running' })} />}
      <Tile
        label={isSplit ? 'Backlog' : 'Unfinished now'}
        count={current?.due ?? current?.waiting}
        link={href('runs', isSplit ? { state: 'pending' } : {})}
      >
        {later > 0 && `+ ${formatCount(later)} later`}
      </Tile>
    </div>
  );
}

type TileProps = {
  readonly label: string;
  readonly count: number | null | undefined;
  readonly link: string;
  readonly isBad?: boolean;
  readonly children?: ComponentChildren;
};

function Tile({ label, count = null, link, isBad = false, children }: TileProps): VNode {
  return (
    <a class={`tile ${isBad ? 'bad' : ''}`} href={link}>
      <span class="muted">{label}</span>
      <span>
        <strong>{count === null ? '–' : formatCount(count)}</strong> <span class="muted">{children}</span>
      </span>
    </a>
  );
}

function FailingTasks({ range }: Props): VNode {
  const query = useTaskStats(range, { sort: 'failures', limit: ROWS + 1 });
  const failing = query.data?.tasks.filter(({ failed }) => failed > 0) ?? [];
  const failedRuns = (task?: string): string => href('runs', { state: 'failed', task, range: range.name });
  const more = (
    <span class="links">
      {failing.length > ROWS && <a href={href('tasks', { range: range.name })}>More failing tasks</a>}
      <a href={failedRuns()}>All failed runs</a>
    </span>
  );
  return (
    <Card title="Failing tasks" aside={more}>
      {query.error?.status === 503 ? (
        <LatestFailures />
      ) : (
        <Loaded query={query}>
          {() => (
            <Table
              rows={failing.slice(0, ROWS)}
              keyOf={({ task }) => task}
              empty={`No failures in the last ${range.label}.`}
              columns={[
                {
                  title: 'Task',
                  kind: 'main',
                  cell: ({ task }) => <a href={taskHref(task, { range: range.name })}>{task}</a>,
                },
                {
                  title: 'Failed',
                  kind: 'number',
                  cell: ({ task, failed }) => <a href={failedRuns(task)}>{formatCount(failed)}</a>,
                },
                { title: 'Last error', kind: 'text', cell: (stats) => <LastError stats={stats} /> },
                {
                  title: 'Last failed',
                  kind: 'plain',
                  cell: ({ lastFailure }) => lastFailure && <Relative atMs={lastFailure.endedMs} />,
                },
                { title: 'Recent runs', kind: 'plain', cell: (stats) => <RecentResults stats={stats} /> },
              ]}
            />
          )}
        </Loaded>
      )}
    </Card>
  );
}

/** Without an archive there are no statistics, but the replicated store still has its most recent runs. */
function LatestFailures(): VNode {
  return (
    <Loaded query={useRuns({ state: 'failed', limit: ROWS })}>
      {({ tasks }) => (
        <RunTable
          rows={tasks}
          empty="The most recent runs have not failed. Older ones are unknown, because the archive is unavailable."
        />
      )}
    </Loaded>
  );
}

function SlowerTasks({ range }: Props): VNode {
  const more = <a href={href('tasks', { sort: 'slowdown', range: range.name })}>All tasks</a>;
  return (
    <Card title="Slower than before" aside={more}>
      <Loaded query={useTaskStats(range, { sort: 'slowdown', limit: 50 })}>
        {({ tasks }) => (
          <Table
            rows={tasks.filter((stats) => (slowdownOf(stats) ?? 0) > 1).slice(0, ROWS)}
            keyOf={({ task }) => task}
            empty={`No task is slower than in the ${range.label} before.`}
            columns={[
              {
                title: 'Task',
                kind: 'main',
                cell: ({ task }) => <a href={taskHref(task, { range: range.name })}>{task}</a>,
              },
              {
                title: 'Typical duration',
                kind: 'number',
                cell: (stats) =>
                  `${formatDuration(stats.previousTypicalMs ?? 0)} → ${formatDuration(stats.typicalMs ?? 0)}`,
              },
              { title: 'Change', kind: 'plain', cell: (stats) => <Trend factor={slowdownOf(stats) ?? 1} /> },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

function WaitingRuns(): VNode {
  return (
    <Card title="Waiting runs" aside={<a href={href('runs', { state: 'pending' })}>All waiting runs</a>}>
      <Loaded query={useRuns({ state: 'pending', limit: ROWS })}>
        {({ tasks }) => (
          <Table
            rows={tasks}
            keyOf={({ executionId }) => executionId}
            empty="No run is waiting."
            columns={[
              { title: 'Task', kind: 'main', cell: (row) => <RunLink row={row} /> },
              {
                title: 'Details',
                kind: 'text',
                cell: (row) =>
                  summaryOf(row) ??
                  ((row.dueMs ?? 0) < Date.now() && (
                    <a class="muted" href={runHref(row.executionId)}>
                      Why is it waiting?
                    </a>
                  )),
              },
              { title: 'Start', kind: 'plain', cell: (row) => <RunTime row={row} /> },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
