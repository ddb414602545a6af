/**
 * The observations of a Raft actor. They are enough to check Election Safety, Leader Append-Only, Log Matching, Leader
 * Completeness and State Machine Safety (Figure 3). A member reports a state change only after the change is durable.
 * If the member crashes before the report, `raft-recovered` includes the change.
 */
export type RaftObservation =
  | RaftRecovered
  | RaftRoleChanged
  | RaftVoted
  | RaftVoteReceived
  | RaftBecameLeader
  | RaftAppended
  | RaftTruncated
  | RaftCommitted
  | RaftApplied
  | RaftConfigured
  | RaftCompacted
  | RaftSnapshotFailed
  | RaftStateLarge
  | RaftSnapshotInstalled
  | RaftDiskNoted
  | RaftDiskKnown
  | RaftDiskDisowned;

/** The member restarted with this log. `terms` and `hashes` cover up to 128 entries, ending at `lastIndex`. */
export type RaftRecovered = {
  readonly type: 'raft-recovered';
  readonly term: number;
  readonly votedFor: string;
  readonly lastIndex: number;
  readonly terms: readonly number[];
  readonly hashes: readonly number[];
};

/** The member changed role. `from` is its previous role. A leader that steps down becomes a follower. */
export type RaftRoleChanged = {
  readonly type: 'raft-became-follower' | 'raft-became-pre-candidate' | 'raft-became-candidate';
  readonly term: number;
  readonly from: string;
};

/** The member durably voted in `term`, possibly for itself. */
export type RaftVoted = { readonly type: 'raft-voted'; readonly term: number; readonly candidate: string };

/** A candidate counted another member's vote in `term`. The vote can never be withdrawn. */
export type RaftVoteReceived = { readonly type: 'raft-vote-received'; readonly term: number; readonly voter: string };

/** The member became leader. `lastIndex` is the last log index before the new leader appended its no-op entry. */
export type RaftBecameLeader = {
  readonly type: 'raft-became-leader';
  readonly term: number;
  readonly lastIndex: number;
};

/**
 * Entries were appended starting at `fromIndex`. `hashes[i]` is the hash of the log up to and including `fromIndex +
 * i`.
 */
export type RaftAppended = {
  readonly type: 'raft-appended';
  readonly fromIndex: number;
  readonly terms: readonly number[];
  readonly hashes: readonly number[];
};

/** The entries from `fromIndex` on were removed because they conflict with the leader's. */
export type RaftTruncated = { readonly type: 'raft-truncated'; readonly fromIndex: number };

/** In `term`, the member learned that the log is committed up to `index`. `hash` is the hash of that prefix. */
export type RaftCommitted = {
  readonly type: 'raft-committed';
  readonly index: number;
  readonly term: number;
  readonly hash: number;
};

/** The log has been applied up to `index`. `stateHash` covers every applied command and its result. */
export type RaftApplied = { readonly type: 'raft-applied'; readonly index: number; readonly stateHash: number };

/**
 * The active configuration according to this member's log. Emitted at startup and whenever a configuration entry is
 * appended or truncated. `index` is the entry's index, or 0 for the initial configuration.
 */
export type RaftConfigured = {
  readonly type: 'raft-configured';
  readonly index: number;
  readonly term: number;
  readonly voters: readonly string[];
  readonly outgoing: readonly string[];
  readonly learners: readonly string[];
};

/** A snapshot was taken at `index`. The log now starts at `firstIndex`. */
export type RaftCompacted = { readonly type: 'raft-compacted'; readonly index: number; readonly firstIndex: number };

/**
 * A large snapshot of `size` bytes could not be stored, because the disk is full or the snapshot exceeds the size
 * limit. The log is kept and the snapshot is retried later.
 */
export type RaftSnapshotFailed = {
  readonly type: 'raft-snapshot-failed';
  readonly index: number;
  readonly size: number;
};

/** Emitted with a snapshot if the state's `size` in bytes is approaching `maxStateBytes`. */
export type RaftStateLarge = {
  readonly type: 'raft-state-large';
  readonly size: number;
  readonly maxStateBytes: number;
};

/**
 * A snapshot from the leader replaced the log up to (`index`, `entryTerm`). `hash` is the hash of that log prefix, and
 * `stateHash` is the hash of the applied state. `lastIndex` equals `index`, because no entries are kept after an
 * installed snapshot.
 */
export type RaftSnapshotInstalled = {
  readonly type: 'raft-snapshot-installed';
  readonly index: number;
  readonly entryTerm: number;
  readonly hash: number;
  readonly stateHash: number;
  readonly lastIndex: number;
};

/** The member recorded `disk` as the disk id of `member`, and confirmed it to that member. */
export type RaftDiskNoted = { readonly type: 'raft-disk-noted'; readonly member: string; readonly disk: string };

/** Enough peers have recorded this member's disk id, so the member can now vote and count towards quorums. */
export type RaftDiskKnown = { readonly type: 'raft-disk-known'; readonly disk: string };

/**
 * The member has lost its disk: peer `by` has recorded a different disk id for this member. The member no longer votes
 * or counts towards quorums. Remove the member and add one with a new name.
 */
export type RaftDiskDisowned = {
  readonly type: 'raft-disk-disowned';
  readonly disk: string;
  readonly knownDisk: string;
  readonly by: string;
};
