// Sends bad input to every port of a real node. For a long run, set ORRERY_FUZZ_CASES=5000.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { status } from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { FRAME, FrameReader } from '../../runtime/node/transport/frame.js';
import { decodeBatchLimit } from '../../runtime/node/transport/handshake.js';
import { refusalIn, type Frame } from '../../runtime/node/transport/raw-peer.fixture.js';
import { grantRoles, tokenOf } from '../http/served-node.fixture.js';
import { freePort } from '../../test-support/free-port.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';
import type { NodeStatus } from '../status/node-status.js';
import { damagedBytes, oddText } from './damage.fixture.js';
import { exchange, grpcExchange, grpcFrame, hasGoAway, httpRequest } from './exchanges.fixture.js';
import {
  apiCall,
  controlLine,
  DEFINITIONS,
  peerFrames,
  request,
  requestLines,
  targetOf,
  workerRequest,
  type Operation,
} from './requests.fixture.js';

const CASES = Number(process.env['ORRERY_FUZZ_CASES'] ?? 40);
/** Whether this is a long fuzzing run. Short runs may miss some outcomes, and their median latency is noisy. */
const IS_LONG = CASES >= 1_000;
const MAX_MEDIAN_MS = 100;
const MAX_SLOWEST_MS = 20_000;
const MAX_RESIDENT_MB = 500;
vi.setConfig({ testTimeout: 400_000 + CASES * 1_000 });

const host = '127.0.0.1';
const nodes = new NodeProcesses();
/** The test poses as the node's peer n2. The node connects to this server to reach n2. */
const peer = createServer((socket) => socket.destroy());
const ports = { http: 0, grpc: 0, peers: 0 };
const figures: Record<string, object> = {};
let operations: readonly Operation[];

async function page(path: string, body?: string): Promise<string> {
  const headers = { authorization: `Bearer ${tokenOf('operator')}`, 'content-type': 'application/json' };
  return (
    await fetch(`http://${host}:${ports.http}${path}`, { headers, ...(body && { method: 'POST', body }) })
  ).text();
}

beforeAll(async () => {
  await once(peer.listen(0, host), 'listening');
  Object.assign(ports, { http: await freePort(), grpc: await freePort(), peers: await freePort() });
  grantRoles(join(nodes.folder, 'tokens.json'));
  writeFileSync(join(nodes.folder, 'functions.mjs'), 'export const count = async () => 1;');
  nodes.write('n1', {
    cluster: 'test',
    listen: `${host}:${ports.peers}`,
    members: ['n1'],
    executors: { functions: 'functions.mjs' },
    http: { listen: `${host}:${ports.http}`, grpcPort: ports.grpc, tokens: 'tokens.json', requestsPerSecond: 100_000 },
  });
  nodes.start('n1');
  await nodes.ask('n1', { verb: 'status' });
  // The cluster is founded first, because the mock peer cannot confirm that it is new.
  await expectWorkDone('founding');
  await nodes.end('n1', 'SIGTERM');
  nodes.amend('n1', { peers: { n2: `${host}:${(peer.address() as AddressInfo).port}` } });
  nodes.start('n1');
  await nodes.ask('n1', { verb: 'status' });
  await expectWorkDone('s');
  const { paths } = JSON.parse(await page('/api/v1/openapi.json')) as {
    paths: Record<string, Record<string, Operation>>;
  };
  operations = Object.entries(paths).flatMap(([path, byMethod]) =>
    Object.entries(byMethod).map(([method, operation]) => ({ ...operation, method, path })),
  );
});

afterAll(async () => {
  await nodes.remove();
  peer.close();
  if (IS_LONG) console.table(figures);
});

async function expectWorkDone(submission: string): Promise<void> {
  await vi.waitFor(async () => {
    expect(await page(`/api/v1/tasks?submission=${submission}`, JSON.stringify(DEFINITIONS))).toContain('{"accepted"');
    const shown = await nodes.ask('n1', { verb: 'show', executionId: `flow=${submission}` });
    expect(shown).toMatchObject({ execution: { state: 'SUCCEEDED' } });
  }, 60_000);
}

/**
 * Checks that each input gets a response or a closed connection, that the node logs no error, and that afterwards it
 * uses little memory and can run a workflow.
 */
