import { Duplex } from 'node:stream';
import { clearTimeout, nextTick, setImmediate, setTimeout } from '../../../runtime/node/real-time.js';
import { MAX_LINE_BYTES } from '../../control/endpoints.js';
import { LineReader } from '../../control/lines.js';
import type { Caller } from '../../client/roles.js';
import { encodeLine, KEEP_ALIVE_MS, type FailureLine, type Refusal } from '../../control/wire.js';
import { SWEEP_MS, type Connection, type ConnectionPool } from './connection-pool.js';
import { tunableCount } from '../../../runtime/node/requests/tunable.js';

/** A connection stops reading while its unanswered requests weigh this much. An ordinary request weighs 1. */
const MAX_WEIGHT = 1_024;
/** Other connections get a turn after this many lines. */
const LINES_PER_TURN = tunableCount(512);
/** Output is written in pieces of about this size, so that backpressure takes effect between them. */
const WRITE_LENGTH = 64 * 1024;
/** How long a client has to read the reason why its connection is being closed. */
const CLOSE_GRACE_MS = 1_000;

/**
 * The member's end of a stream of JSON lines. It starts no request while the client does not read, has too much in flight
 * or exceeds its rate, so the memory of a connection is bounded.
 */
export abstract class LineConnection extends Duplex implements Connection {
  readonly #reader = new LineReader(MAX_LINE_BYTES, (line) => void this.#lines.push(line));
  #lines: string[] = [];
  #linesRead = 0;
  /** Requests the next chunk of input. It is called once all the lines of the current chunk have been processed. */
  #readMore: (() => void) | undefined;
  #chunkBytes = 0;
  #weight = 0;
  #output = '';
  /** Requests that start again when the client can take their responses. */
  readonly #deferred: (() => void)[] = [];
  #isBackedUp = false;
  #isWaiting = false;
  #hasInputEnded = false;
  #isClosing = false;
  #quietMs = 0;

  constructor(
    protected readonly pool: ConnectionPool,
    protected readonly caller: Caller,
    private readonly encode: (message: object) => string = encodeLine,
  ) {
    super();
    pool.add(this);
  }

  protected abstract receive(line: string): void;

  /** Whether any response is still to be sent. A connection whose input has ended stays open until there is none. */
  protected abstract get owesResponses(): boolean;

  get bufferedBytes(): number {
    return this.#reader.partialBytes + this.#chunkBytes + this.#output.length + this.readableLength;
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    if (this.#isClosing) return done();
    this.#readMore = done;
    this.#chunkBytes = chunk.length;
    if (this.#reader.push(chunk)) this.proceed();
    else this.hangUp(`a message is longer than ${MAX_LINE_BYTES} bytes; send less at a time`, 'invalid');
  }

  override _final(done: () => void): void {
    this.#hasInputEnded = true;
    this.#flush();
    done();
  }

  override _read(): void {
    if (!this.#isBackedUp) return;
    this.#isBackedUp = false;
    nextTick(() => {
      this.#flush();
      this.proceed();
    });
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#isClosing = true;
    this.pool.delete(this);
    done(error);
  }

  /** Processes the waiting lines, as far as the limits allow. */
  proceed(): void {
    for (let count = 0; this.#hasWork; count++) {
      if (this.#isClosing || this.#isWaiting || this.#isBackedUp || this.#weight >= MAX_WEIGHT) return;
      if (count === LINES_PER_TURN) return this.#wait(setImmediate);
      if (!this.pool.hasRoomFor(this)) return;
      const delayMs = this.pool.countMessage(this.caller);
      if (delayMs > 0) return this.#wait((resume) => setTimeout(resume, delayMs).unref());
      if (this.#deferred.length > 0) this.#deferred.pop()!();
      else this.#receiveLine();
    }
    this.#discardLines();
  }

  sweep(): void {
    if ((this.#quietMs += SWEEP_MS) >= KEEP_ALIVE_MS && !this.#isBackedUp) this.sendBlankLine();
  }

  hangUp(error: string, refusal?: Refusal): void {
    if (this.#isClosing) return;
    const line: FailureLine = { id: null, ok: false, error, mayHaveHappened: true, ...(refusal && { refusal }) };
    this.send(line);
    this.#flush();
    this.#endOutput();
    this.#discardLines();
    const grace = setTimeout(() => this.destroy(), CLOSE_GRACE_MS).unref();
    this.once('close', () => clearTimeout(grace));
  }

  /** Called when the connection's token is no longer valid. */
  revoke(): void {
    this.hangUp(`the token ${this.caller.name} has been revoked or changed, or has expired`, 'unauthorized');
  }

  protected send(message: object): void {
    if (!this.#isClosing) this.#append(this.encode(message));
  }

  /** Keeps the connection alive, or ends it if it owes no more responses. */
  protected sendBlankLine(): void {
    this.#append('');
  }

  /** Calls `start` once the client reads again, within the limits on requests. */
  protected defer(start: () => void): void {
    this.#deferred.push(start);
    this.#wait(nextTick);
  }

  /** Counts work against the limits of this connection and of the node, until `release` is called. */
  protected occupy(weight: number): void {
    this.#weight += weight;
    this.pool.occupy(weight);
  }

  protected release(weight: number): void {
    this.#weight -= weight;
    this.pool.release(weight);
    if (this.#hasWork) this.#wait(nextTick);
  }

  get #hasWork(): boolean {
    return this.#linesRead < this.#lines.length || this.#deferred.length > 0;
  }

  #receiveLine(): void {
    const line = this.#lines[this.#linesRead++]!;
    if (line !== '' && line !== '\r') this.receive(line);
  }

  #wait(schedule: (resume: () => void) => unknown): void {
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    schedule(() => {
      this.#isWaiting = false;
      this.proceed();
    });
  }

  #discardLines(): void {
    const readMore = this.#readMore;
    [this.#lines, this.#linesRead, this.#chunkBytes, this.#readMore] = [[], 0, 0, undefined];
    readMore?.();
  }

  #append(line: string): void {
    if (this.#output === '') nextTick(() => this.#flush());
    this.#output += `${line}\n`;
    if (this.#output.length >= WRITE_LENGTH) this.#write();
  }

  #write(): void {
    const output = this.#output;
    this.#output = '';
    if (output === '' || this.#isClosing) return;
    this.#quietMs = 0;
    if (!this.push(output)) this.#isBackedUp = true;
  }

  #flush(): void {
    this.#write();
    if (this.#hasInputEnded && !this.owesResponses && this.#deferred.length === 0) this.#endOutput();
  }

  #endOutput(): void {
    if (!this.#isClosing) this.push(null);
    this.#isClosing = true;
  }
}
