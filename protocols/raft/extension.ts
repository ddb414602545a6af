import type { Actor } from '../../runtime/actor/actor.js';
import type { AnyStateMachine } from './machine.js';
import type { RaftMessage } from './messages.js';
import type { RaftParameters } from './parameters.js';
import type { RaftState } from './state.js';

export type RaftActor = Actor<RaftState, RaftMessage, RaftParameters>;

/** What a `stateMachine` adds to its members. The machine carries it, so that other members do not load that code. */
export interface MemberExtension {
  readonly defaults: Partial<RaftParameters>;
  extend(raft: RaftActor): RaftActor;
}

export const EXTENSION = Symbol('member extension');

export function extensionOf(machine: AnyStateMachine): MemberExtension | undefined {
  return (machine as { readonly [EXTENSION]?: MemberExtension })[EXTENSION];
}
