import { readFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import {
  Metadata,
  Server,
  ServerCredentials,
  status,
  type sendUnaryData,
  type ServerUnaryCall,
  type ServiceDefinition,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { DEFAULT_SIMULATE } from '../../../scheduler/model/task.js';
import type { AttemptResult, WorkInput } from '../../../scheduler/model/executors/work.js';
import { makeCertificates } from '../../certificates/make-certificates.js';
import { loadLibraries } from '../../packaging/grpc-libraries.js';
import { WAIT, WorkingNode } from '../../../tasks/working-node.fixture.js';
import type { RunningWork } from '../executor.js';
import { GrpcExecutor } from './grpc-executor.js';
import { encodeMessage } from './message-codec.js';
import { loadMethods } from './methods.js';
import { validateMessage } from './validate-message.js';

const node = new WorkingNode();
const proto = node.write(
  'shop.proto',
  `syntax = "proto3"; package shop;
   import "google/protobuf/timestamp.proto";
   enum Speed { SLOW = 0; FAST = 1; }
   message Order { int64 cents = 1; string answer = 2; Speed speed = 3; repeated uint32 items = 4;
     map<int32, bytes> notes = 5; google.protobuf.Timestamp at = 6; float share = 7; }
   message Receipt { string charge_id = 1; int64 cents = 2; }
   message Refusal { string charge_id = 1; }
   service Billing { rpc Charge(Order) returns (Receipt); rpc Refund(Refusal) returns (Receipt); }`,
);

type Call = ServerUnaryCall<{ cents?: string; answer?: keyof typeof status | 'never' }, object>;
const calls: Call[] = [];
const server = new Server();
const targets = { plain: '', secure: '', foreign: '', unlisted: '' };

function serve(call: Call, respond: sendUnaryData<object>): void {
  calls.push(call);
  const { cents, answer: reply } = call.request;
  const metadata = new Metadata();
  for (const value of call.metadata.get('pushback')) metadata.set('grpc-retry-pushback-ms', value);
  if (reply === undefined) respond(null, { charge_id: 'c-1', cents });
  else if (reply !== 'never') respond({ code: status[reply], details: 'No connection established', metadata });
}

function certified(folder: string): ServerCredentials {
  makeCertificates(join(node.folder, folder), [{ node: 'n1', hosts: [] }]);
  const read = (name: string): Buffer => readFileSync(join(node.folder, folder, name));
  return ServerCredentials.createSsl(
    read('ca.pem'),
    [{ cert_chain: read('n1.pem'), private_key: read('n1.key') }],
    folder === 'own',
  );
}

beforeAll(async () => {
  const service = loadSync(proto, { keepCase: true, longs: String })['shop.Billing'] as ServiceDefinition;
  server.addService(service, { Charge: serve, Refund: serve });
  const port = (credentials = ServerCredentials.createInsecure()) =>
    promisify(server.bindAsync.bind(server))('127.0.0.1:0', credentials);
  targets.plain = `grpc://127.0.0.1:${await port()}`;
  targets.unlisted = `grpc://127.0.0.1:${await port()}`;
  targets.secure = `grpcs://127.0.0.1:${await port(certified('own'))}`;
  targets.foreign = `grpcs://127.0.0.1:${await port(certified('foreign'))}`;
  const tls = { ca: 'own/ca.pem', cert: 'own/n1.pem', key: 'own/n1.key' };
  await node.start({
    executors: {
      shell: { enabled: true, directory: '.' },
      grpc: { allow: [targets.plain, targets.secure, targets.foreign], protos: ['shop.proto'], tls },
    },
  });
});
beforeEach(() => void calls.splice(0));
afterAll(async () => {
  await node.remove();
  server.forceShutdown();
});

const charge = (fields: object) => ({
  run: { grpc: { target: targets.plain, method: 'shop.Billing/Charge', ...fields } },
});

it('a call over mutual TLS carries its deadline and metadata, and the response becomes the result', async () => {
  const cents = '9007199254740993';
  const { executionId, result } = await node.run(
    charge({ target: targets.secure, request: { cents }, metadata: { team: 'a' } }),
  );
  expect(result).toEqual({ charge_id: 'c-1', cents });
  expect(calls[0]!.metadata.getMap()).toMatchObject({
    team: 'a',
    'idempotency-key': executionId,
    'orrery-fencing-token': expect.stringMatching(/^\d+$/),
  });
  expect(Number(calls[0]!.getDeadline())).toBeLessThan(Infinity);
});

it.each([
  ['NOT_FOUND', 'FAILED', [true]],
  ['UNAVAILABLE', 'FAILED', [true, true]],
  ['ALREADY_EXISTS', 'SUCCEEDED', [undefined]],
])('status %s leads to state %s, with mayHaveHappened %j', async (reply, state, doubts) => {
  const retry = { maxAttempts: 2, initial: '1ms', never: ['NOT_FOUND'] };
  const ended = await node.run({ ...charge({ request: { answer: reply }, done: ['ALREADY_EXISTS'] }), retry });
  expect([ended.state, ended.history.map(({ mayHaveHappened }) => mayHaveHappened)]).toEqual([state, doubts]);
});

it.each([
  ['unlisted', {}, 'are not allowed'],
  ['foreign', {}, 'not sent'],
  ['plain', { method: 'shop.Billing/Other' }, 'has no unary method'],
  ['plain', { request: { cent: 1 } }, 'request.cent: no such field'],
  ['plain', { request: { cents: 'many' } }, 'request.cents: expected int64'],
  ['plain', { request: { items: [-1] } }, 'request.items[0]: expected uint32'],
  ['plain', { request: { share: 1e40 } }, 'request.share: expected float'],
  ['plain', { request: { speed: 'QUICK' } }, 'one of SLOW, FAST'],
] as const)('no call reaches the %s server with %j', async (target, fields, reason) => {
  const [attempt] = (await node.run(charge({ target: targets[target], ...fields }))).history;
  expect([attempt!.detail, attempt!.mayHaveHappened, calls]).toEqual([expect.stringContaining(reason), false, []]);
});

it.each([
  ['-1', 1],
  ['-5000', 1],
  ['soon', 1],
  ['0', 2],
  ['20', 2],
])('a pushback of %s leads to %i calls', async (pushback, count) => {
  const retry = { maxAttempts: 2, initial: '1ms' };
  await node.run({ ...charge({ request: { answer: 'UNAVAILABLE' }, metadata: { pushback } }), retry });
  expect(calls).toHaveLength(count);
});

/** Calls the executor without a node. */
function callDirectly(
  target: string,
  fields: Partial<WorkInput> = {},
  request = {},
  started = (_: RunningWork): unknown => null,
): Promise<AttemptResult> {
  const executor = {
    kind: 'grpc',
    target,
    method: 'shop.Billing/Charge',
    request,
    metadata: {},
    done: [],
  } as const;
  const ids = { executionId: 'a=1', taskId: 'a', attempt: 1, fencingToken: 1, nominalMs: 0, timeoutMs: 60_000 };
  const grpc = new GrpcExecutor({ allow: [target], protos: [proto], tls: {} });
  return new Promise((resolve) =>
    started(grpc.run({ ...ids, executor, simulate: DEFAULT_SIMULATE, ...fields }, resolve)),
  );
}

it.each([
  ['tracestate', 'a=1,\tb=2', 'a=1, b=2'],
  ['baggage', 'a\t=\t1', 'a = 1'],
  ['baggage', ' a=1\t', 'a=1'],
  ['tracestate', '\t', undefined],
])('sends the %s %j as %j', async (name, value, sent) => {
  const trace = { traceparent: `00-${'ab'.repeat(16)}-${'cd'.repeat(8)}-01`, [name]: value };
  expect(await callDirectly(targets.plain, { trace })).toMatchObject({ ok: true });
  expect(calls[0]!.metadata.getMap()[name]).toBe(sent);
});

it.each([
  ['closes the connection', (socket: Socket) => socket.destroy(), 60_000],
  ['stays silent', (socket: Socket) => socket.resume(), 100],
])('a call had no effect if the server %s before the handshake', async (_, onConnection, timeoutMs) => {
  const other = createServer((socket) => onConnection(socket.on('error', () => undefined)));
  await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
  const result = await callDirectly(`grpcs://127.0.0.1:${(other.address() as AddressInfo).port}`, { timeoutMs });
  other.close();
  expect(result).toMatchObject({ ok: false, mayHaveHappened: false });
});

it.each([true, false])(
  'an attempt that times out may have had an effect only if its call was sent: %s',
  async (isSent) => {
    const result = await callDirectly(targets.plain, {}, { answer: 'never' }, async (work) => {
      if (isSent) await vi.waitUntil(() => calls[0], WAIT);
      work.expire('too slow');
    });
    expect(result).toMatchObject({ ok: false, outcome: 'timed-out', mayHaveHappened: isSent });
    await expect.poll(() => calls.every((call) => call.cancelled), WAIT).toBe(true);
  },
);

it('a cancellation reaches the server', async () => {
  const id = await node.submit({ ...charge({ request: { answer: 'never' } }), timeout: '1h' });
  const call = await vi.waitUntil(() => calls[0], WAIT);
  await node.cancel(id);
  await expect.poll(() => call.cancelled, WAIT).toBe(true);
});

it("a compensation receives its step's response, and a step that got an error status is compensated too", async () => {
  const undo = charge({ method: 'shop.Billing/Refund' });
  const refused = { ...charge({ request: { answer: 'NOT_FOUND' } }), retry: { never: ['NOT_FOUND'] } };
  await node.run({
    steps: [
      { id: 'a', ...charge({ request: { cents: 5 } }), undo },
      { id: 'b', after: 'a', ...refused, undo },
    ],
  });
  const refund = { charge_id: 'c-1' };
  expect(calls.map(({ request }) => request)).toEqual([{ cents: '5' }, { answer: 'NOT_FOUND' }, refund, refund]);
});

it('a call takes its fields or its element from the JSON output of an earlier command', async () => {
  const wrote = (id: string, line: string) => ({ id, run: { shell: `echo '${line}'` } });
  await node.run({
    steps: [
      wrote('a', '{ "cents": 1234567890123456789, "other": 1 }'),
      { id: 'b', after: 'a', ...charge({}) },
      { ...wrote('c', '{"cents":1}\n{"cents":2}'), after: 'b' },
      { id: 'd', after: 'c', forEach: { of: 'c', atOnce: 1 }, ...charge({}) },
    ],
  });
  expect(calls.map(({ request }) => request)).toEqual(['1234567890123456789', '1', '2'].map((cents) => ({ cents })));
});

it('no call is made if a missing field may have been in truncated output', async () => {
  const next = { id: 'b', after: 'a', ...charge({}), retry: { maxAttempts: 1 } };
  const { steps } = await node.run({ steps: [{ id: 'a', run: { shell: 'seq 1 50000' } }, next] });
  expect([steps?.[1]?.reason, calls]).toEqual([expect.stringContaining('not started: a '), []]);
});

it("every request either fails validation with the field's path or can be encoded", async () => {
  const { request: type } = loadMethods(loadLibraries(), [proto]).get('shop.Billing/Charge')!;
  const value = fc.oneof(
    fc.jsonValue({ maxDepth: 2 }),
    fc.array(fc.integer()),
    fc.dictionary(fc.nat().map(String), fc.base64String()),
  );
  await fc.assert(
    fc.property(fc.constantFrom(...Object.keys(type.fields)), value, (name, given) => {
      const error = validateMessage(type, { [name]: given }, 'request');
      if (error !== undefined) expect(error).toContain(`request.${name}`);
      else expect(type.verify(type.decode(encodeMessage(type, { [name]: given })))).toBeNull();
    }),
  );
});
