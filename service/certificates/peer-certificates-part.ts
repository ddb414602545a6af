import { X509Certificate } from 'node:crypto';
import type { TlsOptions } from '../../runtime/node/index.js';
import type { NodePart } from '../node/part.js';
import type { CertificateFiles } from './certificate-files.js';

/** Hands the node changed certificates for its peers, unless they would cut it off from them. */
export function peerCertificatesPart(files: CertificateFiles<TlsOptions>): NodePart {
  return {
    started(node) {
      files.follow((tls) => {
        const problem = findProblem(tls, node.node);
        if (problem !== undefined) throw new Error(problem);
        node.renewTls(tls);
      });
    },
    reload: () => files.look(),
    close: async () => files.close(),
  };
}

function findProblem({ ca, cert }: TlsOptions, node: string): string | undefined {
  const own = new X509Certificate(cert);
  if (own.checkHost(node) === undefined) return `tls.cert: it does not name ${node}`;
  if (Date.parse(own.validTo) < Date.now()) return `tls.cert: it ended on ${own.validTo}`;
  const authorities = certificatesIn(ca);
  const isSigned = certificatesIn(cert).some((link) => authorities.some(({ publicKey }) => link.verify(publicKey)));
  return isSigned ? undefined : 'tls.cert: no authority in tls.ca has signed it';
}

function certificatesIn(pem: string): readonly X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}
