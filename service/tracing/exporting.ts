import { sleep as wait } from '../../runtime/node/real-time.js';
import type { NodeConfig } from '../config/config.js';
import type { Log, LogFields } from '../log/log.js';
import { thrownText } from '../process/user-code.js';
import { isTracing } from './spans.js';

const INSTALL =
  'npm install @opentelemetry/{api@1.9,context-async-hooks@2,core@2,resources@2,sdk-trace-base@2,exporter-trace-otlp-proto@0.223}';
/** The longest that an unreachable collector can delay shutdown. */
const FLUSH_MS = 3_000;

/**
 * Exports spans if the environment names a collector, unless user code has already set up OpenTelemetry. Resolves with
 * a function that flushes the remaining spans. Neither setup nor flushing ever rejects, because a node works without
 * tracing.
 */
export async function exportTraces({ cluster, node }: NodeConfig, log: Log): Promise<() => Promise<void>> {
  const nothingLeft = (): Promise<void> => Promise.resolve();
  if (!namesCollector(process.env) || isTracing()) return nothingLeft;
  try {
    const { exportByOtlp } = await import('./otlp.js');
    const flush = exportByOtlp(cluster, node, (error) => log('warn', 'spans-lost', { reason: thrownText(error) }));
    for (const setting of unsupportedSettings(process.env)) log('warn', 'tracing-setting-ignored', setting);
    log('info', 'tracing');
    return () => Promise.race([flush(), wait(FLUSH_MS, undefined, { ref: false })]);
  } catch (error) {
    log('warn', 'not-tracing', { reason: thrownText(error), remedy: INSTALL });
    return nothingLeft;
  }
}

function namesCollector(variables: NodeJS.ProcessEnv): boolean {
  if (variables['OTEL_SDK_DISABLED']?.toLowerCase() === 'true' || variables['OTEL_TRACES_EXPORTER'] === 'none')
    return false;
  return Boolean(variables['OTEL_EXPORTER_OTLP_TRACES_ENDPOINT'] || variables['OTEL_EXPORTER_OTLP_ENDPOINT']);
}

/** Lists the standard `OTEL_` settings that are in use but that the built-in exporter does not support. */
export function unsupportedSettings(variables: NodeJS.ProcessEnv): readonly LogFields[] {
  const protocol = variables['OTEL_EXPORTER_OTLP_TRACES_PROTOCOL']?.trim()
    ? 'OTEL_EXPORTER_OTLP_TRACES_PROTOCOL'
    : 'OTEL_EXPORTER_OTLP_PROTOCOL';
  const ownSetup = 'set up OpenTelemetry yourself in the module under executors.functions';
  const settings = [
    [protocol, 'http/protobuf', `point the endpoint at the collector's HTTP port (usually 4318), or ${ownSetup}`],
    ['OTEL_TRACES_EXPORTER', 'otlp', ownSetup],
    ['OTEL_PROPAGATORS', 'baggage,tracecontext', ownSetup],
  ] as const;
  return settings.flatMap(([variable, used, remedy]) => {
    const value = variables[variable] ?? '';
    const wanted = value.toLowerCase().replace(/\s/g, '').split(',').sort().join(',');
    return wanted === '' || wanted === used ? [] : [{ variable, value, used, remedy }];
  });
}
