// What real nodes find out when they connect. The kernel has no connections, so keep-alives carry these facts.
import { X509Certificate } from 'node:crypto';
import type { NodeId } from '../../../runtime/actor/address.js';
import type { NodeOptions } from '../../../runtime/node/node-options.js';
import { FIRST_VERSION } from '../../../runtime/node/stored-version.js';
import type { Endpoint } from '../../../runtime/node/transport/peer-table.js';
import { isLoopback } from '../../../runtime/node/transport/security.js';

/** The options of a node that concern its peers. */
export interface Identity extends Pick<
  NodeOptions,
  'node' | 'cluster' | 'oldestVersion' | 'newestVersion' | 'listen' | 'tls'
> {
  /** The port that the node got, also if it asked for a free one. */
  readonly port: number;
  /** During a renewal, nodes may refuse each other for a while. So certificates are no longer compared. */
  readonly hasRenewedTls?: boolean;
}

/** What a node says about itself to one peer. */
export type Hello = {
  readonly cluster: string;
  readonly oldestVersion: number;
  readonly hasTls: boolean;
  /** Empty if it must not be compared. */
  readonly cert: string;
  /** The address on which the sender listens, as `host:port`. A free port is 0. */
  readonly listen: string;
  /** The addresses at which the sender looks for the receiver. */
  readonly dialled: readonly Readonly<{ host: string; port: number }>[];
};

export function helloOf(own: Identity, dialled: readonly Endpoint[]): Hello {
  const { cluster, oldestVersion = FIRST_VERSION, tls, listen } = own;
  const cert = own.hasRenewedTls === true ? '' : String(tls?.cert ?? '');
  return { cluster, oldestVersion, hasTls: tls !== undefined, cert, listen: `${listen.host}:${listen.port}`, dialled };
}

/** Returns why a real node would refuse this peer. */
export function findRefusal(own: Identity, peer: NodeId, hello: Hello): string | undefined {
  const { node, cluster, oldestVersion = FIRST_VERSION, newestVersion = oldestVersion, tls } = own;
  const describe = (ours: string, theirs: string, remedy: string): string =>
    `${node} ${ours} and its peer ${peer} ${theirs}, so they cannot connect; ${remedy}`;
  if (hello.cluster !== cluster)
    return describe(
      `has the cluster ${JSON.stringify(cluster)}`,
      `has ${JSON.stringify(hello.cluster)}`,
      'pass the same name to startNode()',
    );
  if (hello.oldestVersion > newestVersion)
    return describe(
      `accepts versions up to ${newestVersion}`,
      `needs at least ${hello.oldestVersion}`,
      'let oldestVersion and newestVersion overlap',
    );
  if (tls !== undefined && !hello.hasTls) return describe('uses TLS', 'does not', 'set tls on every node');
  if (tls === undefined && hello.hasTls) return describe('uses no TLS', 'does', 'set tls on every node');
  if (tls === undefined || own.hasRenewedTls === true) return undefined;
  const problem = findCertificateProblem(peer, certificatesIn(hello.cert), certificatesIn(String(tls.ca)));
  return problem && `${node} refuses the certificate of its peer ${peer}, because ${problem}`;
}

/** The extended key usages of a TLS server and a TLS client. A node is both. */
const USAGES = Object.freeze(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);

function findCertificateProblem(
  peer: NodeId,
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): string | undefined {
  const [leaf] = chain;
  if (leaf === undefined) return undefined;
  if (leaf.checkHost(peer) === undefined)
    return `it is for ${leaf.subjectAltName ?? leaf.subject.replaceAll('\n', ', ')}; add the DNS name ${peer}`;
  const usages = (leaf.keyUsage as readonly string[] | undefined) ?? USAGES;
  if (!USAGES.every((usage) => usages.includes(usage)))
    return 'its extended key usage is too narrow; allow both serverAuth and clientAuth';
  const isSigned = chain.some((one) => authorities.some(({ publicKey }) => one.verify(publicKey)));
  // Without an authority, Node trusts the system's.
  return isSigned || authorities.length === 0 ? undefined : 'tls.ca has not signed it; give all nodes the same ca';
}

function certificatesIn(pem: string): readonly X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}

/** Returns why none of the peer's addresses for this node leads here, unless something forwards connections. */
export function findWrongAddress(
  { node, listen, port: ownPort }: Identity,
  peer: NodeId,
  hello: Hello,
  nodes: readonly NodeId[],
): string | undefined {
  const problemOf = ({ host, port }: Endpoint): string | undefined => {
    if (host !== node && nodes.includes(host)) return `that is the host of ${host}`;
    if (port !== ownPort) return `${node} listens on ${listen.port === 0 ? 'a free port' : `port ${ownPort}`}`;
    if (isLoopback(host)) return hello.listen === `${host}:${port}` ? `${peer} itself listens there` : undefined;
    return isLoopback(listen.host) ? `${node} listens only on ${listen.host}` : undefined;
  };
  const problems = hello.dialled.map(problemOf);
  const [first] = hello.dialled;
  if (first === undefined || problems.includes(undefined)) return undefined;
  return `${peer} looks for ${node} at ${first.host}:${first.port}, but ${problems[0]}`;
}
