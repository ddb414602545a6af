import { expect, test, vi } from 'vitest';
import { KEEP_ALIVE_MS } from '../../service/control/wire.js';
import { WEB_CLOCK } from '../clock.js';
import { RequestQueue } from './request-queue.js';
import { ScriptedTransport } from './scripted-transport.fixture.js';
import { clusterOf, type Cluster } from './settings.js';
import type { Receiver, Transport } from './transport.js';

test('a call that is reported as not sent is in no request that is still connecting', async () => {
  vi.useFakeTimers();
  const connecting = new Map<Receiver, string | undefined>();
  const transport: Transport = {
    send(_url, _headers, body, receiver) {
      connecting.set(receiver, body);
      return { mayHaveArrived: false, abort: () => void connecting.delete(receiver) };
    },
  };
  const cluster = { urls: ['http://a', 'http://b', 'http://c'], requestTimeoutMs: 1_000 } as unknown as Cluster;
  const queue = new RequestQueue(cluster, transport, WEB_CLOCK);
  const older = queue.call({ verb: 'older' }, 'idempotent');
  await vi.advanceTimersByTimeAsync(500);
  for (const receiver of connecting.keys()) receiver.end({ message: 'refused', code: 'ECONNREFUSED' });
  connecting.clear();
  void queue.call({ verb: 'newer' }, 'idempotent');
  await vi.advanceTimersByTimeAsync(100);
  expect([...connecting.values()]).toEqual([expect.stringMatching(/older.*newer/s)]);

  await vi.advanceTimersByTimeAsync(700);
  expect(await older).toMatchObject({ ok: false, mayHaveHappened: false });
  expect([...connecting.values()]).toEqual(['{"id":2,"verb":"newer"}\n']);
  queue.close();
});

test('a call that only meets refused connections is reported as not sent, whenever its last backoff ends', async () => {
  vi.useFakeTimers();
  // Like `fetch`, this transport knows that a request has not arrived only once the connection is refused.
  const transport: Transport = {
    send(_url, _headers, _body, receiver) {
      const sent = { mayHaveArrived: true, abort: () => clearTimeout(refusal) };
      const refusal = setTimeout(() => {
        sent.mayHaveArrived = false;
        receiver.end({ message: 'refused', code: 'ECONNREFUSED' });
      }, 30);
      return sent;
    },
  };
  const cluster = { urls: ['http://a'], requestTimeoutMs: 2_000, remedies: {} } as unknown as Cluster;
  const random = vi.spyOn(Math, 'random');
  for (let percent = 0; percent < 100; percent++) {
    random.mockReturnValue(percent / 100);
    const outcome = new RequestQueue(cluster, transport, WEB_CLOCK).call({ verb: 'submit' }, 'idempotent');
    await vi.advanceTimersByTimeAsync(10_000);
    expect(await outcome, `jitter ${percent} %`).toMatchObject({ ok: false, mayHaveHappened: false });
  }
  random.mockRestore();
});

const done = (id: number) => ({ id, ok: true, result: { type: 'done' } });

/** A queue for two members, whose requests the test responds to. */
function scripted(requestTimeoutMs = 60_000) {
  vi.useFakeTimers();
  const transport = new ScriptedTransport();
  const cluster = clusterOf({ url: ['https://a.invalid', 'https://b.invalid'], requestTimeoutMs });
  return { queue: new RequestQueue(cluster, transport, WEB_CLOCK), sent: transport.sent };
}

test.each([
  ['closes the POST', { id: null, ok: false, error: 'stopping', mayHaveHappened: false }],
  ['sends another kind of line', { id: 1, ok: true }],
  ['stays silent', undefined],
])('if a member %s, only the calls that are safe to repeat go to the next member', async (_, line) => {
  const { queue, sent } = scripted();
  const outcomes = [queue.call({ verb: 'safe' }, 'idempotent'), queue.call({ verb: 'unsafe' }, 'once')];
  await vi.advanceTimersByTimeAsync(100);
  if (line !== undefined) sent[0]!.start().write(line);
  await vi.advanceTimersByTimeAsync(line === undefined ? KEEP_ALIVE_MS + 3_200 : 100);
  expect(sent).toMatchObject([{ isAborted: true }, { body: '{"id":1,"verb":"safe"}\n' }]);
  expect(sent[1]!.url).not.toBe(sent[0]!.url);
  sent[1]!.start().write(done(1)).end();
  expect(await Promise.all(outcomes)).toMatchObject([{ ok: true }, { ok: false, mayHaveHappened: true }]);
});

