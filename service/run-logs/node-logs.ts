import type { RunningNode } from '../../runtime/node/index.js';
import type { NodeConfig } from '../config/config.js';
import type { NodePart } from '../lifecycle/node-part.js';
import type { ClusterLogs } from './cluster-logs.js';
import { LogBuffer } from './log-buffer.js';

const BY_NODE = new WeakMap<RunningNode, NodeLogs>();

/** The run logs of a member. Undefined on a node that only holds the store, and on a simulated node. */
export function logsOf(node: RunningNode): Promise<ClusterLogs> | undefined {
  return BY_NODE.get(node)?.load();
}

/** Receives the output of a member's own attempts. The code that stores and reads logs is loaded on first use. */
export class NodeLogs implements NodePart {
  readonly buffer = new LogBuffer(async (chunks) => {
    if (this.#node === undefined) return false;
    await (await this.load()).append(chunks);
    return true;
  });
  #node: RunningNode | undefined;
  #loaded: Promise<ClusterLogs> | undefined;

  constructor(private readonly config: NodeConfig) {}

  started(node: RunningNode): void {
    this.#node = node;
    BY_NODE.set(node, this);
  }

  /** Stores the last lines. The scheduler has stopped its attempts by now. */
  handOver(): Promise<void> {
    return this.buffer.close();
  }

  load(): Promise<ClusterLogs> {
    this.#loaded ??= import('./cluster-logs.js').then(
      ({ ClusterLogs }) => new ClusterLogs(this.#node!, this.config, this.buffer),
    );
    return this.#loaded;
  }
}
