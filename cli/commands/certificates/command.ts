import { isIP } from 'node:net';
import { join } from 'node:path';
import type { Command } from 'commander';
import { isNodeId } from '../../../runtime/actor/address.js';
import type { CertifiedNode } from '../../../service/certificates/make-certificates.js';
import { processOutput } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';

const EXAMPLES = `
Examples:
  orrery certificates n1=10.0.0.1 n2=10.0.0.2 n3=n3.example.org   create certificates for a new cluster
  orrery certificates n1=10.0.0.1                                 renew n1's certificate; n1 reloads it within 10 s

Copy each node's own files and ca.pem to that node. Keep ca.key private: anyone who has it can join your cluster.
Requires openssl.

Exit codes: 0 all files were written, 2 the files cannot be created.`;

export function register(program: Command): void {
  program
    .command('certificates')
    .argument('<node...>', 'node names with the addresses or host names that peers connect to: NODE=HOST[,HOST]')
    .option('--out <folder>', 'output folder', 'certificates')
    .description('Creates node certificates. Also creates a certificate authority (CA) if the folder has none.')
    .addHelpText('after', EXAMPLES)
    .action(async (named: readonly string[], { out }: { readonly out: string }) => {
      const nodes = named.map(nodeOf);
      const { makeCertificates } = await import('../../../service/certificates/make-certificates.js');
      makeCertificates(out, nodes);
      const output = processOutput();
      for (const {
        node,
        hosts: [host = '127.0.0.1'],
      } of nodes) {
        const [ca, cert, key] = ['ca.pem', `${node}.pem`, `${node}.key`].map((file) => yamlString(join(out, file)));
        output.print(`# ${node}\ntls: { ca: ${ca}, cert: ${cert}, key: ${key} }`);
        output.print(
          `http: { listen: '${host.includes(':') ? `[${host}]` : host}:7200', tls: { cert: ${cert}, key: ${key} }, tokens: tokens.json }`,
        );
      }
    });
}

function yamlString(text: string): string {
  return /^[\w./-]+$/.test(text) ? text : JSON.stringify(text);
}

function nodeOf(text: string): CertifiedNode {
  const [node = '', addresses, ...rest] = text.split('=');
  const fail = (reason: string): never => {
    throw new UsageError(`${JSON.stringify(text)} ${reason}. Use NODE=HOST, such as n1=10.0.0.1.`);
  };
  if (!isNodeId(node) || rest.length > 0) fail('does not start with a valid node name');
  const hosts = addresses?.split(',').map(withoutPort) ?? [];
  for (const host of hosts) {
    if (!isHost(host)) fail(`has ${JSON.stringify(host)}, which is neither an IP address nor a host name`);
    if (isIP(host) !== 0 && /^[0.:]+$/.test(host))
      fail(`has the wildcard address ${host}, which clients cannot connect to`);
  }
  return { node, hosts };
}

/**
 * Strips the port. Addresses are often copied from `listen` or `peers`, but a certificate is valid for every port of
 * its host.
 */
function withoutPort(address: string): string {
  const [, bracketed, plain] = /^(?:\[(.+)\]|([^:]+?)\.?)(?::\d{1,5})?$/.exec(address) ?? [];
  return bracketed ?? plain ?? address;
}

function isHost(host: string): boolean {
  if (isIP(host) !== 0) return !host.includes('%');
  // A name whose last label is a number is a mistyped IP address.
  return host.length <= 253 && /^([\w-]{1,63}\.)*(?!\d+$)[\w-]{1,63}$/.test(host);
}