async function fuzz<T>(
  name: string,
  inputs: fc.Arbitrary<T>,
  send: (input: T) => Promise<string>,
  reached: readonly string[],
): Promise<void> {
  const outcomes: Record<string, number> = {};
  const tookMs: number[] = [];
  const property = fc.property(inputs, async (input) => {
    const startedMs = performance.now();
    const outcome = await send(input);
    tookMs.push(Math.round(performance.now() - startedMs));
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
    expect(
      nodes
        .said('n1')
        .match(/(?:"level":"error"|\(node:\d+\)).*/g)
        ?.join('\n'),
    ).toBeUndefined();
    expect(outcome).not.toMatch(/^(500|UNKNOWN)$/);
  });
  // Once an input has broken the node, every further input fails too, so shrinking would not help.
  await fc.assert(property, { numRuns: CASES, endOnFailure: true });
  await expectWorkDone(name.replaceAll(' ', '-'));
  const residentMb = Math.round(
    Number(/^process_resident_memory_bytes (\d+)/m.exec(await page('/metrics'))?.[1]) / 1e6,
  );
  const [medianMs, p99Ms, maxMs] = [0.5, 0.99, 1].map(
    (share) => tookMs.sort((a, b) => a - b)[Math.ceil(share * CASES) - 1],
  );
  figures[name] = {
    medianMs,
    p99Ms,
    maxMs,
    residentMb,
    outcomes: Object.entries(outcomes)
      .map((entry) => entry.join(':'))
      .join(' '),
  };
  expect(residentMb).toBeLessThan(MAX_RESIDENT_MB);
  if (!IS_LONG) return;
  expect(Object.keys(outcomes)).toEqual(expect.arrayContaining([...reached]));
  expect(maxMs).toBeLessThan(MAX_SLOWEST_MS);
  expect(medianMs).toBeLessThan(MAX_MEDIAN_MS);
}

const hasLine = (heard: Buffer): boolean => heard.includes('\n');
const httpStatus = (heard: Buffer): string => heard.toString('latin1', 9, 12) || 'closed';
const askHttp = (bytes: Uint8Array) =>
  exchange({ host, port: ports.http }, bytes, { isResponse: hasLine }).then(httpStatus);
const sendHttp = (bytes: Uint8Array) => exchange({ host, port: ports.http }, bytes, { closes: true }).then(httpStatus);

it('HTTP', async () => {
  const calls = apiCall(operations).map((call) => [call.operation.method, targetOf(call), call.body] as const);
  await fuzz('HTTP API', calls, (call) => askHttp(httpRequest(...call)), ['200', '400', '404', '409']);
  const verbs = request.map(
    ({ verb, fields }) => ['post', `/control/v1/${verb}`, JSON.stringify({ id: 1, ...fields, verb })] as const,
  );
  await fuzz('HTTP control', verbs, (call) => askHttp(httpRequest(...call)), ['200', '400']);
  const pipelined = fc
    .array(calls, { minLength: 1, maxLength: 3 })
    .map((all) => Buffer.concat(all.map((call) => httpRequest(...call))));
  await fuzz('HTTP bytes', damagedBytes(pipelined), sendHttp, ['400']);
});

it('remote producers and workers', async () => {
  const post = (path: string) => async (body: string) => {
    const headers = { authorization: `Bearer ${tokenOf('operator')}`, 'content-type': 'application/json' };
    const response = await fetch(`http://${host}:${ports.http}${path}`, { method: 'POST', headers, body });
    return /"(?:refusal|code)":"([\w-]+)"/.exec(await response.text())?.[1] ?? String(response.status);
  };
  await fuzz('request lines', requestLines, post('/api/v1/requests'), ['200', 'invalid']);
  const open = { type: 'open', name: 'fuzzed', slots: 0, offer: {}, leaseMs: 300_000 };
  const { session, epoch, member } = JSON.parse(await page('/api/v1/worker', JSON.stringify(open))) as Record<
    string,
    unknown
  >;
  expect(session).toMatch(/^@fuzzed/);
  await fuzz('worker requests', workerRequest({ session, epoch, member }), post('/api/v1/worker'), [
    '200',
    '400',
    'invalid',
    'ended',
  ]);
});

it('the most expensive definitions that fit in a request', { tags: 'long' }, async () => {
  const keys = Array.from({ length: 100_000 }, (_, n) => `k${n}: 1\n`).join('');
  for (const body of [keys, ...['[', ']', '- '].map((piece) => piece.repeat(1e6 / piece.length))]) {
    const refusal = askHttp(httpRequest('post', '/api/v1/tasks', body));
    await expectWorkDone(randomUUID());
    expect(await refusal).toMatch(/400|413/);
  }
});

it('metrics and health', async () => {
  const names = fc.constantFrom(
    'host',
    'authorization',
    'origin',
    'content-length',
    'transfer-encoding',
    'expect',
    'upgrade',
    'accept',
  );
  const requests = fc
    .tuple(
      fc.constantFrom('get', 'get', 'head', 'post', 'put'),
      fc.constantFrom('/metrics', '/health/ready'),
      fc.dictionary(names, oddText, { maxKeys: 2 }),
    )
    .map(([method, path, headers]) => httpRequest(method, path, '', headers));
  await fuzz('metrics', requests, askHttp, ['200', '400', '401', '405']);
});

