import { clearTimeout, setTimeout, wallClockMs } from '../../runtime/node/real-time.js';
import { HEAD_LENGTH, TAIL_LENGTH } from '../client/log-archive.js';
import { leaveUserCode } from '../process/user-code.js';
import { lengthOfChunk, lengthOfLine, LOG_LIMITS, type LogChunk, type LogStream, type WrittenLine } from './lines.js';

type AttemptId = Pick<LogChunk, 'executionId' | 'attempt' | 'fencingToken'>;

const FLUSH_MS = 500;
/** A line without a newline is sent after this long, because a job may hang in the middle of a line. */
const PARTIAL_MS = 1_000;
const CHUNK_LENGTH = 32_000;
/** If the chunks that wait to be sent are longer than this in total, the oldest ones are dropped. */
const UNSENT_LENGTH = 32_000_000;

type OpenChunk = { readonly firstLine: number; readonly lines: WrittenLine[]; length: number };

/** Output that has not been split into lines yet. */
type Piece = { readonly atMs: number; readonly stream: LogStream; readonly text: string; readonly lineCount: number };

function lengthOfPiece({ text, lineCount }: Piece): number {
  return text.length + lineCount * (LOG_LIMITS.lineOverhead - 1);
}

function countLines(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count++;
  return count;
}

/** Splits the output of one attempt into lines. Until they are taken, it keeps the head and the tail. */
export class AttemptLog {
  readonly #partial = new Map<LogStream, { readonly text: string; readonly sinceMs: number }>();
  readonly #head: OpenChunk[] = [];
  readonly #tail: OpenChunk[] = [];
  readonly #pieces: Piece[] = [];
  #piecesLength = 0;
  #tailLength = 0;
  #totalLength = 0;
  #lineCount = 0;

  constructor(
    readonly id: AttemptId,
    private readonly written: (log: AttemptLog) => void,
  ) {}

  get hasPartialLine(): boolean {
    return this.#partial.size > 0;
  }

  /** The length of the output that has not been taken. */
  get length(): number {
    return this.#head.reduce((sum, { length }) => sum + length, this.#tailLength + this.#piecesLength);
  }

  write(stream: LogStream, text: string): void {
    const piece = { atMs: Math.floor(wallClockMs()), stream, text, lineCount: countLines(text) };
    if (this.#totalLength < HEAD_LENGTH) this.#split(piece);
    else this.#postpone(piece);
    this.written(this);
  }

  /** Removes and returns the lines that are ready to be sent. */
  take(): readonly LogChunk[] {
    for (const piece of this.#pieces.splice(0)) this.#split(piece);
    this.#piecesLength = 0;
    for (const [stream, { text, sinceMs }] of this.#partial) {
      if (Math.abs(wallClockMs() - sinceMs) < PARTIAL_MS) continue;
      this.#partial.delete(stream);
      this.#add({ atMs: sinceMs, stream, text, isPartial: true });
    }
    this.#tailLength = 0;
    const chunks = [...this.#head.splice(0), ...this.#tail.splice(0)];
    return chunks.map(({ firstLine, lines }) => ({ ...this.id, firstLine, lines }));
  }

  /** Most of a flood is dropped, and splitting all of it into lines would block the event loop. */
  #postpone(piece: Piece): void {
    this.#pieces.push(piece);
    this.#piecesLength += lengthOfPiece(piece);
    while (this.#piecesLength - lengthOfPiece(this.#pieces[0]!) >= TAIL_LENGTH) {
      const dropped = this.#pieces.shift()!;
      this.#piecesLength -= lengthOfPiece(dropped);
      this.#lineCount += Math.max(1, dropped.lineCount);
      this.#partial.delete(dropped.stream);
      this.#tail.length = this.#tailLength = 0;
    }
  }

  #split({ atMs, stream, text }: Piece): void {
    const before = this.#partial.get(stream);
    const lines = ((before?.text ?? '') + text).split(/\r?\n/);
    const last = lines.pop()!;
    for (const line of lines) this.#add({ atMs, stream, text: this.#addFullParts(atMs, stream, line) });
    const rest = this.#addFullParts(atMs, stream, last);
    const sinceMs = lines.length === 0 ? (before?.sinceMs ?? atMs) : atMs;
    if (rest === '') this.#partial.delete(stream);
    else this.#partial.set(stream, { text: rest, sinceMs });
  }

  /** Adds the start of an overlong line as partial lines, and returns the rest. */
  #addFullParts(atMs: number, stream: LogStream, text: string): string {
    const { lineLength } = LOG_LIMITS;
    let rest = text;
    while (rest.length > lineLength) {
      const splitsCharacter = rest.codePointAt(lineLength - 1)! > 0xffff;
      const end = splitsCharacter ? lineLength - 1 : lineLength;
      this.#add({ atMs, stream, text: rest.slice(0, end), isPartial: true });
      rest = rest.slice(end);
    }
    return rest;
  }

