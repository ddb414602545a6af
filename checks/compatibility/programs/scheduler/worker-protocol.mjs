// The documented worker protocol over plain HTTP, as a worker in another language speaks it.
import { apiAt, nodeWith } from '../../support/processes.mjs';
import { digest, largeValues, pick, say } from '../../support/values.mjs';
import { until } from '../../support/waiting.mjs';

const { node, port, tokens } = await nodeWith(['operator', 'worker+producer']);
const [operator, api] = [apiAt(port, tokens.operator), apiAt(port, tokens['worker+producer'])];
const send = (request) =>
  until(`an answer to ${request.type}`, async () => {
    const answer = await api.post('worker', request);
    return answer.code !== 'unavailable' && answer;
  });
const settings = { slots: 4, offer: { types: ['function add'], queues: ['default'], labels: ['raw'] } };
const opened = await send({ type: 'open', name: 'raw', leaseMs: 300_000, ...settings });
let [handle, cursor, callId] = [pick(opened, 'session epoch member'), 0, 0];
say('open', pick(opened, 'type epoch member leaseMs'), (await send({ type: 'heartbeat', ...handle })).type);

const commands = [];
const next = (...kinds) =>
  until(`the command ${kinds}`, async () => {
    if (commands.length === 0) {
      const answer = await send({ type: 'poll', ...handle, cursor, waitMs: 5_000 });
      commands.push(...answer.commands);
      cursor = answer.cursor;
    }
    const command = commands.shift();
    return kinds.includes(command?.kind) && command;
  });
const started = async () => (await next('start')).work;
const submit = async (id) => (
  await api.post(`tasks?submission=s`, {
    tasks: [{ id, schedule: 'now', timeout: '1h', retry: { initial: '1ms' }, run: { function: 'add', input: [2, 3] } }],
  }),
  started()
);
const pair = (work) => pick(work, 'executionId fencingToken');
const report = async (work, result) =>
  (await send({ type: 'report', ...handle, results: [{ ...pair(work), ...result }] })).stored.map((one) =>
    pick(one, 'executionId attempt outcome state'),
  );
const call = async (work, fields) => (
  await send({ type: 'call', ...handle, calls: [{ ...pair(work), callId: ++callId, ...fields }] }),
  (await next('reply')).reply
);
async function resultOf(executionId) {
  const { text } = await api.send(
    'POST',
    'requests',
    `${JSON.stringify({ id: 1, verb: 'result', executionId })}\n`,
    'application/x-ndjson',
  );
  const line = JSON.parse(text);
  return { ...pick(line, 'id ok bytesAt'), result: pick(line.result, 'type result') };
}

const first = await submit('plain');
say('start', pick(first, 'executionId taskId attempt timeoutMs'), pick(first.executor, 'name input'));
await send({ type: 'report', ...handle, results: [], progress: [{ ...pair(first), sequence: 1, value: { page: 2 } }] });
say('failure', await report(first, { ok: false, error: 'busy', mayHaveHappened: false }));
const second = await started();
say('retry', pick(second, 'attempt checkpoint'), second.fencingToken > first.fencingToken);
say('a stale report', await report(first, { ok: true, value: 'stale' }));
const former = handle;
const resumed = await send({
  type: 'resume',
  session: handle.session,
  epoch: 2,
  attempts: [pair(second)],
  heartbeat: true,
  ...settings,
});
handle = pick(resumed, 'session epoch member');
cursor = 0;
say('resume', handle.epoch, typeof resumed.isRenewed, pick(await send({ type: 'heartbeat', ...former }), 'type code'));
await api.post('worker/logs', {
  chunks: [
    { ...pair(second), attempt: 2, firstLine: 0, lines: [{ atMs: Date.now(), stream: 'info', text: 'adding' }] },
  ],
});
await send({
  type: 'report',
  ...handle,
  results: [{ ...pair(second), ok: true, value: 'AP8=' }],
  bytesAt: [['results', 0, 'value']],
});
say('bytes', await resultOf('plain=s'));
say(
  'logs',
  pick(await until('a line', async () => (await api.get('tasks/plain=s/logs')).lines[0]), 'attempt stream text'),
);

const large = largeValues()[2];
await api.post('tasks?submission=s', {
  tasks: [{ id: 'large', schedule: 'now', timeout: '1h', run: { function: 'add', input: large } }],
});
const { work: echoing, details } = await next('start');
const { headers } = await api.send('POST', 'worker', {
  type: 'report',
  ...handle,
  results: [{ ...pair(echoing), ok: true, value: echoing.executor.input }],
});
say(
  'a large value',
  Array.isArray(details.options),
  headers.has('orrery-member'),
  digest((await resultOf('large=s')).result.result) === digest(large),
);

const unwanted = await submit('unwanted');
await operator.post('tasks/unwanted=s/cancel');
say('told to stop', (await next('abort', 'cancel')).fencingToken === unwanted.fencingToken);
await report(unwanted, { ok: false, error: 'stopped' });

await report(await submit('durable'), {
  ok: false,
  error: 'is durable',
  durable: { kind: 'suspended', seen: 0, untilMs: 0 },
});
let work = await started();
say('durable', typeof work.durable.scope, typeof work.durable.isFirstStart, typeof work.durable.startedMs);
say(
  'append',
  (await call(work, { kind: 'append', canYield: true, at: 0, records: [{ mine: 1 }] })).kind,
  pick(await call(work, { kind: 'append', canYield: true, at: -1, records: [] }), 'kind code'),
);
await report(work, { ok: false, error: 'waits', durable: { kind: 'suspended', seen: 0 } });
await api.post('tasks/durable=s/signal', { name: 'go', payload: 7, key: 'once' });
work = await started();
say('read', pick(await call(work, { kind: 'read', canYield: true }), 'kind records next'));
const { messages, hasMore } = await call(work, { kind: 'inbox', after: 0, wait: true });
say(
  'inbox',
  messages.map(({ body }) => pick(body, 'kind name value')),
  hasMore,
);
await call(work, { kind: 'append', canYield: true, at: 1, records: [{ mine: 2 }], consume: [messages[0].id] });
await report(work, { ok: false, error: 'anew', durable: { kind: 'continued', input: 'next' } });
work = await started();
say(
  'continued',
  work.executor.input,
  (await call(work, { kind: 'read', canYield: true })).records,
  (await call(work, { kind: 'inbox', after: 0, wait: false })).messages,
);
say(
  'failed',
  (await report(work, { ok: false, error: 'no', durable: { kind: 'failed', undo: 'UNDONE' } })).map(
    ({ state }) => state,
  ),
);

say(
  'close',
  (await send({ type: 'close', ...handle })).type,
  pick(await send({ type: 'resume', session: handle.session, epoch: 3, attempts: [], ...settings }), 'type code'),
);
say('no token', (await apiAt(port).send('POST', 'worker', { type: 'open', name: 'raw', ...settings })).status);
await node.stop();
