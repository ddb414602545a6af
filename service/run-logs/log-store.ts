import { t, type Type } from '../../runtime/schema/schema.js';
import type { ArchivedLogChunk, LogArchive } from '../client/log-archive.js';
import { parseCursor } from './cursor.js';
import { lengthOfLine, LOG_LIMITS, type LogChunk, type LogLine, type LogStream } from './lines.js';

export type NumberedLine = LogLine & { readonly token: number; readonly number: number };

/** The first lines that one or more stores have after a cursor. */
export type Excerpt = { readonly lines: readonly NumberedLine[]; readonly hasMore: boolean };

export type ExcerptQuery = {
  readonly executionId: string;
  readonly after: string;
  /** 0 for all attempts. */
  readonly attempt: number;
  readonly limit: number;
};

/** A stored chunk's text is this array as JSON. */
type ChunkRow = [attempt: number, lines: [atMs: number, stream: LogStream, text: string, isPartial?: 1][]];

export const logChunksType: Type<readonly ArchivedLogChunk[]> = t.array(
  t.object({ executionId: t.string, token: t.int, sequence: t.int, atMs: t.int, text: t.string }),
);

const READ_BYTES = 128_000;

/** A stored chunk's sequence number is the number of the line that follows it. */
export function storedChunk(chunk: LogChunk, atMs: number): ArchivedLogChunk {
  const { executionId, attempt, fencingToken: token, firstLine, lines } = chunk;
  const row: ChunkRow = [
    attempt,
    lines.map(({ atMs, stream, text, isPartial }) => {
      const line = [atMs, stream, text.toWellFormed()] as const;
      return isPartial === true ? [...line, 1] : [...line];
    }),
  ];
  return { executionId, token, sequence: firstLine + lines.length, atMs, text: JSON.stringify(row) };
}

function linesOf({ executionId, token, sequence, text: json }: ArchivedLogChunk): readonly NumberedLine[] {
  const [attempt, lines] = JSON.parse(json) as ChunkRow;
  return lines.map(([atMs, stream, text, isPartial], index) => ({
    executionId,
    attempt,
    atMs,
    stream,
    text,
    ...(isPartial === 1 && { isPartial: true as const }),
    token,
    number: sequence - lines.length + index,
  }));
}

export async function readExcerpt(store: LogArchive, query: ExcerptQuery): Promise<Excerpt> {
  const lines: NumberedLine[] = [];
  let length = 0;
  for await (const chunk of linesAfter(store, query)) {
    for (const line of chunk) {
      length += lengthOfLine(line) + line.executionId.length;
      if (lines.length === query.limit || length > LOG_LIMITS.pageLength) return { lines, hasMore: true };
      lines.push(line);
    }
  }
  return { lines, hasMore: false };
}

async function* linesAfter(store: LogArchive, query: ExcerptQuery): AsyncGenerator<readonly NumberedLine[], void> {
  const { floor, positions } = parseCursor(query.after);
  const logs = (await store.listLogs(query.executionId)).filter(({ token }) => token >= floor);
  for (const { executionId, token, lastSequence } of logs.sort((left, right) => left.token - right.token)) {
    for (let after = positions.get(token) ?? 0; after < lastSequence;) {
      const { chunks } = await store.readLogs({ executionId, token, after, maxBytes: READ_BYTES });
      // Chunks overlap if a worker has sent some lines again.
      const lines = chunks.flatMap((chunk, index) =>
        linesOf(chunk).filter(({ number }) => number >= (chunks[index - 1]?.sequence ?? after)),
      );
      if (lines.length === 0 || ![0, lines[0]!.attempt].includes(query.attempt)) break;
      yield lines;
      after = chunks.at(-1)!.sequence;
    }
  }
}

/** Merges the excerpts of several stores. The result ends where the first incomplete excerpt ends. */
export function mergeExcerpts(found: readonly (Excerpt | undefined)[], limit: number): Excerpt {
  const excerpts = found.filter((excerpt) => excerpt !== undefined);
  const ends = excerpts.flatMap(({ lines, hasMore }) => (hasMore ? lines.slice(-1) : []));
  const lines = excerpts
    .flatMap((excerpt) => excerpt.lines)
    .filter((line) => ends.every((end) => compareLines(line, end) <= 0))
    .sort(compareLines)
    .filter((line, index, all) => index === 0 || compareLines(all[index - 1]!, line) !== 0);
  return { lines: lines.slice(0, limit), hasMore: ends.length > 0 || lines.length > limit };
}

function compareLines(left: NumberedLine, right: NumberedLine): number {
  return left.token - right.token || left.number - right.number;
}