  #add(line: WrittenLine): void {
    const length = lengthOfLine(line);
    const chunks = this.#totalLength < HEAD_LENGTH ? this.#head : this.#tail;
    if ((chunks.at(-1)?.length ?? Infinity) >= CHUNK_LENGTH)
      chunks.push({ firstLine: this.#lineCount, lines: [], length: 0 });
    const chunk = chunks.at(-1)!;
    chunk.lines.push(line);
    chunk.length += length;
    this.#lineCount++;
    this.#totalLength += length;
    if (chunks === this.#tail) this.#tailLength += length;
    while (this.#tailLength > TAIL_LENGTH) this.#tailLength -= this.#tail.shift()!.length;
  }
}

/** Collects the logs of a worker's attempts, and sends them in batches. It has no timer while nothing is logged. */
export class LogBuffer {
  /** The logs that may have lines to take. */
  readonly #written = new Set<AttemptLog>();
  #unsent: LogChunk[] = [];
  #sending: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** @param send Resolves with false if the batch should be sent again later. It must not reject. */
  constructor(private readonly send: (chunks: readonly LogChunk[]) => Promise<boolean>) {}

  open({ executionId, attempt, fencingToken }: AttemptId): AttemptLog {
    return new AttemptLog({ executionId, attempt, fencingToken }, (log) => {
      this.#written.add(log);
      this.#flushLater();
    });
  }

  /** Whether the attempt may have lines that have not been sent. */
  hasUnsent({ fencingToken }: AttemptId): boolean {
    if (this.#written.size === 0 && this.#unsent.length === 0) return false;
    const isOwn = (id: AttemptId): boolean => id.fencingToken === fencingToken;
    return this.#unsent.some(isOwn) || [...this.#written].some(({ id }) => isOwn(id));
  }

  /** Resolves when the lines written so far have been sent, or when sending has failed. */
  async flush(): Promise<void> {
    // A send that is in flight does not include the newest lines.
    await this.#sending;
    await (this.#sending ??= this.#sendAll().finally(() => {
      this.#sending = undefined;
      if (this.#written.size > 0 || this.#unsent.length > 0) this.#flushLater();
    }));
  }

  /** Sends the remaining lines. Later lines are not sent. */
  close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    return this.flush();
  }

  #flushLater(): void {
    if (this.#timer !== undefined || this.#isClosed) return;
    const flush = (): void => {
      this.#timer = undefined;
      if (this.#sending !== undefined) this.#dropOldestWritten();
      void this.flush();
    };
    this.#timer = leaveUserCode(() => setTimeout(flush, FLUSH_MS).unref());
  }

  /** While a send is slow, the output of more and more attempts waits for the next one. */
  #dropOldestWritten(): void {
    let length = 0;
    for (const log of [...this.#written].reverse()) {
      if ((length += log.length) <= UNSENT_LENGTH) continue;
      log.take();
      this.#written.delete(log);
    }
  }

  async #sendAll(): Promise<void> {
    for (const log of this.#written) {
      this.#unsent.push(...log.take());
      if (!log.hasPartialLine) this.#written.delete(log);
    }
    while (this.#unsent.length > 0) {
      const batch = this.#unsent.slice(0, countWithin(this.#unsent, LOG_LIMITS.batchLength));
      if (!(await this.send(batch))) break;
      this.#unsent.splice(0, batch.length);
    }
    this.#unsent = this.#unsent.slice(-countWithin(this.#unsent.toReversed(), UNSENT_LENGTH));
  }
}

/** How many of the first chunks are no longer than `maxLength` together. */
function countWithin(chunks: readonly LogChunk[], maxLength: number): number {
  let length = 0;
  const count = chunks.findIndex((chunk) => (length += lengthOfChunk(chunk)) > maxLength);
  return count < 0 ? chunks.length : count;
}
