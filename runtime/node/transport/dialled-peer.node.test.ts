import { createServer, type AddressInfo } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { Envelope } from '../../actor/envelope.js';
import { randomStream } from '../../random.js';
import { PlainCodec } from './codec.js';
import type { TransportEvent } from './events.js';
import { encodeFrame, FRAME, MAGIC } from './frame.js';
import { encodeBatchLimit } from './handshake.js';
import type { TransportLimits } from './limits.js';
import { envelopeFrame, introduction, rawPeerOn, refusalIn, type RawPeer } from './raw-peer.fixture.js';
import { TcpTransport } from './tcp-transport.js';

const HOST = '127.0.0.1';
const POLL_OPTIONS = { timeout: 20_000, interval: 2 };
const closers: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

const message: Envelope = {
  from: 'n1/a',
  to: 'n2/b',
  incarnation: 1,
  toIncarnation: 0,
  sequence: 1,
  causeStep: 1,
  lamport: 1,
  traceparent: '',
  schemaVersion: 1,
  correlation: 0,
  stamp: 0,
  message: { type: 'secret' },
};

interface Dialled {
  readonly transport: TcpTransport;
  readonly events: TransportEvent[];
  /** The connections that n1 has opened to n2's address. */
  readonly connections: RawPeer[];
  /** Sets the response to every future connection. */
  respondWith(...bytes: readonly Uint8Array[]): void;
}

/** Starts n1 with a queued message for n2, and a fake server at n2's address. */
async function dialled(limits: Partial<TransportLimits> = {}): Promise<Dialled> {
  const connections: RawPeer[] = [];
  const events: TransportEvent[] = [];
  let response: readonly Uint8Array[] = [];
  const server = createServer((socket) => {
    connections.push(rawPeerOn(socket));
    for (const bytes of response) socket.write(bytes);
  });
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  const transport = new TcpTransport({
    identity: {
      cluster: 'test',
      node: 'n1',
      incarnation: () => 1,
      schemaVersion: 1,
      acceptsSchema: { from: 1, to: 1 },
    },
    listen: { host: HOST, port: 0 },
    peers: { n2: { host: HOST, port: (server.address() as AddressInfo).port } },
    limits: { minBackoffMs: 2, maxBackoffMs: 10, ...limits },
    random: randomStream('n1'),
    received: () => undefined,
    event: (event) => events.push(event),
  });
  closers.push(async () => {
    await transport.close(0);
    for (const { socket } of connections) socket.destroy();
    server.close();
  });
  transport.send(message);
  return { transport, events, connections, respondWith: (...bytes) => void (response = bytes) };
}

const kindsOf = ({ frames }: RawPeer): readonly number[] => frames.map(({ kind }) => kind);

describe("a server at a peer's address", () => {
  it.each([
    ['is another node', { node: 'n3' }, 'wrong-node'],
    ['expects a different dialler', { to: 'n9' }, 'wrong-node'],
    ['belongs to another cluster', { cluster: 'other' }, 'wrong-cluster'],
    ['uses another schema', { schemaVersion: 2 }, 'wrong-version'],
    ['uses another protocol version', { protocolVersion: 99 }, 'wrong-version'],
  ])('that %s is refused and gets no messages, which go to the real peer later', async (_, changes, code) => {
    const n1 = await dialled();
    n1.respondWith(introduction(FRAME.welcome, changes));
    await n1.transport.open();
    await expect.poll(() => refusalIn(n1.connections[0]?.frames ?? []), POLL_OPTIONS).toMatchObject({ code });
    expect(n1.transport.isConnectedTo('n2')).toBe(false);
    n1.respondWith(introduction(FRAME.welcome));
    await expect.poll(() => kindsOf(n1.connections.at(-1)!), POLL_OPTIONS).toEqual([FRAME.hello, FRAME.envelope]);
    expect(n1.connections.slice(0, -1).flatMap(kindsOf)).not.toContain(FRAME.envelope);
    expect(n1.events).toMatchObject([
      { type: 'refused-by-peer', peer: 'n2', code },
      { type: 'peer-connected', peer: 'n2', peerIncarnation: 1 },
    ]);
  });

  it.each([
    ['before the handshake', []],
    ['after the handshake', [introduction(FRAME.welcome)]],
  ])('is disconnected if it sends a message %s', async (_, before) => {
    const n1 = await dialled();
    const magic = before.length === 0 ? [MAGIC] : [];
    n1.respondWith(...before, ...magic, envelopeFrame({ ...message, from: 'n2/b', to: 'n1/a' }));
    await n1.transport.open();
    await expect
      .poll(() => refusalIn(n1.connections[0]?.frames ?? []), POLL_OPTIONS)
      .toMatchObject({ code: 'malformed-frame' });
  });

  it('is reported again after a successful connection in between', async () => {
    const n1 = await dialled();
    n1.respondWith(introduction(FRAME.welcome, { cluster: 'other' }));
    await n1.transport.open();
    const reported = (): readonly string[] => n1.events.map(({ type }) => type);
    await expect.poll(reported, POLL_OPTIONS).toEqual(['refused-by-peer']);
    n1.respondWith(introduction(FRAME.welcome));
    await expect.poll(reported, POLL_OPTIONS).toContain('peer-connected');
    n1.respondWith(introduction(FRAME.welcome, { cluster: 'other' }));
    n1.connections.at(-1)!.socket.destroy();
    await expect
      .poll(reported, POLL_OPTIONS)
      .toEqual(['refused-by-peer', 'peer-connected', 'peer-disconnected', 'refused-by-peer']);
  });

  it('that stays silent is reported once and dialled again', async () => {
    const n1 = await dialled({ handshakeMs: 1_000 });
    await n1.transport.open();
    await expect.poll(() => n1.connections.length, POLL_OPTIONS).toBeGreaterThan(2);
    expect(n1.events).toMatchObject([{ type: 'refused-by-peer', peer: 'n2', code: 'handshake-timeout' }]);
  });
});

