// Decodes a Redis connection (RESP2 or RESP3) into exchanges. The nth reply answers the nth command. Published messages
// arrive between the replies, and become exchanges without a request.
import { withoutIds } from '../../../faults/aiming/activity.js';
import { hashText } from '../../../fate.js';
import { required } from '../../../../runtime/assert.js';
import { displayed, utf8, VALUES_MAX, valueText, type Decoder, type Exchange, type Span } from './exchange.js';

const DEPTH_MAX = 32;
const ROUTINE = /^(AUTH|HELLO|CLIENT|INFO|PING|QUIT|COMMAND)$/;
const SUBSCRIPTION = /^([PS]?)(UN)?SUBSCRIBE$/;

// RESP's types, by their first byte.
/** A status, an error, an integer, a double, a boolean, a big number or nil. */
const ONE_LINE_TYPES = '+-:,#(_';
/** A string, a verbatim string or an error, each preceded by its length. */
const BULK_TYPES = '$=!';
/** A map or attributes, whose count is that of their pairs. */
const PAIRED_TYPES = '%|';
const ERROR_TYPES = '-!';
const TYPE = Object.freeze({ nil: '_', boolean: '#', map: '%', attributes: '|', push: '>' });

interface Value extends Span {
  /** The first byte. The nils of RESP2 get `TYPE.nil` too. */
  readonly type: string;
  readonly bytes: string;
  readonly items?: readonly Value[];
}

export class RedisDecoder implements Decoder {
  private server = '';
  private serverAt = 0;
  /** Published messages, which arrive between the replies. */
  private pushed: Value[] = [];
  /** Channels, patterns and shard channels, by the prefix of their commands. */
  private readonly subscriptions = new Map(['', 'P', 'S'].map((kind) => [kind, new Set<string>()]));
  /** RESP3 marks published messages with `>`. In RESP2, they are lists that start with `message`. */
  private hasPushType = false;

  static isStart(client: string): boolean {
    return /^\*\d+\r\n\$\d+\r\n/.test(client);
  }

  decode(client: string, server: string): readonly Exchange[] {
    this.server = server;
    this.serverAt = 0;
    this.pushed = [];
    const exchanges: Exchange[] = [];
    let isInTransaction = false;
    for (let request = valueAt(client, 0); request?.items !== undefined; request = valueAt(client, request.end)) {
      const [first = '', ...args] = request.items.map(({ bytes }) => bytes);
      const name = utf8(first).toUpperCase();
      const reply = this.readReplyTo(name, args);
      if (/^(MULTI|EXEC|DISCARD|RESET)$/.test(name)) isInTransaction = name === 'MULTI';
      const command = { shape: shapeOf(name, args), words: [name, ...args] };
      const checksum = reply && hashText(server.slice(reply.start, reply.end));
      const isAborted = name === 'EXEC' && reply?.type === TYPE.nil;
      exchanges.push({
        request: { start: request.start, end: request.end, text: commandText(name, args) },
        ...(reply && { reply: { ...replyOf(reply), checksum, isAborted } }),
        ...(ROUTINE.test(name) ? { isRoutine: true } : { command }),
        isInTransaction,
        ...(reply && !isInTransaction && { idleAt: reply.end }),
      });
    }
    // Whatever follows the last reply was not requested either.
    for (let value = this.readReply(); value !== undefined; value = this.readReply()) this.pushed.push(value);
    return [...exchanges, ...this.pushed.map((value) => ({ reply: replyOf(value), isInTransaction }))];
  }

  private readReplyTo(name: string, args: readonly string[]): Value | undefined {
    const first = this.readReply();
    const [, kind, unsubscribes] = SUBSCRIPTION.exec(name) ?? [];
    if (kind === undefined || first?.items === undefined) return first;
    // The server confirms each channel separately. All count as subscribed until then, even for UNSUBSCRIBE, so that
    // `isPushed` still recognises their messages.
    const subscribed = required(this.subscriptions.get(kind), 'a kind of subscription');
    const channels = args.length > 0 ? args : [...subscribed];
    for (const channel of channels) subscribed.add(channel);
    // `first` confirmed the first channel. Consume one more reply for each other channel.
    let last = first;
    for (let count = 1; count < channels.length; count++) last = this.readReply() ?? last;
    if (unsubscribes) for (const channel of channels) subscribed.delete(channel);
    return { ...last, start: first.start };
  }

