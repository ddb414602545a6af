import type * as Api from '@opentelemetry/api';
import { traceIn, type TraceHeaders } from '../../scheduler/model/index.js';
import { requireInstalled } from '../packaging/package-files.js';
import { orUndefined } from '../../runtime/assert.js';

/** The OpenTelemetry API, or undefined if it is not installed. Without it, trace headers are passed on unchanged. */
const api = loadApi();

function loadApi(): typeof Api | undefined {
  try {
    // Bundlers include this package if it is installed, and accept its absence inside a `try`.
    // oxlint-disable-next-line typescript/no-require-imports
    return require('@opentelemetry/api') as typeof Api;
  } catch {
    return loadInstalledApi();
  }
}

/** Loads the OpenTelemetry API when Orrery runs as an unbundled ES module, which has no `require`. */
function loadInstalledApi(): typeof Api | undefined {
  return orUndefined(() => requireInstalled('@opentelemetry/api') as typeof Api);
}

/** Whether this process has set up OpenTelemetry, detected by a registered propagator. */
export function isTracing(): boolean {
  return api !== undefined && api.propagation.fields().length > 0;
}

type Attributes = Readonly<Record<string, string | number>>;

export interface OpenSpan {
  /** The trace headers that make this span the parent of remote spans. */
  readonly headers: { readonly trace?: TraceHeaders };
  /** Calls `code` with this span as the active parent. */
  within<T>(code: () => T): T;
  end(failure: string | undefined, attributes?: Attributes): void;
}

/**
 * Starts a span that follows OpenTelemetry's messaging conventions. Requires `isTracing`. Without a `parent`, a
 * submission continues its caller's span, and an attempt starts a new trace.
 */
export function startSpan(
  operation: 'send' | 'process',
  taskId: string,
  parent: TraceHeaders | undefined,
  attributes: Attributes = {},
): OpenSpan {
  const { context, propagation, trace, ROOT_CONTEXT, SpanKind, SpanStatusCode } = api!;
  const isSent = operation === 'send';
  const around = parent === undefined && isSent ? context.active() : propagation.extract(ROOT_CONTEXT, parent ?? {});
  const conventional = {
    'messaging.system': 'orrery',
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
    'messaging.destination.name': taskId,
  };
  const options = {
    kind: isSent ? SpanKind.PRODUCER : SpanKind.CONSUMER,
    attributes: { ...conventional, ...attributes },
  };
  const span = trace.getTracer('orrery').startSpan(`${operation} ${taskId}`, options, around);
  const inside = trace.setSpan(around, span);
  const carrier = {};
  propagation.inject(inside, carrier);
  const own = traceIn(carrier);
  return {
    headers: own === undefined ? {} : { trace: own },
    within: (code) => context.with(inside, code),
    end(failure, more = {}) {
      if (!span.isRecording()) return;
      if (failure !== undefined) span.setStatus({ code: SpanStatusCode.ERROR, message: failure });
      span.setAttributes(more).end();
    },
  };
}
