import { connect, createServer, type AddressInfo } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { Envelope } from '../../actor/envelope.js';
import { PlainCodec } from './codec.js';
import type { TransportEvent } from './events.js';
import { encodeFrame, FRAME, FrameReader, MAGIC } from './frame.js';
import { validateIntroduction, PROTOCOL_VERSION, type Identity, type Introduction } from './handshake.js';
import type { TransportLimits } from './limits.js';
import type { Endpoint } from './peer-table.js';
import { TcpTransport } from './tcp-transport.js';

const HOST = '127.0.0.1';
const POLL_OPTIONS = { timeout: 20_000, interval: 2 };
const closers: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

interface Side {
  readonly transport: TcpTransport;
  readonly received: Envelope[];
  readonly events: TransportEvent[];
  /** The minimum and maximum of each random backoff delay. */
  readonly waits: (readonly [number, number])[];
}

async function open(
  node: string,
  peers: Record<string, Endpoint>,
  limits: Partial<TransportLimits> = {},
  cluster = 'test',
): Promise<Side> {
  const side = { received: [] as Envelope[], events: [] as TransportEvent[], waits: [] as [number, number][] };
  const transport = new TcpTransport({
    identity: { ...identityOf(node), cluster },
    listen: { host: HOST, port: 0 },
    peers,
    limits: { minBackoffMs: 2, maxBackoffMs: 9, ...limits },
    random: { uint32: () => 0, between: (low, high) => (side.waits.push([low, high]), low) },
    received: (envelope) => side.received.push(envelope),
    event: (event) => side.events.push(event),
  });
  await transport.open();
  closers.push(() => transport.close(50));
  return { transport, ...side };
}

function identityOf(node: string): Identity {
  return { cluster: 'test', node, incarnation: () => 1, schemaVersion: 3, acceptsSchema: { from: 2, to: 4 } };
}

function envelope(sequence: number): Envelope {
  const counters = { incarnation: 1, toIncarnation: 0, sequence, causeStep: 1, lamport: 1, correlation: 0, stamp: 0 };
  const message = { type: 'numbered', text: 'x'.repeat(100) } as Envelope['message'];
  return { from: 'n1/a', to: 'n2/b', ...counters, traceparent: '', schemaVersion: 3, message };
}

/** A TCP proxy. It closes connections until it is given a target port. */
async function way(): Promise<{ endpoint: Endpoint; lead: (port: number) => void; cut: () => void }> {
  let to = 0;
  const cuts = new Set<() => void>();
  const server = createServer((inner) => {
    inner.on('error', () => undefined);
    if (to === 0) return void inner.destroy();
    const outer = connect({ host: HOST, port: to });
    outer.on('error', () => undefined);
    inner.pipe(outer).pipe(inner);
    const cut = (): void => void (inner.destroy(), outer.destroy());
    cuts.add(cut);
    inner.on('close', cut);
  });
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  const cut = (): void => {
    for (const one of cuts) one();
    cuts.clear();
  };
  closers.push(() => (cut(), void server.close()));
  return {
    endpoint: { host: HOST, port: (server.address() as AddressInfo).port },
    lead: (port) => void (to = port),
    cut,
  };
}

describe('an outgoing link', () => {
  it('redials with exponential backoff up to the maximum, and reports the failure once', async () => {
    const n2 = await open('n2', { n1: (await way()).endpoint }, {}, 'other');
    const n1 = await open('n1', { n2: { host: HOST, port: n2.transport.port } });
    await expect.poll(() => n1.waits.length, POLL_OPTIONS).toBeGreaterThan(4);
    expect(n1.waits.slice(0, 5)).toEqual([
      [1, 2],
      [2, 4],
      [4, 8],
      [5, 9],
      [5, 9],
    ]);
    expect(n1.events).toMatchObject([{ type: 'refused-by-peer', peer: 'n2', code: 'wrong-cluster' }]);
  });

  it('resets its backoff after a successful connection', async () => {
    const { endpoint, lead, cut } = await way();
    const n1 = await open('n1', { n2: endpoint });
    const n2 = await open('n2', { n1: endpoint });
    await expect.poll(() => n1.waits.length, POLL_OPTIONS).toBeGreaterThan(3);
    lead(n2.transport.port);
    await expect.poll(() => n1.transport.isConnectedTo('n2'), POLL_OPTIONS).toBe(true);
    const tries = n1.waits.length;
    cut();
    await expect.poll(() => n1.waits.length, POLL_OPTIONS).toBeGreaterThan(tries);
    expect(n1.waits[tries]).toEqual([1, 2]);
    expect(n1.events.filter(({ type }) => type === 'peer-disconnected')).toHaveLength(1);
  });

  it('stays open while idle, because of keep-alives', async () => {
    const limits = { keepAliveMs: 10, maxSilentKeepAlives: 10 };
    const n2 = await open('n2', { n1: (await way()).endpoint }, limits);
    const n1 = await open('n1', { n2: { host: HOST, port: n2.transport.port } }, limits);
    await expect.poll(() => n1.transport.isConnectedTo('n2'), POLL_OPTIONS).toBe(true);
    await new Promise((resolve) => setTimeout(resolve, 300));
    const reported = [...n1.events, ...n2.events].map(({ type }) => type);
    expect(reported.sort()).toEqual(['connection-accepted', 'peer-connected']);
  });

  it('drops and counts messages that were queued for too long', async () => {
    const { endpoint, lead } = await way();
    const n1 = await open('n1', { n2: endpoint }, { maxQueuedMs: 0 });
    const n2 = await open('n2', { n1: endpoint });
    for (let sequence = 1; sequence <= 3; sequence++) n1.transport.send(envelope(sequence));
    lead(n2.transport.port);
    await expect.poll(() => n1.transport.isConnectedTo('n2'), POLL_OPTIONS).toBe(true);
    n1.transport.send(envelope(4));
    await expect.poll(() => n2.received.map(({ sequence }) => sequence), POLL_OPTIONS).toEqual([4]);
    expect(n1.transport.counters).toMatchObject({ sent: 1, dropped: { 'too-old': 3, 'queue-full': 0 } });
    expect(n1.transport.counters.sentBytes).toBeGreaterThan(100);
    expect(n2.transport.counters).toMatchObject({ received: 1 });
    expect(n2.transport.counters.receivedBytes).toBeGreaterThan(100);
  });

  it('delivers a burst that is larger than the socket buffer', async () => {
    const n2 = await open('n2', { n1: (await way()).endpoint });
    const n1 = await open('n1', { n2: { host: HOST, port: n2.transport.port } });
    await expect.poll(() => n1.transport.isConnectedTo('n2'), POLL_OPTIONS).toBe(true);
    const message = { type: 'long', text: 'x'.repeat(400_000) } as Envelope['message'];
    for (let sequence = 1; sequence <= 30; sequence++) n1.transport.send({ ...envelope(sequence), message });
    await expect.poll(() => n2.received.length, POLL_OPTIONS).toBe(30);
    expect(n1.transport.counters).toMatchObject({ sent: 30, dropped: { 'queue-full': 0 } });
  });

  it('does not redial after close, whether or not it was connected', async () => {
    const n2 = await open('n2', { n1: (await way()).endpoint });
    const n1 = await open('n1', { n2: { host: HOST, port: n2.transport.port }, n3: (await way()).endpoint });
    await expect.poll(() => n1.transport.isConnectedTo('n2'), POLL_OPTIONS).toBe(true);
    await expect.poll(() => n1.waits.length, POLL_OPTIONS).toBeGreaterThan(1);
    const closing = n1.transport.close(50);
    const tries = n1.waits.length;
    await closing;
    await expect.poll(() => n2.events.map(({ type }) => type), POLL_OPTIONS).toContain('connection-lost');
    expect(n1.waits.length).toBe(tries);
    expect(n1.transport.isConnectedTo('n2')).toBe(false);
  });
});

