import { element, say } from './elements.js';

/**
 * @typedef {{ node: string, address: string, state: string }} ClusterNode
 * @typedef {{ worker: string, slots: number, given: number | null }} Worker
 * @typedef {Worker & { member: string }} RemoteWorker
 * @typedef {{ count: number, slots: number, listed: readonly RemoteWorker[] }} RemoteWorkers
 * @typedef {{ remoteWorkers?: RemoteWorkers, node: string, cluster: string, coordinator: string, role: string, version?: number, incarnation: number, plannerToken: number | null,
 *   members?: readonly string[], learners?: readonly string[], diskProblems?: readonly { node: string, problem: string }[],
 *   serves: boolean, advice: string | null, mayChange: boolean, nodes: readonly ClusterNode[], workers: readonly Worker[], waiting: number | null }} Overview
 *   the API's status response
 * @typedef {ClusterNode & { work: Worker | undefined, membership: string }} NodeRow
 */

/**
 * Lists the nodes with their membership status and their load.
 *
 * @param {Overview} overview
 * @returns {readonly NodeRow[]}
 */
export function nodesOf(overview) {
  return overview.nodes.map((node) => ({
    ...node,
    work: overview.workers.find(({ worker }) => worker === node.node),
    membership: membershipOf(node.node, overview),
  }));
}

/**
 * @param {string} name
 * @param {Overview} overview
 */
function membershipOf(name, { node, role, members, learners = [], diskProblems = [] }) {
  const problem = diskProblems.find((peer) => peer.node === name)?.problem;
  if (problem !== undefined) return problem === 'disk-lost' ? 'has lost its disk' : 'was not restored';
  if (members === undefined) return '';
  if (!members.includes(name)) return 'not a member';
  if (learners.includes(name)) return 'learner';
  return name === node && role !== '' ? `member, ${role}` : 'member';
}

/** @param {Overview} overview */
export function describeMembers({ nodes, members, diskProblems = [] }) {
  if (members === undefined) return '';
  const up = nodes.filter(({ node, state }) => members.includes(node) && state !== 'does not answer');
  return `Members up: ${up.length - diskProblems.length} of ${members.length}`;
}

/** @param {NodeRow} node */
export function nodeRow({ node }) {
  const row = element('li', 'row');
  const state = element('span', 'state');
  const said = element('span', 'said');
  const work = element('span', 'numbers');
  row.append(state, element('span', 'name', node), said, work);
  const update = (/** @type {NodeRow} */ item) => {
    const isSilent = item.state === 'does not answer';
    const isAbsent = item.state === 'no member';
    state.className = `state ${isSilent ? 'silent' : isAbsent ? 'quiet' : 'answers'}`;
    say(state, isSilent ? 'silent' : isAbsent ? 'absent' : item.state);
    say(said, [item.membership, item.address].filter((text) => text !== '').join(' · '));
    say(work, workOf(item.work));
  };
  return { row, update };
}

/** @param {RemoteWorkers} remoteWorkers */
export function describeRemoteWorkers({ count, slots, listed }) {
  return `Workers: ${count} · Slots: ${slots}${count > listed.length ? ` · The first ${listed.length} are shown` : ''}`;
}

/** @param {RemoteWorker} remoteWorker */
export function remoteWorkerRow({ worker }) {
  const row = element('li', 'row');
  const state = element('span', 'state answers');
  const member = element('span', 'said');
  const work = element('span', 'numbers');
  row.append(state, element('span', 'name', worker), member, work);
  const update = (/** @type {RemoteWorker} */ item) => {
    say(state, item.slots === 0 ? 'no slots' : 'active');
    say(member, `through ${item.member}`);
    say(work, workOf(item));
  };
  return { row, update };
}

/** @param {Worker | undefined} work */
function workOf(work) {
  if (work === undefined) return 'not a worker';
  return work.given === null ? `${work.slots} slots` : `${work.given} in flight, ${work.slots} slots`;
}

/** @param {Overview} overview */
export function describeNode({ node, coordinator, role, plannerToken, waiting, workers, remoteWorkers }) {
  const running = [...workers, ...(remoteWorkers?.listed ?? [])].reduce((sum, { given }) => sum + (given ?? 0), 0);
  const counts = waiting === null ? [] : [`${running} in flight`, `${waiting} waiting`];
  const plans = plannerToken === null ? [] : ['plans'];
  return [...counts, `seen by ${node}`, coordinator, ...(role === '' ? [] : [role]), ...plans].join(' · ');
}
