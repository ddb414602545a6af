export { RAFT_ACTOR, raft, raftMember } from './raft.js';
export type { AnyStateMachine, Applied, ImageInParts, StateMachine } from './machine.js';
export { MEMBERS_MAX, RAFT_DEFAULTS, raftParameters, type RaftParameters } from './parameters.js';
export { raftAnswers, raftMessages, type RaftAnswer, type RaftMessage, type RaftMessageOf } from './messages.js';
export {
  beginSession,
  noteAnswered,
  proposalIn,
  sessionRequestId,
  takeNumber,
  type ClientSession,
} from './sessions/client-session.js';
export { configurationOf, isJoint, isVoter, membersOf, type Configuration } from './configuration/configuration.js';
export type { ConfigurationChange } from './configuration/changer.js';
export { handOver } from './hand-over.js';
export { RAFT_FAULT_POINTS } from './fault-points.js';
export type {
  RaftApplied,
  RaftAppended,
  RaftBecameLeader,
  RaftCommitted,
  RaftCompacted,
  RaftConfigured,
  RaftDiskDisowned,
  RaftDiskKnown,
  RaftDiskNoted,
  RaftObservation,
  RaftRecovered,
  RaftRoleChanged,
  RaftSnapshotFailed,
  RaftSnapshotInstalled,
  RaftStateLarge,
  RaftTruncated,
  RaftVoted,
  RaftVoteReceived,
} from '../../runtime/observations/raft.js';
export type { RaftStep, RaftStepMessage } from './narration/steps.js';
export type { RaftState, Replica, Role } from './state.js';
export type { Progress } from './replication/progress.js';
export { entryAt, lastIndex, lastTerm, termAt, type LogEntry, type RaftLog } from './log/log.js';
