import { Play } from 'lucide-preact';
import type { ComponentChildren, VNode } from 'preact';
import type { ScheduleRow } from '../../../../service/http/api/response-schemas.js';
import { path, postOnce, useApi } from '../api/client.js';
import { useCaller } from '../api/queries.js';
import { Action, type Outcome } from '../components/action.js';
import { Loaded, Page } from '../components/layout.js';
import { PauseAction, startedMessage, type Accepted } from '../components/run-actions.js';
import { Badge } from '../components/state.js';
import { Pager, Table } from '../components/table.js';
import { Relative } from '../components/time.js';
import { runHref, taskHref, useLocation } from '../location.js';

type ScheduleList = { readonly schedules: readonly ScheduleRow[]; readonly next: string | null };

export function SchedulesView(): VNode {
  const { after } = useLocation().query;
  const { mayChange } = useCaller();
  return (
    <Page title="Schedules">
      <section class="card" aria-label="Results">
        <Loaded query={useApi<ScheduleList>('schedules', { after, limit: 100 })}>
          {({ schedules, next }) => (
            <>
              <Table
                rows={schedules}
                keyOf={({ task }) => task}
                empty='No schedules yet. Add one with "orrery task submit", or convert a crontab with "orrery import crontab".'
                columns={[
                  { title: 'Task', kind: 'main', cell: ({ task }) => <a href={taskHref(task)}>{task}</a> },
                  { title: 'When', kind: 'plain', cell: whenOf },
                  { title: 'Last result', kind: 'text', cell: lastResultOf },
                  { title: 'Last success', cell: lastSuccessOf },
                  { title: 'Next', cell: nextTickOf },
                  mayChange && { title: 'Actions', kind: 'buttons', cell: (row) => <Actions row={row} /> },
                ]}
              />
              <Pager field="after" current={after} next={next} />
            </>
          )}
        </Loaded>
      </section>
    </Page>
  );
}

function Actions({ row: { task, isPaused, nextMs } }: { readonly row: ScheduleRow }): VNode {
  const run = async (): Promise<Outcome> => {
    const accepted = await postOnce<Accepted>(path`schedules/${task}/run`);
    return { message: startedMessage(task, accepted), href: runHref(accepted.executionId) };
  };
  return (
    <>
      {(isPaused || nextMs !== null) && <PauseAction kind="schedule" name={task} isPaused={isPaused} isShort />}
      <Action label="Run now" subject={task} icon={Play} dialog={`Run ${task}?`} perform={run}>
        <p>This starts one run now, in addition to the scheduled ones.</p>
      </Action>
    </>
  );
}

export function whenOf({ when, timeZone }: ScheduleRow): VNode {
  return (
    <>
      <code class="chip">{when}</code> <span class="muted">{when !== '@manual' && timeZone}</span>
    </>
  );
}

export function nextTickOf({ when, isPaused, isDisabled, nextMs }: ScheduleRow): VNode {
  if (isPaused) return <Badge state="paused" />;
  if (nextMs !== null) return <Relative atMs={nextMs} />;
  return <Badge state={isDisabled ? 'disabled' : when === '@manual' ? 'manual' : 'ended'} />;
}

export function lastResultOf({ lastResult, consecutiveFailures }: ScheduleRow): VNode {
  if (lastResult === null) return <span class="muted">No result yet</span>;
  const { executionId, state, endedMs, reason } = lastResult;
  return (
    <a class="quiet" href={runHref(executionId)}>
      <Badge
        state={state}
        {...(consecutiveFailures > 1 &&
          state === 'FAILED' && { label: `Failed ${consecutiveFailures} times in a row` })}
      />{' '}
      <Relative atMs={endedMs} /> <span class="muted">{reason && `· ${reason}`}</span>
    </a>
  );
}

export function lastSuccessOf({ lastSuccess }: ScheduleRow): ComponentChildren {
  if (lastSuccess === null) return <span class="muted">Never</span>;
  return (
    <a class="quiet" href={runHref(lastSuccess.executionId)}>
      <Relative atMs={lastSuccess.endedMs} />
    </a>
  );
}
