// The exports of `orrery/raft`. The supported API comes from `index.ts`. The other exports are internals, kept
// only for backward compatibility. Code in this repository imports them from their own modules.
export * from './index.js';
export {
  /** @deprecated */ changeSimply,
  /** @deprecated */ CONFIGURATION_FAULTS,
  /** @deprecated */ enterJoint,
  /** @deprecated */ leaveJoint,
  /** @deprecated */ type ConfigurationFault,
} from '../../raft/configuration/changer.js';
export {
  /** @deprecated */ committedIndex,
  /** @deprecated */ configurationType,
  /** @deprecated */ isQuorum,
  /** @deprecated */ voteResult,
} from '../../raft/configuration/configuration.js';
export {
  /** @deprecated */ quorumIndex,
  /** @deprecated */ quorumOf,
  /** @deprecated */ voteOfMajority,
  /** @deprecated */ type VoteResult,
} from '../../raft/configuration/majority.js';
export { /** @deprecated */ Digest } from '../../raft/log/digest.js';
export {
  /** @deprecated */ appendEntry,
  /** @deprecated */ compactTo,
  /** @deprecated */ emptyLog,
  /** @deprecated */ isUpToDate,
  /** @deprecated */ lastIndexOfTermAtMost,
  /** @deprecated */ prefixHashAt,
  /** @deprecated */ requestBytesAt,
  /** @deprecated */ resetLog,
  /** @deprecated */ truncateFrom,
} from '../../raft/log/log.js';
export { /** @deprecated */ NO_ROUND, /** @deprecated */ raftAnswerFields } from '../../raft/messages.js';
export { /** @deprecated */ observeRaft } from '../../raft/observations.js';
export { /** @deprecated */ SESSION_REQUEST_PREFIX } from '../../raft/sessions/client-session.js';
