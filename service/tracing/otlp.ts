import { context, propagation, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import {
  CompositePropagator,
  setGlobalErrorHandler,
  W3CBaggagePropagator,
  W3CTraceContextPropagator,
} from '@opentelemetry/core';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import { defaultResource, detectResources, envDetector, resourceFromAttributes } from '@opentelemetry/resources';
import { BasicTracerProvider, BatchSpanProcessor } from '@opentelemetry/sdk-trace-base';

/**
 * Sets OpenTelemetry up for this process, to send its spans by OTLP over HTTP as the `OTEL_` variables say. Answers what
 * sends those that are left.
 */
export function exportByOtlp(cluster: string, node: string, failed: (error: unknown) => void): () => Promise<void> {
  const names = { 'service.name': 'orrery', 'service.namespace': cluster, 'service.instance.id': node };
  const resource = defaultResource()
    .merge(resourceFromAttributes(names))
    .merge(detectResources({ detectors: [envDetector] }));
  const provider = new BasicTracerProvider({
    resource,
    spanProcessors: [new BatchSpanProcessor(new OTLPTraceExporter())],
  });
  const propagators = [new W3CTraceContextPropagator(), new W3CBaggagePropagator()];
  setGlobalErrorHandler(failed);
  trace.setGlobalTracerProvider(provider);
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator(new CompositePropagator({ propagators }));
  return () => provider.forceFlush().catch(failed);
}
