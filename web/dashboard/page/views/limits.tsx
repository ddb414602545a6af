import { Play, Undo2 } from 'lucide-preact';
import type { VNode } from 'preact';
import type { SchedulerAnswer } from '../../../../scheduler/index.js';
import type { RolloutStatus } from '../../../../scheduler/requests/index.js';
import { path, post, useApi } from '../api/client.js';
import { useCaller, useOpenBreakers, usePausedTasks } from '../api/queries.js';
import { Action, type Outcome } from '../components/action.js';
import { Card, Loaded, Page } from '../components/layout.js';
import { PauseAction } from '../components/run-actions.js';
import { Badge, Meter } from '../components/state.js';
import { Pager, Table } from '../components/table.js';
import { formatCount, formatDuration } from '../format.js';
import { taskHref, useLocation } from '../location.js';

type Answer<Type> = Extract<SchedulerAnswer, { type: Type }>;
type Version = RolloutStatus['versions'][number] & { readonly rollout: string; readonly isStable: boolean };

export function LimitsView(): VNode {
  return (
    <Page title="Limits" subtitle="Circuit breakers, paused tasks, quotas and rollouts">
      <div class="columns">
        <Breakers />
        <PausedTasks />
      </div>
      <Quotas />
      <Rollouts />
    </Page>
  );
}

function Breakers(): VNode {
  return (
    <Card title="Open circuit breakers">
      <Loaded query={useOpenBreakers()}>
        {({ open }) => (
          <Table
            rows={open}
            keyOf={(key) => key}
            empty="No circuit breaker is open."
            columns={[
              { title: 'Limit key', kind: 'main', cell: (key) => key },
              { title: 'State', kind: 'plain', cell: () => <Badge state="open" /> },
              { title: 'Effect', kind: 'text', cell: () => 'Runs wait until a trial attempt succeeds' },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

function PausedTasks(): VNode {
  const { pausedAfter: after } = useLocation().query;
  const { mayChange } = useCaller();
  return (
    <Card title="Paused tasks">
      <Loaded query={usePausedTasks({ after })}>
        {({ names, next }) => (
          <>
            <Table
              rows={names}
              // The next task moves under the pointer when one is resumed. Its button then counts as changed.
              keyOf={(name) => String(names.indexOf(name))}
              empty="No task is paused."
              columns={[
                { title: 'Task', kind: 'main', cell: (name) => <a href={taskHref(name)}>{name}</a> },
                mayChange && {
                  title: 'Actions',
                  kind: 'buttons',
                  cell: (name) => <PauseAction kind="task" name={name} isPaused isShort />,
                },
              ]}
            />
            <Pager field="pausedAfter" current={after} next={next} />
          </>
        )}
      </Loaded>
    </Card>
  );
}

function Quotas(): VNode {
  const { quotasAfter: after } = useLocation().query;
  return (
    <Card title="Quotas">
      <Loaded query={useApi<Answer<'quotas'>>('quotas', { after }, { everyMs: 5_000 })}>
        {({ quotas, next }) => (
          <>
            <Table
              rows={quotas}
              keyOf={({ namespace }) => namespace}
              empty='No quota is set. An admin can set one with "orrery quota set".'
              columns={[
                { title: 'Namespace', kind: 'main', cell: ({ namespace }) => namespace },
                {
                  title: 'Unfinished runs',
                  cell: ({ openNow, quota: { open } }) =>
                    open === undefined ? formatCount(openNow) : <Meter used={openNow} limit={open} />,
                },
                {
                  title: 'Concurrency',
                  cell: ({ quota: { atOnce } }) => (atOnce === undefined ? 'Unlimited' : formatCount(atOnce)),
                },
                {
                  title: 'Start rate',
                  cell: ({ quota: { starts, perMs = 0 } }) =>
                    starts === undefined ? 'Unlimited' : `${formatCount(starts)} per ${formatDuration(perMs)}`,
                },
              ]}
            />
            <Pager field="quotasAfter" current={after} next={next} />
          </>
        )}
      </Loaded>
    </Card>
  );
}

function Rollouts(): VNode {
  const { rolloutsAfter: after } = useLocation().query;
  const { mayChange, namespace } = useCaller();
  const query = useApi<Answer<'rollouts'>>(
    'rollouts',
    { after, namespace: namespace ?? undefined },
    { everyMs: 5_000 },
  );
  const versionsOf = ({ name: rollout, stable, versions }: RolloutStatus): readonly Version[] =>
    versions.map((version) => ({ ...version, rollout, isStable: version.name === stable }));
  return (
    <Card title="Rollouts">
      <Loaded query={query}>
        {({ rollouts, next }) => (
          <>
            <Table
              rows={rollouts.flatMap(versionsOf)}
              keyOf={({ rollout, name }) => `${rollout} ${name}`}
              empty="No task has a rollout."
              columns={[
                { title: 'Rollout', kind: 'main', cell: ({ rollout }) => rollout },
                { title: 'Version', cell: ({ name }) => <code>{name}</code> },
                { title: 'State', kind: 'text', cell: stateOf },
                { title: 'Attempts', kind: 'number', cell: ({ attempts }) => formatCount(attempts) },
                { title: 'Failures', kind: 'number', cell: ({ failures }) => formatCount(failures) },
                {
                  title: 'Mean duration',
                  kind: 'number',
                  cell: ({ attempts, totalMs }) => (attempts === 0 ? null : formatDuration(totalMs / attempts)),
                },
                mayChange && {
                  title: 'Actions',
                  kind: 'buttons',
                  cell: (version) => !version.isStable && <VersionAction version={version} />,
                },
              ]}
            />
            <Pager field="rolloutsAfter" current={after} next={next} />
          </>
        )}
      </Loaded>
    </Card>
  );
}

function stateOf({ isStable, rolledBack }: Version): VNode {
  if (rolledBack === null) return <Badge state={isStable ? 'stable' : 'active'} />;
  return (
    <>
      <Badge state="rolled-back" /> {rolledBack.reason}
    </>
  );
}

function VersionAction({ version: { rollout, name, rolledBack } }: { readonly version: Version }): VNode {
  const isActive = rolledBack === null;
  const label = isActive ? 'Roll back' : 'Resume';
  const subject = `${name} of ${rollout}`;
  const perform = async (): Promise<Outcome> => {
    await post(path`rollouts/${rollout}/${isActive ? 'roll-back' : 'resume'}`, { version: name });
    return { message: `${isActive ? 'Rolled back' : 'Resumed'} ${subject}.` };
  };
  return (
    // The key closes an open dialog, instead of reversing its meaning, when someone else changes the version.
    <Action
      key={label}
      {...{ label, subject, perform }}
      icon={isActive ? Undo2 : Play}
      isDangerous={isActive}
      dialog={`${label} ${subject}?`}
    >
      <p>{isActive ? 'Its share of the runs goes to the stable version.' : 'It gets its share of the runs again.'}</p>
    </Action>
  );
}
