// `node:dns`. It knows the nodes of the run and `localhost`, and never asks a real resolver.
import type { LookupAddress, LookupOptions } from 'node:dns';
import { isIP } from 'node:net';
import { promisify } from 'node:util';
import { pickOne } from '../../faults/draws.js';
import { hostModule, invalidType, patchedModule, requireFunction, type Exports } from '../host/host-modules.js';
import { afterPoolWork } from '../builtins/thread-pool.js';
import { currentProcess, type Replacement } from '../globals.js';
import type { Process } from '../process.js';
import {
  canonical,
  ipOf,
  isLoopback,
  LOOPBACK_V4,
  LOOPBACK_V6,
  nodeAt,
  nodesNamed,
  reportUnknownHost,
} from '../addresses.js';
import { errno } from './node-internals.js';

type Done = (error: Error | null, ...results: unknown[]) => void;
type Query = (name: string, ...rest: unknown[]) => void;

const TTL_S = 60;
const SERVICES: Readonly<Record<number, string>> = { 22: 'ssh', 80: 'http', 443: 'https' };

/** Node's `net` calls `lookup` on the real module. */
export function dnsReplacements(): readonly Replacement[] {
  const lookup = (...args: unknown[]): unknown => {
    const process = currentProcess();
    // The program may have replaced the function in its module. Building that module is slow.
    const owner = process.hasLoaded('dns') ? process.builtin<{ lookup: Query }>('dns') : process.local(Resolver);
    return Reflect.apply(owner.lookup, owner, args);
  };
  return [[hostModule('dns'), 'lookup', lookup]];
}

export function dnsModule(process: Process): Exports {
  const resolver = process.local(Resolver);
  const { lookup, lookupService } = resolver;
  Object.defineProperty(lookup, promisify.custom, { value: resolver.promisedLookup });
  Object.defineProperty(lookupService, promisify.custom, { value: resolver.promisedLookupService });
  const promises = process.builtin('dns/promises');
  return moduleWith('dns', resolver, resolver.queries, { lookup, lookupService, promises });
}

export function dnsPromisesModule(process: Process): Exports {
  const resolver = process.local(Resolver);
  const queries = Object.fromEntries(Object.entries(resolver.queries).map(([name, query]) => [name, promisify(query)]));
  const { promisedLookup: lookup, promisedLookupService: lookupService } = resolver;
  return moduleWith('dns/promises', resolver, queries, { lookup, lookupService });
}

function moduleWith(name: string, resolver: Resolver, queries: object, others: object): Exports {
  class NamedResolver {
    cancel(): void {}

    setLocalAddress(): void {}
  }
  Object.assign(NamedResolver.prototype, queries, resolver.servers);
  return patchedModule(name, {
    ...queries,
    ...resolver.servers,
    ...resolver.order,
    ...others,
    Resolver: NamedResolver,
  });
}

class Resolver {
  private serverList = ['10.0.255.254'];
  private resultOrder = 'verbatim';
  /** These settings are remembered, but have no effect. */
  readonly servers = {
    getServers: (): string[] => [...this.serverList],
    setServers: (servers: string[]): void => void (this.serverList = [...servers]),
  };
  readonly order = {
    getDefaultResultOrder: (): string => this.resultOrder,
    setDefaultResultOrder: (order: string): void => void (this.resultOrder = order),
  };
  /** `resolve`, `resolve4`, `resolveSrv` and so on, and `reverse`. */
  readonly queries: Record<string, Query> = {};

  /** By the first replica of a host. */
  private readonly replicaTurns = new Map<string, number>();

  constructor(private readonly process: Process) {
    for (const method of Object.keys(hostModule('dns')).filter((name) => /^resolve./.test(name))) {
      const type = { resolve4: 'A', resolve6: 'AAAA' }[method] ?? method.slice('resolve'.length).toUpperCase();
      this.queries[method] = (name, ...rest) => this.query(name, type, rest);
    }
    this.queries['resolve'] = (name, ...rest) => this.query(name, typeof rest[0] === 'string' ? rest[0] : 'A', rest);
    this.queries['reverse'] = (ip, done) => {
      if (isIP(ip) === 0) throw dnsError('getHostByAddr', 'EINVAL', ip);
      this.answerName('getHostByAddr', ip, done, (name) => [[name]]);
    };
  }

