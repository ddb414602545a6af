import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { EtcdConnection } from './connection.js';

describe('the connection to etcd', () => {
  const received: string[] = [];
  let connection: EtcdConnection;

  beforeEach(() => {
    vi.useFakeTimers();
    received.length = 0;
    connection = new EtcdConnection(
      { endpoints: ['127.0.0.1:1', '127.0.0.1:2'] },
      {
        reachable: () => received.push('reachable'),
        unreachable: (reason) => received.push(reason),
        moved: () => received.push('moved'),
      },
    );
  });
  afterEach(() => {
    connection.close();
    vi.useRealTimers();
  });

  it('backs off after every member has refused, and fails requests with the same error', async () => {
    const refuse = vi.fn(() => Promise.reject(new Error('14 UNAVAILABLE: No connection established')));
    const ask = async (): Promise<void> => {
      const refused = expect(connection.execute(refuse)).rejects.toMatchObject({ error: 'unavailable' });
      await vi.advanceTimersByTimeAsync(0);
      await refused;
    };
    await ask();
    const round = refuse.mock.calls.length;
    for (let again = 0; again < 10; again++) await ask();
    expect(refuse).toHaveBeenCalledTimes(round);
    await vi.advanceTimersByTimeAsync(250);
    await ask();
    expect(refuse).toHaveBeenCalledTimes(2 * round);
    expect(received.filter((what) => what !== 'moved')).toEqual([expect.stringContaining('No connection established')]);
  });

  it('ends the backoff as soon as a watch gets a response', async () => {
    const refused = connection.execute(() => Promise.reject(new Error('14 UNAVAILABLE: No connection established')));
    await Promise.all([
      expect(refused).rejects.toMatchObject({ error: 'unavailable' }),
      vi.advanceTimersByTimeAsync(0),
    ]);
    connection.noteResponse();
    expect(await connection.execute(async () => 'a response')).toBe('a response');
  });

  it('stays with a responsive member although one request is lost', async () => {
    const lost = connection.execute(
      (_, { deadline }) =>
        new Promise((_resolve, reject) => {
          const late = (): void => reject(new Error('4 DEADLINE_EXCEEDED: Deadline exceeded after 5.000s'));
          setTimeout(late, deadline.getTime() - Date.now() + 1);
        }),
    );
    const failed = expect(lost).rejects.toMatchObject({ error: 'unknown' });
    for (let asked = 0; asked < 12; asked++) {
      await connection.execute(async () => 'a response');
      await vi.advanceTimersByTimeAsync(500);
    }
    await failed;
    expect(received).toEqual([]);
  });

  it('reports no outage if one member disconnects and the next one works', async () => {
    await connection.execute(async () => 'a response');
    const broken = connection.execute(() => Promise.reject(new Error('14 UNAVAILABLE: read ECONNRESET')));
    await expect(broken).rejects.toMatchObject({ error: 'unknown' });
    await connection.execute(async () => 'another response');
    expect(received).toEqual(['moved']);
  });
});
