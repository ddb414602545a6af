import { readFileSync } from 'node:fs';
import { readText } from '../../runtime/node/read-text.js';
import { clusterOf, type Cluster, type Remedies } from '../../tasks/remote/settings.js';
import { UsageError } from '../../terminal/usage-error.js';
import type { NodeFlags } from './flags.js';

/** The addresses and credentials of a cluster. `ca` is a PEM string that replaces the default trusted CAs. */
export type RemoteNode = { readonly cluster: Cluster; readonly ca: string | undefined };

const REMEDIES: Remedies = Object.freeze({
  token: 'pass --token-file, or set ORRERY_TOKEN',
  authority: "pass the CA of the node's certificate with --ca",
  plaintext: 'pass --allow-plaintext',
});

/** Builds the connection settings for `--url` from the options and the environment. Throws `UsageError`. */
export function remoteNode(addresses: string, { tokenFile, ca, allowPlaintext }: NodeFlags): RemoteNode {
  // An address that was copied from the dashboard may have a query or a fragment.
  const settings = { url: addresses.replace(/[?#].*/, ''), token: tokenFrom(tokenFile), allowPlaintext };
  try {
    return { cluster: clusterOf(settings, REMEDIES), ca: ca === undefined ? undefined : readAuthority(ca) };
  } catch (error) {
    throw error instanceof TypeError ? new UsageError(`--${error.message}`) : error;
  }
}

/** There is no option for the token itself, because other users of the machine can read a process's arguments. */
function tokenFrom(file: string | undefined): string | undefined {
  const text = file === undefined ? process.env['ORRERY_TOKEN'] : readFlagFile('--token-file', file);
  const token = text?.split('\n', 1)[0]?.trim();
  if (token === undefined || /^[\x21-\x7e]+$/.test(token)) return token;
  throw new UsageError(
    `${file ?? 'ORRERY_TOKEN'} does not contain a valid token. Run "orrery token create" on the node to create one.`,
  );
}

/** Rejects a file without a certificate. Node treats an empty `ca` as unset and would trust the public CAs instead. */
function readAuthority(file: string): string {
  const text = readFlagFile('--ca', file);
  if (text.includes('BEGIN CERTIFICATE')) return text;
  throw new UsageError(
    `--ca: ${file} does not contain a certificate. Use the ca.pem created by "orrery certificates".`,
  );
}

function readFlagFile(flag: string, file: string): string {
  try {
    return readText(readFileSync(file), (problem) => new Error(problem));
  } catch (error) {
    throw new UsageError(`${flag}: cannot read ${file}: ${(error as Error).message}`);
  }
}
