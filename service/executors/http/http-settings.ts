import type { NodeConfig } from '../../config/config.js';
import type { Log } from '../../log/log.js';
import { proxyVariablesIn } from './http-proxy.js';

export function isAllowed(allow: readonly string[], { origin }: URL): boolean {
  return allow.some((entry) => entry === '*' || new URL(entry).origin === origin);
}

/** Logs a warning for each HTTP or gRPC executor setting that has no effect. */
export function warnOfIgnoredHttpSettings({ http, grpc }: NodeConfig['executors'], log: Log): void {
  const variables = proxyVariablesIn(process.env).join(', ');
  if (variables === '') return;
  if (http.allow.length > 0 && http.useEnvProxy === undefined) {
    const reason = 'HTTP tasks connect directly';
    const remedy =
      'set executors.http.useEnvProxy to true to use the proxy and NO_PROXY, or to false to silence this warning';
    log('warn', 'proxy-ignored', { variables, reason, remedy });
  }
  if (grpc !== undefined && http.useEnvProxy !== false) {
    const reason = 'gRPC tasks always connect directly';
    log('warn', 'proxy-ignored', { variables, reason, remedy: 'make sure that this node can reach their targets' });
  }
}