  /** Consumes the next reply. It sets published messages aside, and skips attributes. */
  private readReply(): Value | undefined {
    for (;;) {
      const value = valueAt(this.server, this.serverAt);
      if (value === undefined) return undefined;
      this.serverAt = value.end;
      this.hasPushType ||= value.type === TYPE.push;
      if (this.isPushed(value)) this.pushed.push(value);
      else if (value.type !== TYPE.attributes) return value;
    }
  }

  private isPushed({ type, items }: Value): boolean {
    const kind = items?.[0]?.bytes ?? '';
    if (this.hasPushType) return type === TYPE.push && !kind.endsWith('subscribe');
    return /^[ps]?message$/.test(kind) && [...this.subscriptions.values()].some(({ size }) => size > 0);
  }
}

/** Returns undefined if the value is incomplete or malformed. */
function valueAt(stream: string, start: number, depth = 0): Value | undefined {
  const lineEnd = stream.indexOf('\r\n', start);
  if (lineEnd < 0 || depth > DEPTH_MAX) return undefined;
  const type = stream.charAt(start);
  const line = stream.slice(start + 1, lineEnd);
  let end = lineEnd + 2;
  if (ONE_LINE_TYPES.includes(type)) return { type, start, end, bytes: line };
  if (line === '-1') return { type: TYPE.nil, start, end, bytes: '' };
  if (!/^\d+$/.test(line)) return undefined;
  if (BULK_TYPES.includes(type)) {
    end += Number(line) + 2;
    return end > stream.length ? undefined : { type, start, end, bytes: stream.slice(lineEnd + 2, end - 2) };
  }
  const items: Value[] = [];
  const count = Number(line) * (PAIRED_TYPES.includes(type) ? 2 : 1);
  while (items.length < count) {
    const item = valueAt(stream, end, depth + 1);
    if (item === undefined) return undefined;
    items.push(item);
    end = item.end;
  }
  return { type, start, end, bytes: '', items };
}

function commandText(name: string, args: readonly string[]): string {
  if (name === 'AUTH' || name === 'HELLO') return `${name} (arguments hidden)`;
  const words = args.slice(0, VALUES_MAX).map((arg, index) => {
    const isScript = index === 0 && name.startsWith('EVAL');
    return valueText(isScript ? arg.replaceAll(/[ \t\r\n]+/g, ' ') : arg, /^\S+$/.test(arg) ? '' : '"');
  });
  return displayed([name, ...words, ...(args.length > VALUES_MAX ? ['…'] : [])].join(' '));
}

function replyOf(value: Value): NonNullable<Exchange['reply']> {
  const { type, start, end, bytes, items } = value;
  const errorCode = ERROR_TYPES.includes(type) ? bytes.split(' ', 1)[0] : undefined;
  return {
    start,
    end,
    lastEnd: end,
    text: displayed(replyText(value)),
    errorCode,
    // A write usually replies with a status or a count.
    confirmsWrite: '+:'.includes(type),
    isEmpty: type === TYPE.nil || items?.length === 0,
  };
}

function replyText({ type, bytes, items }: Value): string {
  if (type === TYPE.nil) return 'nil';
  if (type === TYPE.boolean) return String(bytes === 't');
  if (items === undefined) return '$='.includes(type) ? valueText(bytes, '"') : utf8(bytes);
  const texts = [...items.slice(0, VALUES_MAX).map(replyText), ...(items.length > VALUES_MAX ? ['…'] : [])];
  if (type !== TYPE.map) return `[${texts.join(', ')}]`;
  // A map's keys and values alternate.
  const pairs = texts.flatMap((_, index) => (index % 2 === 0 ? texts.slice(index, index + 2).join(': ') : []));
  return `{${pairs.join(', ')}}`;
}

/** The command and its first key without ids, such as `SET lock:* NX`. */
function shapeOf(name: string, args: readonly string[]): string {
  const shapeOfKey = (key = ''): string => withoutIds(displayed(utf8(key)));
  const joined = (...words: (string | undefined)[]): string => displayed(words.filter(Boolean).join(' '));
  if (name.startsWith('EVAL')) {
    // A driver sends a script's source the first time, and its hash afterwards, so neither is part of the shape.
    const [, keyCount, firstKey] = args;
    return joined('EVAL', keyCount, shapeOfKey(keyCount === '0' ? '' : firstKey));
  }
  const [key, , ...options] = args;
  const condition = name === 'SET' ? options.find((option) => /^[nx]x$/i.test(option)) : undefined;
  return joined(name, shapeOfKey(key), condition?.toUpperCase());
}
