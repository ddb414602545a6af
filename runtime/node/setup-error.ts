/**
 * Thrown when a node cannot be started or reconfigured as requested. The message says what is wrong and how to fix it.
 * Nothing has been changed.
 */
export class NodeSetupError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'NodeSetupError';
  }
}

export function listenError(
  { host, port }: { readonly host: string; readonly port: number },
  { code, message }: NodeJS.ErrnoException,
): NodeSetupError {
  const remedy = code === 'EADDRINUSE' ? '; stop the process that listens there, or give this node another port' : '';
  return new NodeSetupError(`cannot listen on ${host}:${port}: ${message}${remedy}`);
}

export function noTlsError(): NodeSetupError {
  return new NodeSetupError('tls: this node was started without TLS; restart it to enable TLS');
}
