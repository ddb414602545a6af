import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { context, propagation, SpanStatusCode, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { TracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace';
import { expect, it, onTestFinished } from 'vitest';
import { traceIn } from '../../scheduler/model/run/trace.js';
import { Scheduler } from '../../tasks/index.js';

const traceId = '0123456789abcdef0123456789abcdef';
const traceparent = `00-${traceId}-00000000000000aa-01`;

it('in an application, every attempt of every step and its own spans descend from the submitting span', async () => {
  const exporter = new InMemorySpanExporter();
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  const tracer = trace.getTracer('shop');
  const folder = mkdtempSync(join(tmpdir(), 'orrery-tracing-'));
  const scheduler = new Scheduler({ folder, log: () => undefined });
  onTestFinished(() => scheduler.close().then(() => rmSync(folder, { recursive: true })));
  let tries = 0;
  const order = scheduler
    .workflow('order')
    .step('pay', [], () => (++tries === 1 ? Promise.reject(new RangeError('card 4711')) : null))
    .step('ship', ['pay'], () => tracer.startSpan('insert').end());
  // This task needs a newer cluster version, so submitting it waits until the new cluster has upgraded itself.
  const unrelated = scheduler.handle('unrelated', () => null, { retry: { never: [] } });
  await scheduler.start();
  await (await unrelated.submit(null)).result();
  exporter.reset();
  const run = await tracer.startActiveSpan('checkout', (span) => order.submit(null).finally(() => span.end()));
  await run.result();
  await (await unrelated.submit(null)).result();

  const spans = exporter.getFinishedSpans();
  const names = new Map(spans.map((span) => [span.spanContext().spanId, span.name]));
  expect(
    spans.map(({ name, parentSpanContext }) => `${names.get(parentSpanContext?.spanId ?? '') ?? ''} > ${name}`).sort(),
  ).toEqual([
    ' > checkout',
    ' > send unrelated',
    'checkout > send order',
    'process order+ship > insert',
    'send order > process order+pay',
    'send order > process order+pay',
    'send order > process order+ship',
    'send unrelated > process unrelated',
  ]);
  const failed = spans.filter(({ status }) => status.code === SpanStatusCode.ERROR);
  expect(failed).toMatchObject([
    { status: { message: 'the attempt failed' }, attributes: { 'error.type': 'RangeError', 'orrery.attempt': 1 } },
  ]);
});

it.each([
  [
    { traceparent, tracestate: 'a=1', baggage: 'b=2', cookie: 'c' },
    { traceparent, tracestate: 'a=1', baggage: 'b=2' },
  ],
  [{ traceparent, tracestate: 'a=1\r\nhost: x', baggage: 'b'.repeat(8193) }, { traceparent }],
  [{ traceparent: `${traceparent}\n` }, undefined],
  [{ traceparent: traceparent.replace(traceId, '0'.repeat(32)), baggage: 'b=2' }, { baggage: 'b=2' }],
  [{ tracestate: 'a=1', baggage: 'b=2' }, { baggage: 'b=2' }],
  [{ tracestate: 'a=1' }, undefined],
  [{}, undefined],
])('only well-formed trace headers are kept: %#', (headers, expected) => {
  expect(traceIn(headers)).toEqual(expected);
});
