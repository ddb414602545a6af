import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { decoderFor } from '../../races/access/connection.js';
import { hostsOf, latin1, transferAt, type Exchange } from '../../races/access/wire/exchange.js';
import type { Statement } from '../database/statement.js';
import { cut } from '../format/short-value.js';
import { responseParts, splitText, wireMessages, type WireMessage } from './wire-text.js';

type Side = 'client' | 'server';
/** By the connection of a statement, the step that sent it and its offset. */
type Callers = ReadonlyMap<string, Statement['caller']>;

/** A message that one process wrote to a socket. */
export interface Transfer {
  readonly from: string;
  readonly to: string;
  readonly text: string;
  /** For an HTTP request: the method and the target. */
  readonly request?: string;
  /** For a request to a database. */
  readonly statement?: Statement;
  /** Set for all messages to and from a database. */
  readonly session?: string;
  /** Set for a driver's own messages, such as logging in. */
  readonly isRoutine?: boolean;
  /** The step that wrote its first byte. */
  readonly sentAt: StepAddress;
  /** The step that read its last byte. Absent if it never arrived. */
  readonly receivedAt?: StepAddress;
  /** The last reads that ended inside the message, except in HTTP headers. `text` quotes the bytes on both sides. */
  readonly splits?: readonly { readonly step: StepAddress; readonly offset: number; readonly text: string }[];
}

/** Only this much of each direction of a connection is decoded. Later writes are shown by their length. */
const STREAM_BYTES_MAX = 8_000_000;
const SPLITS_MAX = 3;
const QUOTED_REQUEST_MAX = 40;

/** How far a stream had been written or read after a step. */
interface Mark {
  readonly step: StepAddress;
  readonly end: number;
}

/** One direction of a connection. */
interface Stream {
  bytes: string;
  readonly writes: Mark[];
  readonly reads: Mark[];
  /** Whether the writer has closed the connection or has seen it end. */
  isOver?: true;
  /** The step in which the writer closed the connection of its own accord. */
  closedAt?: StepAddress | undefined;
}

/** Each stream is named after the side that writes it. */
type Connection = Readonly<Record<Side, Stream>> & {
  readonly name: string;
  /** The lock waits of a database session. `written` is the length of the server's stream at that time. */
  readonly waits: { readonly written: number; holder?: Connection | undefined }[];
  session?: string;
};

/** Reassembles messages from the reads and writes of sockets, which can split and merge them. */
export class Traffic {
  private readonly all: Connection[] = [];
  /** A restarted node can reuse a name, so each side finds the connection that it opened last. */
  private readonly open: Record<Side, Map<string, Connection>> = { client: new Map(), server: new Map() };

  connect(name: string): void {
    const connection = { name, client: newStream(), server: newStream(), waits: [] };
    this.all.push(connection);
    this.open.client.set(name, connection);
  }

  accept(name: string): void {
    const connection = this.open.client.get(name);
    if (connection !== undefined) this.open.server.set(name, connection);
  }

  write(name: string, side: Side, step: StepAddress, bytes: Uint8Array): void {
    const stream = this.open[side].get(name)?.[side];
    if (stream === undefined) return;
    addMark(stream.writes, step, bytes.length);
    stream.bytes += latin1(bytes.subarray(0, STREAM_BYTES_MAX - stream.bytes.length));
  }

  read(name: string, side: Side, step: StepAddress, bytes: Uint8Array): void {
    const stream = this.open[side].get(name)?.[side === 'client' ? 'server' : 'client'];
    if (stream !== undefined) addMark(stream.reads, step, bytes.length);
  }

  /**
   * Records that a side has closed a connection in `step`, or has seen it end. `isFirst` is false for the tidying up that
   * follows either.
   */
  end(
    name: string,
    side: Side,
    step: StepAddress | undefined,
  ): { isFirst: boolean; peerClosedAt: StepAddress | undefined } {
    const connection = this.open[side].get(name);
    const isFirst = connection !== undefined && connection[side].isOver !== true;
    if (isFirst) Object.assign(connection[side], { isOver: true, closedAt: step });
    return { isFirst, peerClosedAt: connection?.[side === 'client' ? 'server' : 'client'].closedAt };
  }

  startWait(name: string): void {
    const connection = this.open.server.get(name);
    connection?.waits.push({ written: connection.server.bytes.length });
  }

  endWait(name: string, holder = ''): void {
    const wait = this.open.server.get(name)?.waits.at(-1);
    if (wait !== undefined) wait.holder = this.open.server.get(holder);
  }

