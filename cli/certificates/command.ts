import { join } from 'node:path';
import type { Command } from 'commander';
import { isNodeId } from '../../runtime/address.js';
import type { CertifiedNode } from '../../service/certificates/make-certificates.js';
import { processOutput } from '../output.js';
import { UsageError } from '../usage-error.js';

const EXAMPLES = `
Examples:
  orrery certificates n1=10.0.0.1 n2=10.0.0.2 n3=n3.example.org   for a first cluster
  orrery certificates n1=10.0.0.1                                 a new one for n1: the node takes it up within 10 s

Give each node its own files and ca.pem; ca.key stays with you: whoever has it can make members of your cluster.
Needs openssl. Ends with 0 once all files are there, 2 where they cannot be made.`;

/** `orrery certificates`. */
export function registerCertificatesCommand(program: Command): void {
  program
    .command('certificates')
    .argument('<node...>', 'names of nodes, each with the address or name by which others reach it: NODE=HOST')
    .option('--out <folder>', 'where the files go', 'certificates')
    .summary('make the certificates of a cluster')
    .description('Makes an authority of your own, where the folder has none, and certificates for nodes.')
    .addHelpText('after', EXAMPLES)
    .action(async (named: readonly string[], { out }: { readonly out: string }) => {
      const nodes = named.map(nodeOf);
      const { makeCertificates } = await import('../../service/certificates/make-certificates.js');
      makeCertificates(out, nodes);
      const output = processOutput();
      for (const {
        node,
        hosts: [host = '127.0.0.1'],
      } of nodes) {
        const [ca, cert, key] = ['ca.pem', `${node}.pem`, `${node}.key`].map((file) => join(out, file));
        output.print(`# ${node}\ntls: { ca: ${ca}, cert: ${cert}, key: ${key} }`);
        output.print(
          `http: { listen: '${host.includes(':') ? `[${host}]` : host}:7200', tls: { cert: ${cert}, key: ${key} }, tokens: tokens.json }`,
        );
      }
    });
}

function nodeOf(text: string): CertifiedNode {
  const [node = '', ...hosts] = text.split('=');
  const isHost = (host: string): boolean => /^[\w.:-]{1,253}$/.test(host);
  if (isNodeId(node) && hosts.length < 2 && hosts.every(isHost)) return { node, hosts };
  throw new UsageError(`${JSON.stringify(text)} names no node; write NODE=HOST, such as n1=10.0.0.1`);
}
