import type { TlsOptions } from '../../runtime/node/index.js';
import type { NodePart } from '../node/part.js';
import type { CertificateFiles } from './certificate-files.js';
import { findPeerProblem } from './chain.js';

/** Hands the node changed certificates for its peers, unless they would cut it off from them. */
export function peerCertificatesPart(files: CertificateFiles<TlsOptions>): NodePart {
  return {
    started(node) {
      files.follow((tls) => {
        const problem = findPeerProblem(tls, node.node);
        if (problem !== undefined) throw new Error(`tls.cert: ${problem}`);
        node.renewTls(tls);
      });
    },
    reload: () => files.look(),
    close: async () => files.close(),
  };
}
