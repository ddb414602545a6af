// A node with nearly every setting: a round trip over HTTP with tokens, over gRPC with the release's .proto file, and
// with the command line.
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import grpc from '@grpc/grpc-js';
import { attemptOfRequest } from 'orrery/guards';
import { sayMissingMetrics } from '../../support/metrics.mjs';
import { parseProto } from '../../support/proto.mjs';
import { inKit, writeJson } from '../../support/files.mjs';
import { apiAt, orrery, printed, serving, startNode } from '../../support/processes.mjs';
import { isText, pick, say } from '../../support/values.mjs';
import { freePorts, inTime, until } from '../../support/waiting.mjs';

const requests = [];
const host = createServer((request, response) => {
  let body = '';
  request
    .on('data', (part) => (body += part))
    .on('end', () => (requests.push({ request, body }), response.end('thanks')));
}).listen(0, '127.0.0.1');
await once(host, 'listening');
const origin = `http://127.0.0.1:${host.address().port}`;
const [listen, port, grpcPort] = await freePorts(3);
const filled = { LISTEN: listen, HTTP: port, GRPC: grpcPort, ORIGIN: origin, NODE: process.execPath };
writeFileSync(
  'orrery.yaml',
  readFileSync(inKit('programs/data/configurations/running.yaml'), 'utf8').replace(
    /\$([A-Z]+)/g,
    (_all, name) => filled[name],
  ),
);
for (const module of ['functions.mjs', 'threads.mjs']) copyFileSync(inKit(`programs/data/${module}`), module);
mkdirSync('work');
writeFileSync(
  'billing.proto',
  'syntax = "proto3"; package shop; service Billing { rpc Charge(Order) returns (Order); } message Order { int32 id = 1; }',
);
writeJson('declared.yaml', {
  version: 1,
  tasks: [{ id: 'declared', schedule: { cron: '0 0 0 1 1 * 2900' }, run: { shell: 'true' } }],
});
writeFileSync('admin.token', `${'0123456789abcdef'.repeat(4)}\n`);
const operator = (await printed(['token', 'create', 'deploy', '--role', 'operator'])).trim();
const reader = (await printed(['token', 'create', 'look', '--role', 'reader', '--days', '90'])).trim();
const node = startNode('orrery.yaml');
await serving(node, port);
const [api, admin] = [apiAt(port, operator), apiAt(port, '0123456789abcdef'.repeat(4))];

// By HTTP.
const statusOf = async (by, method, path, body) => (await by.send(method, path, body)).status;
say(
  'open to all',
  await statusOf(apiAt(port), 'GET', '/health/live'),
  await statusOf(apiAt(port), 'GET', '/health/ready'),
);
say(
  'no token, a wrong one',
  await statusOf(apiAt(port), 'GET', 'tasks'),
  await statusOf(apiAt(port, 'f'.repeat(64)), 'GET', 'tasks'),
);
say(
  'roles',
  await statusOf(apiAt(port, reader), 'GET', '/'),
  await statusOf(apiAt(port, reader), 'POST', 'schedules/x/pause'),
  await statusOf(api, 'POST', 'quotas/acme?atOnce=1'),
);
say(
  'unknown, malformed',
  await statusOf(api, 'GET', 'tasks/nothing=1'),
  await statusOf(api, 'GET', 'tasks?limit=x'),
  await statusOf(api, 'POST', 'tasks', { version: 1, tasks: [{ id: 'x' }] }),
);
const stream = await fetch(`http://127.0.0.1:${port}/api/v1/changes?task=command`, {
  headers: { authorization: `Bearer ${reader}` },
});
let streamed = '';
stream.body
  .pipeThrough(new TextDecoderStream())
  .pipeTo(new WritableStream({ write: (text) => void (streamed += text) }))
  .catch(() => undefined);
