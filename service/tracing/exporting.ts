import { sleep as wait } from '../../runtime/node/real-time.js';
import type { NodeConfig } from '../config/config.js';
import type { Log } from '../log/log.js';
import { thrownText } from '../process/user-code.js';
import { isTracing } from './spans.js';

const INSTALL = 'npm install @opentelemetry/{api@1.10,core@3,resources@3,sdk-node@0.303}';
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
    reportOtherPropagators(process.env['OTEL_PROPAGATORS'] ?? '', log);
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

function reportOtherPropagators(value: string, log: Log): void {
  const used = 'baggage,tracecontext';
  const wanted = value.toLowerCase().replace(/\s/g, '').split(',').sort().join(',');
  if (wanted === '' || wanted === used) return;
  const remedy = 'set up OpenTelemetry yourself in the module under executors.functions';
  log('warn', 'tracing-setting-ignored', { variable: 'OTEL_PROPAGATORS', value, used, remedy });
}
