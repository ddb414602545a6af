import { describeCapacity, isFull } from '../../../service/status/capacity.js';
import type { Recovery } from '../../../service/status/recoveries.js';
import type { NodeOverview } from '../../../service/http/api/node-overview.js';
import { adviceOn, clusterNodes, type ClusterNode, type NodeStatus } from '../../../service/status/node-status.js';
import type { Diagnosis } from '../../../service/status/diagnosis.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { formatDuration, renderColumns, type Output } from '../../../terminal/output.js';
import type { TaskFlags } from '../../client/flags.js';
import { stripControls } from '../../client/format.js';
import type { RemoteWorkers } from '../../../service/status/remote-workers.js';
import { REFUSED, statusOf, withNode, type NodeClient, type Result } from '../../client/with-node.js';

/** The terminal's wording for each node state. The keys appear in the JSON output and must not change. */
const NODE_STATES = {
  'this node': 'this node',
  answers: 'reachable',
  'does not answer': 'unreachable',
  'no member': 'not a member',
} as const;
const REMOTE_WORKERS_SHOWN = 20;
const CAUSES: Readonly<Record<string, string>> = { 'a worker was lost at work': 'a worker was lost during a run' };

export async function showStatus(flags: TaskFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const view = await readView(client, flags);
    const { status, diagnosis } = view;
    const { capacity } = diagnosis;
    const code = status.outage === undefined && !(capacity && isFull(capacity)) ? EXIT.fine : REFUSED;
    if (flags.json === true) {
      output.print(JSON.stringify({ ...status, ...diagnosis }, null, 2));
      return code;
    }
    const { remoteWorkers } = diagnosis;
    const sections = [
      [describeStatus(status), ...describeLoad(diagnosis)].join('\n'),
      nodeTable(output, view),
      remoteWorkers && remoteWorkerTable(output, remoteWorkers),
      status.recoveries && recoveryTable(output, status.recoveries),
    ];
    output.print(sections.filter(Boolean).join('\n\n'));
    const notes = notesOn(output, view);
    if (notes.length > 0) output.note(`\n${notes.join('\n')}`);
    return code;
  });
}

function notesOn(output: Output, { status, diagnosis, nodes }: View): string[] {
  const { remoteWorkers: workers, openBreakers, loweredSlots, capacity, reserveHolders } = diagnosis;
  const notes = [];
  if (workers && workers.count > Math.min(workers.listed.length, REMOTE_WORKERS_SHOWN))
    notes.push(`${workers.count} remote workers have ${workers.slots} slots; "orrery task workers" lists them all`);
  if (openBreakers.length > 0) notes.push(`tasks are blocked by open circuit breakers: ${openBreakers.join(', ')}`);
  if (loweredSlots === 0)
    notes.push('this node is not taking work: it is shutting down, or a "healing" rule is active');
  else if (loweredSlots !== null) notes.push(`this node's slots are reduced to ${loweredSlots}`);
  const advice = adviceOn(nodes, status, capacity, reserveHolders);
  const consequence = status.outage === undefined ? '' : `${output.colours.red('not serving:')} `;
  if (advice !== undefined) notes.push(`${consequence}${advice}`);
  return notes;
}

type View = { readonly status: NodeStatus; readonly diagnosis: Diagnosis; readonly nodes: NodeOverview['nodes'] };

async function readView(client: NodeClient, { config, json }: TaskFlags): Promise<View> {
  const { type: _type, ...status } = await statusOf(client);
  const { type: _diagnosisType, ...diagnosis } = (await client.ask({ verb: 'diagnose' })) as Result<'diagnosis'>;
  const view = { status, diagnosis, nodes: [] };
  if (json === true || status.confinedTo !== undefined) return view;
  if (!('read' in client)) {
    // A data folder does not record the addresses of peers.
    if (config === undefined) return view;
    const { readLocation } = await import('../../../service/config/node-location.js');
    return { ...view, nodes: clusterNodes(await readLocation(config), status.connectedTo, status.members) };
  }
  const overview = (await client.read('/api/v1/status')) as NodeOverview;
  const { node, nodes, serves, advice } = overview;
  if (node === status.node) return { ...view, nodes };
  // A load balancer has chosen another member. Its overview is complete, though it may be a second old.
  return {
    status: { ...overview, connectedTo: [], ...(!serves && { outage: advice ?? '' }) },
    diagnosis: overview,
    nodes,
  };
}

