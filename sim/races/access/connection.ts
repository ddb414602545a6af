// Collects the bytes of one connection to a database, and turns them into calls: decoded requests with their replies and times.
//
// A `Transfer` is one socket write or read, with its moment and the offset after its last byte. The decoder gives the
// offsets of each request and reply, and `callOf` looks up the transfers that carried them to get the times.
import { required } from '../../../runtime/assert.js';
import { isBefore, isDeadlock, type Moment } from './access.js';
import type { Call, Transfer } from './call.js';
import type { SettledRecord, SocketEvent, TableUse } from './records.js';
import { assignReplies } from './reply-owners.js';
import { hostsOf, latin1, transferAt, type Decoder, type Exchange } from './wire/exchange.js';
import { MysqlDecoder } from './wire/mysql-decoder.js';
import { PostgresDecoder } from './wire/postgres-decoder.js';
import { RedisDecoder } from './wire/redis-decoder.js';

/** Something that the server has reported about a session. */
interface Note {
  /** How many bytes the server had written by then. The note belongs to the first reply that ends later. */
  readonly written: number;
}

interface TablesNote extends Note {
  readonly tables: readonly TableUse[];
}

interface LockWait extends Note {
  /** The session that held the lock. */
  holder?: string | undefined;
}

/** The rest of a longer stream is not decoded. V8 limits the length of a string. */
const STREAM_BYTES_MAX = 256 * 1024 * 1024;

/** One direction of a connection. Offsets count from the first byte that has not been dropped. */
class Stream {
  bytes = '';
  droppedBytes = 0;
  writes: Transfer[] = [];
  reads: Transfer[] = [];

  drop(count: number): void {
    const remaining = (transfers: Transfer[]): Transfer[] =>
      transfers.filter(({ end }) => end > count).map((transfer) => ({ ...transfer, end: transfer.end - count }));
    this.bytes = this.bytes.slice(count);
    this.writes = remaining(this.writes);
    this.reads = remaining(this.reads);
    this.droppedBytes += count;
  }
}

export class Connection {
  readonly node: string;
  readonly database: string;
  ended: Moment | undefined;
  /** Whether bytes were left out, because a stream had reached its limit. */
  isCut = false;
  /** The bytes from the client, and those from the server. */
  private readonly client = new Stream();
  private readonly server = new Stream();
  private waits: LockWait[] = [];
  private tables: TablesNote[] = [];
  private decoder: Decoder | undefined;

  constructor(
    readonly name: string,
    readonly session: string,
    readonly opened: Moment,
  ) {
    const hosts = hostsOf(name);
    this.node = hosts.client;
    this.database = hosts.server;
  }

  add({ event, side, bytes, ...attribution }: SocketEvent, moment: Moment): void {
    // An event without bytes is a close or an error.
    if (bytes === undefined) {
      this.ended ??= moment;
      return;
    }
    const isFromClient = (side === 'client') === (event === 'write');
    const stream = isFromClient ? this.client : this.server;
    const transfers = event === 'write' ? stream.writes : stream.reads;
    transfers.push({ ...attribution, moment, end: (transfers.at(-1)?.end ?? 0) + bytes.length, settled: [] });
    if (event !== 'write') return;
    if (stream.bytes.length < STREAM_BYTES_MAX) stream.bytes += latin1(bytes);
    else this.isCut = true;
  }

  /** Notes that the driver settled a promise while it handled its latest read. */
  settle(record: SettledRecord): void {
    this.server.reads.at(-1)?.settled.push(record);
  }

  startWait(): void {
    this.waits.push({ written: this.server.droppedBytes + this.server.bytes.length });
  }

  useTables(tables: readonly TableUse[]): void {
    this.tables.push({ written: this.server.droppedBytes + this.server.bytes.length, tables });
  }

  endWait(holder: string | undefined): void {
    const wait = this.waits.at(-1);
    if (wait !== undefined) wait.holder = holder;
  }

  /** Returns the calls since the last time. Those of an unfinished statement or transaction are returned again. */
  take(): readonly Call[] {
    const { client, server } = this;
    this.decoder ??= decoderFor(client.bytes);
    const exchanges = this.decoder?.decode(client.bytes, server.bytes) ?? [];
    const requests = exchanges.filter(hasRequest);
    const [waits, tables] = [this.byExchange(this.waits, requests), this.byExchange(this.tables, requests)];
    const calls = requests.map((exchange) => ({
      // Of several waits, the last one counts. MariaDB aborts the statement that closes a deadlock before it waits.
      ...this.callOf(exchange, waits.get(exchange)?.at(-1) ?? (isDeadlock(exchange.reply) ? {} : undefined)),
      tables: tables.get(exchange)?.flatMap((note) => note.tables) ?? [],
    }));
    assignReplies(calls, server.reads, this.decoder instanceof RedisDecoder);
    // Forget the bytes up to the last point at which the session was idle and the client had read everything.
    const receivedBytes = server.reads.at(-1)?.end ?? 0;
    const lastFinished = exchanges.findLast(({ idleAt }) => idleAt !== undefined && idleAt <= receivedBytes);
    client.drop(lastFinished?.request?.end ?? 0);
    server.drop(lastFinished?.idleAt ?? 0);
    this.waits = this.waits.filter(({ written }) => written >= server.droppedBytes);
    this.tables = this.tables.filter(({ written }) => written >= server.droppedBytes);
    return calls;
  }

  /** A note belongs to the first exchange whose reply was not complete at the time. */
  private byExchange<T extends Note>(
    notes: readonly T[],
    exchanges: readonly Exchange[],
  ): ReadonlyMap<Exchange | undefined, T[]> {
    let index = 0;
    return Map.groupBy(notes, ({ written }) => {
      const isAnswered = (reply: Exchange['reply']): boolean =>
        reply !== undefined && this.server.droppedBytes + reply.end <= written;
      while (isAnswered(exchanges[index]?.reply)) index++;
      return exchanges[index];
    });
  }

  private callOf(exchange: Call['exchange'], wait: Call['wait']): Omit<Call, 'tables'> {
    const { client, server } = this;
    const { request, reply: span } = exchange;
    const write = required(transferAt(client.writes, request.start), 'the write of a request');
    const received = span && transferAt(server.reads, span.end - 1)?.moment;
    const reply = span && {
      offset: server.droppedBytes + span.start,
      sent: required(transferAt(server.writes, span.end - 1), 'the write of a reply').moment,
      ...(received && { received }),
    };
    // A call starts when the server has read all of it. But a server can fail or wait before that.
    const readWhole = transferAt(client.reads, request.end - 1)?.moment;
    const hasReacted = reply !== undefined || wait !== undefined;
    const reactedEarly = hasReacted && (readWhole === undefined || isBefore(reply?.sent, readWhole));
    const started = reactedEarly ? transferAt(client.reads, request.start)?.moment : readWhole;
    const offset = client.droppedBytes + request.start;
    const { moment: sent, origin = {} } = write;
    return { connection: this, exchange, offset, write, sent, started, reply, wait, origin, replyIds: [] };
  }
}

function hasRequest(exchange: Exchange): exchange is Call['exchange'] {
  return exchange.request !== undefined;
}

/** Returns undefined if the client speaks none of the protocols. */
export function decoderFor(client: string): Decoder | undefined {
  if (PostgresDecoder.isStart(client)) return new PostgresDecoder();
  if (MysqlDecoder.isStart(client)) return new MysqlDecoder();
  return RedisDecoder.isStart(client) ? new RedisDecoder() : undefined;
}
