import { IncomingMessage, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { REQUESTS_PATH, UPGRADE_PROTOCOL } from '../control/wire.js';
import type { Reply } from './route.js';

const FLUSH_MS = 1_000;

/**
 * A request that counts as an upgrade only on Orrery's own path and protocol. Node would otherwise stop parsing any
 * request with an `upgrade` header, and Java's HTTP client and `curl --http2` offer `h2c` on ordinary requests.
 */
export class UpgradableRequest extends IncomingMessage {
  /** Declared without a value, because Node's constructor sets it. */
  declare private offersUpgrade: boolean | null;

  get upgrade(): boolean {
    if (this.offersUpgrade !== true || this.method !== 'GET' || this.url !== REQUESTS_PATH) return false;
    return this.headers.upgrade?.toLowerCase() === UPGRADE_PROTOCOL;
  }

  set upgrade(isOffered: boolean | null) {
    this.offersUpgrade = isOffered;
  }
}

/** Connects the socket to the reply's stream, or sends the refusal. `head` holds the bytes that followed the request. */
export function completeUpgrade({ status, type, body, headers, stream }: Reply, socket: Socket, head: Buffer): void {
  if (!(stream instanceof Duplex)) {
    const fields = { ...headers, connection: 'close', 'content-type': type, 'content-length': Buffer.byteLength(body) };
    socket.write(responseHead(status, fields));
    return void socket.resume().end(body, () => socket.destroy());
  }
  if (socket.destroyed) return void stream.destroy();
  socket.setTimeout(0).write(responseHead(status, { connection: 'upgrade', upgrade: UPGRADE_PROTOCOL }));
  socket.once('close', () => stream.destroy());
  // A client that does not read would keep the socket open for ever, so its last bytes get a deadline.
  stream.once('close', () => socket.setTimeout(FLUSH_MS, () => socket.destroy()).destroySoon());
  if (head.length > 0) socket.unshift(head);
  socket.pipe(stream).pipe(socket);
}

function responseHead(status: number, fields: Readonly<Record<string, string | number>>): string {
  const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}\r\n`);
  return `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${lines.join('')}\r\n`;
}
