import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import {
  Server,
  ServerCredentials,
  status,
  type sendUnaryData,
  type ServerUnaryCall,
  type ServiceDefinition,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { blocks, DocumentNode, POLL } from './document-node.fixture.js';

// The example under "Scripts" runs in service/executors/long-work.isolated.test.ts.

const node = new DocumentNode();
const billing = new Server();
const calls: ServerUnaryCall<object, object>[] = [];
let statusOfCalls = status.OK;

async function startBilling(): Promise<void> {
  node.write(
    'billing.proto',
    `syntax = "proto3"; package shop;
     message Order { int32 order_id = 1; int64 cents = 2; }
     service Billing { rpc Charge(Order) returns (Order); }`,
  );
  const types = loadSync(join(node.folder, 'billing.proto'), { keepCase: true, longs: String });
  billing.addService(types['shop.Billing'] as ServiceDefinition, {
    Charge(call: ServerUnaryCall<object, object>, respond: sendUnaryData<object>) {
      calls.push(call);
      respond(statusOfCalls === status.OK ? null : { code: statusOfCalls }, call.request);
    },
  });
  const port = await promisify(billing.bindAsync.bind(billing))('127.0.0.1:0', ServerCredentials.createInsecure());
  node.grpcTarget = `grpc://127.0.0.1:${port}`;
}

beforeAll(async () => {
  await startBilling();
  mkdirSync(join(node.folder, 'work'));
  writeFileSync(join(node.folder, 'work/rebuild.sh'), '#!/bin/sh\necho rebuilt', { mode: 0o755 });
  node.write('package.json', '{ "type": "module" }');
  node.write('functions.js', 'export const light = () => "done";');
  node.write('heavy.js', 'export const heavy = () => "done";');
  await node.start(blocks('work', 'yaml')[0]);
});

afterAll(async () => {
  await node.remove();
  billing.forceShutdown();
});

it.each(['light', 'heavy'])('the node loads the function %s from a configured module', async (name) => {
  const run = await node.submit(`tasks: [{ id: ${name}, schedule: now, run: { function: ${name} } }]`, name);
  expect(await run.result()).toBe('done');
});

it('the report request has its body and headers, and 409 counts as success', async () => {
  node.responses.set('/reports', (response) => response.writeHead(409).end());
  const run = await node.submitShown('work', 'nightly-report');
  expect(await run.result()).toMatchObject({ status: 409 });
  const headers = {
    'content-type': 'application/json',
    'x-team': 'accounting',
    'idempotency-key': run.id,
    'orrery-fencing-token': expect.stringMatching(/^\d+$/),
    'orrery-task': 'nightly-report',
    'orrery-attempt': '1',
  };
  expect(node.requestsOf(run)).toMatchObject([
    { line: 'POST /reports', body: '{"kind":"nightly","sections":["sales","stock"]}', headers },
  ]);
});

it('a bare URL is requested with GET', async () => {
  const run = await node.submitShown('work', 'ping');
  await run.result();
  expect(node.requestsOf(run)).toMatchObject([{ line: 'GET /health', body: '' }]);
});

it.each([
  ['OK', 'SUCCEEDED'],
  ['ALREADY_EXISTS', 'SUCCEEDED'],
  ['NOT_FOUND', 'FAILED'],
] as const)('gRPC status %s leaves the charge %s after one call', async (answer, state) => {
  statusOfCalls = status[answer];
  const run = await node.submitShown('work', 'charge');
  await expect.poll(() => node.show(run), POLL).toContain(state);
  expect(calls.splice(0).map(({ request, metadata }) => [request, metadata.getMap()])).toMatchObject([
    [
      { order_id: 17, cents: '1250' },
      { 'x-team': 'accounting', 'idempotency-key': run.id },
    ],
  ]);
});

it('the urgent task runs with its priority', async () => {
  const run = await node.submitShown('submitting', 'reset-password');
  await run.result();
  expect(node.requestsOf(run)).toMatchObject([{ line: 'GET /reset' }]);
  expect(await node.show(run)).toContain('priority 9');
});

it('a fourth import waits for a running one, and does not delay other tasks', async () => {
  const held: ServerResponse[] = [];
  node.responses.set('/import', (response) => held.push(response));
  for (let count = 0; count < 3; count++) await node.submitShown('limits', 'import-orders');
  await expect.poll(() => held.length, POLL).toBe(3);
  const fourth = await node.submitShown('limits', 'import-orders');
  expect(await (await node.submitShown('limits', 'rebuild-index')).result()).toMatchObject({ output: 'rebuilt\n' });
  await expect.poll(() => node.show(fourth), POLL).toContain('held back by limit customer-7: 3 of 3 running');
  node.responses.delete('/import');
  for (const response of held) response.end();
  expect(await fourth.result()).toMatchObject({ status: 200 });
});

it('the environment page has a working example, and lists exactly the variables that Orrery sets', async () => {
  const hello = await node.submitShown('../reference/environment', 'hello');
  expect(await hello.result()).toMatchObject({ output: 'attempt 1 of hello\n' });

  const sources = ['shell-executor', 'step-variables'].map((name) => `service/executors/shell/${name}.ts`);
  const variablesIn = (...paths: string[]): Set<string> =>
    new Set(paths.flatMap((path) => readFileSync(path, 'utf8').match(/ORRERY_[A-Z_]*[A-Z]/g) ?? []));
  const documented = variablesIn('docs/reference/environment.md');
  expect(documented).toEqual(variablesIn(...sources).add('ORRERY_RESULT_DISK_USE'));
});

it('the environment page lists every header of a request', async () => {
  const run = await node.submitShown('work', 'nightly-report');
  await run.result();
  const page = readFileSync('docs/reference/environment.md', 'utf8');
  const headers = Object.keys(node.requestsOf(run)[0]!.headers);
  expect(headers.filter((name) => !page.includes(`\`${name}\``))).toEqual(['x-team']);
});
