import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { RunningNode } from '../../runtime/node/index.js';
import { settledWithin } from '../client/settled-within.js';
import type { NodeConfig } from '../config/config.js';
import type { NodePart } from '../lifecycle/node-part.js';
import type { ClusterLogs, MemberArchive } from './cluster-logs.js';
import { LogBuffer } from './log-buffer.js';

const CLOSE_TIMEOUT_MS = 3_000;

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

  constructor(
    private readonly config: NodeConfig,
    private readonly archive: MemberArchive | undefined,
  ) {
    for (const name of ['append-logs', 'read-logs'] as const) {
      archive?.peers.serve(name, async (body) => {
        if (this.#node === undefined) throw new Error('the node is still starting');
        return (await this.load()).serve(name, body);
      });
    }
  }

  started(node: RunningNode): void {
    this.#node = node;
    BY_NODE.set(node, this);
    if (this.archive !== undefined && existsSync(this.#unarchivedFile)) void this.load();
  }

  /** Stores the last lines. Call this after the scheduler has stopped its attempts. */
  async flush(): Promise<void> {
    await settledWithin(this.buffer.close(), CLOSE_TIMEOUT_MS);
  }

  async stopped(): Promise<void> {
    (await this.#loaded)?.close();
  }

  get #unarchivedFile(): string {
    return join(this.config.dataDirectory, 'unarchived-logs.json');
  }

  load(): Promise<ClusterLogs> {
    this.#loaded ??= import('./cluster-logs.js').then(
      ({ ClusterLogs }) => new ClusterLogs(this.#node!, this.config, this.buffer, this.archive, this.#unarchivedFile),
    );
    return this.#loaded;
  }
}
