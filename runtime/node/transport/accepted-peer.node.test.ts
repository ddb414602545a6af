import { connect } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { freePort } from '../../../test-support/free-port.js';
import { randomStream } from '../../random.js';
import { BatchWriter, PlainCodec } from './codec.js';
import type { TransportEvent } from './events.js';
import { encodeFrame, FRAME } from './frame.js';
import type { TransportLimits } from './limits.js';
import { dialRaw, envelopeFrame, introduction, rawPeerOn, refusalIn, type RawPeer } from './raw-peer.fixture.js';
import { TcpTransport } from './tcp-transport.js';

const HOST = '127.0.0.1';
const POLL_OPTIONS = { timeout: 4000, interval: 2 };
const closers: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

const envelope = {
  from: 'n2/b',
  to: 'n1/a',
  incarnation: 1,
  toIncarnation: 0,
  sequence: 1,
  causeStep: 1,
  lamport: 1,
  traceparent: '',
  schemaVersion: 1,
  correlation: 0,
  stamp: 0,
  message: { type: 'm' },
};

/** Starts n1, whose peer list contains n2 and n1 itself. */
async function listening(
  limits: Partial<TransportLimits> = {},
): Promise<{ transport: TcpTransport; events: TransportEvent[]; join: () => Promise<RawPeer> }> {
  const events: TransportEvent[] = [];
  const nowhere = { host: HOST, port: await freePort() };
  const transport = new TcpTransport({
    identity: {
      cluster: 'test',
      node: 'n1',
      incarnation: () => 1,
      schemaVersion: 1,
      acceptsSchema: { from: 1, to: 1 },
    },
    listen: { host: HOST, port: 0 },
    peers: { n1: nowhere, n2: nowhere },
    limits,
    random: randomStream('n1'),
    received: () => undefined,
    event: (event) => event.type !== 'peer-unreachable' && events.push(event),
  });
  await transport.open();
  closers.push(() => transport.close(0));
  const join = async (): Promise<RawPeer> => {
    const raw = await dialRaw(transport.port);
    closers.push(() => void raw.socket.destroy());
    raw.socket.write(introduction(FRAME.hello));
    return raw;
  };
  return { transport, events, join };
}

const isWelcome = ({ frames }: RawPeer): boolean => frames.some(({ kind }) => kind === FRAME.welcome);
const lossesIn = (events: readonly TransportEvent[]): readonly string[] =>
  events.flatMap((event) => (event.type === 'connection-lost' ? [event.reason] : []));

describe('an incoming connection', () => {
  it('stays open when another one is refused for exceeding the limit', async () => {
    const n1 = await listening({ maxIncomingConnections: 1 });
    const first = await n1.join();
    await expect.poll(() => isWelcome(first), POLL_OPTIONS).toBe(true);
    const second = await n1.join();
    await expect.poll(second.closed, POLL_OPTIONS).toBe(true);
    expect([isWelcome(second), first.closed()]).toEqual([false, false]);
  });

  it('is closed immediately when the peer reconnects', async () => {
    const n1 = await listening();
    const first = await n1.join();
    await expect.poll(() => isWelcome(first), POLL_OPTIONS).toBe(true);
    await n1.join();
    await expect.poll(() => lossesIn(n1.events), POLL_OPTIONS).toEqual(['closed by this node']);
  });

  it('reports the reason given by either end when it is lost', async () => {
    const refused = encodeFrame(FRAME.refuse, new PlainCodec().encode({ code: 'stopping', reason: 'good night' }));
    const spoofed = envelopeFrame({ ...envelope, from: 'n3/b' });
    for (const [said, reason] of [
      [refused, 'stopping: good night'],
      [spoofed, 'spoofed-sender: n2 (incarnation 1) sent as n3/b (incarnation 1)'],
    ] as const) {
      const n1 = await listening();
      (await n1.join()).socket.write(said);
      await expect.poll(() => lossesIn(n1.events), POLL_OPTIONS).toEqual([reason]);
    }
  });

  it('delivers nothing of a batch after a spoofed sender', async () => {
    const n1 = await listening();
    const batch = new BatchWriter();
    for (const from of ['n2/b', 'n3/b', 'n2/b']) batch.add({ ...envelope, from }, Infinity);
    const raw = await n1.join();
    raw.socket.write(encodeFrame(FRAME.batch, batch.take()));
    await expect.poll(() => refusalIn(raw.frames), POLL_OPTIONS).toMatchObject({ code: 'spoofed-sender' });
    expect(n1.transport.counters.received).toBe(1);
  });

  it('does not block shutdown if the peer never closes its end', async () => {
    const n1 = await listening();
    const raw = rawPeerOn(connect({ host: HOST, port: n1.transport.port, allowHalfOpen: true }));
    closers.push(() => void raw.socket.destroy());
    raw.socket.write(introduction(FRAME.hello));
    await expect.poll(() => isWelcome(raw), POLL_OPTIONS).toBe(true);
    await n1.transport.close(20);
    expect(n1.transport.port).toBe(0);
  });

  it('is refused if a name in its hello is longer than 256 characters', async () => {
    const n1 = await listening();
    const raw = await dialRaw(n1.transport.port);
    closers.push(() => void raw.socket.destroy());
    raw.socket.write(introduction(FRAME.hello, { cluster: 'x'.repeat(257) }));
    await expect
      .poll(() => refusalIn(raw.frames), POLL_OPTIONS)
      .toMatchObject({ reason: '$.cluster: expected a string of at most 256 characters' });
  });
});

it('a node is not its own peer, even if its configuration lists it', async () => {
  const { transport } = await listening();
  transport.send({ ...envelope, from: 'n1/a', to: 'n1/b' });
  expect(transport.counters.dropped['unknown-peer']).toBe(1);
});