const events = () => [...streamed.matchAll(/^data: ?(.*)\n/gm)].map(([, text]) => JSON.parse(text));
await until('the stream', () => events().some(({ type }) => type === 'ready'));
await api.post(`services/billing/register?instance=b1&origin=${origin}&ttlMs=3600000`);
say(
  'service',
  pick(
    await until('an instance', async () => (await api.get('services/billing/choice')).chosen),
    'service instance health ttlMs',
  ),
);

const definitions = readFileSync(inKit('programs/data/round-trip.yaml'), 'utf8');
const { accepted } = await api.post('tasks?submission=one', definitions, 'application/yaml');
say(
  'accepted',
  accepted.map((one) => pick(one, 'taskId executionId submissionId')),
);
say(
  'again',
  (await api.post('tasks?submission=one', definitions, 'application/yaml')).accepted.map(
    ({ isDuplicate }) => isDuplicate,
  ),
);
const ended = (id, path = 'tasks') =>
  until(`the end of ${id}`, async () => {
    const execution = await api.get(`${path}/${encodeURIComponent(id)}`);
    return !['PENDING', 'RUNNING'].includes(execution.state) && execution;
  });
const told = ({ state, attempt, history }) => [
  state,
  attempt,
  history.map(({ worker, outcome }) => `${worker} ${outcome}`),
];
for (const id of ['command=one', 'script=one', 'request=one'])
  say(id, ...told(await ended(id)), pick((await ended(id)).result, 'exitCode status output'));
for (const id of ['function=one', 'thread=one', 'versioned~k'])
  say(id, ...told(await ended(id)), (await ended(id)).result);
say('fails=one', ...told(await ended('fails=one')));
const [{ request, body }] = requests;
say(
  'the request',
  request.method,
  request.url,
  JSON.parse(body),
  pick(request.headers, 'x-team orrery-task orrery-execution orrery-attempt'),
  isText(attemptOfRequest(request.headers).idempotencyKey),
);
const stepsOf = ({ steps }) => steps.map(({ id, state, result, undo }) => [id, state, result?.output, undo?.state]);
const [flow, saga] = [await ended('flow=one', 'workflows'), await ended('saga=one', 'workflows')];
say('flow', flow.state, stepsOf(flow));
say('saga', saga.state, saga.undo.state, stepsOf(saga), readFileSync('work/undone', 'utf8').trim());
await until('a change', () =>
  events().some(
    ({ type, execution }) =>
      type === 'execution' && execution.state === 'SUCCEEDED' && execution.executionId === 'command=one',
  ),
);
say(
  'failed',
  (await api.get('tasks?state=failed&task=fails')).tasks.map((row) => ({
    ...pick(row, 'executionId task state attempt worker dueMs'),
    reason: isText(row.reason),
  })),
);
say(
  'workflows',
  (await api.get('workflows?state=succeeded')).workflows.map((row) => pick(row, 'executionId state steps')),
);
await api.send('POST', 'tasks/later=one/cancel');
say('cancelled', (await ended('later=one')).state);
say(
  'retried',
  ...told(
    await ended(
      (
        await api.post('tasks/fails=one/retry?submission=r', {
          version: 1,
          tasks: [{ id: 'fails', schedule: 'now', lease: '1m', run: { shell: 'true' } }],
        })
      ).executionId,
    ),
  ),
);
await until('the file of the configuration', () => api.get('schedules/declared'));
say(
  'schedules',
  (await api.get('schedules')).schedules.map((row) => pick(row, 'task timeZone isPaused nextMs')),
);
say('run', (await ended((await api.post('schedules/yearly/run?submission=r')).executionId)).state);
await api.post('schedules/yearly/pause');
say(
  'paused',
  pick(
    await until('the pause', async () => (await api.get('schedules/yearly')).isPaused && api.get('schedules/yearly')),
    'task isPaused nextMs',
  ),
);
await admin.post('quotas/acme?atOnce=2&open=10');
say(
  'quotas',
  await until(
    'the quota',
    async () =>
      (await api.get('quotas')).quotas.map(({ namespace, quota, openNow }) => [
        namespace,
        pick(quota, 'atOnce open'),
        openNow,
      ])[0],
  ),
);
say(
  'rollouts',
  pick(
    await until('a count', async () =>
      (await api.get('rollouts')).rollouts[0].versions.find(({ attempts }) => attempts > 0),
    ),
    'name attempts failures rolledBack',
  ),
);
say(
  'workers',
  (await api.get('workers')).workers.map(({ node, offer }) => [
    node,
    [...offer.labels].sort(),
    [...offer.queues].sort(),
  ]),
);
say(
  'members',
  pick(await api.get('members'), 'members learners'),
  pick(await api.get('status'), 'node cluster coordinator role serves leader mayChange'),
);

