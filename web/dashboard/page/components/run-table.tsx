import type { ComponentChildren, VNode } from 'preact';
import type { TaskList, TaskRow } from '../../../../service/http/api/response-schemas.js';
import { escapeControls, formatDuration, formatTime, withoutColours } from '../format.js';
import { runHref } from '../location.js';
import { Notice } from './layout.js';
import { Badge } from './state.js';
import { Table, type Column } from './table.js';
import { Absolute, Elapsed, Relative } from './time.js';

export function RunLink({ row: { executionId, task } }: { readonly row: TaskRow }): VNode {
  return (
    <a href={runHref(executionId)} title={executionId}>
      {task.replaceAll('+', ' › ')}
    </a>
  );
}

export function RunTime({ row: { endedMs, dueMs, startedMs, createdMs, wait } }: { readonly row: TaskRow }): VNode {
  if (endedMs !== null) return <Absolute atMs={endedMs} />;
  if (wait?.untilMs === null) return <span class="muted">no timeout</span>;
  return (
    <span class="muted">
      {dueMs === null ? 'started' : 'due'} <Relative atMs={dueMs ?? startedMs ?? createdMs} />
    </span>
  );
}

function durationOf({ state, startedMs, durationMs }: TaskRow): ComponentChildren {
  if (state === 'RUNNING' && startedMs !== null) return <Elapsed atMs={startedMs} />;
  return durationMs === null ? null : formatDuration(durationMs);
}

/** The reason for a durable run's wait, or the error and the last line of output. */
export function summaryOf({ state, reason, output, wait }: TaskRow): ComponentChildren {
  if (wait !== undefined) return wait.reason;
  // The last line of a stack trace says nothing about the error.
  const lastLine = withoutColours(output)
    .split('\n')
    .findLast((line) => !/^\s*$|^\s+at /.test(line));
  const error = state === 'SUCCEEDED' ? '' : reason;
  if (!error && !lastLine) return null;
  return (
    <>
      {error} <span class="muted">{(error === '' || !lastLine?.includes(error)) && lastLine}</span>
    </>
  );
}

function nameOf(row: TaskRow): VNode {
  return (
    <>
      <RunLink row={row} />
      <div class="id">
        {/* The keyboard already stops at the link above. */}
        <a href={runHref(row.executionId)} tabIndex={-1}>
          {row.executionId}
        </a>
      </div>
    </>
  );
}

function detailsOf(row: TaskRow): ComponentChildren {
  const summary = summaryOf(row);
  return (
    summary && (
      <div class="details" title={escapeControls(row.wait?.reason ?? row.reason)}>
        {summary}
      </div>
    )
  );
}

type Props = {
  readonly rows: readonly TaskRow[];
  readonly empty: ComponentChildren;
  readonly checkboxes?: Column<TaskRow> | false;
};

export function RunTable({ rows, empty, checkboxes = false }: Props): VNode {
  return (
    <Table
      rows={rows}
      keyOf={({ executionId }) => executionId}
      empty={empty}
      columns={[
        checkboxes,
        { title: 'Task and id', kind: 'main', cell: nameOf },
        { title: 'State', kind: 'plain', cell: ({ state }) => <Badge state={state} /> },
        { title: 'Details', kind: 'text', cell: detailsOf },
        { title: 'Retries', kind: 'number', cell: ({ attempt }) => (attempt > 1 ? attempt - 1 : null) },
        { title: 'Duration', kind: 'number', cell: durationOf },
        { title: 'Worker', cell: ({ worker }) => (worker ? <span class="worker">{worker}</span> : null) },
        { title: 'Time', kind: 'plain', cell: (row) => <RunTime row={row} /> },
      ]}
    />
  );
}

/** Warns about periods that are missing from the history, so that an empty list is not read as "nothing failed". */
export function Gaps({ gaps = [] }: { readonly gaps: TaskList['gaps'] | undefined }): VNode | null {
  if (gaps.length === 0) return null;
  return (
    <Notice tone="warning" title="The history is incomplete">
      {gaps.slice(0, 3).map(({ fromMs, toMs, reason }) => (
        <p>
          Runs that ended {fromMs === 0 ? 'before' : `between ${formatTime(fromMs)} and`} {formatTime(toMs)} may be
          missing: {reason}
        </p>
      ))}
    </Notice>
  );
}
