import { isNodeId } from '../../../runtime/actor/address.js';
import { RequestError } from '../../../runtime/node/request-error.js';
import type { AttemptOptions } from '../../../runtime/node/requests/retry.js';
import type { RunningNode } from '../../../runtime/node/running-node.js';
import type { Endpoint, WithPeerTable } from '../../../runtime/node/transport/peer-table.js';
import { isSameAddress } from '../../raft/configuration/address-book.js';
import type { ListAddress } from '../../raft/configuration/addresses.js';
import { membersOf } from '../../raft/configuration/configuration.js';
import type { LogEntry } from '../../raft/log/log.js';
import type { RaftState } from '../../raft/state.js';
import { VERSION_15 } from '../../raft/state-machine/applying.js';
import { isCall } from '../../raft/state-machine/requests.js';
import { replicaOfMember } from '../../raft/state-machine/upgrade.js';

type Node = RunningNode & Partial<WithPeerTable>;

const HOST_AND_PORT = /^(?:\[(?<ipv6>.+)\]|(?<name>[^:]+)):(?<port>\d+)$/;
const HOST = /^(?:[\w.-]{1,253}|[\da-f.]*:[\da-f.]*:[\da-f:.]*(?:%[\w.-]+)?)$/i;
/** A server listens on `0.0.0.0` or `::`, but other machines cannot connect to those. */
const ANY_HOST = /^[0.:]+$/;
const PORT_MAX = 65_535;

/** Whether the second argument of `addMember` is meant as an address, and not as options. */
export function isAddress(argument: unknown): argument is string | Endpoint {
  if (typeof argument !== 'object' || argument === null) return argument !== undefined;
  return 'host' in argument || 'port' in argument;
}

/** Throws a `RequestError` unless `address` is `host:port` or `{ host, port }`. */
export function endpointOf(address: unknown): Endpoint | undefined {
  if (address === undefined) return undefined;
  const parts = typeof address === 'string' ? HOST_AND_PORT.exec(address)?.groups : undefined;
  const parsed = parts && { host: parts['ipv6'] ?? parts['name'], port: Number(parts['port']) };
  const { host, port = 0, ...others } = (parsed ?? address ?? {}) as Partial<Endpoint>;
  const isHost = typeof host === 'string' && HOST.test(host) && !ANY_HOST.test(host);
  const isPort = Number.isInteger(port) && port >= 1 && port <= PORT_MAX;
  if (isHost && isPort && Object.keys(others).length === 0) return { host, port };
  const remedy = 'use "host:port" or { host, port }, with a host that the other members can connect to';
  throw new RequestError('invalid', `${JSON.stringify(address)} is not an address; ${remedy}`, false);
}

export function checkNewPeer(node: Node, added: string, address: Endpoint): void {
  const isId = typeof added === 'string' && isNodeId(added);
  const problem = isId ? node.peerTable?.findInsecurity(address) : `${JSON.stringify(added)} is not a node id`;
  if (problem !== undefined) throw new RequestError('invalid', problem, false);
}

export function isLearnedPeer(node: Node, peer: string): boolean {
  return node.peerTable?.isLearned(peer) === true;
}

/**
 * Gives the group the address of `added`. Rejects with `unavailable` until a quorum has stored it. The members'
 * addresses go along as hints, in case the new node's `peers` lacks some of them.
 */
export async function listAddress(
  node: Node,
  actor: string,
  added: string,
  address: Endpoint | undefined,
  attempt: AttemptOptions,
): Promise<void> {
  const { members = [], isUpgraded = true } = node.stateOf(actor, viewOf) ?? {};
  const { peers } = node;
  if (!isUpgraded)
    throw new RequestError(
      'unavailable',
      'the group has not started, or has a member of release 0.5.0, which cannot learn addresses; ' +
        'for such a group, call setPeers() on every node, and addMember() without an address',
      false,
    );
  // A mistyped address must not cut off a working member.
  const current = members.includes(added) && node.isConnectedTo(added) ? peers[added] : undefined;
  if (address !== undefined && current !== undefined && !isSameAddress(address, current))
    throw new RequestError('unavailable', `${added} is still running at ${current.host}:${current.port}`, false);
  const hints = Object.entries(peers)
    .filter(([peer]) => peer === added || members.includes(peer))
    .map(([peer, { host, port }]) => ({ node: peer, host, port }));
  const request: ListAddress = {
    type: 'list-address',
    node: added,
    ...(address && { address: { node: added, ...address } }),
    hints,
  };
  const { isStored } = await node.ask(actor, request, attempt);
  if (isStored !== true) throw new RequestError('unavailable', `no quorum has stored the address of ${added}`, true);
}

function viewOf(state: RaftState): { readonly members: readonly string[]; readonly isUpgraded: boolean } {
  // After a crash, a member needs a quorum to apply its log again, and may need the address for that quorum.
  const isSwitch = ({ command }: LogEntry): boolean => isCall(command) && command.name === VERSION_15.name;
  const isUpgraded = replicaOfMember(state).hasVersion15 || state.log.entries.some(isSwitch);
  return { members: membersOf(state.configuration), isUpgraded };
}
