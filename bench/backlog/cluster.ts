import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startEtcd, type EtcdCluster } from '../../test-support/etcd-cluster.js';
import { ProcessGroup } from '../../props/trials/cluster/process-group.js';
import { readJournal } from '../../runtime/node/index.js';
import type { Observation } from '../../runtime/actor/observation.js';
import { Member } from './member.js';

export const COORDINATORS = ['raft', 'lease', 'etcd', 'gossip'] as const;

export interface ClusterPlan {
  readonly coordinator: (typeof COORDINATORS)[number];
  /** The number of nodes that run tasks. */
  readonly nodes: number;
  /** The number of tasks to prefetch, summed over all members. */
  readonly prefetch: number;
}

const STORE = 'store';
const SLOTS = 48;
/**
 * Raft's `maxStateBytes`. With a 4 GB heap, the default is too low for large inputs, and for a million runs with a limit
 * and a fairness key plus two minutes of finished runs. Waiting runs stay outside the heap, so a higher limit is safe here.
 */
const STATE_BYTES = 1_500_000_000;
/** The flags that docs/operating/cluster.md recommends. */
const ETCD_FLAGS = Object.freeze([
  '--auto-compaction-retention=5m',
  '--quota-backend-bytes=8589934592',
  '--snapshot-count=2000',
  '--backend-batch-limit=400',
]);

/** The cluster members and their coordination store, as processes on this machine. */
export class Cluster {
  readonly #directory = mkdtempSync(join(tmpdir(), 'orrery-backlog-'));
  readonly #processes = new ProcessGroup(this.#directory);
  readonly #nodes = new Map<string, Member>();
  #etcd: EtcdCluster | undefined;

  /** The nodes that run tasks. */
  get members(): readonly Member[] {
    return [...this.#nodes].flatMap(([id, node]) => (id === STORE ? [] : [node]));
  }

  /** The members, plus the store node of the `lease` coordinator. */
  get nodes(): readonly Member[] {
    return [...this.#nodes.values()];
  }

  /** The separate store process (`lease` or etcd), if there is one. `start` resolves once the store responds. */
  get store(): { kill(): Promise<void>; start(): Promise<unknown> } | undefined {
    const etcd = this.#etcd?.members[0];
    if (etcd === undefined) return this.#nodes.get(STORE);
    return { kill: () => etcd.kill(), start: () => etcd.start().then(() => etcd.untilHealthy()) };
  }

  async start({ coordinator, nodes: memberCount, prefetch }: ClusterPlan): Promise<void> {
    if (coordinator === 'etcd')
      this.#etcd = await startEtcd({ folder: join(this.#directory, 'etcd'), flags: ETCD_FLAGS });
    const stores = coordinator === 'lease' ? [STORE] : [];
    const etcd = this.#etcd && { endpoints: this.#etcd.endpoints };
    const coordinatorOptions = coordinator === 'raft' ? { maxStateBytes: STATE_BYTES } : undefined;
    const work = { slots: SLOTS / memberCount, prefetch: Math.floor(prefetch / memberCount) };
    const shared = { cluster: 'backlog', coordinator, coordinatorOptions, stores, etcd, ...work };
    const ids = [...Array.from({ length: memberCount }, (_, n) => `n${n + 1}`), ...stores];
    await this.#processes.link(ids, shared);
    for (const id of ids) this.#nodes.set(id, new Member(this.#processes, id));
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  /**
   * The resident memory of a process that holds the whole backlog: etcd, the lease store, or otherwise one of the
   * members.
   */
  async memoryBytes(): Promise<number> {
    const pid = this.#etcd?.members[0]?.pid ?? (await this.nodes.at(-1)?.order({ kind: 'collect' }));
    return 1024 * Number(execFileSync('ps', ['-o', 'rss=', '-p', String(pid)], { encoding: 'utf8' }));
  }

  count(isMeant: (observation: Observation) => boolean): number {
    const records = [...this.#nodes.keys()].flatMap((id) => readJournal(join(this.#directory, id)).records);
    return records.filter(({ observation }) => isMeant(observation)).length;
  }

  async close(): Promise<void> {
    await this.#processes.close();
    await this.#etcd?.close();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
