import { RAFT_ACTOR, type RaftState } from '../../protocols/raft/index.js';
import type { MachineReplica } from '../../protocols/raft/state-machine/replica.js';
import type { TypedMachine } from '../../protocols/raft/state-machine/state-machine.js';
import type { NodeId } from '../../runtime/actor/address.js';
import type { EndOfRun } from '../../sim/properties/property.js';

/**
 * Returns the final state of a `stateMachine`, from the member that has applied the most entries. Pass the machine's type,
 * as in `machineState<typeof seats>(run)`. Returns undefined if no member that is up has a state.
 * @param name The name that `raftMember` was given. Default `raft`.
 * @param nodes The group's nodes, if two groups have that name. Default: all nodes.
 */
export function machineState<M extends TypedMachine>(
  run: EndOfRun,
  name: string = RAFT_ACTOR,
  nodes: readonly NodeId[] = run.nodes,
): Required<M>['stateType'] | undefined {
  const members = nodes.flatMap((node) => (run.state(node, name) as RaftState | undefined) ?? []);
  const [latest] = members.sort((left, right) => right.applied - left.applied);
  if (latest === undefined) return undefined;
  const replica = latest.replica.machine as MachineReplica | null;
  if (replica?.agreed === undefined)
    throw new TypeError(`the Raft group "${name}" does not run a stateMachine(); read its state with run.state()`);
  return replica.data ?? undefined;
}
