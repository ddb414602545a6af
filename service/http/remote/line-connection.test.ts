import { text } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { RateLimit } from '../access/client-limits.js';
import { ConnectionPool } from './connection-pool.js';
import { LineConnection } from './line-connection.js';

const LINES = 2_000;

class TestConnection extends LineConnection {
  received = 0;

  constructor(
    pool: ConnectionPool,
    private readonly response: object | undefined,
  ) {
    super(pool, { name: 'test', role: 'producer' });
    this.end('{}\n'.repeat(LINES));
    onTestFinished(() => void this.destroy());
  }

  protected get owesResponses(): boolean {
    return this.received < LINES;
  }

  protected receive(): void {
    this.received++;
    if (this.response === undefined) this.occupy(1);
    else this.send(this.response);
  }

  finish(count: number): void {
    this.release(count);
  }
}

async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await nextTurn();
}

const poolAt = (perSecond: number) => new ConnectionPool(new RateLimit(perSecond));

it('starts no more requests until a slow client reads, and then answers them all', async () => {
  const connection = new TestConnection(poolAt(1e6), { padding: 'x'.repeat(2_000) });
  await settle();
  expect(connection.bufferedBytes).toBeLessThan(200_000);
  expect((await text(connection)).trim().split('\n')).toHaveLength(LINES);
});

it('limits the requests in flight per connection and per node', async () => {
  const pool = poolAt(1e6);
  const connections = Array.from({ length: 5 }, () => new TestConnection(pool, undefined));
  const total = () => connections.reduce((sum, { received }) => sum + received, 0);
  await settle();
  expect([Math.max(...connections.map(({ received }) => received)), total()]).toEqual([1_024, 4_096]);
  connections[0]!.finish(10);
  await settle();
  expect(total()).toBe(4_106);
});

it("pauses a connection that exceeds its token's rate", async () => {
  const connection = new TestConnection(poolAt(0.5), {}).resume();
  await settle();
  expect(connection.received).toBeLessThan(100);
});
