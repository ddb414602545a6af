import { connect as connectHttp2, type IncomingHttpHeaders } from 'node:http2';
import { connect, type NetConnectOpts } from 'node:net';
import { tokenOf } from '../http/served-node.fixture.js';

/** A node that neither responds nor closes the connection within this time has hung. */
const TIMEOUT_MS = 45_000;
const authorization = `Bearer ${tokenOf('admin')}`;

/**
 * Sends bytes on a new connection. Resolves with the reply when it is complete or the node disconnects. If `closes` is
 * set, half-closes the socket after sending, because corrupted bytes may look like an incomplete request.
 */
export function exchange(
  place: NetConnectOpts,
  bytes: Uint8Array,
  { isResponse, closes = false }: { isResponse?: (heard: Buffer) => boolean; closes?: boolean },
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    let heard = Buffer.alloc(0);
    const socket = connect(place, () => (closes ? socket.end(bytes) : socket.write(bytes)));
    const timer = setTimeout(
      () => reject(new Error('the node neither responded nor closed the connection')),
      TIMEOUT_MS,
    );
    socket.on('close', () => clearTimeout(timer));
    socket.on('data', (chunk: Buffer) => {
      heard = Buffer.concat([heard, chunk]);
      if (isResponse?.(heard) === true) socket.destroy();
    });
    socket.on('error', (error: NodeJS.ErrnoException) => void (error.syscall === 'connect' && reject(error)));
    socket.on('close', () => resolve(heard));
  });
}

export function httpRequest(
  method: string,
  target: string,
  body = '',
  more: Readonly<Record<string, string>> = {},
): Buffer {
  const type = body.startsWith('{') ? 'application/json' : 'application/yaml';
  const headers = {
    host: '127.0.0.1',
    authorization,
    'content-type': type,
    'content-length': Buffer.byteLength(body),
    ...more,
  };
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}`);
  return Buffer.from([`${method.toUpperCase()} ${target} HTTP/1.1`, ...lines, '', body].join('\r\n'));
}

/** Whether the HTTP/2 frames include a GOAWAY. A server sends one to refuse a connection. */
export function hasGoAway(heard: Buffer): boolean {
  for (let at = 0; at + 9 <= heard.length; at += 9 + heard.readUIntBE(at, 3)) if (heard[at + 3] === 7) return true;
  return false;
}

export function grpcFrame(message: Uint8Array): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

/** Calls a method with arbitrary bytes. Resolves with the status code, or with `answered` or `closed`. */
export function grpcExchange(port: number, path: string, bytes: Uint8Array): Promise<string> {
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  return new Promise<string>((resolve, reject) => {
    const call = session
      .on('error', reject)
      .request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc', authorization });
    const hear = ({ 'grpc-status': code }: IncomingHttpHeaders): void =>
      void (code !== undefined && resolve(String(code)));
    call.setTimeout(TIMEOUT_MS, () => reject(new Error('the node neither responded nor closed the connection')));
    call
      .on('response', hear)
      .on('trailers', hear)
      .on('data', () => resolve('answered'));
    call.on('error', () => undefined).on('close', () => resolve('closed'));
    call.end(bytes);
  }).finally(() => session.destroy());
}
