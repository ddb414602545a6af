import { readFileSync } from 'node:fs';
import { findInsecurity } from '../../runtime/node/transport/security.js';
import type { RemoteNode } from '../../service/control/remote-client.js';
import { UsageError } from '../../terminal/usage-error.js';
import type { NodeFlags } from './flags.js';

/** Builds the connection settings for a URL from the options and the environment. Throws `UsageError`. */
export function remoteNode(address: string, { tokenFile, ca, allowPlaintext }: NodeFlags): RemoteNode {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol) || url.username + url.password !== '') {
    throw new UsageError('--url must be an address such as https://10.0.0.1:7200, without a user name or password');
  }
  const host = url.hostname.replace(/^\[|\]$/g, '');
  if (url.protocol === 'http:' && findInsecurity([host], undefined, allowPlaintext === true) !== undefined) {
    throw new UsageError(
      `--url: the token would be sent to ${host} unencrypted. Use https, or --allow-plaintext on a trusted network.`,
    );
  }
  return { url, token: tokenFrom(tokenFile), ca: ca === undefined ? undefined : readAuthority(ca) };
}

/** There is no option for the token itself, because other users of the machine can read a process's arguments. */
export function tokenFrom(file: string | undefined): string | undefined {
  const text = file === undefined ? process.env['ORRERY_TOKEN'] : readFlagFile('--token-file', file);
  const token = text?.split('\n', 1)[0]?.trim();
  if (token === undefined || /^[\x21-\x7e]+$/.test(token)) return token;
  throw new UsageError(
    `${file ?? 'ORRERY_TOKEN'} does not contain a valid token. Run "orrery token create" on the node to create one.`,
  );
}

/** Rejects a file without a certificate. Node treats an empty `ca` as unset and would trust the public CAs instead. */
export function readAuthority(file: string): string {
  const text = readFlagFile('--ca', file);
  if (text.includes('BEGIN CERTIFICATE')) return text;
  throw new UsageError(
    `--ca: ${file} does not contain a certificate. Use the ca.pem created by "orrery certificates".`,
  );
}

function readFlagFile(flag: string, file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    throw new UsageError(`${flag}: cannot read ${file}: ${(error as Error).message}`);
  }
}
