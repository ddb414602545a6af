/**
 * Replicate your own state machine with Raft: define it with `stateMachine`, run it with `raftMember`, and call it with
 * `raftClient`. The module also has Raft's messages for actors, and the coordinator built on Raft.
 *
 * @module orrery/raft
 */
// oxlint-disable-next-line orrery/no-restricted-syntax -- every name in that index is public
export * from '../../raft/index.js';
export { raftCoordinator } from '../../raft/coordinator/coordinator.js';
export type { CommandContext, Commands, MachineDefinition, Queries } from '../../raft/state-machine/definition.js';
export { stateMachine, type TypedMachine } from '../../raft/state-machine/state-machine.js';
export {
  raftClient,
  type CommandOptions,
  type GroupMethods,
  type GroupStatus,
  type Method,
  type NoticeOf,
  type RaftClient,
} from './client.js';
