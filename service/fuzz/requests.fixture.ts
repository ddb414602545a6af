import * as fc from 'fast-check';
import { stringify } from 'yaml';
import type { Plain } from '../../runtime/schema/data.js';
import { createCalendar } from '../../runtime/node/index.js';
import { BatchWriter, PlainCodec } from '../../runtime/node/transport/codec.js';
import { encodeFrame, FRAME } from '../../runtime/node/transport/frame.js';
import { introduction } from '../../runtime/node/transport/raw-peer.fixture.js';
import { readDefinitions } from '../../scheduler/index.js';
import { parseSource } from '../parsing/source-text.js';
import { damagedBytes, damagedValue, oddText } from './damage.fixture.js';

// No request here names a file, a command or an address, so a corrupted one cannot affect anything outside the node.

const run = { function: 'count', input: { shops: ['Wien'] } };
export const DEFINITIONS = Object.freeze({
  version: 1,
  tasks: [
    { id: 'once', schedule: 'now', run, retry: { maxAttempts: 1 }, timeout: '5s', priority: 3 },
    { id: 'yearly', schedule: { cron: '0 3 1 1 *', timeZone: 'Europe/Berlin' }, run },
    {
      id: 'flow',
      schedule: 'now',
      steps: [
        { id: 'a', run },
        { id: 'b', after: 'a', forEach: [1, 2], run },
      ],
    },
  ],
});
const { tasks } = readDefinitions(
  'tasks.json',
  parseSource('tasks.json', JSON.stringify(DEFINITIONS)),
  createCalendar(),
);

const REQUESTS: readonly (readonly [verb: string, fields: object])[] = [
  ...tasks.map((task) => ['submit', { task }] as const),
  ['cancel', { executionId: 'once=s' }],
  ['show', { executionId: 'once=s' }],
  ['signal', { executionId: 'once=s', signal: { id: 's', name: 'go', value: [1], key: 'k' } }],
  ['read-journal', { executionId: 'once=s', cursor: { from: 0, size: 4 } }],
  ['read-inbox', { executionId: 'once=s', after: 0 }],
  ['list', { limit: 5, state: 'FAILED', task: 'once', before: { atMs: 1, executionId: 'once=s' } }],
  ['list', { limit: 5, name: 'on', key: 'k', error: 'e', attributes: { a: 'b' }, fromMs: 1, toMs: 2 }],
  ['task-stats', { fromMs: 1, toMs: 2, name: 'on', sort: 'runs', limit: 5, offset: 0 }],
  ['schedules', { limit: 5, after: 'a' }],
  ['ticks', { taskId: 'yearly', limit: 5 }],
  ['change-schedule', { taskId: 'yearly', change: 'resume' }],
  ['backfill-schedule', { taskId: 'yearly', afterMs: 1.7e12, endMs: 1.71e12 }],
  ['run-schedule', { taskId: 'yearly', submissionId: 's' }],
  ['retry-run', { executionId: 'flow=s', submissionId: 'again', task: tasks[2] }],
  ['submit-row', { submissionId: 'row', task: tasks[2], outbox: 'o', epoch: 0 }],
  ['outbox-rows', { outbox: 'o', after: 'a' }],
  ['forget-rows', { outbox: 'p', rows: ['row'] }],
  ['change-members', { remove: 'n9' }],
  ['status', {}],
];

/** A control request with corrupted fields. Submission ids differ, so that they are not deduplicated. */
export const request: fc.Arbitrary<{ readonly verb: string; readonly fields: object }> = fc.oneof(
  ...REQUESTS.map(([verb, valid]) =>
    fc.tuple(damagedValue(valid), fc.nat()).map(([damaged, n]) => {
      const fields = typeof damaged === 'object' ? damaged : { damaged };
      return { verb, fields: { ...(verb === 'submit' ? { submissionId: `s${n}` } : {}), ...fields } };
    }),
  ),
);

export const controlLine = request.map(({ verb, fields }) =>
  Buffer.from(`${JSON.stringify({ id: 1, ...fields, verb })}\n`),
);

/** A batch of a remote producer. It never waits for a result, because the response would not end. */
export const requestLines = fc
  .array(
    fc.oneof(
      controlLine,
      damagedBytes(controlLine),
      damagedValue({ id: 1, verb: 'held-back', executionId: 'once=s', bytesAt: [] }).map((line) =>
        Buffer.from(`${JSON.stringify(line)}\n`),
      ),
    ),
    { minLength: 1, maxLength: 5 },
  )
  .map((lines) => Buffer.concat(lines).toString());

/** A corrupted request of a remote worker. No task of the test matches the worker's offer. */
export function workerRequest(handle: object): fc.Arbitrary<string> {
  const settings = { slots: 1, offer: { labels: ['gpu'], queues: ['other'], types: ['function other'] } };
  const attempt = { executionId: 'once=s', fencingToken: 1 };
  const valid = [
    { type: 'open', name: 'fuzzed', leaseMs: 1_000, slots: 0, offer: settings.offer },
    { type: 'heartbeat', ...handle },
    {
      type: 'report',
      ...handle,
      results: [{ ...attempt, ok: true, value: 'AP8=' }],
      bytesAt: [['results', 0, 'value']],
    },
    { type: 'report', ...handle, results: [], progress: [{ ...attempt, sequence: 1, value: 0.5 }] },
    { type: 'poll', ...handle, session: '@unknown', cursor: 0, waitMs: 0 },
    { type: 'resume', session: '@unknown', epoch: 2, attempts: [attempt], ...settings },
    { type: 'close', ...handle, session: '@unknown' },
  ];
  return fc.oneof(...valid.map((one) => damagedValue(one))).map((value) => JSON.stringify(value) ?? '');
}

