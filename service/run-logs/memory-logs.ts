import { chunksToDrop, type ArchivedLogChunk, type LogArchive } from '../client/log-archive.js';

/** Beyond this total length, the logs of the attempts that wrote least recently are dropped. */
const TOTAL_LENGTH = 16_000_000;

/** Holds the newest logs while the node has no archive, or cannot write to it. */
export class MemoryLogs implements LogArchive {
  /** The chunks of each attempt in sequence order. The attempt that wrote last comes last. */
  readonly #attempts = new Map<string, readonly ArchivedLogChunk[]>();
  #length = 0;

  /** @param dropped Called when an attempt's log is dropped to make room. */
  constructor(private readonly dropped?: () => void) {}

  get isEmpty(): boolean {
    return this.#attempts.size === 0;
  }

  /** The chunks of the attempts that wrote least recently, up to the one that exceeds `maxLength`. */
  oldest(maxLength: number): readonly ArchivedLogChunk[] {
    const found: ArchivedLogChunk[] = [];
    let length = 0;
    for (const chunks of this.#attempts.values()) {
      found.push(...chunks);
      if ((length += lengthOf(chunks)) > maxLength) break;
    }
    return found;
  }

  delete(chunks: readonly ArchivedLogChunk[]): void {
    const deleted = new Set(chunks);
    for (const key of new Set(chunks.map(keyOf))) {
      const left = this.#remove(key).filter((chunk) => !deleted.has(chunk));
      this.#keep(key, left);
    }
  }

  async appendLogs(chunks: readonly ArchivedLogChunk[]): Promise<void> {
    for (const chunk of chunks) {
      const key = keyOf(chunk);
      const others = this.#remove(key).filter(({ sequence }) => sequence !== chunk.sequence);
      const all = [...others, chunk].sort((left, right) => left.sequence - right.sequence);
      const dropped = new Set(chunksToDrop(all, ({ text }) => text.length));
      const kept = all.filter((one) => !dropped.has(one));
      this.#keep(key, kept);
    }
    for (const key of this.#attempts.keys()) {
      if (this.#length <= TOTAL_LENGTH) break;
      this.#remove(key);
      this.dropped?.();
    }
  }

  async listLogs(runId: string): ReturnType<LogArchive['listLogs']> {
    return [...this.#attempts.values()]
      .map((chunks) => chunks.at(-1)!)
      .filter(({ executionId }) => executionId === runId || executionId.startsWith(`${runId}+`))
      .map(({ executionId, token, sequence }) => ({ executionId, token, lastSequence: sequence }));
  }

  async readLogs(query: Parameters<LogArchive['readLogs']>[0]): ReturnType<LogArchive['readLogs']> {
    const chunks = this.#attempts.get(keyOf(query)) ?? [];
    return { chunks: chunks.filter(({ sequence }) => sequence > query.after) };
  }

  #keep(key: string, chunks: readonly ArchivedLogChunk[]): void {
    if (chunks.length > 0) this.#attempts.set(key, chunks);
    this.#length += lengthOf(chunks);
  }

  #remove(key: string): readonly ArchivedLogChunk[] {
    const chunks = this.#attempts.get(key) ?? [];
    this.#attempts.delete(key);
    this.#length -= lengthOf(chunks);
    return chunks;
  }
}

function keyOf({ token, executionId }: Pick<ArchivedLogChunk, 'token' | 'executionId'>): string {
  return `${token} ${executionId}`;
}

function lengthOf(chunks: readonly ArchivedLogChunk[]): number {
  return chunks.reduce((sum, { executionId, text }) => sum + 200 + executionId.length + text.length, 0);
}
