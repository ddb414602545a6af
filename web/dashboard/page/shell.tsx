import { CalendarClock, Gauge, Keyboard, LayoutDashboard, LayoutList, ListChecks, Server } from 'lucide-preact';
import type { VNode } from 'preact';
import { useErrorBoundary, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { CallerResponse } from '../../../service/http/dashboard/status-routes.js';
import { useApi, type ApiError } from './api/client.js';
import { CallerContext, useCaller, useStatus } from './api/queries.js';
import { Toasts } from './components/action.js';
import { Empty, Loaded, Notice, Page } from './components/layout.js';
import { ShortcutHelp, useShortcuts } from './keyboard.js';
import { href, useLocation } from './location.js';
import { RunView } from './run/run-view.js';
import { ClusterView } from './views/cluster.js';
import { LimitsView } from './views/limits.js';
import { Overview } from './views/overview.js';
import { RunsView } from './views/runs.js';
import { SchedulesView } from './views/schedules.js';
import { TaskView } from './views/task.js';
import { TasksView } from './views/tasks.js';

const VIEWS = [
  { view: '', label: 'Overview', key: 'o', Icon: LayoutDashboard, View: Overview },
  { view: 'runs', label: 'Runs', key: 'r', Icon: ListChecks, View: RunsView },
  { view: 'tasks', label: 'Tasks', key: 't', Icon: LayoutList, View: TasksView },
  { view: 'schedules', label: 'Schedules', key: 's', Icon: CalendarClock, View: SchedulesView },
  { view: 'limits', label: 'Limits', key: 'l', Icon: Gauge, View: LimitsView },
  { view: 'cluster', label: 'Cluster', key: 'c', Icon: Server, View: ClusterView },
];

export function Shell(): VNode {
  // This is the cheapest route, so it also serves as the check that the node is up.
  const caller = useApi<CallerResponse>('caller');
  if (caller.data === undefined) {
    return (
      <main>
        <Loaded query={caller}>{() => null}</Loaded>
      </main>
    );
  }
  return (
    <CallerContext.Provider value={caller.data}>
      <Toasts>
        <Frame error={caller.error} />
      </Toasts>
    </CallerContext.Provider>
  );
}

function Frame({ error }: { readonly error: ApiError | null }): VNode {
  const { name, role, namespace, cluster } = useCaller();
  const { view, id } = useLocation();
  const advice = useStatus().data?.advice;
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
      <main ref={main} tabIndex={-1}>
        {error && <Notice tone="danger">{error.message} The data below may be out of date.</Notice>}
        {!error && advice && <Notice tone="danger">{advice}</Notice>}
        <CurrentView key={`${view}/${id}`} View={views.find((one) => one.view === view)?.View} view={view} id={id} />
      </main>
      {isHelpOpen && <ShortcutHelp destinations={views} onClose={() => setHelpOpen(false)} />}
    </div>
  );
}

type CurrentProps = { readonly view: string; readonly id: string; readonly View: (() => VNode) | undefined };

function CurrentView({ view, id, View }: CurrentProps): VNode {
  const [error] = useErrorBoundary(reportError);
  if (error !== undefined) return <Notice tone="danger">This view failed: {String(error)}. Reload the page.</Notice>;
  if (view === 'runs' && id !== '') return <RunView id={id} />;
  if (view === 'tasks' && id !== '') return <TaskView name={id} />;
  if (View !== undefined) return <View />;
  return (
    <Page title="Page not found">
      <Empty>
        There is no such view, or your token cannot open it. <a href={href('')}>Go to the overview</a>.
      </Empty>
    </Page>
  );
}
