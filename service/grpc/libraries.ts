import { createRequire } from 'node:module';
import type * as Grpc from '@grpc/grpc-js';
import type * as Protobuf from 'protobufjs';
import { NodeSetupError } from '../../runtime/node/index.js';

export type Libraries = { readonly grpc: typeof Grpc; readonly protobuf: typeof Protobuf };

/** Only a node that serves or calls gRPC needs them. Throws NodeSetupError where they are absent. */
export function loadLibraries(field = 'http.grpcPort'): Libraries {
  const load = createRequire(import.meta.url);
  try {
    return { grpc: load('@grpc/grpc-js'), protobuf: load('protobufjs') };
  } catch {
    throw new NodeSetupError(`${field} needs libraries that are not installed: npm install @grpc/grpc-js protobufjs@7`);
  }
}
