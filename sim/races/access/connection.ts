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
/** A driver may act on a reply before it has read the final line break. */
const EARLY_BYTES = 3;
/** How many exchanges can come between an error and the driver's check of it. */
const RETRY_DISTANCE = 100;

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
  private findCallers(all: readonly Call[]): void {
    const calls = all.filter(({ reply }) => reply);
    const matched = new Set<Call>();
    let [first, next] = [0, 0];
    let previousEnd = 0;
    for (const { id = 0, end, settled } of this.server.reads) {
      while ((calls[first]?.exchange.reply?.lastEnd ?? Infinity) <= previousEnd) first++;
      while ((calls[next]?.exchange.reply?.start ?? Infinity) < end) next++;
      previousEnd = end;
      // A read with none of these is a notification, which continues nobody's work.
      const read = calls.slice(first, next);
      const answered = read.filter(({ exchange }) => exchange.reply!.end - EARLY_BYTES <= end);
      (answered.at(-1) ?? read[0])?.replyIds.push(id);
      if (settled.length === 0) continue;
      const failed = calls
        .slice(Math.max(0, next - RETRY_DISTANCE), next)
        .filter((call) => call.exchange.reply!.errorCode && !matched.has(call));
      const owners = answered.map((call) => checkedBy(call, failed) ?? call);
      const waiting = [...new Set(owners)].filter((call) => !matched.has(call));
      // With too few promises, the driver has kept some replies to itself.
      const rankOf = (call: Call): number => {
        const { isRoutine, reply } = call.exchange;
        if (this.decoder instanceof RedisDecoder || !answered.includes(call)) return 0;
        return isRoutine ? 3 : reply!.lastEnd! > end ? 2 : Number(reply!.errorCode !== undefined);
      };
      for (const call of this.match(waiting, settled, rankOf)) matched.add(call);
    }
  }

  private match(
    waiting: readonly Call[],
    settled: readonly SettledRecord[],
    rankOf: (call: Call) => number,
  ): readonly Call[] {
    const writeOf = ({ exchange }: Call): Mark => markAt(this.client.writes, exchange.request!.start)!;
    const sentId = waiting.reduce((latest, call) => Math.max(latest, writeOf(call).id ?? 0), 0);
    const ids = [...new Set(settled.map(({ promise }) => promise))].filter((id) => id < sentId);
    const chosen = new Set(waiting.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, ids.length));
    const calls = waiting.filter((call) => chosen.has(call));
    // A surplus promise is that of a later caller, to which a pool has passed the connection.
    const lastId = ids.sort((a, b) => a - b)[calls.length - 1] ?? 0;
    const records = settled.filter(({ promise }) => promise <= lastId);
    for (const [index, call] of calls.entries()) {
      call.replyIds.push(records[index]!.id);
      if (!writeOf(call).isExact) call.origin = records[index]!.origin;
    }
    return calls;
  }
}

/** postgres.js prepares a failed statement again before it reports the error. Removes that statement from the list. */
function checkedBy({ exchange: { command, isRoutine }, offset }: Call, failed: Call[]): Call | undefined {
  if (!isRoutine) return undefined;
  const index = failed.findIndex(
    (call) => call.offset < offset && command?.shape.endsWith(call.exchange.command?.shape ?? '\0'),
  );
  return index < 0 ? undefined : failed.splice(index, 1)[0];
}

/** Returns undefined if the client speaks neither protocol. */
export function decoderFor(client: string): Decoder | undefined {
  if (PostgresDecoder.isStart(client)) return new PostgresDecoder();
  return RedisDecoder.isStart(client) ? new RedisDecoder() : undefined;
}
