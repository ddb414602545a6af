import { X509Certificate } from 'node:crypto';
import type { TlsOptions } from '../../runtime/node/index.js';

type Chained = { readonly cert: string; readonly ca?: string };

/** A node both accepts connections and makes them (RFC 5280, section 4.2.1.12). */
const PEER_USAGES = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];

/** When the certificate and those that vouch for it are all valid, in milliseconds since 1970. */
export function validityOf(pems: Chained): { readonly beginsMs: number; readonly endsMs: number } {
  const chain = [...certificatesIn(pems.cert), authorityOf(pems)].filter((link) => link !== undefined);
  return {
    beginsMs: Math.max(...chain.map(({ validFrom }) => Date.parse(validFrom))),
    endsMs: Math.min(...chain.map(({ validTo }) => Date.parse(validTo))),
  };
}

/** Why peers that trust the same authorities would refuse `node` with this certificate now. */
export function findPeerProblem(tls: TlsOptions, node: string): string | undefined {
  const own = new X509Certificate(tls.cert);
  if (own.checkHost(node) === undefined) return `it does not name ${node}`;
  if (authorityOf(tls) === undefined) return 'no authority in tls.ca has signed it';
  const usages = (own.keyUsage as readonly string[] | undefined) ?? PEER_USAGES;
  if (!PEER_USAGES.every((usage) => usages.includes(usage))) return 'it has to allow both serverAuth and clientAuth';
  const { beginsMs, endsMs } = validityOf(tls);
  if (Date.now() < beginsMs) return `it or its authority is not valid before ${new Date(beginsMs).toISOString()}`;
  return Date.now() > endsMs ? `it or its authority ended at ${new Date(endsMs).toISOString()}` : undefined;
}

/** An authority that was prolonged may stand in `ca` twice with one key. The one that lasts longer counts. */
function authorityOf({ cert, ca = '' }: Chained): X509Certificate | undefined {
  const links = certificatesIn(cert);
  return certificatesIn(ca)
    .sort((one, other) => Date.parse(other.validTo) - Date.parse(one.validTo))
    .find(({ publicKey }) => links.some((link) => link.verify(publicKey)));
}

function certificatesIn(pem: string): X509Certificate[] {
  const blocks = pem.match(/-----BEGIN ([\w ]*CERTIFICATE)-----[^-]+-----END \1-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}
