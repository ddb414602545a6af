// Runs inside the client's process. Sends the connections of an operation to one replica of each server: with
// `currentReplica` set to 2, the host name `api` resolves to `api-2`.
import { AsyncLocalStorage } from 'node:async_hooks';
import dns from 'node:dns';
import http from 'node:http';
import https from 'node:https';
import { place } from '../../../process/inline-client/test-api.js';

export const currentReplica = new AsyncLocalStorage<number>();
const replicatedHosts = new Set(place.replicated.map((host) => host.toLowerCase()));
const replica = (): number => currentReplica.getStore() ?? 1;

const { lookup } = dns;
Reflect.set(dns, 'lookup', (host: string, ...rest: unknown[]): unknown =>
  Reflect.apply(lookup, dns, [replicatedHosts.has(host) ? `${host}-${replica()}` : host, ...rest]),
);

// Each replica needs its own keep-alive connections. An agent keeps them apart by the name of their options.
for (const { Agent } of [http, https]) {
  const agent = Agent.prototype as unknown as { getName: (options?: { replica?: number }) => string };
  const { getName } = agent;
  agent.getName = function (options = {}) {
    return `${getName.call(this, options)}:${(options.replica ??= replica())}`;
  };
}

// `fetch` has one pool for all connections, so the second replica needs another. A trial uses at most two replicas.
const { fetch } = globalThis;
let secondPool: unknown;
globalThis.fetch = (input, init) => {
  if (replica() === 1) return fetch(input, init);
  secondPool ??= newPool();
  return fetch(input, { dispatcher: secondPool, ...init } as RequestInit);
};

/** Node does not export the class of fetch's pool, so this takes it from the default pool. */
function newPool(): unknown {
  // Reading this global loads fetch's library, which creates the default pool.
  void Headers;
  const defaultPool = [2, 1]
    .map((version): unknown => Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${version}`)))
    .find(Boolean);
  if (!defaultPool) throw new Error('the connection pool of fetch is missing');
  return Reflect.construct(defaultPool.constructor, []);
}
