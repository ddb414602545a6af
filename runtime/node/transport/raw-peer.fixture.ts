import { connect, type Socket } from 'node:net';
import type { Envelope } from '../../actor/envelope.js';
import { PlainCodec } from './codec.js';
import { encodeFrame, FRAME, FrameReader, MAGIC, type FrameKind } from './frame.js';
import { PROTOCOL_VERSION, type Introduction } from './handshake.js';

const HOST = '127.0.0.1';
const codec = new PlainCodec();

export interface Frame {
  readonly kind: FrameKind;
  readonly body: Uint8Array;
}

/** A test's raw socket, which can send arbitrary bytes. It also collects the frames that it receives. */
export interface RawPeer {
  readonly socket: Socket;
  readonly frames: readonly Frame[];
  closed(): boolean;
}

/** Collects the frames received on a socket. */
export function rawPeerOn(socket: Socket): RawPeer {
  const frames: Frame[] = [];
  const reader = new FrameReader(1 << 20, (kind, body) => frames.push({ kind, body }));
  let closed = false;
  socket.on('data', (chunk: Buffer) => void reader.push(chunk));
  socket.on('error', () => undefined);
  socket.on('close', () => (closed = true));
  return { socket, frames, closed: () => closed };
}

export async function dialRaw(port: number): Promise<RawPeer> {
  const raw = rawPeerOn(connect({ host: HOST, port }));
  await new Promise<void>((resolve) => raw.socket.once('connect', resolve));
  return raw;
}

/** A valid handshake frame from n2 to n1. */
const SOUND: Introduction = {
  protocolVersion: PROTOCOL_VERSION,
  schemaVersion: 1,
  cluster: 'test',
  node: 'n2',
  incarnation: 1,
  to: 'n1',
};

type Changes = Partial<Introduction> & Record<string, unknown>;

/** The first bytes that n2 sends: a hello if it dialled, or a welcome if it was dialled. */
export function introduction(kind: typeof FRAME.hello | typeof FRAME.welcome, changes: Changes = {}): Uint8Array {
  return Buffer.concat([MAGIC, encodeFrame(kind, codec.encode({ ...SOUND, ...changes } as never))]);
}

export function envelopeFrame(envelope: Envelope): Uint8Array {
  return encodeFrame(FRAME.envelope, codec.encodeEnvelope(envelope));
}

/** The refusal among the received frames, if any. */
export function refusalIn(frames: readonly Frame[]): unknown {
  const frame = frames.find(({ kind }) => kind === FRAME.refuse);
  const decoded = frame === undefined ? undefined : codec.decode(frame.body);
  return decoded?.ok === true ? decoded.value : undefined;
}
