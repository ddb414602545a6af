import type { AnyAddress, NodeId } from '../../../runtime/actor/address.js';
import type { Message } from '../../../runtime/schema/data.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { AppliedCommand } from '../../../runtime/actor/observation.js';

/** An actor turn: one handler call for a message, timer or signal. It also records which step caused the call. */
export interface Turn {
  readonly node: NodeId;
  /** `node:step`. */
  readonly step: StepAddress;
  readonly atUs: number;
  readonly actor: string;
  /** What the actor handled: a message, one of its timers, or a signal from the runtime. */
  readonly kind: 'message' | 'timer' | 'signal';
  /** The type of the message, or the name of the signal. */
  readonly type: string;
  /** The sender of the message. For a timer or signal, the actor itself. */
  readonly from: AnyAddress;
  readonly message: Message | undefined;
  /** The step that sent the message, set the timer or called `startWork`. Empty if there is no such step. */
  cause: StepAddress | '';
  /** The messages that the handler sent, in order. Empty if the handler threw. */
  readonly sent: Sent[];
  /** The storage write methods that the handler called, such as `put`. Absent if it wrote nothing. */
  writes?: string[];
  /** The commands of a user's state machine that the handler applied. Absent if there were none. */
  commands?: AppliedCommand[];
  /** The handler returned without throwing. */
  isDone: boolean;
}

export interface Sent {
  readonly to: AnyAddress;
  readonly message: Message;
}

/** An actor's state before and after it handled one input. */
export interface StateAt {
  readonly actor: string;
  readonly before: unknown;
  /** Undefined if the handler threw, because the actor's state is then discarded. */
  after: unknown;
}

export function actorAddressOf({ node, actor }: Turn): AnyAddress {
  return `${node}/${actor}`;
}
