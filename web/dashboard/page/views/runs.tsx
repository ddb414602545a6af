import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { TaskList, TaskRow } from '../../../../service/http/api/response-schemas.js';
import { isOpen, useCaller, useRuns } from '../api/queries.js';
import { findRange, RANGES } from '../api/ranges.js';
import { MatchingAction, SelectionAction } from '../components/bulk-actions.js';
import { FIRST_PAGE, SelectFilter, TextFilter, TimeFilter } from '../components/filters.js';
import { Loaded, Page } from '../components/layout.js';
import { Gaps, RunTable } from '../components/run-table.js';
import { Pager, type Column } from '../components/table.js';
import { labelOf, plural } from '../format.js';
import { href, hrefWith, useLocation, type Location } from '../location.js';
import { RUN_STATES } from '../url-fields.js';

const RARE_FILTERS = ['task', 'key', 'attributes', 'namespace', 'limit'];
const TIMES = [
  ['', 'Any time'],
  ...RANGES.map(({ name, label }) => [name, `Last ${label}`] as const),
  ['custom', 'Between…'],
] as const;
const PAGE_SIZES = ['50', '200'].map((size) => [size, size] as const);

export function RunsView(): VNode {
  const { query } = useLocation();
  const { range, ...fields } = query;
  const runs = useRuns(fields, findRange(range)?.lastMs);
  const states = (
    <nav class="segments" aria-label="State">
      {['', ...RUN_STATES].map((state) => (
        <a href={hrefWith({ state, ...FIRST_PAGE })} aria-current={state === (query['state'] ?? '')}>
          {state === '' ? 'All' : labelOf(state)}
        </a>
      ))}
    </nav>
  );
  return (
    <Page title="Runs" actions={states}>
      <Filters query={query} />
      <Gaps gaps={runs.data?.gaps} />
      <section class="card" aria-label="Results" aria-busy={runs.isPlaceholderData}>
        <Loaded query={runs}>{(list) => <Results list={list} query={query} />}</Loaded>
      </section>
    </Page>
  );
}

function Filters({ query }: Pick<Location, 'query'>): VNode {
  const { namespace } = useCaller();
  const [isExpanded, setExpanded] = useState(false);
  const isRareUsed = RARE_FILTERS.some((field) => query[field] !== undefined);
  useEffect(() => setExpanded((was) => was || isRareUsed), [isRareUsed]);
  const isBetween = query['range'] === 'custom' || (query['fromMs'] ?? query['toMs']) !== undefined;
  return (
    <div class="filters" role="search">
      <TextFilter field="name" label="Task name" hint="contains…" />
      <TextFilter field="error" label="Error" hint="contains…" />
      <SelectFilter
        field="range"
        label="Time"
        options={TIMES}
        implied={isBetween ? 'custom' : ''}
        resets={{ fromMs: undefined, toMs: undefined }}
      />
      {isBetween && <TimeFilter field="fromMs" label="From" />}
      {isBetween && <TimeFilter field="toMs" label="To" />}
      {isExpanded && (
        <>
          <TextFilter field="task" label="Exact task" hint="send-email" />
          <TextFilter field="key" label="Key" hint="order-1042" />
          <TextFilter field="attributes" label="Attributes" hint="customer=42,region=eu" />
          {namespace === null && <TextFilter field="namespace" label="Namespace" hint="acme" />}
          <SelectFilter field="limit" label="Page size" options={PAGE_SIZES} />
        </>
      )}
      <div class="buttons">
        <button type="button" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? 'Fewer filters' : 'More filters'}
        </button>
        <MatchingActions query={query} />
        {Object.keys(query).length > 0 && <a href={href('runs')}>Clear</a>}
      </div>
    </div>
  );
}

function MatchingActions({ query }: Pick<Location, 'query'>): VNode | null {
  const { limit: _limit, before: _before, ...filters } = query;
  const narrows = ([field, value]: [string, string | undefined]): boolean =>
    field === 'range' ? value !== 'custom' : field !== 'namespace';
  if (!Object.entries(filters).some(narrows)) return null;
  const state = query['state'] ?? '';
  return (
    <>
      {['', 'failed', 'cancelled'].includes(state) && <MatchingAction verb="retry" filters={filters} />}
      {['', 'pending', 'running'].includes(state) && <MatchingAction verb="cancel" filters={filters} />}
    </>
  );
}

function Results({ list, query }: Pick<Location, 'query'> & { readonly list: TaskList }): VNode {
  const { tasks, next, nextRunning, nextPending } = list;
  const { checkboxes, toolbar } = useSelection(tasks, JSON.stringify(query));
  const isFiltered = Object.keys(query).length > 0;
  const nothing = isFiltered ? 'No runs match these filters.' : 'No runs yet. Submit one with "orrery task submit".';
  const moreOf = (state: string, before: string | undefined): VNode | false =>
    before !== undefined && <a href={hrefWith({ state, before })}>More {state} runs</a>;
  return (
    <>
      <RunTable
        rows={tasks}
        checkboxes={checkboxes}
        empty={next === null ? nothing : 'No matches yet. The next page searches older runs.'}
      />
      {(nextRunning ?? nextPending) !== undefined && (
        <p class="pager links">
          {moreOf('running', nextRunning)}
          {moreOf('pending', nextPending)}
        </p>
      )}
      <Pager field="before" current={query['before']} next={next} />
      {toolbar}
    </>
  );
}

/** The selected runs. A run stays selected when newer runs push it off the page, until the filters change. */
function useSelection(
  rows: readonly TaskRow[],
  filters: string,
): { checkboxes: Column<TaskRow> | false; toolbar: VNode | false } {
  const [selected, setSelected] = useState<ReadonlyMap<string, TaskRow>>(new Map());
  useEffect(() => setSelected(new Map()), [filters]);
  const deselect = (ids: readonly string[]): void =>
    setSelected((was) => new Map([...was].filter(([id]) => !ids.includes(id))));
  const checkbox = (label: string, some: readonly TaskRow[]): VNode => {
    const isChecked = some.every(({ executionId }) => selected.has(executionId));
    const toggle = (): void =>
      isChecked
        ? deselect(some.map(({ executionId }) => executionId))
        : setSelected(new Map([...selected, ...some.map((row) => [row.executionId, row] as const)]));
    return <input type="checkbox" aria-label={label} checked={isChecked} onChange={toggle} />;
  };
  const current = [...selected].map(([id, row]) => rows.find(({ executionId }) => executionId === id) ?? row);
  // Parents go first, so that the node knows their retry when it gets their children in a later batch.
  current.sort((one, other) => one.createdMs - other.createdMs);
  const idsWhere = (test: (row: TaskRow) => boolean): readonly string[] =>
    current.filter(test).map(({ executionId }) => executionId);
  return {
    checkboxes: useCaller().mayChange && {
      title: 'Select',
      kind: 'check',
      header: checkbox('Select all', rows),
      cell: (row) => checkbox(`Select ${row.executionId}`, [row]),
    },
    toolbar: selected.size > 0 && (
      <div class="selection" role="group" aria-label="Selection">
        <span>{plural(selected.size, 'run')} selected</span>
        {/* A step is retried with its workflow. */}
        <SelectionAction
          verb="retry"
          runIds={idsWhere(({ state, task }) => !isOpen(state) && state !== 'SUCCEEDED' && !task.includes('+'))}
          onDone={deselect}
        />
        <SelectionAction verb="cancel" runIds={idsWhere(({ state }) => isOpen(state))} onDone={deselect} />
        <button type="button" onClick={() => setSelected(new Map())}>
          Deselect
        </button>
      </div>
    ),
  };
}
