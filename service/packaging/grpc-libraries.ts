import type * as Grpc from '@grpc/grpc-js';
import type * as Protobuf from 'protobufjs';
import { loadPeer } from './optional-peers.js';
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import type { ChannelCredentials } from '@grpc/grpc-js';

export type Libraries = { readonly grpc: typeof Grpc; readonly protobuf: typeof Protobuf };

/** Loads the gRPC libraries on demand. Throws NodeSetupError if one is missing or unsupported. */
export function loadLibraries(field = 'http.grpcPort'): Libraries {
  return {
    grpc: loadPeer<typeof Grpc>('@grpc/grpc-js', field, ['Client', 'Metadata', 'Server']),
    protobuf: loadPeer<typeof Protobuf>('protobufjs', field, ['Root', 'parse']),
  };
}

/**
 * Adapts gRPC credentials so that they can reach a TLS server by IP address. grpc-js sends the address as the SNI name,
 * which RFC 6066 §3 forbids and Node rejects. Without a name, Node checks the certificate against the address.
 * grpc-js has no option for this, so its connector is patched, unless the connector has an unexpected structure.
 */
export function withoutAddressAsServerName(credentials: ChannelCredentials): ChannelCredentials {
  const patched = Object.create(credentials) as ChannelCredentials;
  patched._createSecureConnector = (...given) => {
    const connector = credentials._createSecureConnector(...given);
    const { connectionOptions: options = {} } = connector as { connectionOptions?: ConnectionOptions };
    if (isIP(options.host ?? '') !== 0 && options.servername === options.host) delete options.servername;
    return connector;
  };
  return patched;
}
