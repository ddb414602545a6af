import type { NodeId } from '../actor/address.js';

/**
 * A member's status changed in the local view. `accuser` is the member whose probe failed. It is '' if the status is
 * `alive`, and the member itself if the status is `left`.
 */
export type StandingObservation = {
  readonly type: 'member-alive' | 'member-suspect' | 'member-dead' | 'member-left';
  readonly member: NodeId;
  readonly incarnation: number;
  readonly accuser: string;
};

export type MembershipObservation =
  | StandingObservation
  /** This member started with the given incarnation number. */
  | { readonly type: 'member-started'; readonly incarnation: number }
  /**
   * Another member (`accuser`) spread a wrong `status` for this member at incarnation `accused`. This member overrode
   * that status by raising its incarnation number to `incarnation`.
   */
  | {
      readonly type: 'refuted';
      readonly incarnation: number;
      readonly accused: number;
      readonly status: string;
      readonly accuser: string;
    }
  /**
   * This member started or shortened a suspicion timer. When the timer fires, the suspected member is declared dead.
   * `timeoutMs` is the total timeout, and `remainingMs` is the time left.
   */
  | {
      readonly type: 'suspicion-timed';
      readonly member: NodeId;
      readonly incarnation: number;
      readonly confirmations: number;
      readonly timeoutMs: number;
      readonly remainingMs: number;
    }
  | { readonly type: 'probe-failed'; readonly member: NodeId; readonly incarnation: number }
  /** This member's local health score changed. Its probe timeouts are now multiplied by `score + 1`. */
  | { readonly type: 'health-changed'; readonly score: number }
  /** The member responded to an indirect probe but not to the direct one. */
  | { readonly type: 'probe-relayed'; readonly member: NodeId }
  /** The tombstone of a dead or departed member was removed, `heldMs` after this member created it. */
  | {
      readonly type: 'member-forgotten';
      readonly member: NodeId;
      readonly incarnation: number;
      readonly heldMs: number;
      readonly tombstoneMs: number;
    }
  /** This member left or rejoined the group with the given incarnation number. */
  | { readonly type: 'group-left' | 'group-rejoined'; readonly incarnation: number }
  | { readonly type: 'member-refused'; readonly member: NodeId; readonly membersMax: number };

type VersionFields = {
  readonly key: string;
  readonly counter: number;
  readonly writer: NodeId;
  readonly deleted: boolean;
};

export type RegisterObservation =
  | ({
      readonly type: 'register-written';
      readonly revision: number;
      /** The counter and writer of the version that was overwritten, or 0 and '' if there was none. */
      readonly overCounter: number;
      readonly overWriter: string;
    } & VersionFields)
  | ({
      readonly type: 'register-merged';
      /** The replica that has sent the version. */
      readonly from: string;
      /** The counter and writer of the version that was replaced, or 0 and '' if there was none. */
      readonly replacedCounter: number;
      readonly replacedWriter: string;
      readonly revision: number;
    } & VersionFields)
  /**
   * A register was loaded from disk at startup. This is reported because the node may have crashed after writing the
   * register but before reporting the write.
   */
  | ({ readonly type: 'register-recovered'; readonly revision: number } & VersionFields)
  /**
   * This node wrote a register that keeps concurrent values (siblings). `count` numbers the node's writes to the
   * register, and `seen` is the writer's causal context.
   */
  | {
      readonly type: 'siblings-written';
      readonly key: string;
      readonly count: number;
      readonly deleted: boolean;
      readonly seen: readonly { readonly node: NodeId; readonly count: number }[];
      readonly siblings: number;
    }
  /** Another replica's writes were merged. `siblings` is the resulting number of concurrent values. */
  | { readonly type: 'siblings-merged'; readonly key: string; readonly siblings: number }
  /** The tombstone of a register was removed, at least `heldMs` after the deletion. */
  | {
      readonly type: 'register-collected';
      readonly key: string;
      readonly counter: number;
      readonly writer: NodeId;
      readonly heldMs: number;
      readonly tombstoneMs: number;
    }
  /** Two members wrote the same register concurrently. `kept` identifies the write that wins on every replica. */
  | {
      readonly type: 'conflict-resolved';
      readonly key: string;
      readonly counter: number;
      readonly kept: NodeId;
      readonly dropped: NodeId;
    }
  /** A write was rejected because the replica did not have the expected version. */
  | { readonly type: 'write-refused'; readonly key: string; readonly counter: number; readonly expected: number }
  | { readonly type: 'register-refused'; readonly key: string; readonly reason: string };

export type CoordinationObservation =
  | {
      readonly type: 'lease-granted' | 'lease-expired' | 'lease-revoked';
      readonly leaseId: string;
      readonly owner: NodeId;
    }
  | {
      readonly type: 'elected' | 'deposed';
      readonly election: string;
      readonly token: number;
      readonly candidate: string;
    };

/** All observations of the gossip protocol. */
export type GossipObservation = MembershipObservation | RegisterObservation | CoordinationObservation;
