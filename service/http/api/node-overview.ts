import type { RunningNode } from '../../../runtime/node/index.js';
import { KEYS, lastPartOf, workPrefix } from '../../../scheduler/store/index.js';
import { announcementType, decode } from '../../../scheduler/model/index.js';
import { readQueueLengths } from '../../metrics/backlog.js';
import { adviceOn, clusterNodes, type ClusterNode, type NodeStatus } from '../../status/node-status.js';
import type { NodeConfig } from '../../config/config.js';
import { diagnose, type Diagnosis } from '../../status/diagnosis.js';
import { countIn, countKeys, readCoordinator } from '../../client/node-queries.js';

type Worker = {
  readonly worker: string;
  /** The maximum number of concurrent attempts. */
  readonly slots: number;
  /** The number of runs assigned to the worker. Null if the coordinator does not support counting. */
  readonly given: number | null;
};

/** The data of `orrery status`, plus the workers. */
export type NodeOverview = Omit<NodeStatus, 'connectedTo' | 'outage'> &
  Diagnosis & {
    readonly cluster: string;
    readonly serves: boolean;
    /** The node's current problem and how to fix it, or null. */
    readonly advice: string | null;
    readonly nodes: readonly ClusterNode[];
    readonly workers: readonly Worker[];
    /** False if the node is starting, or the store did not respond. Workers may then be missing from `workers` and `remoteWorkers`. */
    readonly knowsWorkers: boolean;
    /** The number of runs that are delayed or waiting for a worker. Null if the coordinator cannot count them. */
    readonly waiting: number | null;
  };

type Work = Pick<NodeOverview, 'workers' | 'knowsWorkers' | 'waiting'>;

const MAX_WORKERS = 200;
const UNKNOWN_WORK: Work = { workers: [], knowsWorkers: false, waiting: null };

export async function nodeOverview(
  config: NodeConfig,
  node: RunningNode,
  status: NodeStatus,
  namesRuns: boolean,
): Promise<NodeOverview> {
  const { connectedTo, outage, ...fields } = status;
  // Report the actual port, because the configured port may be 0.
  const listen = { ...config.listen, port: node.port };
  const nodes = clusterNodes({ ...config, listen, peers: node.peers }, connectedTo, status.members);
  const serves = outage === undefined;
  const { reserveHolders, ...diagnosis } = await diagnose(node, serves);
  return {
    ...fields,
    ...diagnosis,
    cluster: config.cluster,
    serves,
    advice: adviceOn(nodes, status, diagnosis.capacity, namesRuns ? reserveHolders : undefined) ?? null,
    nodes,
    // The store cannot be read during an outage.
    ...(serves ? await readWork(node, diagnosis) : UNKNOWN_WORK),
  };
}

async function readWork(node: RunningNode, { remoteWorkers }: Diagnosis): Promise<Work> {
  const [announced] = await readCoordinator(node, [{ kind: 'range', prefix: KEYS.workers, limit: 0 }]);
  if (announced?.kind !== 'range') return UNKNOWN_WORK;
  const workers = announced.found
    .flatMap((entry) => {
      const found = decode(announcementType, entry)?.value;
      return found === undefined || found.session === '' || found.host !== undefined
        ? []
        : [{ worker: lastPartOf(entry.key), slots: found.slots }];
    })
    .slice(0, MAX_WORKERS);
  const hasRemote = announced.found.some((entry) => decode(announcementType, entry)?.value.host !== undefined);
  // The remote workers come from an earlier read, which may have failed. Every member has slots, so a cluster without
  // any worker is starting or stopping.
  const knowsWorkers = hasRemote ? remoteWorkers !== undefined : workers.length > 0;
  const counts = workers.map(({ worker }) => countKeys(workPrefix(worker)));
  const given = (await readCoordinator(node, counts)).map(countIn);
  const waiting = (await readQueueLengths(node))?.waiting ?? null;
  return { workers: workers.map((worker, n) => ({ ...worker, given: given[n] ?? null })), knowsWorkers, waiting };
}
