import { CalendarClock, Gauge, Keyboard, LayoutDashboard, LayoutList, ListChecks, Server } from 'lucide-preact';
import type { VNode } from 'preact';
import { useErrorBoundary, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { CallerResponse } from '../../../service/http/dashboard/status-routes.js';
import { currentData, useApi, type ApiError } from './api/client.js';
import { CallerContext, NodeRespondsContext, useCaller, useStatus } from './api/queries.js';
import { Toasts } from './components/action.js';
import { Empty, Loaded, Notice, Page } from './components/layout.js';
import { ShortcutHelp, useShortcuts } from './keyboard.js';
import { href, hrefWith, useLocation, type Location } from './location.js';
import { RunView } from './run/run-view.js';
import { FIELDS, findInvalidField, type Fields } from './url-fields.js';
import { ClusterView } from './views/cluster.js';
import { LimitsView } from './views/limits.js';
import { Overview } from './views/overview.js';
import { RunsView } from './views/runs.js';
import { SchedulesView } from './views/schedules.js';
import { TaskView } from './views/task.js';
import { TasksView } from './views/tasks.js';

const VIEWS = [
  { view: '', label: 'Overview', key: 'o', Icon: LayoutDashboard, View: Overview, fields: FIELDS.overview },
  { view: 'runs', label: 'Runs', key: 'r', Icon: ListChecks, View: RunsView, fields: FIELDS.runs },
  { view: 'tasks', label: 'Tasks', key: 't', Icon: LayoutList, View: TasksView, fields: FIELDS.tasks },
  {
    view: 'schedules',
    label: 'Schedules',
    key: 's',
    Icon: CalendarClock,
    View: SchedulesView,
    fields: FIELDS.schedules,
  },
  { view: 'limits', label: 'Limits', key: 'l', Icon: Gauge, View: LimitsView, fields: FIELDS.limits },
  { view: 'cluster', label: 'Cluster', key: 'c', Icon: Server, View: ClusterView, fields: FIELDS.cluster },
];

export function Shell(): VNode {
  // This is the cheapest route, so it also serves as the check that the node is up.
  const caller = useApi<CallerResponse>('caller', {}, { everyMs: 2_000, overdueMs: 3_000 });
  if (caller.data === undefined) {
    return (
      <main>
        <Loaded query={caller}>{() => null}</Loaded>
      </main>
    );
  }
  return (
    <CallerContext.Provider value={caller.data}>
      <NodeRespondsContext.Provider value={caller.error === null}>
        <Toasts>
          <Frame error={caller.error} />
        </Toasts>
      </NodeRespondsContext.Provider>
    </CallerContext.Provider>
  );
}

function Frame({ error }: { readonly error: ApiError | null }): VNode {
  const { name, role, namespace, cluster } = useCaller();
  const location = useLocation();
  const { view, id } = location;
  const advice = currentData(useStatus())?.advice;
  const [isHelpOpen, setHelpOpen] = useState(false);
  const main = useRef<HTMLElement>(null);
  const views = VIEWS.filter((one) => one.view !== 'cluster' || namespace === null);
  useShortcuts(views, () => setHelpOpen(true));
  useLayoutEffect(() => {
    // A new view starts at the top, and Tab continues in it, as after a page load.
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [view, id]);
  return (
    <div class="frame">
      <aside>
        <a class="brand" href={href('')}>
          <img src="/dashboard/icon.svg" alt="" />
          <strong>Orrery</strong>
          <span class="muted">{namespace === null ? cluster : `${cluster} / ${namespace}`}</span>
        </a>
        <nav aria-label="Views">
          {views.map(({ view: target, label, Icon }) => (
            <a href={href(target)} aria-current={target === view && 'page'}>
              <Icon />
              {label}
            </a>
          ))}
        </nav>
        <footer>
          <span>
            {name}
            <small class="muted">{role}</small>
          </span>
          <button type="button" class="icon" aria-label="Keyboard shortcuts" onClick={() => setHelpOpen(true)}>
            <Keyboard />
          </button>
        </footer>
      </aside>
      <main ref={main} tabIndex={-1} class={error ? 'outdated' : ''}>
        {error && (
          <Notice tone="danger">
            {error.message} The current state is unknown, and the data below may be out of date.
          </Notice>
        )}
        {!error && advice && <Notice tone="danger">{advice}</Notice>}
        <CurrentView key={`${view}/${id}`} list={views.find((one) => one.view === view)} location={location} />
      </main>
      {isHelpOpen && <ShortcutHelp destinations={views} onClose={() => setHelpOpen(false)} />}
    </div>
  );
}

type List = { readonly View: () => VNode; readonly fields: Fields };

type CurrentProps = { readonly list: List | undefined; readonly location: Location };

function CurrentView({ list, location: { view, id, search } }: CurrentProps): VNode {
  const [error] = useErrorBoundary(reportError);
  if (error !== undefined) return <Notice tone="danger">This view failed: {String(error)}. Reload the page.</Notice>;
  const ifValid = (fields: Fields, content: VNode): VNode => {
    const invalid = findInvalidField(fields, search);
    if (invalid === undefined) return content;
    return (
      <Page title="Invalid URL">
        <Notice tone="warning">
          {invalid.message} <a href={hrefWith({ [invalid.field]: undefined })}>Continue without it</a>
        </Notice>
      </Page>
    );
  };
  if (list !== undefined && id === '') return ifValid(list.fields, <list.View />);
  if (view === 'runs') return ifValid(FIELDS.run, <RunView id={id} />);
  if (view === 'tasks') return ifValid(FIELDS.task, <TaskView name={id} />);
  return (
    <Page title="Page not found">
      <Empty>
        There is no such view, or your token cannot open it. <a href={href('')}>Go to the overview</a>.
      </Empty>
    </Page>
  );
}