const metrics = await sayMissingMetrics(api);
say('serving', metrics.match(/^orrery_serving(?:\{.*\})? (.*)/m)?.[1]);

// By gRPC, as a client that was generated from the release.
const released = parseProto(readFileSync(inKit('programs/released/orrery.proto'), 'utf8'));
const client = new grpc.Client(`127.0.0.1:${grpcPort}`, grpc.credentials.createInsecure(), {
  'grpc.enable_http_proxy': 0,
});
const call = (name, fields, token = operator) => {
  const { resolvedRequestType: Request, resolvedResponseType: Response } = released
    .lookupService('orrery.v1.Orrery')
    .methods[name].resolve();
  const metadata = new grpc.Metadata();
  metadata.set('authorization', `Bearer ${token}`);
  const [encode, decode] = [
    (value) => Buffer.from(Request.encode(Request.fromObject(value)).finish()),
    (bytes) => Response.toObject(Response.decode(bytes), { longs: Number }),
  ];
  const attempt = () =>
    new Promise((done) =>
      client.makeUnaryRequest(`/orrery.v1.Orrery/${name}`, encode, decode, fields, metadata, (error, answer) =>
        done(error ?? answer),
      ),
    );
  return until(name, async () => {
    const answer = await inTime(name, attempt());
    return answer.code !== grpc.status.UNAVAILABLE && answer;
  });
};
const [taken] = (
  await call('SubmitTasks', {
    submission: 'g',
    definitions: '{ version: 1, tasks: [{ id: call, schedule: now, lease: 1m, run: { function: double, input: 4 } }] }',
  })
).accepted;
await ended(taken.execution_id);
const shown = await call('ShowTask', { id: taken.execution_id });
say(
  'gRPC',
  pick(shown, 'execution_id state attempt result'),
  shown.task.id,
  shown.history.map(({ outcome }) => outcome),
);
say(
  'gRPC refuses',
  [
    await call('ShowTask', { id: 'nothing=1' }),
    await call('ListTasks', {}, 'wrong'),
    await call('PauseSchedule', { task: 'yearly' }, reader),
  ].map(({ code }) => grpc.status[code]),
);
client.close();

// With the command line, on the node's machine and from another one.
const remote = { ORRERY_URL: `http://127.0.0.1:${port}`, ORRERY_TOKEN: operator };
const json = async (command, env) => JSON.parse(await printed([...command.split(' '), '--json'], env));
say('status', pick(await json('status'), 'node incarnation coordinator role connectedTo'));
const list = await json('task list --state failed --task fails', remote);
say(
  'task list',
  list.open,
  list.done.map((one) => [one.executionId, one.task.id, ...told(one)]),
);
writeJson('hello.yaml', { version: 1, tasks: [{ id: 'hello', schedule: 'now', run: { shell: 'true' } }] });
await printed(['task', 'submit', 'hello.yaml', '--submission-id', 'once']);
say('task submit', (await ended('hello=once')).state, Object.keys(await json('task list')).sort());
say('task show', ...told(await json('task show function=one')), (await orrery(['task', 'show', 'nothing=1'])).status);
say('workflow show', stepsOf(await json('workflow show saga=one', remote)));
say(
  'token list',
  (await json('token list')).map((one) => pick(one, 'name role')),
);
say('backup', (await orrery(['backup', 'now.backup'])).status, existsSync('now.backup'));

say('ends at SIGTERM with', await node.stop());
host.close();
process.exit();