/** An operation from the OpenAPI document. New routes are therefore fuzzed automatically. */
export type Operation = {
  readonly method: string;
  readonly path: string;
  readonly operationId: string;
  readonly parameters: readonly { readonly name: string }[];
  readonly requestBody?: object;
};
export type ApiCall = {
  readonly operation: Operation;
  readonly values: Readonly<Record<string, string>>;
  readonly body: string;
};

const VALID_VALUES: Readonly<Record<string, string>> = Object.freeze({
  id: 'flow=s',
  task: 'yearly',
  state: 'failed',
  before: '1,once=s',
  fromMs: '1700000000000',
  toMs: '1710000000000',
});

const definitionsText = fc.oneof(
  damagedValue(DEFINITIONS).map((value) => JSON.stringify(value)),
  damagedValue(DEFINITIONS).map((value) => stringify(value, { aliasDuplicateObjects: false })),
  damagedBytes(fc.constant(Buffer.from(stringify(DEFINITIONS, { aliasDuplicateObjects: false })))).map((bytes) =>
    Buffer.from(bytes).toString(),
  ),
);

export function apiCall(operations: readonly Operation[]): fc.Arbitrary<ApiCall> {
  const valueOf = (name: string): fc.Arbitrary<string> =>
    fc.oneof(
      { weight: 3, arbitrary: fc.constant(VALID_VALUES[name] ?? '5') },
      oddText,
      fc.maxSafeInteger().map(String),
    );
  return fc.oneof(
    ...operations.map((operation) => ({
      weight: 1 + operation.parameters.length + (operation.requestBody === undefined ? 0 : 4),
      arbitrary: fc.record({
        operation: fc.constant(operation),
        values: fc.record(Object.fromEntries(operation.parameters.map(({ name }) => [name, valueOf(name)]))),
        body: operation.requestBody === undefined ? fc.constant('') : definitionsText,
      }),
    })),
  );
}

export function targetOf({ operation, values }: ApiCall): string {
  const query = new URLSearchParams(values);
  const path = operation.path.replace(/\{(\w+)\}/g, (_, name: string) => {
    const value = query.get(name) ?? '';
    query.delete(name);
    return encodeURIComponent(value);
  });
  return `${path}?${query}`;
}

const codec = new PlainCodec();
const ACTORS = ['scheduler', 'scheduler', 'scheduler', 'raft', 'coordinator', 'dispatcher', 'runner', 'nobody'];

/**
 * Encodes a value for the wire. A value that the codec rejects is sent as JSON, which the node also treats as invalid.
 */
function encoded(value: unknown): Uint8Array {
  try {
    return codec.encode(value as Plain);
  } catch {
    return Buffer.from(JSON.stringify(value));
  }
}

/**
 * All the bytes that a peer sends on one connection. The handshake and checksums are valid, so the corruption reaches
 * the decoder and the actors.
 */
export function peerFrames(schemaVersion: number): fc.Arbitrary<Uint8Array> {
  const envelope = (actor: string, message: object, sequence: number): unknown => {
    return ['n2/scheduler', `n1/${actor}`, 1, 0, sequence, 0, 1, '', schemaVersion, 1, 0, message];
  };
  const withDamagedMessage = fc
    .tuple(fc.constantFrom(...ACTORS), request, fc.nat())
    .map(([actor, { verb, fields }, sequence]) => encoded(envelope(actor, { ...fields, type: verb }, sequence)));
  // Some inputs claim that the node has a higher restart count. The node would conclude that it lost its disk, and
  // halt.
  const reportsLostDisk = (bytes: Uint8Array): boolean =>
    [codec.decodeEnvelope(bytes), ...codec.decodeBatch(bytes)].some((one) => one.ok && one.value.toIncarnation > 1);
  const withDamagedHead = damagedValue(envelope('scheduler', { type: 'show', executionId: 'once=s' }, 1)).map(encoded);
  const body = fc
    .oneof(withDamagedMessage, withDamagedMessage, withDamagedHead, damagedBytes(withDamagedMessage))
    .filter((bytes) => !reportsLostDisk(bytes));
  const kind = fc.oneof(
    { weight: 9, arbitrary: fc.constant(FRAME.envelope) },
    fc.constantFrom(...Object.values(FRAME)),
  );
  const batch = fc.array(withDamagedMessage, { minLength: 1, maxLength: 3 }).map((bodies) => {
    const writer = new BatchWriter();
    for (const one of bodies.map((bytes) => codec.decodeEnvelope(bytes))) if (one.ok) writer.add(one.value, Infinity);
    return writer.take();
  });
  const batchBody = fc.oneof(batch, damagedBytes(batch)).filter((bytes) => !reportsLostDisk(bytes));
  return fc
    .oneof({ weight: 3, arbitrary: fc.tuple(kind, body) }, fc.tuple(fc.constant(FRAME.batch), batchBody))
    .map(([kind, bytes]) =>
      Buffer.concat([introduction(FRAME.hello, { schemaVersion }), encodeFrame(kind, bytes), encodeFrame(FRAME.ping)]),
    );
}