describe('a peer that reconnects', () => {
  it('replaces its earlier connection, whose closing does not affect the new one', async () => {
    const n1 = await open('n1', { n2: (await way()).endpoint });
    const codec = new PlainCodec();
    const said: Introduction = {
      protocolVersion: PROTOCOL_VERSION,
      schemaVersion: 3,
      cluster: 'test',
      node: 'n2',
      to: 'n1',
      incarnation: 4,
    };
    const join = async (
      incarnation: number,
    ): Promise<{ kinds: number[]; isClosed: () => boolean; tell: (sequence: number) => void }> => {
      const kinds: number[] = [];
      const reader = new FrameReader(1 << 20, (kind) => void kinds.push(kind));
      const socket = connect({ host: HOST, port: n1.transport.port });
      let isClosed = false;
      socket.on('data', (chunk) => void reader.push(chunk)).on('error', () => undefined);
      socket.on('close', () => (isClosed = true));
      closers.push(() => void socket.destroy());
      socket.write(MAGIC);
      socket.write(encodeFrame(FRAME.hello, codec.encode({ ...said, incarnation })));
      await expect.poll(() => kinds, POLL_OPTIONS).toContain(FRAME.welcome);
      const tell = (sequence: number): void => {
        const sent = { ...envelope(sequence), from: 'n2/b', to: 'n1/a', incarnation };
        socket.write(encodeFrame(FRAME.envelope, codec.encodeEnvelope(sent)));
      };
      return { kinds, isClosed: () => isClosed, tell };
    };
    const first = await join(4);
    const second = await join(4);
    await expect.poll(first.isClosed, POLL_OPTIONS).toBe(true);
    const third = await join(5);
    await expect.poll(second.isClosed, POLL_OPTIONS).toBe(true);
    third.tell(7);
    await expect.poll(() => n1.received.map(({ sequence }) => sequence), POLL_OPTIONS).toEqual([7]);
    expect(third.isClosed()).toBe(false);
    expect(n1.events.filter(({ type }) => type === 'connection-lost')).toHaveLength(2);
  });
});

describe('an introduction', () => {
  const said: Introduction = {
    protocolVersion: PROTOCOL_VERSION,
    schemaVersion: 3,
    cluster: 'test',
    node: 'n2',
    incarnation: 1,
    to: 'n1',
  };
  const verdictOf = (changes: Partial<Introduction>, dialled?: string): string | undefined =>
    validateIntroduction(identityOf('n1'), { ...said, ...changes }, dialled)?.code;

  it('is accepted from the expected node with a supported schema version', () => {
    for (const schemaVersion of [2, 3, 4]) expect(verdictOf({ schemaVersion }), String(schemaVersion)).toBeUndefined();
    // `outdated-version` invites the peer to retry with a newer version.
    expect([verdictOf({ schemaVersion: 1 }), verdictOf({ schemaVersion: 5 })]).toEqual([
      'outdated-version',
      'wrong-version',
    ]);
    expect([verdictOf({}, 'n2'), verdictOf({}, 'n3')]).toEqual([undefined, 'wrong-node']);
    expect(verdictOf({ incarnation: 0 })).toBe('wrong-version');
    expect(verdictOf({ node: 'n/2' })).toBe('wrong-node');
  });
});
