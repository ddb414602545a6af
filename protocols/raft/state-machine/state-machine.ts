import { withAddresses } from '../configuration/addresses.js';
import { EXTENSION, type MemberExtension } from '../raft.js';
import type { AnyStateMachine, StateMachine } from '../machine.js';
import { DESCRIBE, INPUT_OF, REQUEST_APPLIED } from '../machine-calls.js';
import {
  validateDefinition,
  type AnyDefinition,
  type Commands,
  type MachineDefinition,
  type Queries,
} from './definition.js';
import { extendMember } from './member.js';
import { imageMethodsOf } from './images.js';
import { applyEntry, describeCall, keepCallerId, runQuery } from './applying.js';
import { newReplica, type MachineReplica } from './replica.js';
import { inputOf, isCall } from './requests.js';

/** The result of `stateMachine`. Pass it to `raftMember` and to `raftClient`. */
export interface TypedMachine<C = unknown, Q = unknown, State = unknown> extends AnyStateMachine {
  /** Carries the type of the state, and is always absent. */
  readonly stateType?: State;
  readonly commands: C;
  readonly queries: Q;
}

/**
 * Defines a replicated state machine from ordinary functions. The state, inputs, results and notices can hold
 * primitives, plain objects, arrays, Maps, Sets, Dates and typed arrays, with any keys, shared objects and cycles.
 * Inputs, results and notices are copied. Throws TypeError if the definition is invalid.
 */
export function stateMachine<
  State extends object,
  C extends Commands<State>,
  Q extends Queries<State> = Record<never, never>,
>(definition: MachineDefinition<State, C & Commands<State>, Q & Queries<State>>): TypedMachine<C, Q, State> {
  const given = definition as AnyDefinition;
  const problem = validateDefinition(given);
  if (problem !== undefined) throw new TypeError(`stateMachine: ${problem}`);
  const machine: StateMachine<MachineReplica> = {
    init: newReplica,
    apply: (replica, command, index) => applyEntry(given, replica, command, index),
    hasVersion15: (replica) => replica.hasVersion15,
    query: (replica, query) => (isCall(query) ? runQuery(given, replica, query) : null),
    ...imageMethodsOf(given),
  };
  const extension: MemberExtension = {
    // Followers serve notices, so they must not wait for the next heartbeat to learn of a commit.
    defaults: { announceCommit: true },
    extend: (raft) => withAddresses(extendMember(raft, machine, given), machine),
  };
  const { commands, queries = {} as Q } = definition;
  return Object.assign(machine, {
    commands,
    queries,
    [EXTENSION]: extension,
    [INPUT_OF]: inputOf,
    [REQUEST_APPLIED]: keepCallerId.bind(undefined, given),
    [DESCRIBE]: describeCall.bind(undefined, given),
  });
}
