import { isNodeId, type NodeId } from '../../actor/address.js';
import type { Plain } from '../../schema/data.js';
import { t, type Infer, type Type } from '../../schema/schema.js';
import type { Decoded, PlainCodec } from './codec.js';

/** The version of the framing and the handshake. Peers must use the same one. */
export const PROTOCOL_VERSION = 2;
/** The frame size limit until the handshake completes. */
export const MAX_HANDSHAKE_FRAME_BYTES = 4096;

const LONGEST_TEXT = 256;
const shortString: Type<string> = {
  describes: `a string of at most ${LONGEST_TEXT} characters`,
  check: (value, path) =>
    typeof value === 'string' && value.length <= LONGEST_TEXT
      ? undefined
      : `${path}: expected a string of at most ${LONGEST_TEXT} characters`,
};

/** The first frame in each direction identifies the sender: `hello` from the dialler, `welcome` from the acceptor. */
const introductionType = t.object({
  protocolVersion: t.int,
  schemaVersion: t.int,
  cluster: shortString,
  node: shortString,
  incarnation: t.int,
  /** The node that the sender expects at the other end. */
  to: shortString,
});
export type Introduction = Infer<typeof introductionType>;

const refusalType = t.object({ code: shortString, reason: t.string });
/** The last frame before a connection is deliberately closed. `code` is stable, and `reason` is human-readable. */
export type Refusal = Infer<typeof refusalType>;

export type RefusalCode =
  | 'wrong-protocol'
  | 'wrong-version'
  /** The cluster has been upgraded. A peer that understands the newer version can reconnect using that version. */
  | 'outdated-version'
  /**
   * The peer's version is below this build's oldest, but the cluster has not been upgraded yet. An earlier release must
   * not retry with a newer version, because it would store that version and lock out its own peers.
   */
  | 'too-old'
  | 'wrong-cluster'
  | 'wrong-node'
  | 'unknown-peer'
  | 'unproven-identity'
  | 'stale-incarnation'
  | 'too-many-connections'
  | 'handshake-timeout'
  | 'frame-too-large'
  | 'malformed-frame'
  | 'damaged-frame'
  | 'spoofed-sender'
  | 'silent'
  /** Not an error: the connecting side closed the connection on purpose and is about to reconnect. */
  | 'renewing'
  | 'stopping';

/** What this node announces in a handshake and requires of its peers. */
export interface Identity {
  readonly cluster: string;
  readonly node: NodeId;
  readonly incarnation: () => number;
  readonly schemaVersion: number;
  /** The version that the cluster is known to have reached, if that is below `schemaVersion`. A dialler offers it first. */
  readonly storedSchema?: number | undefined;
  /** The oldest and newest schema version that a peer may use. */
  readonly acceptsSchema: { readonly from: number; readonly to: number };
  /**
   * Called with the schema version of an accepted peer. If that version is newer than this node's, the whole cluster
   * has been upgraded.
   */
  heardSchema?(schemaVersion: number): void;
  /** See `NodeOptions.condition`. */
  condition?(peer: NodeId): string;
}

/** @param schemaVersion The version to offer, if it differs from the node's own. */
export function introductionOf(own: Identity, to: NodeId, schemaVersion = own.schemaVersion): Introduction {
  return {
    protocolVersion: PROTOCOL_VERSION,
    schemaVersion,
    cluster: own.cluster,
    node: own.node,
    incarnation: own.incarnation(),
    to,
  };
}