  /** @param databases The ids of the database nodes. */
  transfers(databases: ReadonlySet<string> = new Set(), callers: Callers = new Map()): readonly Transfer[] {
    const sessionCounts = new Map<string, number>();
    const decoded = this.all.map((connection) => {
      const { name, client, server } = connection;
      const exchanges = decoderFor(client.bytes)?.decode(client.bytes, server.bytes);
      const { client: host, server: peer } = hostsOf(name);
      if (exchanges === undefined && !databases.has(peer)) return undefined;
      sessionCounts.set(host, (sessionCounts.get(host) ?? 0) + 1);
      connection.session = `${host}#${sessionCounts.get(host)}`;
      return exchanges;
    });
    return this.all.flatMap((connection, index) => {
      if (decoded[index] !== undefined) return sessionTransfers(connection, decoded[index], callers);
      const { name, client, server } = connection;
      const hosts = hostsOf(name);
      const requests = messagesOf(client, []);
      const responses = messagesOf(
        server,
        requests.flatMap(({ request }) => request ?? []),
      );
      return [
        ...transfersOf(requests, client, hosts.client, hosts.server),
        ...transfersOf(responses, server, hosts.server, hosts.client),
      ];
    });
  }
}

function newStream(): Stream {
  return { bytes: '', writes: [], reads: [] };
}

function addMark(marks: Mark[], step: StepAddress, length: number): void {
  marks.push({ step, end: (marks.at(-1)?.end ?? 0) + length });
}

function messagesOf({ bytes, writes }: Stream, requests: readonly string[]): readonly WireMessage[] {
  const writeEnds = writes.map(({ end }) => end);
  return wireMessages(bytes, writeEnds, requests).flatMap((message) => streamedParts(message, bytes, writes));
}

/** A body that was written over several steps is shown part by part, because each part can arrive or be lost. */
function streamedParts(message: WireMessage, bytes: string, writes: readonly Mark[]): readonly WireMessage[] {
  const { bodyStart, end } = message;
  if (bodyStart === undefined || message.request !== undefined) return [message];
  const ends = writes.filter(
    (mark, index) => mark.end >= bodyStart && mark.end < end && writes[index + 1]?.step !== mark.step,
  );
  return ends.length === 0 ? [message] : responseParts(message, bytes, [...ends.map((mark) => mark.end), end]);
}

function transfersOf(messages: readonly WireMessage[], stream: Stream, from: string, to: string): readonly Transfer[] {
  const { writes, reads } = stream;
  let [write, read] = [0, 0];
  return messages.map(({ start, end, bodyStart = start, ...contents }) => {
    while (writes[write]!.end <= start) write++;
    const splits = [];
    for (; read < reads.length && reads[read]!.end < end; read++) {
      const { step, end: at } = reads[read]!;
      if (at > bodyStart && at < stream.bytes.length)
        splits.push({ step, offset: at - start, text: splitText(stream.bytes, at) });
    }
    const receivedAt = reads[read]?.step;
    return {
      from,
      to,
      ...contents,
      sentAt: writes[write]!.step,
      ...(receivedAt && { receivedAt }),
      ...(splits.length > 0 && { splits: splits.slice(-SPLITS_MAX) }),
    };
  });
}

function sessionTransfers(
  connection: Connection,
  exchanges: readonly Exchange[],
  callers: Callers,
): readonly Transfer[] {
  const { name, client, server, session = '' } = connection;
  const hosts = hostsOf(name);
  const waits = [...connection.waits];
  const transfers: Transfer[] = [];
  for (const { request, reply: span, isRoutine = false } of exchanges) {
    if (span === undefined && server.bytes.length >= STREAM_BYTES_MAX) break;
    const reply = span && {
      text: span.text,
      isError: span.errorCode !== undefined,
      confirmsWrite: span.confirmsWrite === true,
      sentAt: transferAt(server.writes, span.end - 1)!.step,
      receivedAt: transferAt(server.reads, span.end - 1)?.step,
    };
    const common = { session, isRoutine: isRoutine && reply?.isError !== true };
    const answered =
      request === undefined || isRoutine || request.text === reply?.text
        ? ''
        : ` (for ${cut(request.text, QUOTED_REQUEST_MAX)})`;
    if (reply !== undefined) {
      const { text, sentAt, receivedAt } = reply;
      transfers.push({
        ...common,
        from: hosts.server,
        to: hosts.client,
        text: text + answered,
        sentAt,
        ...(receivedAt && { receivedAt }),
      });
    }
    if (request === undefined) continue;
    const { text } = request;
    const sentAt = transferAt(client.writes, request.start)!.step;
    const caller = callers.get(`${name} ${sentAt} ${request.start}`);
    const wait = waits.splice(0, waits.findLastIndex(({ written }) => written < (span?.end ?? Infinity)) + 1).at(-1);
    // A server can fail or wait before it has read the whole request.
    const hasStarted = reply !== undefined || wait !== undefined;
    const arrivedAt = (transferAt(client.reads, request.end - 1) ?? (hasStarted ? client.reads.at(-1) : undefined))
      ?.step;
    const outcome = {
      ...(wait && { wait: { holder: wait.holder?.session } }),
      ...(reply && { reply }),
    };
    const statement = (!isRoutine || wait) && {
      session,
      server: hosts.server,
      text,
      caller,
      sentAt,
      arrivedAt,
      ...outcome,
    };
    const details = { ...(arrivedAt && { receivedAt: arrivedAt }), ...(statement && { statement }) };
    transfers.push({ ...common, from: hosts.client, to: hosts.server, text, sentAt, ...details });
  }
  return transfers;
}
