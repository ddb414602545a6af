import type { VNode } from 'preact';
import { useRef } from 'preact/hooks';
import { currentData } from '../api/client.js';
import { usePausedTasks, useRun, useRuns, useSeries } from '../api/queries.js';
import { rangeOrDefault } from '../api/ranges.js';
import { RangePicker } from '../components/filters.js';
import { HistoryChart } from '../components/history-charts.js';
import { Card, Json, Loaded, Page } from '../components/layout.js';
import { PauseAction, RunAction } from '../components/run-actions.js';
import { Gaps, RunTable } from '../components/run-table.js';
import { Badge } from '../components/state.js';
import { href, useLocation } from '../location.js';
import { ScheduleCard, useSchedule } from './schedule-card.js';

export function TaskView({ name }: { readonly name: string }): VNode {
  const range = rangeOrDefault(useLocation().query['range']);
  const series = useSeries(range, name);
  const runs = useRuns({ task: name, limit: 10 });
  const scheduleQuery = useSchedule(name);
  const schedule = scheduleQuery.error?.status === 404 ? undefined : scheduleQuery.data;
  const isPaused = currentData(usePausedTasks({ name }))?.names.includes(name);
  // A task without a schedule has no stored definition, except in its runs. Newer runs are ignored, so that the
  // input does not change while the user reviews it.
  const pinned = useRef<string>(undefined);
  const latestId = (pinned.current ??= runs.data?.tasks.find(({ task }) => task === name)?.executionId);
  const latest = useRun(latestId ?? '', latestId !== undefined && scheduleQuery.error?.status === 404).data;
  const definition = schedule?.definition ?? latest?.task;
  const actions = (
    <>
      {definition && <RunAction label="Run now" id={schedule?.task ?? latest?.executionId ?? ''} task={definition} />}
      {isPaused !== undefined && <PauseAction kind="task" name={name} isPaused={isPaused} />}
      <RangePicker range={range} />
    </>
  );
  return (
    <Page
      title={name}
      crumbs={[['Tasks', href('tasks')]]}
      badge={isPaused && <Badge state="paused" />}
      actions={actions}
    >
      <Gaps gaps={series.data?.gaps} />
      {schedule && <Loaded query={scheduleQuery}>{(loaded) => <ScheduleCard schedule={loaded} />}</Loaded>}
      <div class="columns">
        <HistoryChart title="Throughput" query={series} task={name} />
        <HistoryChart title="Latency" query={series} task={name} />
      </div>
      <Card title="Latest runs" aside={<a href={href('runs', { task: name })}>All runs</a>}>
        <Loaded query={runs}>{({ tasks }) => <RunTable rows={tasks} empty={`${name} has no runs.`} />}</Loaded>
      </Card>
      {definition && (
        <details class="card">
          <summary>{schedule ? 'Definition' : 'Definition of a recent run'}</summary>
          <Json value={definition} />
        </details>
      )}
    </Page>
  );
}
