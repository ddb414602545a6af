// Node's client session validates its calls before it is connected, and needs no native code until then.
import { EventEmitter } from 'node:events';
import type http2 from 'node:http2';
import { hostModule, invalidType } from '../host/host-modules.js';
import { http2Error } from './errors.js';

const SOCKET_MANIPULATION = /^(emit|end|pause|read|resume|write|setEncoding|setKeepAlive|setNoDelay)$/;

/** Returns a real session that never connects. A call on it throws what Node would throw, and has no other effect. */
export function validator(options?: object): http2.ClientHttp2Session {
  const socket = Object.assign(new EventEmitter(), { connecting: true, _handle: { isStreamBase: true } });
  const createConnection = (): never => socket as never;
  const session = hostModule<typeof http2>('http2').connect('http://unused', { ...options, createConnection });
  // Some versions report an invalid header name by destroying the session.
  session.destroy = (error) => {
    throw error!;
  };
  return session;
}

/** Older releases of Node throw for a request on a closed session. Newer ones check its arguments, and fail its stream. */
export function throwsIfClosed(): boolean {
  try {
    Object.defineProperty(validator(), 'closed', { value: true }).request('invalid' as never);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ERR_HTTP2_GOAWAY_SESSION';
  }
  return false;
}

export function requireOptionalObject(name: string, value: unknown): void {
  if (value !== undefined && (value === null || typeof value !== 'object' || Array.isArray(value)))
    throw invalidType(name, 'object', value);
}

/** The socket as `session.socket` shows it. */
export function guardedSocket<Socket extends object>(socket: Socket, session: { destroy(): void }): Socket {
  return new Proxy(socket, {
    get(_target, key) {
      // Older releases of Node throw when this property is read.
      if (key === 'destroy' && Reflect.get(validator().socket, key) !== undefined) return session.destroy.bind(session);
      if (SOCKET_MANIPULATION.test(String(key))) throw http2Error('NO_SOCKET_MANIPULATION');
      const value: unknown = Reflect.get(socket, key);
      return typeof value === 'function' ? (value.bind(socket) as unknown) : value;
    },
  });
}
