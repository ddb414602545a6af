import { connect } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { freePort } from '../../../test-support/free-port.js';
import type { Envelope } from '../../actor/envelope.js';
import { randomStream } from '../../random.js';
import { authority, stranger, tlsOf } from './certificates.fixture.js';
import type { TransportEvent } from './events.js';
import type { Endpoint } from './peer-table.js';
import type { TlsOptions } from './security.js';
import { TcpTransport } from './tcp-transport.js';

const HOST = '127.0.0.1';
const closers: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

interface Side {
  readonly transport: TcpTransport;
  readonly received: Envelope[];
  readonly events: TransportEvent[];
}

async function open(node: string, tls: TlsOptions, peers: Record<string, Endpoint>, port = 0): Promise<Side> {
  const received: Envelope[] = [];
  const events: TransportEvent[] = [];
  const transport = new TcpTransport({
    identity: { cluster: 'test', node, incarnation: () => 1, schemaVersion: 1, acceptsSchema: { from: 1, to: 1 } },
    listen: { host: HOST, port },
    peers,
    tls,
    limits: { minBackoffMs: 5, maxBackoffMs: 20 },
    random: randomStream(node),
    received: (envelope) => received.push(envelope),
    event: (event) => events.push(event),
  });
  await transport.open();
  closers.push(() => transport.close(50));
  return { transport, received, events };
}

async function until(what: string, holds: () => boolean): Promise<void> {
  for (let i = 0; i < 4000; i++) {
    if (holds()) return;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  throw new Error(`never happened: ${what}`);
}

const envelope: Envelope = {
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
  message: { type: 'hello' },
};
const NOWHERE: Endpoint = { host: HOST, port: await freePort() };

describe('mutual TLS', () => {
  it('connects peers whose certificates name them', async () => {
    const n2 = await open('n2', tlsOf('n2'), { n1: NOWHERE });
    const n1 = await open('n1', tlsOf('n1'), { n2: { host: HOST, port: n2.transport.port } });
    n1.transport.send(envelope);
    await until('it arrives', () => n2.received.length === 1);
    expect(n2.received).toEqual([envelope]);
  });

  it.each([
    ["presents another node's certificate", tlsOf('n3'), 'unproven-identity'],
    ['was certified by an unknown CA', tlsOf('n1', stranger), 'unproven-identity'],
  ])('refuses a peer that %s', async (_, tls, code) => {
    const n2 = await open('n2', tlsOf('n2'), { n1: NOWHERE });
    await open('n1', tls, { n2: { host: HOST, port: n2.transport.port } });
    await until('refused', () => n2.events.some((event) => event.type === 'connection-refused' && event.code === code));
    expect(n2.events.some(({ type }) => type === 'connection-accepted')).toBe(false);
  });

  it.each<[node: string, commonName: string, names: readonly (string | Uint8Array)[], isProven: boolean]>([
    ['n1', 'n1', [], true],
    ['n1', 'n1', ['web'], false],
    ['n1', 'web', ['web', 'n1'], true],
    ['n1', 'web', ['N1'], true],
    ['n1', 'web', ['n1.'], false],
    ['n1', 'web', ['web, DNS:n1'], false],
    ['n1', 'web', ['web", DNS:n1, "'], false],
    ['n1', 'web', ['n1\0.web'], false],
    ['n1', 'n1', [Uint8Array.of(10, 0, 0, 1)], true],
    ['10.0.0.1', 'web', [Uint8Array.of(10, 0, 0, 1)], false],
    ['n1.shop.example', 'web', ['*.shop.example'], true],
    ['a.n1.shop.example', 'web', ['*.shop.example'], false],
  ])(
    'node %s with the common name %s and the alternative names %j is authenticated: %s',
    async (node, cn, names, isProven) => {
      const n2 = await open('n2', tlsOf('n2'), { [node]: NOWHERE });
      await open(node, tlsOf(cn, authority, names), { n2: { host: HOST, port: n2.transport.port } });
      await until('judged', () => n2.events.some(({ type }) => /^connection-(refused|accepted)$/.test(type)));
      const [verdict] = n2.events.filter(({ type }) => type.startsWith('connection-'));
      if (isProven) expect(verdict).toMatchObject({ type: 'connection-accepted', peer: node });
      else
        expect(verdict).toMatchObject({
          code: 'unproven-identity',
          reason: expect.stringContaining(`not name ${node};`),
        });
    },
  );

  it('sends nothing to a server that is not the dialled peer', async () => {
    const n2 = await open('n2', tlsOf('n3'), { n1: NOWHERE });
    const n1 = await open('n1', tlsOf('n1'), { n2: { host: HOST, port: n2.transport.port } });
    n1.transport.send(envelope);
    await until('noticed', () => n1.events.some((e) => e.type === 'refused-by-peer' && e.code === 'unproven-identity'));
    expect(n1.transport.counters.sent).toBe(0);
  });

  it('refuses a plaintext connection', async () => {
    const n2 = await open('n2', tlsOf('n2'), { n1: NOWHERE });
    const socket = connect({ host: HOST, port: n2.transport.port });
    socket.on('error', () => undefined);
    socket.write('ORRY hello');
    await until('refused', () => n2.events.some((e) => e.type === 'connection-refused' && e.reason.includes('no TLS')));
    socket.destroy();
  });
});