describe('a dropped message', () => {
  it('is reported when dropping starts, and counted every time', async () => {
    const { transport, events } = await dialled({ maxFrameBytes: 1000, maxQueuedMessages: 2 });
    const long = { ...message, message: { type: 'long', text: 'x'.repeat(1000) } as Envelope['message'] };
    for (const one of [long, message, long, message, message, long]) transport.send(one);
    expect(transport.counters.dropped).toEqual({ 'queue-full': 2, 'too-large': 3, 'too-old': 0, 'unknown-peer': 0 });
    expect(events.map((event) => (event.type === 'message-dropped' ? event.reason : event.type))).toEqual([
      'too-large',
      'queue-full',
      'too-large',
    ]);
  });

  it('reports each unknown node once, up to 64 nodes', async () => {
    const { transport, events } = await dialled();
    for (let round = 0; round < 2; round++) {
      for (let n = 10; n < 110; n++) transport.send({ ...message, to: `n${n}/b` });
    }
    expect(transport.counters.dropped['unknown-peer']).toBe(200);
    expect(events.map((event) => ('peer' in event ? event.peer : ''))).toEqual(
      Array.from({ length: 64 }, (_, n) => `n${n + 10}`),
    );
  });
});

describe('batches', () => {
  const codec = new PlainCodec();
  const sequencesOf = ({ frames }: RawPeer): readonly unknown[] =>
    frames
      .flatMap(({ kind, body }) =>
        kind === FRAME.batch
          ? [...codec.decodeBatch(body)]
          : kind === FRAME.envelope
            ? [codec.decodeEnvelope(body)]
            : [],
      )
      .map((decoded) => decoded.ok && decoded.value.sequence);

  /** Connects n1 to a peer that reads batches up to this size, and waits until n1 knows that. */
  async function batching(maxFrameBytes: number): Promise<Dialled> {
    const n1 = await dialled({ keepAliveMs: 60_000 });
    const pongs = [encodeBatchLimit(maxFrameBytes), Buffer.from('heard')].map((body) => encodeFrame(FRAME.pong, body));
    n1.respondWith(introduction(FRAME.welcome), ...pongs);
    await n1.transport.open();
    await expect.poll(() => n1.events.at(-1), POLL_OPTIONS).toMatchObject({ condition: 'heard' });
    return n1;
  }

  it("stay within the peer's frame limit, and keep the order with single frames", async () => {
    const n1 = await batching(100);
    const sequences = Array.from({ length: 30 }, (_, at) => at + 1);
    for (const sequence of sequences.slice(1)) n1.transport.send({ ...message, sequence });
    const peer = n1.connections[0]!;
    await expect.poll(() => sequencesOf(peer), POLL_OPTIONS).toEqual(sequences);
    expect(kindsOf(peer)).toContain(FRAME.batch);
    expect(peer.frames.slice(1).filter(({ body }) => body.length >= 100)).toEqual([]);
    expect(n1.transport.counters.sent).toBe(30);
  });

  it('are not sent to a peer that has returned to a release without them', async () => {
    const n1 = await batching(1000);
    n1.respondWith(introduction(FRAME.welcome));
    n1.connections[0]!.socket.destroy();
    await expect.poll(() => n1.events.filter(({ type }) => type === 'peer-connected'), POLL_OPTIONS).toHaveLength(2);
    for (const sequence of [2, 3]) n1.transport.send({ ...message, sequence });
    await expect
      .poll(() => kindsOf(n1.connections[1]!), POLL_OPTIONS)
      .toEqual([FRAME.hello, FRAME.envelope, FRAME.envelope]);
  });
});
