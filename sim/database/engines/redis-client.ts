// The client libraries are asynchronous, and a property is not. This client speaks RESP2.
import { Buffer } from 'node:buffer';
import { ServerError } from '../server/server.js';
import type { Channel, Client } from './engine.js';

export class RedisClient implements Client {
  constructor(private readonly channel: Channel) {}

  /** @param command The first words, separated by spaces. */
  query(command: string, values: readonly (string | null)[]): unknown {
    const words = [...command.trim().split(/\s+/), ...values.map(String)];
    return this.channel(redisCommand(words), (received) => parseReply(received, 0, 'utf8')).value;
  }
}

export function redisCommand(words: readonly string[]): Buffer {
  return encodeCommand(words, 'utf8');
}

export function encodeCommand(words: readonly string[], encoding: BufferEncoding): Buffer {
  return Buffer.from(
    `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word, encoding)}\r\n${word}\r\n`).join('')}`,
    encoding,
  );
}

/** Returns undefined if the reply is incomplete. */
export function parseReply(
  bytes: Buffer,
  start: number,
  encoding: BufferEncoding,
): { readonly value: unknown; readonly end: number } | undefined {
  let end = bytes.indexOf('\n', start) + 1;
  if (end === 0) return undefined;
  const [type, line] = [String.fromCharCode(bytes[start]!), bytes.toString('utf8', start + 1, end - 2)];
  const count = Number(line);
  if (type === '-') throw new ServerError(line);
  if (type !== '$' && type !== '*') return { value: type === ':' && Number.isSafeInteger(count) ? count : line, end };
  if (count < 0) return { value: null, end };
  if (type === '$')
    return end + count + 2 > bytes.length
      ? undefined
      : { value: bytes.toString(encoding, end, end + count), end: end + count + 2 };
  const items: unknown[] = [];
  while (items.length < count) {
    const item = parseReply(bytes, end, encoding);
    if (item === undefined) return undefined;
    items.push(item.value);
    end = item.end;
  }
  return { value: items, end };
}
