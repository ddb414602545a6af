import { t, type Infer } from '../../../runtime/schema/schema.js';

/** A run's distributed trace context, as W3C Trace Context and W3C Baggage headers. */
export const traceHeadersType = t.object({
  /** Optional, because baggage can be sent without a trace. */
  traceparent: t.optional(t.string),
  tracestate: t.optional(t.string),
  baggage: t.optional(t.string),
});
export type TraceHeaders = Infer<typeof traceHeadersType>;

const TRACEPARENT = /^00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}$/;
/**
 * The two W3C specifications require a service to propagate headers of at least these lengths. Longer ones are dropped.
 */
const TRACESTATE = /^[\t -~]{1,512}$/;
const BAGGAGE = /^[\t -~]{1,8192}$/;

/** Extracts the trace headers. Malformed or oversized ones are dropped, so that tracing never makes a task fail. */
export function traceIn(headers: Readonly<Record<string, unknown>>): TraceHeaders | undefined {
  const { traceparent, tracestate, baggage } = headers;
  const carried = hasForm(baggage, BAGGAGE) ? { baggage } : undefined;
  if (!hasForm(traceparent, TRACEPARENT)) return carried;
  return { traceparent, ...(hasForm(tracestate, TRACESTATE) ? { tracestate } : {}), ...carried };
}

function hasForm(value: unknown, form: RegExp): value is string {
  return typeof value === 'string' && form.test(value);
}