function nodeTable(output: Output, { status, diagnosis, nodes }: View): string {
  // No peer connects to a single node, and its configured port may be 0.
  const hasAddresses = nodes.length > 1;
  const rows = (nodes.length > 0 ? nodes : nodesIn(status)).map(({ node, state }, index) => [
    node,
    ...(hasAddresses ? [nodes[index]!.address] : []),
    status.releases.find((one) => one.node === node)?.release ?? '-',
    [NODE_STATES[state], ...remarksOn(node, status, diagnosis)].join(', '),
  ]);
  return renderColumns(output, ['NODE', ...(hasAddresses ? ['ADDRESS'] : []), 'RELEASE', 'STATE'], rows);
}

/** The nodes that the status names, for when their addresses are not known. */
function nodesIn({ node: self, connectedTo, members = [] }: NodeStatus): Omit<ClusterNode, 'address'>[] {
  return [...new Set([self, ...connectedTo, ...members])].sort().map((node) => ({
    node,
    state: node === self ? 'this node' : connectedTo.includes(node) ? 'answers' : 'does not answer',
  }));
}

function remarksOn(node: string, { diskProblems, learners }: NodeStatus, { leader, behind }: Diagnosis): string[] {
  const problem = diskProblems?.find((peer) => peer.node === node)?.problem;
  if (problem !== undefined) return [problem === 'disk-lost' ? 'has lost its disk' : 'was not restored'];
  const entries = behind.find((member) => member.node === node)?.entries;
  return [
    ...(node === leader ? ['leader'] : []),
    ...(learners?.includes(node) ? ['learner'] : []),
    ...(entries === undefined ? [] : [`${entries} ${entries === 1 ? 'entry' : 'entries'} behind`]),
  ];
}

function remoteWorkerTable(output: Output, { listed }: RemoteWorkers): string {
  const rows = listed
    .slice(0, REMOTE_WORKERS_SHOWN)
    .map((one) => [stripControls(one.worker), stripControls(one.member), String(one.slots), String(one.given ?? '-')]);
  return renderColumns(output, ['REMOTE WORKER', 'MEMBER', 'SLOTS', 'IN FLIGHT'], rows, [2, 3]);
}

function recoveryTable(output: Output, recoveries: readonly Recovery[]): string {
  const rows = recoveries.map(({ cause, action, count, lastMs }) => [
    CAUSES[cause] ?? cause,
    action,
    String(count),
    new Date(lastMs).toISOString(),
  ]);
  return renderColumns(output, ['CAUSE', 'ACTION', 'TIMES', 'LAST'], rows, [2]);
}

/**
 * A node's `incarnation` normally counts its starts, and is printed as "started 3 times". Restoring a backup raises the
 * number far above this limit. Such a number is not a real count, so it is not printed.
 */
const START_COUNT_MAX = 1_000_000;

/** A member reports a role only once that has changed, and it starts as a follower. */
function roleOf({ node, role, members, learners }: NodeStatus): string {
  if (learners?.includes(node)) return 'learner';
  return role === '' && members?.includes(node) ? 'follower' : role;
}

export function describeStatus(status: NodeStatus): string {
  const { node, coordinator, plannerToken, version, incarnation } = status;
  const role = roleOf(status);
  const parts = [
    `coordinated by ${coordinator}`,
    ...(role === '' ? [] : [role]),
    ...(plannerToken === null ? [] : ['active planner']),
    `cluster version ${version}`,
    ...(incarnation > START_COUNT_MAX ? [] : [`started ${incarnation === 1 ? 'once' : `${incarnation} times`}`]),
  ];
  return `${node}: ${parts.join(', ')}`;
}

const STORE_SHOWN_FROM_SHARE = 0.01;
const BACKLOG_SHOWN_FROM_MS = 10_000;

/** One line each for the store and the backlog, unless they are negligible. */
export function describeLoad({ capacity, backlogAgeMs = 0 }: Pick<Diagnosis, 'capacity' | 'backlogAgeMs'>): string[] {
  const lines = [];
  if (capacity && capacity.used >= STORE_SHOWN_FROM_SHARE * capacity.limit)
    lines.push(`store: ${describeCapacity(capacity)}`);
  if (backlogAgeMs >= BACKLOG_SHOWN_FROM_MS)
    lines.push(`backlog: the oldest due run has waited ${formatDuration(backlogAgeMs)}`);
  return lines;
}
