import { EventEmitter } from 'node:events';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { WatchStream } from './watch-stream.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const RETRY_MAX_MS = 1000;
const PRESENT_REVISION = 20;
const BROKEN = new Error('14 UNAVAILABLE: Connection dropped');

/** One gRPC stream. The test plays etcd's part. */
class FakeStream extends EventEmitter {
  readonly created: { watch_id: number; start_revision: number }[] = [];
  readonly cancel = vi.fn();

  write({ create_request: request }): void {
    if (request !== undefined) this.created.push(request);
  }

  async respond(fields: object): Promise<void> {
    const header = { revision: String(PRESENT_REVISION) };
    this.emit('data', {
      header,
      watch_id: this.created.at(-1)?.watch_id,
      compact_revision: '0',
      events: [],
      ...fields,
    });
    await vi.advanceTimersByTimeAsync(0);
  }

  async break(event = 'error'): Promise<void> {
    this.emit(event, BROKEN);
    await vi.advanceTimersByTimeAsync(RETRY_MAX_MS);
  }
}

/** Starts one watch on a connection with two endpoints. etcd has not confirmed it yet. */
async function watching(nextRevision = PRESENT_REVISION + 1) {
  const streams: FakeStream[] = [];
  const watch = vi.fn(async () => streams[streams.push(new FakeStream()) - 1]);
  const connection = {
    endpointCount: 2,
    inFlight: 0,
    present: () => ({ ask: (call) => call({ watchClient: { watch } }) }),
    awaitResponse() {
      connection.inFlight++;
      return () => connection.inFlight--;
    },
    leave: vi.fn(),
    renew: vi.fn(() => watches.leave()),
    noteResponse: vi.fn(),
    noteOutage: vi.fn(),
  };
  const watches = new WatchStream(connection);
  const watched = { request: { key: Buffer.from('a') }, nextRevision, take: vi.fn(), fail: vi.fn() };
  watches.add(watched);
  await vi.advanceTimersByTimeAsync(0);
  return { watches, watched, connection, streams, watch };
}

it.each(['error', 'end'])(
  'a watch resumes at its position if the stream emits "%s" before the confirmation',
  async (event) => {
    const { streams, connection } = await watching(10);
    await streams[0].break(event);
    await streams[1].respond({ created: true });
    expect(streams[1].created.map((request) => request.start_revision)).toEqual([0, 9]);
    await streams[1].respond({ created: true });
    expect(connection.inFlight).toBe(0);
    expect(connection.leave).toHaveBeenCalledOnce();
    expect(streams[0].cancel).toHaveBeenCalledOnce();
  },
);

it('ignores late events and errors of a stream that it has left', async () => {
  const { streams, watched } = await watching();
  await streams[0].break();
  await streams[0].respond({ created: true, canceled: true, compact_revision: '30' });
  await streams[0].break('end');
  expect(streams).toHaveLength(2);
  expect(watched.fail).not.toHaveBeenCalled();
});

it('reports an outage only when every endpoint has failed since the last confirmation', async () => {
  const { streams, connection } = await watching();
  await streams[0].break();
  await streams[1].break();
  await streams[2].respond({ created: true });
  await streams[2].break();
  await streams[3].break();
  expect(connection.noteOutage).not.toHaveBeenCalled();
  await streams[4].break();
  expect(connection.noteOutage).toHaveBeenCalledOnce();
});

it('backs off while no stream can be opened, and stops trying at close', async () => {
  const { watches, streams, watch } = await watching();
  watch.mockRejectedValue(BROKEN);
  await streams[0].break();
  await vi.advanceTimersByTimeAsync(10 * RETRY_MAX_MS);
  watch.mockClear();
  await vi.advanceTimersByTimeAsync(10 * RETRY_MAX_MS);
  expect(watch.mock.calls.length).toBeGreaterThanOrEqual(10);
  expect(watch.mock.calls.length).toBeLessThanOrEqual(20);
  watches.close();
  expect(vi.getTimerCount()).toBe(0);
});

it('logs in again when a watch is rejected, and fails the watch when it is rejected again', async () => {
  const { streams, watched, connection } = await watching();
  const rejection = { created: true, canceled: true, watch_id: '-1', cancel_reason: 'etcdserver: permission denied' };
  await streams[0].respond(rejection);
  await vi.advanceTimersByTimeAsync(RETRY_MAX_MS);
  expect(watched.fail).not.toHaveBeenCalled();
  await streams[1].respond(rejection);
  expect(watched.fail.mock.calls).toMatchObject([[{ error: 'invalid' }]]);
  expect(connection.renew).toHaveBeenCalledOnce();
  await streams[1].break();
  expect(streams).toHaveLength(2);
});
