import { isIP, isIPv4 } from 'node:net';
import { createSecureContext, type TLSSocket } from 'node:tls';
import { isNodeId, type NodeId } from '../../actor/address.js';
import { NodeSetupError } from '../setup-error.js';

/**
 * Mutual TLS settings. Both ends present a certificate signed by `ca`. A node's certificate must contain its node id as
 * a DNS name.
 */
export interface TlsOptions {
  /** The certificate authority. All three fields are PEM strings. */
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export function checkTls(tls: TlsOptions): void {
  try {
    createSecureContext({ ...tls });
  } catch (error) {
    throw new NodeSetupError(
      `tls: these cannot be used together: ${(error as Error).message}; tls needs three PEM strings: ca, cert, and the key that belongs to cert`,
    );
  }
}

export function isLoopback(host: string): boolean {
  if (host === 'localhost') return true;
  const address = host.replace(/^::ffff:/i, '');
  if (isIPv4(address)) return address.startsWith('127.');
  return isIP(address) === 6 && /^(0{0,4}:){2,7}0{0,3}1$/.test(address);
}

/**
 * Returns an error message if a host is not a loopback address and neither `tls` nor `allowPlaintext` is set. Plain TCP
 * has no authentication or encryption, so by default it is limited to this machine.
 */
export function findInsecurity(
  hosts: readonly string[],
  tls: TlsOptions | undefined,
  allowPlaintext: boolean,
): string | undefined {
  if (tls !== undefined || allowPlaintext) return undefined;
  const exposed = hosts.find((host) => !isLoopback(host));
  if (exposed === undefined) return undefined;
  return `${exposed} is not a loopback address and there is no TLS; set "tls" (ca, cert, key) or, on a network that you trust, set "allowPlaintext: true"`;
}

/**
 * Whether the peer's certificate is valid for a node id, by the TLS host name rules of Node's `checkHost`. DNS names
 * count, including wildcards. The common name counts only if there are no DNS names.
 */
export function provesName(socket: TLSSocket, node: NodeId): boolean {
  // The name comes from an unauthenticated peer, and `checkHost` throws on some inputs.
  return isNodeId(node) && socket.getPeerX509Certificate()?.checkHost(node) !== undefined;
}

/** Returns the valid host names in the peer's certificate, spelled as in the certificate. */
export function provenNames(socket: TLSSocket): readonly string[] {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return [];
  const { subject, subjectAltName = '' } = certificate;
  const written = `${subject}\n${subjectAltName}`.matchAll(/(?:^CN=|DNS:)([\w.*-]+)/gm);
  // The pattern can also match text inside another name, so keep only the names that `checkHost` confirms.
  return [...new Set([...written].map(([, name = '']) => name))].filter(
    (name) => certificate.checkHost(name) !== undefined,
  );
}