  readonly lookup = (name: string, ...rest: unknown[]): void => {
    const done = rest.at(-1) as Done;
    if (typeof name !== 'string') throw invalidType('hostname', 'string', name);
    requireFunction('callback', done);
    const { family, all } = (typeof rest[0] === 'number' ? { family: rest[0] } : (rest[0] ?? {})) as LookupOptions;
    const succeed = (address: string): void => {
      const found: LookupAddress = { address, family: isIP(address) };
      if (all === true) done(null, [found]);
      else done(null, address, found.family);
    };
    if (isIP(name) !== 0) return this.process.builtin<NodeJS.Process>('process').nextTick(succeed, name);
    const address = this.addressOf(name, family === 6 || family === 'IPv6');
    afterPoolWork(this.process, `dns.lookup(${name})`, () =>
      address ? succeed(address) : done(dnsError('getaddrinfo', 'ENOTFOUND', name, errno('EAI_NONAME'))),
    );
  };

  readonly promisedLookup = (name: string, options?: unknown): Promise<unknown> =>
    new Promise((resolve, reject) => {
      this.lookup(name, options, (error: Error | null, address: unknown, family: number) =>
        error ? reject(error) : resolve(Array.isArray(address) ? address : { address, family }),
      );
    });

  readonly lookupService = (ip: string, port: number, done: unknown): void =>
    this.answerName('getnameinfo', ip, done, (name) => [name, SERVICES[port] ?? String(port)]);

  readonly promisedLookupService = (ip: string, port: number): Promise<unknown> =>
    new Promise((resolve, reject) => {
      this.lookupService(ip, port, (error: Error | null, hostname: string, service: string) =>
        error ? reject(error) : resolve({ hostname, service }),
      );
    });

  /** Returns undefined for an unknown name, and null for a name that has no address of this family. */
  private addressOf(name: string, wantsV6: boolean): string | null | undefined {
    const { host } = this.process.system;
    const nodes = nodesNamed(host, name);
    if (nodes.length > 0) return wantsV6 ? null : ipOf(host, this.pickReplica(nodes));
    if (/(^|\.)localhost\.?$/i.test(name)) return wantsV6 ? LOOPBACK_V6 : LOOPBACK_V4;
    if (this.process.isAlive) reportUnknownHost(host, name, 'dns-lookup');
    return undefined;
  }

  private pickReplica(nodes: readonly string[]): string {
    const { system } = this.process;
    const { processPlan, node, nodes: all } = system.host;
    if (nodes.length === 1 || processPlan.replicas === 'first') return nodes[0]!;
    if (processPlan.replicas === undefined) return pickOne(system.random('replicas'), nodes);
    // Neighbouring clients start at different replicas.
    const turn = this.replicaTurns.get(nodes[0]!) ?? all.indexOf(node);
    this.replicaTurns.set(nodes[0]!, turn + 1);
    return nodes[turn % nodes.length]!;
  }

  /** Nodes have only address records. */
  private query(name: string, type: string, rest: readonly unknown[]): void {
    const done = rest.at(-1) as Done;
    if (typeof name !== 'string') throw invalidType('name', 'string', name);
    requireFunction('callback', done);
    const address = this.addressOf(name, type === 'AAAA');
    const syscall = `query${type.charAt(0)}${type.slice(1).toLowerCase()}`;
    afterPoolWork(this.process, `dns.resolve(${name})`, () => {
      if (address === undefined) done(dnsError(syscall, 'ENOTFOUND', name));
      else if (address === null || !['A', 'AAAA', 'ANY'].includes(type)) done(dnsError(syscall, 'ENODATA', name));
      else if (type === 'ANY') done(null, [{ address, ttl: TTL_S, type: 'A' }]);
      else done(null, [(rest[0] as { ttl?: boolean } | undefined)?.ttl === true ? { address, ttl: TTL_S } : address]);
    });
  }

  private answerName(syscall: string, ip: string, done: unknown, resultsOf: (name: string) => unknown[]): void {
    requireFunction('callback', done);
    const address = canonical(ip);
    const name = isLoopback(address) ? 'localhost' : nodeAt(this.process.system.host, address);
    afterPoolWork(this.process, `dns.reverse(${ip})`, () =>
      name === undefined
        ? (done as Done)(dnsError(syscall, 'ENOTFOUND', ip))
        : (done as Done)(null, ...resultsOf(name)),
    );
  }
}

function dnsError(syscall: string, code: string, hostname: string, number?: number): Error {
  return Object.assign(new Error(`${syscall} ${code} ${hostname}`), { errno: number, code, syscall, hostname });
}
