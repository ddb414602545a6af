import type { TlsOptions } from '../../runtime/node/index.js';
import type { NodePart } from '../node/part.js';
import type { CertificateFiles } from './certificate-files.js';
import { findPeerProblem } from './chain.js';

/** Hands the node changed certificates for its peers, unless they would cut it off from them. */
export function peerCertificatesPart(files: CertificateFiles<TlsOptions>): NodePart {
  return {
    started(node) {
      files.follow((tls) => {
        requireUsable(tls, node.node);
        node.renewTls(tls);
      });
    },
    reloadedFields: ['tls.ca', 'tls.cert', 'tls.key'],
    checkReload({ tls, node }) {
      if (tls !== undefined && !files.follows(tls)) requireUsable(files.read(tls), node);
    },
    reload: ({ tls }) => files.look(tls),
    close: async () => files.close(),
  };
}

function requireUsable(tls: TlsOptions, node: string): void {
  const problem = findPeerProblem(tls, node);
  if (problem !== undefined) throw new Error(`tls.cert: ${problem}`);
}
