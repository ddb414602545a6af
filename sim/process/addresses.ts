// The names and addresses of the simulated network. A node's id is its host name.
import { resolve } from 'node:path';
import { addressOf, type NodeId } from '../../runtime/actor/address.js';
import type { MachineHost } from '../world/host/machine.js';
import { PROCESS_ACTOR } from '../process-nodes.js';

export const LOOPBACK_V4 = '127.0.0.1';
export const LOOPBACK_V6 = '::1';
export const ANY_V4 = '0.0.0.0';
export const ANY_V6 = '::';

/** A node's IPv4 address. The first node of the setup has 10.0.0.1. */
export function ipOf({ nodes }: MachineHost, node: NodeId): string {
  const number = nodes.indexOf(node) + 1;
  return `10.0.${number >> 8}.${number & 255}`;
}

/** The node with this id, or the replicas that share this host name. */
export function nodesNamed({ nodes, nodePlans }: MachineHost, name: string): readonly NodeId[] {
  if (nodes.includes(name)) return [name];
  const wanted = name.toLowerCase().replace(/\.$/, '');
  // In a test with `operations`, the replica `shop-1` calls itself `shop-replica-1`.
  const names = [wanted, wanted.replace(/-replica(?=-\d+$)/, '')];
  const node = nodes.find((id) => names.includes(id.toLowerCase()));
  return node === undefined
    ? nodePlans.filter(({ hostName }) => hostName?.toLowerCase() === wanted).map(({ id }) => id)
    : [node];
}

/** The node that an IP address leads to. Loopback addresses lead to the caller's own node. */
export function nodeAt({ node, nodes }: MachineHost, ip: string): NodeId | undefined {
  if (isLoopback(ip)) return node;
  const parts = /^10\.0\.(\d+)\.(\d+)$/.exec(ip);
  return parts === null ? undefined : nodes[Number(parts[1]) * 256 + Number(parts[2]) - 1];
}

export function isLoopback(ip: string): boolean {
  return ip.startsWith('127.') || ip === LOOPBACK_V6;
}

export function isV6(ip: string): boolean {
  return ip.includes(':');
}

/** Returns the short form of an IP address. An IPv4 address that is mapped into IPv6 becomes plain IPv4. */
export function canonical(ip: string): string {
  if (!isV6(ip)) return ip;
  const short = ip.replace(/^[0:]+:0*(1?)$/, '::$1');
  return short.replace(/^::ffff:(?=\d+\.)/i, '');
}

/** The name under which a Unix socket is registered. An abstract name starts with a null byte and is not a path. */
export function socketPath(cwd: string, path: string): string {
  return path.startsWith('\0') ? path : resolve(cwd, path);
}

/** Fills in the result of libuv's `getsockname` or `getpeername`. */
export function describeAddress(result: object, address: string, port: number): void {
  Object.assign(result, { address, family: isV6(address) ? 'IPv6' : 'IPv4', port });
}

/**
 * Reports a name or an address that matches no node. The program only sees an error, which it may swallow. A message to
 * the missing node becomes a dead letter, about which hunts and replays warn.
 */
export function reportUnknownHost(host: MachineHost, name: string, type: 'dns-lookup' | 'tcp-connect'): void {
  host.send(addressOf(name.replaceAll('/', '%2F'), PROCESS_ACTOR), { type });
}

export function networkInterfaces(host: MachineHost): object {
  const ip = ipOf(host, host.node);
  const octets = ip.split('.').map((octet) => Number(octet).toString(16).padStart(2, '0'));
  const entry = (address: string, netmask: string, bits: number): object => ({
    address,
    netmask,
    family: isV6(address) ? 'IPv6' : 'IPv4',
    mac: isLoopback(address) ? '00:00:00:00:00:00' : `02:42:${octets.join(':')}`,
    internal: isLoopback(address),
    cidr: `${address}/${bits}`,
    ...(isV6(address) ? { scopeid: 0 } : {}),
  });
  return {
    lo: [entry(LOOPBACK_V4, '255.0.0.0', 8), entry(LOOPBACK_V6, Array(8).fill('ffff').join(':'), 128)],
    eth0: [entry(ip, '255.255.0.0', 16)],
  };
}
