import type { VNode } from 'preact';
import { useContext } from 'preact/hooks';
import type { SchedulerAnswer } from '../../../../scheduler/index.js';
import type { NodeOverview } from '../../../../service/http/api/node-overview.js';
import { currentData, useApi } from '../api/client.js';
import { NodeRespondsContext, useStatus } from '../api/queries.js';
import { Card, Empty, Facts, Loaded, Page } from '../components/layout.js';
import { Badge, Meter } from '../components/state.js';
import { Table } from '../components/table.js';
import { Relative } from '../components/time.js';
import { formatCount, formatDuration, labelOf, plural } from '../format.js';

type Props = { readonly status: NodeOverview };

const STATES = { 'this node': 'up', answers: 'up', 'does not answer': 'down', 'no member': 'absent' };

export function ClusterView(): VNode {
  const query = useStatus();
  const nodeResponds = useContext(NodeRespondsContext);
  // The last status would say that the silent node is up.
  if (!nodeResponds || query.error !== null) {
    return (
      <Page title="Cluster">
        <Card title="Members">
          <Empty>
            The members and workers are unknown. {nodeResponds && query.error?.message} Try the dashboard of another
            node.
          </Empty>
        </Card>
      </Page>
    );
  }
  return (
    <Page title="Cluster">
      <Loaded query={query}>
        {(status) => (
          <>
            <Members status={status} />
            <Capacity status={status} />
            <Workers status={status} />
            <Recoveries status={status} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Members({ status }: Props): VNode {
  const { nodes, node: self, coordinator, leader, version, loweredSlots, members, diskProblems = [] } = status;
  const up = nodes.filter(({ node, state }) => members?.includes(node) && STATES[state] === 'up').length;
  return (
    <Card title="Members">
      <Facts
        facts={{
          'Members up': members && `${up - diskProblems.length} of ${members.length}`,
          Coordinator: coordinator,
          Leader: leader,
          'Cluster version': version,
          'Seen from': self,
          'Slots lowered to': loweredSlots,
        }}
      />
      <Table
        rows={nodes}
        keyOf={({ node }) => node}
        empty="This node knows no members."
        columns={[
          { title: 'Node', kind: 'main', cell: ({ node }) => node },
          { title: 'State', kind: 'plain', cell: ({ state }) => <Badge state={STATES[state]} /> },
          { title: 'Address', kind: 'plain', cell: ({ address }) => <code>{address}</code> },
          { title: 'Role', kind: 'text', cell: ({ node }) => roleOf(node, status) },
        ]}
      />
    </Card>
  );
}

function Capacity({ status: { capacity, backlogAgeMs } }: Props): VNode | null {
  if (capacity === undefined && backlogAgeMs === undefined) return null;
  const isBytes = capacity?.unit === 'bytes';
  const amount = (count: number): number => (isBytes ? Number((count / 1e6).toFixed(1)) : count);
  return (
    <Card title="Capacity">
      <Facts
        facts={{
          [isBytes ? 'Store (MB)' : 'Store (registers)']: capacity && (
            <Meter used={amount(capacity.used)} limit={amount(capacity.limit)} />
          ),
          'Oldest due run':
            backlogAgeMs === 0 ? 'None is waiting' : backlogAgeMs && `Waiting for ${formatDuration(backlogAgeMs)}`,
        }}
      />
    </Card>
  );
}

function roleOf(name: string, { leader, members, learners = [], diskProblems = [], behind }: NodeOverview): string {
  const problem = diskProblems.find(({ node }) => node === name)?.problem;
  if (problem !== undefined) return problem === 'disk-lost' ? 'Has lost its disk' : 'Was not restored';
  if (members === undefined) return '';
  if (!members.includes(name)) return 'Not a member';
  const role = name === leader ? 'Leader' : learners.includes(name) ? 'Learner' : 'Voter';
  const entries = behind.find(({ node }) => node === name)?.entries;
  return entries === undefined ? role : `${role}, behind by ${formatCount(entries)} in the log`;
}

function Workers({ status: { workers, remoteWorkers, knowsWorkers } }: Props): VNode {
  const offers = useApi<Extract<SchedulerAnswer, { type: 'workers' }>>(
    'workers',
    {},
    { everyMs: 10_000, enabled: knowsWorkers },
  );
  const { count = 0, listed = [] } = remoteWorkers ?? {};
  const rows = [...workers.map((worker) => ({ ...worker, member: undefined })), ...listed];
  const acceptedBy = (worker: string): string => {
    const offer = currentData(offers)?.workers.find(({ node }) => node === worker)?.offer ?? {};
    return Object.entries(offer)
      .map(([name, values]) => [name, [values].flat().join(', ')])
      .flatMap(([name, values]) => (values === '' ? [] : [`${name}: ${values}`]))
      .join(' · ');
  };
  const cut = count > listed.length && `The first ${listed.length} of ${plural(count, 'remote worker')} are shown`;
  return (
    <Card
      title="Workers"
      aside={<span class="muted">{knowsWorkers || rows.length === 0 ? cut : 'Some workers may be missing'}</span>}
    >
      <Table
        rows={rows}
        keyOf={({ worker }) => worker}
        empty="The workers are unknown, because this node is starting or cannot read the store."
        columns={[
          { title: 'Worker', kind: 'main', cell: ({ worker }) => worker },
          {
            title: 'Kind',
            kind: 'plain',
            cell: ({ member }) => (member === undefined ? 'Member' : `Remote, through ${member}`),
          },
          {
            title: 'Slots in use',
            cell: ({ given, slots }) =>
              given === null || slots === 0 ? plural(slots, 'slot') : <Meter used={given} limit={slots} />,
          },
          { title: 'Accepts', kind: 'text', cell: ({ worker }) => acceptedBy(worker) || null },
        ]}
      />
    </Card>
  );
}

function Recoveries({ status: { recoveries = [] } }: Props): VNode | null {
  if (recoveries.length === 0) return null;
  return (
    <Card title="Automatic recoveries">
      <Table
        rows={recoveries}
        keyOf={({ cause, action }) => `${cause} ${action}`}
        empty=""
        columns={[
          { title: 'Cause', kind: 'main', cell: ({ cause }) => labelOf(cause) },
          { title: 'Action', kind: 'text', cell: ({ action }) => labelOf(action) },
          { title: 'Count', kind: 'number', cell: ({ count }) => formatCount(count) },
          { title: 'Last', cell: ({ lastMs }) => <Relative atMs={lastMs} /> },
        ]}
      />
    </Card>
  );
}
