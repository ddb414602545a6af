import type * as Core from '@opentelemetry/core';
import type * as Resources from '@opentelemetry/resources';
import type * as Sdk from '@opentelemetry/sdk-node';
import { loadPeer } from '../packaging/optional-peers.js';

const FEATURE = 'exporting traces';

/**
 * Sets up OpenTelemetry to export this process's spans, as configured by the `OTEL_` variables. Returns a function that
 * sends the remaining spans and stops. Throws NodeSetupError if a package is missing or unsupported.
 */
export function exportByOtlp(cluster: string, node: string, failed: (error: unknown) => void): () => Promise<void> {
  const { NodeSDK } = loadPeer<typeof Sdk>('@opentelemetry/sdk-node', FEATURE, ['NodeSDK']);
  const core = loadPeer<typeof Core>('@opentelemetry/core', FEATURE, ['W3CTraceContextPropagator']);
  const resources = loadPeer<typeof Resources>('@opentelemetry/resources', FEATURE, ['resourceFromAttributes']);

  const names = { 'service.name': 'orrery', 'service.namespace': cluster, 'service.instance.id': node };
  const propagators = [new core.W3CTraceContextPropagator(), new core.W3CBaggagePropagator()];
  const sdk = new NodeSDK({
    resource: resources.defaultResource().merge(resources.resourceFromAttributes(names)),
    // The default detectors would export the command line, which may hold secrets.
    resourceDetectors: [resources.envDetector],
    // A run stores its trace context in this format.
    textMapPropagator: new core.CompositePropagator({ propagators }),
    metricReaders: [],
    logRecordProcessors: [],
  });
  core.setGlobalErrorHandler(failed);
  sdk.start();
  return () => sdk.shutdown().catch(failed);
}
