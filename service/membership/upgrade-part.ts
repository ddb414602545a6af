import type { RunningNode } from '../../runtime/node/index.js';
import { waitUntil } from '../../runtime/node/real-time.js';
import { schedulerObservation } from '../../scheduler/observations.js';
import { storeUpgrader, UPGRADER_ACTOR, type ClusterNodes } from '../../scheduler/upgrade/index.js';
import { NEWEST_VERSION, OLDEST_VERSION } from '../../scheduler/model/index.js';
import type { NodeConfig } from '../config/config.js';
import { isMember, membersOf } from '../config/topology.js';
import type { Log } from '../log/log.js';
import type { Membership } from './membership.js';
import type { NodePart } from '../lifecycle/node-part.js';

/** If the node's store has not responded within this time, the node starts anyway, so that it can report why. */
const OWN_STORE_TIMEOUT_MS = 20_000;
const ETCD_TIMEOUT_MS = 3_000;

const FULL_STOP = `a cluster below version ${OLDEST_VERSION} upgrades with a full stop: stop all nodes, and then start them all on this release`;

/** The nodes that must agree on the cluster version. */
export function clusterNodesOf(config: NodeConfig, membership?: Membership): ClusterNodes {
  const members = membership?.membersAtStart ?? membersOf(config);
  const stores = config.stores.filter((store) => !members.includes(store));
  return { newest: newestVersionOf(config), members, stores };
}

/**
 * Switches this node to the cluster version that its upgrader reports, and tells the operator what an upgrade waits for.
 * `isWaiting` is true until a member's scheduler has started.
 * A member's upgrader is one of the scheduler's actors.
 */
export function upgradePart(
  config: NodeConfig,
  log: Log,
  membership?: Membership,
): NodePart & { isWaiting(): boolean } {
  let reached = 0;
  /** The nodes that keep an old store from being raised. The scheduler cannot start until they are upgraded. */
  let blockers: string | undefined;
  const oldPeers = new Set<string>();
  let running: RunningNode | undefined;
  const notifyUpgrader = (): void => {
    if (running === undefined || membership === undefined || !isMember(config)) return;
    const client = running.connect(() => undefined);
    client.ask(UPGRADER_ACTOR, { type: 'members-changed', members: membership.members });
    client.close();
  };
  const params = clusterNodesOf(config, membership);
  return {
    actors: isMember(config) ? [] : [{ name: UPGRADER_ACTOR, definition: storeUpgrader, params }],
    observedTypes: ['raft-configured', 'version-waits', 'version-reached', 'records-migrated'],
    observed(record) {
      // `Membership` receives each event before this component does, so its member list is already up to date.
      if (record.observation.type === 'raft-configured') notifyUpgrader();
      const event = schedulerObservation(record, 'version-waits', 'version-reached', 'records-migrated');
      if (event?.type === 'version-reached') {
        reached = event.version;
        running?.raiseVersion(reached);
      } else if (event !== undefined) {
        const { type, ...fields } = event;
        const isBlocked = event.type === 'version-waits' && event.version === OLDEST_VERSION;
        blockers = isBlocked ? event.nodes : undefined;
        log('info', type, isBlocked ? { ...fields, remedy: FULL_STOP } : fields);
      }
    },
    noticed(event) {
      if (event.type === 'peer-connected') oldPeers.delete(event.peer);
      if (event.type !== 'refused-by-peer' || event.code !== 'too-old' || oldPeers.has(event.peer)) return;
      oldPeers.add(event.peer);
      log('warn', 'peer-too-old', { peer: event.peer, remedy: FULL_STOP });
    },
    isWaiting: () => isMember(config) && reached === 0,
    schedulerOutage() {
      const nodes = oldPeers.size > 0 ? [...oldPeers].toSorted().join(', ') : blockers;
      return reached > 0 || nodes === undefined ? undefined : `${config.node} waits for ${nodes}, because ${FULL_STOP}`;
    },
    started(node) {
      running = node;
      node.raiseVersion(reached);
      notifyUpgrader();
    },
  };
}

/**
 * Delays the startup of a node without peers until its scheduler accepts work. A node with peers never waits, because the
 * peers may be started much later.
 */
export function soleNodeStartPart(config: NodeConfig, hasHalted: () => boolean): NodePart {
  if (Object.keys(config.peers).some((peer) => peer !== config.node)) return {};
  let isBlocked = false;
  let hasTime = false;
  let reached = 0;
  return {
    observedTypes: ['version-waits', 'version-reached', 'cluster-time'],
    observed(record) {
      const event = schedulerObservation(record, 'version-waits', 'version-reached', 'cluster-time');
      // Stop waiting if the upgrade needs other nodes. The stored member list may name some, even if `peers` is empty.
      isBlocked ||= event?.type === 'version-waits';
      hasTime ||= event?.type === 'cluster-time';
      if (event?.type === 'version-reached') reached = event.version;
    },
    async started() {
      const timeoutMs = config.etcd === undefined ? OWN_STORE_TIMEOUT_MS : ETCD_TIMEOUT_MS;
      await waitUntil(() => hasHalted() || isBlocked || (hasTime && reached >= newestVersionOf(config)), timeoutMs);
    },
  };
}

export function newestVersionOf({ stayAtVersion = NEWEST_VERSION }: NodeConfig): number {
  return Math.min(NEWEST_VERSION, stayAtVersion);
}
