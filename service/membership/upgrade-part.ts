import type { ActorSpec } from '../../runtime/actor/actor.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { waitUntil } from '../../runtime/node/real-time.js';
import { schedulerObservation } from '../../scheduler/observations.js';
import {
  lagsBehind,
  storeUpgrader,
  upgrader,
  UPGRADER_ACTOR,
  type UpgraderParams,
} from '../../scheduler/upgrade/index.js';
import { NEWEST_VERSION } from '../../scheduler/model/index.js';
import type { NodeConfig } from '../config/config.js';
import { isMember, membersOf } from '../config/topology.js';
import type { Log } from '../log/log.js';
import type { Membership } from './membership.js';
import type { NodePart } from '../lifecycle/node-part.js';

/** If the node's store has not responded within this time, the node starts anyway, so that it can report why. */
const OWN_STORE_TIMEOUT_MS = 20_000;
const ETCD_TIMEOUT_MS = 3_000;

/** Negotiates the cluster version with the other nodes, and switches this node to it. */
export function upgradePart(config: NodeConfig, log: Log, membership?: Membership): NodePart {
  const members = membership?.membersAtStart ?? membersOf(config);
  const stores = config.stores.filter((store) => !members.includes(store));
  const params: UpgraderParams = { newest: newestVersionOf(config), members, stores };
  const definition = isMember(config) ? upgrader : storeUpgrader;
  let reached = 1;
  let running: RunningNode | undefined;
  const notifyUpgrader = (): void => {
    if (running === undefined || membership === undefined || !isMember(config)) return;
    const client = running.connect(() => undefined);
    client.ask(UPGRADER_ACTOR, { type: 'members-changed', members: membership.members });
    client.close();
  };
  return {
    actors: [{ name: UPGRADER_ACTOR, definition, params }],
    observedTypes: ['raft-configured', 'version-waits', 'version-reached'],
    observed(record) {
      // `Membership` receives each event before this component does, so its member list is already up to date.
      if (record.observation.type === 'raft-configured') notifyUpgrader();
      const change = schedulerObservation(record, 'version-waits', 'version-reached');
      if (change === undefined) return;
      const { type, version } = change;
      if (type === 'version-waits') return log('info', type, { version, nodes: change.nodes });
      reached = version;
      running?.raiseVersion(version);
    },
    started(node) {
      running = node;
      node.raiseVersion(reached);
      notifyUpgrader();
    },
  };
}

/**
 * A new cluster starts at version 1 and then upgrades itself. On a single node, this delays startup until all `actors`
 * have seen the newest version, so that the first task can use every feature. A node with peers never waits, because
 * the peers may be started much later.
 */
export function soleNodeUpgradePart(
  config: NodeConfig,
  actors: readonly ActorSpec[],
  hasHalted: () => boolean,
): NodePart {
  if (Object.keys(config.peers).some((peer) => peer !== config.node)) return {};
  const newest = newestVersionOf(config);
  let isBlocked = false;
  let reached = 0;
  const isUpgraded = (node: RunningNode): boolean =>
    reached >= newest && !actors.some(({ name }) => node.stateOf(name, (state: object) => lagsBehind(state, newest)));
  return {
    observedTypes: ['version-waits', 'version-reached'],
    observed(record) {
      const event = schedulerObservation(record, 'version-waits', 'version-reached');
      // Stop waiting if the upgrade needs other nodes. The stored member list may name some, even if `peers` is empty.
      if (event?.type === 'version-waits') isBlocked = true;
      else if (event !== undefined) reached = event.version;
    },
    async started(node) {
      const timeoutMs = config.etcd === undefined ? OWN_STORE_TIMEOUT_MS : ETCD_TIMEOUT_MS;
      await waitUntil(() => hasHalted() || isBlocked || isUpgraded(node), timeoutMs);
    },
  };
}

export function newestVersionOf({ stayAtVersion = NEWEST_VERSION }: NodeConfig): number {
  return Math.min(NEWEST_VERSION, stayAtVersion);
}
