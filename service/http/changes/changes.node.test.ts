import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Role } from '../../client/roles.js';
import { grantRoles, ServedNode, tokenOf } from '../served-node.fixture.js';
import type { Change } from './change.js';
import { MAX_WAITING_CHANGES, Subscription } from './subscription.js';

const POLLING = { timeout: 60_000 };

it('a slow subscriber gets every change up to the limit, and then the reason why the stream ended', async () => {
  const subscription = new Subscription(undefined);
  subscription.start();
  for (let n = 1; n < 3 * MAX_WAITING_CHANGES; n++) subscription.offer({ type: 'schedule', task: String(n) });
  const changes = (await subscription.toArray()) as Change[];
  expect(changes.length).toBe(MAX_WAITING_CHANGES + 1);
  expect(changes.slice(-2)).toMatchObject([{ task: String(MAX_WAITING_CHANGES - 1) }, { type: 'ended' }]);
});

describe.each([
  ['raft', {}],
  ['gossip', { coordinator: 'gossip', coordinatorOptions: undefined }],
] as const)('the changes of a cluster on %s', (_, coordination) => {
  const node = new ServedNode();
  beforeAll(() => node.start({}, coordination));
  afterAll(() => node.remove());

  async function follow(role: Role, query = '') {
    const { body } = await node.fetch(tokenOf(role), `changes${query}`);
    let text = '';
    const kept = new WritableStream<string>({ write: (piece) => void (text += piece) });
    const closed = body!
      .pipeThrough(new TextDecoderStream())
      .pipeTo(kept)
      .catch(() => undefined);
    const received = (): string[] =>
      [...text.matchAll(/^data: (.*)\n\n/gm)]
        .map(([, json]) => JSON.parse(json!) as Change)
        .filter(({ type }) => type !== 'status' && type !== 'heartbeat')
        .map(({ type, task = '', execution }) => `${task} ${execution?.state ?? type}`.trim());
    await expect.poll(received, POLLING).toContain('ready');
    return { received, closed };
  }

  it('arrive in order, for all tasks or for one', async () => {
    const [all, one] = [await follow('admin'), await follow('admin', '?task=good')];
    const definitions = `tasks:
      - { id: good, schedule: { delay: 1s }, run: { function: count } }
      - { id: good2, schedule: now, run: { function: fail }, retry: { maxAttempts: 1 } }
      - { id: report, schedule: { cron: '0 3 29 2 *' }, run: { function: count } }`;
    await node.fetch(tokenOf('operator'), 'tasks', definitions);
    await expect.poll(all.received, POLLING).toEqual(expect.arrayContaining(['good2 FAILED', 'report schedule']));
    await expect
      .poll(() => [...new Set(one.received())], POLLING)
      .toEqual(['ready', 'good PENDING', 'good RUNNING', 'good SUCCEEDED']);
  });

  it('are limited per client, and disconnecting frees a slot', async () => {
    const open = (): Promise<Response> => node.fetch(tokenOf('operator'), 'changes');
    const streams = await Promise.all(Array.from({ length: 17 }, open));
    expect(streams.filter(({ ok }) => !ok).map(({ status, headers }) => [status, headers.get('retry-after')])).toEqual([
      [429, '1'],
    ]);
    await Promise.all(streams.map(({ body }) => body?.cancel()));
    await expect.poll(async () => (await open()).status, POLLING).toBe(200);
  });

  it('end when the token is revoked', async () => {
    let isClosed = false;
    void (await follow('reader')).closed.then(() => (isClosed = true));
    grantRoles(node.file('tokens.json'), ['admin']);
    await expect.poll(() => isClosed, POLLING).toBe(true);
  });
});