test('a response to a call that has timed out does not disturb the others in its POST', async () => {
  const { queue, sent } = scripted(1_000);
  const older = queue.call({ verb: 'older' }, 'read');
  await vi.advanceTimersByTimeAsync(500);
  sent[0]!.receiver.end({ message: 'reset' });
  const newer = queue.call({ verb: 'newer' }, 'once');
  await vi.advanceTimersByTimeAsync(800);
  expect(await older).toMatchObject({ ok: false });
  sent[1]!.start().write(done(1), done(2)).end();
  expect([await newer, queue.requestCount]).toMatchObject([{ ok: true }, 0]);
});

test('watches go back to long polls if a streamed POST stays silent', async () => {
  const { queue, sent } = scripted();
  void queue.call({ verb: 'result' }, 'watch');
  await vi.advanceTimersByTimeAsync(100);
  sent[0]!.start().write('');
  await vi.advanceTimersByTimeAsync(1_000);
  sent[0]!.end();
  await vi.advanceTimersByTimeAsync(KEEP_ALIVE_MS + 3_500);
  expect(sent.map(({ headers }) => headers['prefer']!.includes('wait='))).toEqual([true, false, true]);
  queue.close();
});

test('batches grow again a minute after a proxy has refused one for its size', async () => {
  const { queue, sent } = scripted();
  const callTwice = () => [1, 2].map(() => void queue.call({ text: 'x'.repeat(2_000) }, 'idempotent'));
  void queue.call({ verb: 'keeps the timer running' }, 'watch');
  callTwice();
  await vi.advanceTimersByTimeAsync(100);
  sent[1]!.start(413, {}).end();
  await vi.advanceTimersByTimeAsync(100);
  expect(sent.slice(2).map(({ body }) => JSON.parse(body).id)).toEqual([2, 3]);
  for (const exchange of sent.slice(2))
    exchange
      .start()
      .write(done(JSON.parse(exchange.body).id))
      .end();
  sent[0]!.start();
  for (let second = 0; second < 60; second++) {
    sent[0]!.write('');
    await vi.advanceTimersByTimeAsync(1_000);
  }
  callTwice();
  await vi.advanceTimersByTimeAsync(100);
  expect(sent.at(-1)!.body).toMatch(/"id":4.*"id":5/s);
  queue.close();
});

test('closing fails a call in flight as unknown, and a later call as not sent', async () => {
  const { queue } = scripted();
  const inFlight = queue.call({ verb: 'submit' }, 'idempotent');
  await vi.advanceTimersByTimeAsync(100);
  queue.close();
  expect([await inFlight, await queue.call({ verb: 'submit' }, 'idempotent')]).toMatchObject([
    { ok: false, mayHaveHappened: true },
    { ok: false, mayHaveHappened: false },
  ]);
});

/** Two watches in two streamed POSTs, which the queue has just merged into a third. */
async function merged() {
  const { queue, sent } = scripted();
  const outcomes: object[] = [];
  for (const at of [0, 1]) {
    void queue.call({ verb: 'result' }, 'watch').then((outcome) => outcomes.push(outcome));
    await vi.advanceTimersByTimeAsync(1);
    sent[at]!.start().write('');
  }
  await vi.advanceTimersByTimeAsync(2_100);
  expect(sent).toHaveLength(3);
  return { queue, sent, outcomes };
}

test('a result that arrives during a merge reaches its caller, although the store no longer has it', async () => {
  const { queue, sent, outcomes } = await merged();
  sent[0]!.write(done(1));
  sent[2]!.start().write({ id: 1, ok: true, result: { type: 'not-kept' } });
  await vi.advanceTimersByTimeAsync(0);
  expect(outcomes).toEqual([done(1)]);
  expect(queue.watchCount).toBe(1);
  queue.close();
  expect(sent.map(({ isAborted }) => isAborted)).toEqual([true, true, true]);
});

test('merged POSTs are closed after a second, and their failures resend nothing', async () => {
  const { queue, sent } = await merged();
  sent[2]!.start().write('');
  sent[0]!.write({ id: 1, ok: false, error: 'no leader', mayHaveHappened: false }).end();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(sent.slice(1).map(({ isAborted }) => isAborted)).toEqual([true, false]);
  queue.close();
});

test.each([
  ['old', [0, 1], [2]],
  ['new', [2, 2], [0, 1]],
])('no POST stays open once the %s ones of a merge have answered every watch', async (_age, answering, others) => {
  const { queue, sent } = await merged();
  sent[2]!.start();
  for (const [index, at] of answering.entries()) sent[at]!.write(done(index + 1));
  expect(queue.watchCount).toBe(0);
  for (const at of others) expect(sent[at]!.isAborted).toBe(true);
});
