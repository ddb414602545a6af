import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { hashOf, readTokenList, writeTokenList } from '../access/token-list.js';
import { grantRoles, ServedNode, tokenOf } from '../served-node.fixture.js';
import { postLines, postWorker, taskOf } from '../../../tasks/remote/line-client.fixture.js';

const node = new ServedNode();
const TENANT = 'the-token-of-the-tenant';

beforeAll(async () => {
  await node.start({ maxSessions: 3 });
  const file = node.file('tokens.json');
  const tenant = {
    name: 'acme',
    role: 'worker',
    namespace: 'acme',
    sha256: hashOf(TENANT),
    created: new Date().toISOString(),
  } as const;
  writeTokenList(file, [...readTokenList(file), tenant]);
});
afterAll(() => node.remove());

const send = async (token: string, request: object) =>
  (await (await postWorker(node.url(), token, request)).json()) as Record<string, unknown>;
const status = async () => (await node.fetch(tokenOf('monitor'), 'status')).json();

async function open(token: string, name: string): Promise<object> {
  const request = { type: 'open', name, slots: 4, offer: { types: [`function ${name}`] }, leaseMs: 300_000 };
  let response: Record<string, unknown> = {};
  // A node refuses sessions until it has started its scheduler.
  await expect
    .poll(async () => (response = await send(token, request)), { timeout: 20_000 })
    .toMatchObject({ type: 'session' });
  return { session: response['session'], epoch: response['epoch'], member: response['member'] };
}

it("a worker receives only its namespace's runs, and another token cannot use its session", async () => {
  const handle = await open(TENANT, 'mail');
  const polled = send(TENANT, { type: 'poll', ...handle, cursor: 0, waitMs: 30_000 });
  for (const id of ['zeta:mail', 'mail', 'acme:mail']) {
    await postLines(node.url(), tokenOf('producer'), [{ verb: 'submit', submissionId: 's', task: taskOf(id, 'mail') }]);
  }
  expect(await polled).toMatchObject({ commands: [{ work: { executionId: 'acme:mail=s' } }] });
  const { session } = handle as { session: string };
  for (const request of [
    { type: 'poll', ...handle, cursor: 0, waitMs: 0 },
    { type: 'heartbeat', ...handle },
    { type: 'report', ...handle, results: [] },
    { type: 'resume', session, epoch: 9, attempts: [], slots: 1, offer: {} },
  ]) {
    expect([request.type, await send(tokenOf('worker'), request)]).toMatchObject([request.type, { type: 'refused' }]);
  }
  await send(tokenOf('worker'), { type: 'close', ...handle });
  expect(await send(TENANT, { type: 'heartbeat', ...handle })).toMatchObject({ type: 'renewed' });
  expect(await status()).toMatchObject({
    remoteWorkers: { count: 1, listed: [{ worker: session, member: 'n1', slots: 4, given: 1 }] },
    workers: [{ worker: 'n1' }],
  });
  expect(await (await node.fetch(tokenOf('monitor'), '/metrics')).text()).toMatch(
    /^orrery_remote_workers 1$[^]*^orrery_remote_worker_slots 4$/m,
  );
});

it('refuses a name that is not plain text', async () => {
  const request = { type: 'open', name: '<b>\u001b[2J', slots: 1, offer: {} };
  expect(await send(TENANT, request)).toMatchObject({ type: 'refused', code: 'invalid' });
});

it("limits the sessions, and revoking a token ends that token's sessions only", async () => {
  const [kept, revoked] = [await open(tokenOf('worker'), 'kept'), await open(TENANT, 'revoked')];
  expect(await send(TENANT, { type: 'open', name: 'excess', slots: 1, offer: {} })).toMatchObject({ code: 'too-many' });
  const polled = postWorker(node.url(), TENANT, { type: 'poll', ...revoked, cursor: 0, waitMs: 30_000 });
  const heartbeat = () => send(TENANT, { type: 'heartbeat', ...revoked });
  await expect.poll(heartbeat, { timeout: 20_000 }).toMatchObject({ isPolling: true });
  const tokens = readTokenList(node.file('tokens.json'));
  grantRoles(node.file('tokens.json'));
  expect(await (await polled).text()).toMatch(/"code":"ended"|token is unknown/);
  // Restoring the token does not bring the session back.
  writeTokenList(node.file('tokens.json'), tokens);
  expect(await heartbeat()).toMatchObject({ code: 'ended' });
  expect(await send(tokenOf('worker'), { type: 'heartbeat', ...kept })).toMatchObject({ type: 'renewed' });
});

/** Sends a request with `node:http`, which adds no `user-agent`, as Orrery's own workers do. */
async function sendBare(headers: object, body: object): Promise<unknown> {
  const own = { authorization: `Bearer ${tokenOf('worker')}`, 'content-type': 'application/json', ...headers };
  const sent = httpRequest(new URL('/api/v1/worker', node.url()), { method: 'POST', headers: own });
  const [response] = (await once(sent.end(JSON.stringify(body)), 'response')) as [IncomingMessage];
  return json(response);
}

const OLD_OFFER = { labels: [], queues: [], types: ['function old'] };

it.each([
  { type: 'open', name: 'old' },
  { type: 'resume', session: '@old', epoch: 2, attempts: [] },
])('the $type of a worker before 0.5.0 is refused with the upgrade step', async (request) => {
  expect(await sendBare({}, { ...request, slots: 1, offer: OLD_OFFER })).toEqual({
    type: 'refused',
    code: 'unsupported',
    message: expect.stringContaining('upgrade the worker'),
  });
});

it.each([
  ['of 0.5.0', { prefer: 'opaque-values' }, OLD_OFFER],
  ['with a user agent', { 'user-agent': 'mine' }, OLD_OFFER],
  ['with the offer of the manual', {}, { types: ['function old'], queues: [], labels: [] }],
])('a worker %s is not refused as old', async (_, headers, offer) => {
  const response = await sendBare(headers, { type: 'open', name: 'new', slots: 1, offer });
  expect(response).not.toMatchObject({ code: 'unsupported' });
  expect(response).toHaveProperty('type');
});
