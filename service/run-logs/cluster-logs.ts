import type { RunningNode } from '../../runtime/node/index.js';
import { wallClockMs } from '../../runtime/node/real-time.js';
import type { NodeConfig } from '../config/config.js';
import type { LogChunk } from './lines.js';
import type { LogBuffer } from './log-buffer.js';
import { readExcerpt, storedChunk, type Excerpt, type ExcerptQuery } from './log-store.js';
import { MemoryLogs } from './memory-logs.js';

export class ClusterLogs {
  readonly #memory = new MemoryLogs();

  constructor(
    readonly node: RunningNode,
    readonly config: NodeConfig,
    private readonly buffer: LogBuffer,
  ) {}

  async append(chunks: readonly LogChunk[]): Promise<void> {
    await this.#memory.appendLogs(chunks.map((chunk) => storedChunk(chunk, Math.floor(wallClockMs()))));
  }

  async read(query: ExcerptQuery): Promise<Excerpt & { readonly unreachable: readonly string[] }> {
    await this.buffer.flush();
    return { ...(await readExcerpt(this.#memory, query)), unreachable: [] };
  }
}
