/** A part of an attempt's log. `token` is the attempt's fencing token. `sequence` increases within an attempt. */
export type ArchivedLogChunk = {
  readonly executionId: string;
  readonly token: number;
  readonly sequence: number;
  readonly atMs: number;
  readonly text: string;
};

/** The logs that one member holds. */
export interface LogArchive {
  /** A chunk may be appended more than once. The middle of a long log is dropped: see `chunksToDrop`. */
  appendLogs(chunks: readonly ArchivedLogChunk[]): Promise<void>;
  /** Lists the attempts that have a log, of a run and of its steps. */
  listLogs(
    runId: string,
  ): Promise<readonly { readonly executionId: string; readonly token: number; readonly lastSequence: number }[]>;
  /** Reads an attempt's next chunks after the sequence `after`: about `maxBytes`, and at least one if there is any. */
  readLogs(query: {
    readonly executionId: string;
    readonly token: number;
    readonly after: number;
    readonly maxBytes: number;
  }): Promise<{ readonly chunks: readonly ArchivedLogChunk[] }>;
}

/** An attempt keeps this many characters from the start of its log, and from the end. */
export const HEAD_LENGTH = 250_000;
export const TAIL_LENGTH = 750_000;

/** Returns the chunks between the head and the tail. `chunks` holds one attempt's chunks, in sequence order. */
export function chunksToDrop<Chunk>(chunks: readonly Chunk[], lengthOf: (chunk: Chunk) => number): readonly Chunk[] {
  const countCovering = (list: readonly Chunk[], length: number): number => {
    let count = 0;
    for (let left = length; count < list.length && left > 0; count++) left -= lengthOf(list[count]!);
    return count;
  };
  const rest = chunks.slice(countCovering(chunks, HEAD_LENGTH));
  return rest.slice(0, rest.length - countCovering(rest.toReversed(), TAIL_LENGTH));
}
