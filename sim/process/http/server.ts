import http from 'node:http';
import net from 'node:net';
import type { Process } from '../process.js';
import { defineClass, type Class } from './classes.js';
import { Connections, type HttpSocket } from './connections.js';
import { Messages } from './messages.js';

const CONNECTIONS = Symbol('connections');

type Server = http.Server & { [CONNECTIONS]?: Connections };
type Options = http.ServerOptions;

const attachParser = Reflect.get(http, '_connectionListener') as (this: Server, socket: HttpSocket) => void;
const NET_FIELDS: ReadonlySet<PropertyKey> = new Set(Reflect.ownKeys(new net.Server()));

/** Makes a server speak HTTP on a socket. */
export function connectionListener(this: Server, socket: HttpSocket): void {
  attachParser.call(this, socket);
  this[CONNECTIONS]?.add(socket);
}

/** Returns the `Server` class of `node:http` or `node:https`, which extends the process's TCP or TLS server. */
export function serverClass(process: Process, transport: 'net' | 'tls'): Class {
  const { IncomingMessage, ServerResponse } = process.local(Messages);
  const Parent = process.builtin<{ Server: Class }>(transport).Server;

  function initialize(
    this: Server,
    first?: Options | http.RequestListener | null,
    second?: http.RequestListener,
  ): void {
    const [options, listener] = typeof first === 'function' ? [{}, first] : [first ?? {}, second];
    // A real server that never listens validates the options, and knows the defaults of this version of Node.
    const model = new http.Server(
      typeof options === 'object'
        ? ({
            ...options,
            IncomingMessage: options.IncomingMessage ?? IncomingMessage,
            ServerResponse: options.ServerResponse ?? ServerResponse,
          } as Options)
        : options,
    );
    const socketOptions = transport === 'net' ? { allowHalfOpen: true } : {};
    Reflect.apply(Parent, this, [{ noDelay: true, ...options, ...socketOptions }]);
    for (const key of Reflect.ownKeys(model)) if (!NET_FIELDS.has(key)) Reflect.set(this, key, Reflect.get(model, key));
    const connections = new Connections(process, this);
    this[CONNECTIONS] = connections;
    if (listener) this.on('request', listener);
    this.on(transport === 'net' ? 'connection' : 'secureConnection', connectionListener);
    this.on('listening', () => connections.startChecking());
  }

  return defineClass('Server', Parent, initialize, http.Server.prototype, {
    close(this: Server, ...args: unknown[]): Server {
      this.closeIdleConnections();
      this[CONNECTIONS]!.stopChecking();
      Reflect.apply((Parent.prototype as net.Server).close, this, args);
      return this;
    },
    closeAllConnections(this: Server): void {
      this[CONNECTIONS]!.closeAll();
    },
    closeIdleConnections(this: Server): void {
      this[CONNECTIONS]!.closeIdle();
    },
  });
}
