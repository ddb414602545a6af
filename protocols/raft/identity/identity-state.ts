import type { NodeId } from '../../../runtime/actor/address.js';

/**
 * A member's disk id, and what its peers have recorded about that id. The member votes and counts towards quorums only
 * once its peers have confirmed the id. This stops a member that has lost its disk, and thus its votes and log entries,
 * from rejoining under the same name.
 */
export interface Identity {
  /** This disk's id. On an empty disk it is '' until the actor has started. */
  disk: string;
  /** Whether enough peers have recorded this disk id for this node. Once true, it stays true. */
  isKnown: boolean;
  /** Whether a peer has recorded a different disk id for this node. If so, this member cannot vote. */
  isDisowned: boolean;
  /** The peers that have confirmed this disk id so far. */
  readonly knownBy: Set<NodeId>;
  /** The first disk id announced by each peer. A recorded id never changes. */
  readonly acquaintances: Map<NodeId, string>;
  /** How long this member, as a sole founder on an empty disk, has listened for an existing group. */
  listenedMs: number;
  /** This member cannot have led a later term, unless it has lost data. */
  ledTermMax: number;
  /** The leader that this member last followed. */
  lastLeader: { readonly node: NodeId; readonly term: number } | undefined;
  /** What this member has lost, and the write that records it. */
  loss: { readonly text: string; readonly lsn: number } | undefined;
  readonly watermarks: Watermarks;
}

/** A member's term and commit index. The message that reports them leaves only once both are on its disk. */
export type Watermark = {
  readonly disk: string;
  /** A random id of the incarnation. The node's incarnation number would repeat on a backup. */
  readonly incarnation: string;
  readonly term: number;
  readonly index: number;
};

/** The state of `watermarks.ts`. */
interface Watermarks {
  /** What this member's disk held when it started. */
  atStart: Pick<Watermark, 'term' | 'index'>;
  /** This incarnation's id, or '' before its first report. */
  incarnation: string;
  /** For each peer, the highest watermarks of its last incarnations. */
  readonly ofPeers: Map<NodeId, readonly Watermark[]>;
  /** When each peer's last report arrived. */
  readonly heardMs: Map<NodeId, number>;
  /** Whether this member or a peer has caught up with a leader that does not report, as only release 0.5.0 does. */
  hasSeenOldMember: boolean;
  /** When this member first waited for its peers, because its data may be a backup. */
  waitsSinceMs?: number;
  /** When the next report is due. */
  nextAtMs: number;
}

export function newIdentity(): Identity {
  return {
    disk: '',
    isKnown: false,
    isDisowned: false,
    knownBy: new Set(),
    acquaintances: new Map(),
    listenedMs: 0,
    ledTermMax: 0,
    lastLeader: undefined,
    loss: undefined,
    watermarks: {
      atStart: { term: 0, index: 0 },
      incarnation: '',
      ofPeers: new Map(),
      heardMs: new Map(),
      hasSeenOldMember: false,
      nextAtMs: 0,
    },
  };
}

/*
 * A group can be bootstrapped from existing data that is given to each initial member (`founding.ts`). A member that
 * has different data, or none, must not vote with the others. Otherwise two members with empty logs could elect one of
 * themselves. The id of a bootstrapped disk therefore includes an origin, a string that identifies the initial data.
 * Members with different origins reject each other.
 */

export function diskOfOrigin(origin: string, disk: string): string {
  return `${origin}/${disk}`;
}

/** Returns the part of a disk id that identifies the bootstrap data, or '' for a disk that started empty. */
export function originOf(disk: string): string {
  return disk.slice(0, Math.max(0, disk.indexOf('/')));
}
