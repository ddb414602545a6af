import type { Moment } from './access.js';
import type { Attribution, Origin, SettledRecord, SocketEvent } from './records.js';
import { hostsOf, latin1, markAt, type Decoder, type Exchange } from './wire/exchange.js';
import { PostgresDecoder } from './wire/postgres-decoder.js';
import { RedisDecoder } from './wire/redis-decoder.js';

/** An exchange, with when it happened and who asked for it. */
export interface Call {
  readonly connection: Connection;
  readonly exchange: Exchange;
  readonly offset: number;
  readonly sent: Moment;
  readonly started: Moment | undefined;
  readonly reply: { readonly offset: number; readonly sent: Moment; readonly received?: Moment } | undefined;
  readonly wait: Wait | undefined;
  origin: Origin;
  /** The ids by which later origins refer to its reply. */
  readonly replyIds: number[];
}

interface Wait {
  /** How much the server had written when the wait started. */
  readonly written: number;
  holder?: string | undefined;
}

/** A read or a write, and the offset at which it ended. */
interface Mark extends Attribution {
  readonly end: number;
  readonly moment: Moment;
  readonly settled: SettledRecord[];
}

/** The rest of a longer stream is not decoded. V8 limits the length of a string. */
const STREAM_BYTES_MAX = 256 * 1024 * 1024;

/** One direction of a connection. Offsets count from the first byte that has not been dropped. */
class Stream {
  bytes = '';
  droppedBytes = 0;
  writes: Mark[] = [];
  reads: Mark[] = [];

  drop(count: number): void {
    const rest = (marks: Mark[]): Mark[] =>
      marks.filter(({ end }) => end > count).map((mark) => ({ ...mark, end: mark.end - count }));
    [this.bytes, this.writes, this.reads] = [this.bytes.slice(count), rest(this.writes), rest(this.reads)];
    this.droppedBytes += count;
  }
}

/** What has crossed one connection to a database. */
export class Connection {
  readonly node: string;
  readonly database: string;
  ended: Moment | undefined;
  private readonly client = new Stream();
  private readonly server = new Stream();
  private waits: Wait[] = [];
  private decoder: Decoder | undefined;

  constructor(
    readonly name: string,
    readonly session: string,
    readonly opened: Moment,
  ) {
    ({ client: this.node, server: this.database } = hostsOf(name));
  }

  add({ event, side, bytes, ...attribution }: SocketEvent, moment: Moment): void {
    if (bytes === undefined) return void (this.ended ??= moment);
    const stream = (side === 'client') === (event === 'write') ? this.client : this.server;
    const marks = event === 'write' ? stream.writes : stream.reads;
    marks.push({ ...attribution, moment, end: (marks.at(-1)?.end ?? 0) + bytes.length, settled: [] });
    if (event === 'write' && stream.bytes.length < STREAM_BYTES_MAX) stream.bytes += latin1(bytes);
  }

  settle(record: SettledRecord): void {
    this.server.reads.at(-1)?.settled.push(record);
  }

  startWait(): void {
    this.waits.push({ written: this.server.droppedBytes + this.server.bytes.length });
  }

  endWait(holder: string | undefined): void {
    if (this.waits.length > 0) this.waits.at(-1)!.holder = holder;
  }

  /** Returns the calls since the last time. Those of an unfinished statement or transaction are returned again. */
  take(): readonly Call[] {
    const { client, server } = this;
    const decoder = (this.decoder ??= decoderFor(client.bytes));
    const exchanges = decoder?.decode(client.bytes, server.bytes) ?? [];
    const waits = this.waits.toReversed();
    const calls = exchanges.filter(({ request }) => request).map((exchange) => this.callOf(exchange, waits));
    this.findCallers(calls);
    const last = exchanges.findLast(({ idleAt = Infinity }) => idleAt <= (server.reads.at(-1)?.end ?? 0));
    client.drop(last?.request!.end ?? 0);
    server.drop(last?.idleAt ?? 0);
    this.waits = this.waits.filter(({ written }) => written >= server.droppedBytes);
    return calls;
  }

  /** @param waits Those that no earlier call had, latest first. */
  private callOf(exchange: Exchange, waits: Wait[]): Call {
    const { client, server } = this;
    const [request, span] = [exchange.request!, exchange.reply];
    const { moment: sent, origin = {} } = markAt(client.writes, request.start)!;
    let wait: Wait | undefined;
    while ((waits.at(-1)?.written ?? Infinity) < server.droppedBytes + (span?.end ?? Infinity)) wait = waits.pop();
    const received = span && markAt(server.reads, span.end - 1)?.moment;
    const reply = span && {
      offset: server.droppedBytes + span.start,
      sent: markAt(server.writes, span.end - 1)!.moment,
      ...(received && { received }),
    };
    let started = markAt(client.reads, request.end - 1)?.moment;
    // A server can fail or wait before it has read the whole request.
    if ((reply ?? wait) && (started === undefined || started.order > (reply?.sent.order ?? Infinity)))
      started = markAt(client.reads, request.start)?.moment;
    const offset = client.droppedBytes + request.start;
    return { connection: this, exchange, offset, sent, started, reply, wait, origin, replyIds: [] };
  }

  /** A driver settles its callers' promises in the order of the replies. */
  private findCallers(calls: readonly Call[]): void {
    let next = 0;
    let answered: Call[] = [];
    for (const { id = 0, end, settled } of this.server.reads) {
      const first = next;
      while ((calls[next]?.exchange.reply?.end ?? Infinity) <= end) next++;
      if (next > first) answered = calls.slice(first, next);
      // The read may be the start of a reply, the rest of an error, or a notification that is nobody's.
      const partial = (calls[next]?.exchange.reply?.start ?? Infinity) < end ? calls[next] : undefined;
      const last = answered.at(-1);
      (last ?? partial)?.replyIds.push(id);
      if (last === undefined) continue;
      this.match(answered, settled);
      if (settled.length > 0 || last.exchange.reply?.errorCode === undefined) answered = [];
    }
  }

  private match(answered: readonly Call[], settled: readonly SettledRecord[]): void {
    const write = markAt(this.client.writes, answered.at(-1)!.exchange.request!.start)!;
    const ids = settled.map(({ promise }) => promise).filter((id) => id < (write.id ?? 0));
    const calls = ids.length < answered.length ? answered.filter(({ exchange }) => exchange.command) : answered;
    // A surplus promise is that of a later caller, to which a pool has passed the connection.
    const lastId = ids.sort((a, b) => a - b)[calls.length - 1] ?? 0;
    for (const [index, { id, origin }] of settled.filter(({ promise }) => promise <= lastId).entries()) {
      calls[index]?.replyIds.push(id);
      if (!write.isExact && index < calls.length) calls[index]!.origin = origin;
    }
  }
}

/** Returns undefined if the client speaks neither protocol. */
export function decoderFor(client: string): Decoder | undefined {
  if (PostgresDecoder.isStart(client)) return new PostgresDecoder();
  return RedisDecoder.isStart(client) ? new RedisDecoder() : undefined;
}