it('the control socket', async () => {
  const place = { path: join(nodes.folder, 'n1/control.sock') };
  const outcomeOf = (heard: Buffer): string =>
    heard.length === 0 ? 'closed' : heard.includes('"ok":true') ? 'answered' : 'refused';
  await fuzz(
    'control verbs',
    controlLine.map(String),
    (line) => exchange(place, Buffer.from(line), { isResponse: hasLine }).then(outcomeOf),
    ['answered', 'refused'],
  );
  await fuzz(
    'control bytes',
    damagedBytes(controlLine),
    (bytes) => exchange(place, bytes, { closes: true }).then(outcomeOf),
    ['closed'],
  );
});

it('a flood of invalid lines closes the connection to the control socket', async () => {
  const heard = await exchange({ path: join(nodes.folder, 'n1/control.sock') }, Buffer.from('x\n'.repeat(5_000)), {});
  expect(String(heard).match(/not valid JSON/g)).toHaveLength(100);
});

it('rejects a backfill that starts before 1970', async () => {
  const response = await nodes.ask('n1', { verb: 'backfill-schedule', taskId: 'yearly', afterMs: -9e15, endMs: 0 });
  expect(response).toMatchObject({ type: 'rejected', reason: expect.stringContaining('1970') });
});

it('gRPC', async () => {
  const file = join(nodes.folder, 'orrery.proto');
  writeFileSync(file, await page('/api/v1/orrery.proto'));
  const methods = Object.values(loadSync(file)['orrery.v1.Orrery'] as ServiceDefinition);
  const overGrpc = operations.filter(({ operationId }) => methods.some((one) => one.originalName === operationId));
  const calls = apiCall(overGrpc).chain(({ operation, values, body }) => {
    const { path, requestSerialize, requestType } = methods.find(
      ({ originalName }) => originalName === operation.operationId,
    )!;
    const { field: fields } = requestType.type as { field: readonly { name: string; type: string }[] };
    const typed = Object.entries(values).map(([name, text]) => [
      name,
      fields.some((field) => field.name === name && field.type.includes('INT')) ? Number(text) : text,
    ]);
    const valid = fc.constant(requestSerialize({ ...Object.fromEntries(typed), definitions: body }));
    return fc.tuple(
      fc.constant(path),
      fc.oneof(valid.map(grpcFrame), damagedBytes(valid).map(grpcFrame), damagedBytes(valid.map(grpcFrame))),
    );
  });
  const nameOf = (code: string): string => status[Number(code)] ?? code;
  await fuzz('gRPC calls', calls, (call) => grpcExchange(ports.grpc, ...call).then(nameOf), [
    'answered',
    'INVALID_ARGUMENT',
    'RESOURCE_EXHAUSTED',
  ]);
  const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0');
  const frame = fc
    .tuple(fc.nat(10), fc.nat(255), fc.nat(3), fc.uint8Array())
    .map(([type, flags, stream, payload]) =>
      Buffer.from([0, 0, payload.length, type, flags, 0, 0, 0, stream, ...payload]),
    );
  const session = fc.array(frame).map((frames) => Buffer.concat([preface, ...frames]));
  await fuzz(
    'gRPC bytes',
    fc.oneof(session, damagedBytes(session)),
    (bytes) =>
      exchange({ host, port: ports.grpc }, bytes, { closes: true, isResponse: hasGoAway }).then((heard) =>
        hasGoAway(heard) ? 'GOAWAY' : 'closed',
      ),
    ['GOAWAY'],
  );
});

it('the peer port', async () => {
  const place = { host, port: ports.peers };
  const { version = 1 } = (await nodes.ask('n1', { verb: 'status' })) as NodeStatus;
  const isReplyToPing = ({ kind, body }: Frame): boolean => kind === FRAME.pong && decodeBatchLimit(body) === undefined;
  const outcomeOf = (heard: Buffer): string => {
    const frames: Frame[] = [];
    new FrameReader(1 << 20, (kind, body) => frames.push({ kind, body })).push(heard);
    const refusal = refusalIn(frames) as { code: string } | undefined;
    return refusal?.code ?? (frames.some(isReplyToPing) ? 'taken' : 'closed');
  };
  const isResponse = (heard: Buffer): boolean => outcomeOf(heard) !== 'closed';
  await fuzz('peer frames', peerFrames(version), (bytes) => exchange(place, bytes, { isResponse }).then(outcomeOf), [
    'taken',
    'malformed-frame',
  ]);
  await fuzz(
    'peer bytes',
    damagedBytes(peerFrames(version)),
    (bytes) => exchange(place, bytes, { closes: true }).then(outcomeOf),
    ['damaged-frame'],
  );
});
