import type { NodeConfig } from '../../config/config.js';
import type { Log } from '../../log/log.js';
import { proxyVariablesIn } from './http-proxy.js';

export function isAllowed(allow: readonly string[], { origin }: URL): boolean {
  return allow.some((entry) => entry === '*' || originOf(entry) === origin);
}

/** Allow list entries that can never match. They allow nothing, so they cause only a warning. */
export function unusableEntries(allow: readonly string[]): readonly string[] {
  return allow.filter((entry) => entry !== '*' && (originOf(entry) === undefined || entry.includes('*')));
}

function originOf(entry: string): string | undefined {
  return URL.canParse(entry) ? new URL(entry).origin : undefined;
}

/** Logs a warning for each HTTP or gRPC executor setting that has no effect. */
export function warnOfIgnoredHttpSettings({ http, grpc }: NodeConfig['executors'], log: Log): void {
  for (const entry of unusableEntries(http.allow)) {
    const remedy = 'use a valid origin without wildcards in executors.http.allow, like https://api.example.org:8443';
    log('warn', 'allow-entry-ignored', { entry, remedy });
  }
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
