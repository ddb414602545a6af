import { expect, test, vi } from 'vitest';
import { WEB_CLOCK } from '../clock.js';
import { RequestQueue } from './request-queue.js';
import type { Cluster } from './settings.js';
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
