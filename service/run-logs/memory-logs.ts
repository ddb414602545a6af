import { chunksToDrop, type ArchivedLogChunk, type LogArchive } from '../client/log-archive.js';

/** Beyond this total length, the logs of the attempts that wrote least recently are dropped. */
const TOTAL_LENGTH = 16_000_000;

/** Holds the newest logs while the node has no archive, or cannot write to it. */
export class MemoryLogs implements LogArchive {
  /** The chunks of each attempt in sequence order. The attempt that wrote last comes last. */
  readonly #attempts = new Map<string, readonly ArchivedLogChunk[]>();
  #length = 0;

  async appendLogs(chunks: readonly ArchivedLogChunk[]): Promise<void> {
    for (const chunk of chunks) {
      const key = `${chunk.token} ${chunk.executionId}`;
      const others = this.#remove(key).filter(({ sequence }) => sequence !== chunk.sequence);
      const all = [...others, chunk].sort((left, right) => left.sequence - right.sequence);
      const dropped = new Set(chunksToDrop(all, ({ text }) => text.length));
      const kept = all.filter((one) => !dropped.has(one));
      this.#attempts.set(key, kept);
      this.#length += lengthOf(kept);
    }
    for (const key of this.#attempts.keys()) {
      if (this.#length <= TOTAL_LENGTH) break;
      this.#remove(key);
    }
  }

  async listLogs(runId: string): ReturnType<LogArchive['listLogs']> {
    return [...this.#attempts.values()]
      .map((chunks) => chunks.at(-1)!)
      .filter(({ executionId }) => executionId === runId || executionId.startsWith(`${runId}+`))
      .map(({ executionId, token, sequence }) => ({ executionId, token, lastSequence: sequence }));
  }

  async readLogs(query: Parameters<LogArchive['readLogs']>[0]): ReturnType<LogArchive['readLogs']> {
    const chunks = this.#attempts.get(`${query.token} ${query.executionId}`) ?? [];
    return { chunks: chunks.filter(({ sequence }) => sequence > query.after) };
  }

  #remove(key: string): readonly ArchivedLogChunk[] {
    const chunks = this.#attempts.get(key) ?? [];
    this.#attempts.delete(key);
    this.#length -= lengthOf(chunks);
    return chunks;
  }
}

function lengthOf(chunks: readonly ArchivedLogChunk[]): number {
  return chunks.reduce((sum, { executionId, text }) => sum + 200 + executionId.length + text.length, 0);
}
