import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { trace } from '@opentelemetry/api';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { NodeConfig } from '../config/config.js';
import { exportTraces } from './exporting.js';

it('a node exports with the protocol that is set, and reports propagators that it cannot use', async () => {
  const received: string[][] = [];
  const collector = createServer(async (request, response) => {
    received.push([request.url!, JSON.stringify(await json(request))]);
    response.end('{}');
  }).listen(0, '127.0.0.1');
  await once(collector, 'listening');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    collector.close();
  });
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', `http://127.0.0.1:${(collector.address() as AddressInfo).port}`);
  vi.stubEnv('OTEL_EXPORTER_OTLP_PROTOCOL', 'http/json').stubEnv('OTEL_PROPAGATORS', 'b3');
  const log = vi.fn();

  const stop = await exportTraces({ cluster: 'shop', node: 'n1' } as NodeConfig, log);
  trace.getTracer('test').startSpan('charge').end();
  await stop();

  await expect.poll(() => received).toEqual([['/v1/traces', expect.stringContaining('"name":"charge"')]]);
  expect(received.join()).not.toContain('process.command');
  expect(log.mock.calls.filter(([level]) => level === 'warn')).toEqual([
    ['warn', 'tracing-setting-ignored', expect.objectContaining({ value: 'b3' })],
  ]);
});