/** Validates a peer's handshake frame. `node` is the peer that was dialled, or undefined for an incoming connection. */
export function validateIntroduction(own: Identity, said: Introduction, node: NodeId | undefined): Refusal | undefined {
  if (said.protocolVersion !== PROTOCOL_VERSION) {
    return refusal(
      'wrong-version',
      `protocol version ${said.protocolVersion}, ${own.node} speaks ${PROTOCOL_VERSION}; run the same release`,
    );
  }
  if (said.cluster !== own.cluster) {
    return refusal(
      'wrong-cluster',
      `cluster ${quote(said.cluster)}, ${own.node} belongs to ${quote(own.cluster)}; check "cluster"`,
    );
  }
  if (said.to !== own.node) {
    return refusal(
      'wrong-node',
      `expected node ${quote(said.to)} but reached ${own.node}; check the addresses under "peers"`,
    );
  }
  if (!isNodeId(said.node) || said.node === own.node || (node !== undefined && said.node !== node)) {
    return refusal(
      'wrong-node',
      `node ${quote(said.node)} is not the expected peer; check the addresses under "peers"`,
    );
  }
  const { from, to } = own.acceptsSchema;
  if (said.schemaVersion > to) {
    return refusal(
      'wrong-version',
      `message schema ${said.schemaVersion}, ${own.node} accepts ${from}..${to}; run releases that have a version in common`,
    );
  }
  if (said.incarnation < 1) return refusal('wrong-version', 'the incarnation must be at least 1');
  return findOutdated(own, said.schemaVersion);
}

/** Returns a refusal if a peer's schema version is older than the cluster's. */
export function findOutdated(own: Identity, schemaVersion: number): Refusal | undefined {
  const { node, storedSchema } = own;
  const { from } = own.acceptsSchema;
  if (schemaVersion >= from) return undefined;
  const said = `message schema ${schemaVersion}, but`;
  return storedSchema === undefined
    ? refusal(
        'outdated-version',
        `${said} the cluster of ${node} has been upgraded to ${from}; run the same release as its other nodes`,
      )
    : refusal(
        'too-old',
        `${said} ${node} needs at least ${from}; stop all nodes, and then start them all on the release of ${node}`,
      );
}

function quote(text: string): string {
  return JSON.stringify(text.slice(0, 80));
}

export function refusal(code: RefusalCode, reason: string): Refusal {
  return { code, reason };
}

export function decodeIntroduction(codec: PlainCodec, body: Uint8Array): Decoded<Introduction> {
  return decodeAs(codec, body, introductionType);
}

export function decodeRefusal(codec: PlainCodec, body: Uint8Array): Decoded<Refusal> {
  return decodeAs(codec, body, refusalType);
}

function decodeAs<T>(codec: PlainCodec, body: Uint8Array, type: Type<T>): Decoded<T> {
  const decoded = codec.decode(body);
  if (!decoded.ok) return decoded;
  // Check the protocol version first, because a peer with a different version may send unknown fields.
  const version = (decoded.value as { protocolVersion?: Plain } | null)?.protocolVersion;
  if (typeof version === 'number' && version !== PROTOCOL_VERSION) {
    return {
      ok: false,
      reason: `it speaks protocol version ${version}, this node ${PROTOCOL_VERSION}; run the same release`,
    };
  }
  const fault = type.check(decoded.value, '$');
  return fault === undefined ? { ok: true, value: decoded.value as T } : { ok: false, reason: fault };
}

const CONDITION = /^[a-z-]{1,64}$/;

/**
 * Returns the peer's `condition` (see `NodeOptions.condition`) from the body of a pong. A body in any other format is
 * ignored.
 */
export function decodeCondition(body: Uint8Array): string {
  const text = textOf(body);
  return CONDITION.test(text) ? text : '';
}

/**
 * The body of the pong that follows a welcome. It says that the acceptor reads `batch` frames up to this size. A dialler
 * of 0.5.0 ignores it, because it is not a condition.
 */
export function encodeBatchLimit(maxFrameBytes: number): Uint8Array {
  return Buffer.from(`batches ${maxFrameBytes}`, 'latin1');
}

/** Undefined for any other pong. */
export function decodeBatchLimit(body: Uint8Array): number | undefined {
  const digits = /^batches (\d+)$/.exec(textOf(body))?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** The version in package.json, which a bundle cannot read. Every ping carries it. */
export const RELEASE = '0.6.0';

/** Returns the peer's release from the body of a ping, or null if there is none. */
export function decodeRelease(body: Uint8Array): string | null {
  const text = textOf(body);
  return /^\d[\w.+-]{0,63}$/.test(text) ? text : null;
}

function textOf(body: Uint8Array): string {
  return Buffer.from(body.subarray(0, LONGEST_TEXT)).toString('latin1');
}
