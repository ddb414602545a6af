import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import type { ChannelCredentials } from '@grpc/grpc-js';

/**
 * Credentials with which a server can be reached over TLS by its IP address. The library gives that address as the server's name,
 * which RFC 6066 §3 forbids and Node 26 refuses. Without a name Node checks the certificate against the address.
 *
 * The library has no option for this, so its connector is mended. One that is built otherwise stays as it is.
 */
export function withoutAddressAsServerName(credentials: ChannelCredentials): ChannelCredentials {
  const mended = Object.create(credentials) as ChannelCredentials;
  mended._createSecureConnector = (...given) => {
    const connector = credentials._createSecureConnector(...given);
    const { connectionOptions: options = {} } = connector as { connectionOptions?: ConnectionOptions };
    if (isIP(options.host ?? '') !== 0 && options.servername === options.host) delete options.servername;
    return connector;
  };
  return mended;
}
