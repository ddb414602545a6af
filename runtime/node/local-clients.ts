import { isNodeId, localEdgeOf, nodeOf, type AnyAddress, type NodeId } from '../actor/address.js';
import type { Isolation } from '../actor/turn.js';
import { copyIfPlain, copyPlain, NOT_PLAIN, type Message, type Plain, type PlainOf } from '../schema/data.js';
import type { DeadLetter, DeadLetterReason } from '../actor/dead-letter.js';
import { SCHEMA_VERSION, type Envelope } from '../actor/envelope.js';
import { nextTick, setImmediate } from './real-time.js';

/** A message with arbitrary plain-data fields. */
export type ClientMessage = Message & { readonly [field: string]: Plain };

/**
 * Lets code in the node's process, such as an HTTP server, talk to the node's actors. Create one with
 * `RunningNode.connect`.
 */
export interface LocalClient {
  /** The client's address. Actors can also send it messages that are not replies. */
  readonly address: AnyAddress;
  /**
   * Sends a message to an actor on this node, and returns an id. The reply is passed to the client's callback with that
   * id.
   *
   * If the message cannot be delivered, the callback gets a `DeadLetterAnswer` instead. If the actor fails or never
   * replies, the callback is not called, so set your own timeout.
   * @param lamport The Lamport clock of a remote caller, so that the effects of the message are ordered after it.
   */
  ask<T extends Message>(actorPath: string, message: ClientMessage | (T & PlainOf<T>), lamport?: number): number;
  /** Disconnects the client. Later replies are discarded. */
  close(): void;
}

/**
 * Sent instead of a reply if a client's message could not be delivered. The message was definitely not handled.
 * `detail` is a human-readable explanation, such as which field is invalid, or ''.
 */
export interface DeadLetterAnswer extends Message {
  readonly type: 'dead-letter';
  readonly reason: DeadLetterReason;
  readonly to: AnyAddress;
  readonly detail: string;
}

/**
 * Receives the messages for a `LocalClient`. `questionId` is the id that `ask` returned, or 0 if the message is not a
 * reply. The message may be a `DeadLetterAnswer`.
 */
export type Answered = (questionId: number, message: Message) => void;

/**
 * The clients in a node's process. To the actors, these clients appear to be on another node named `NODE.local`. A
 * reply to a client waits until the actor's writes are durable, just like a message to the network.
 */
export class LocalClients {
  readonly #node: NodeId;
  readonly #clients = new Map<AnyAddress, Answered>();
  readonly #arrived: Envelope[] = [];
  #sequence = 0;
  #clientsMade = 0;
  #questions = 0;

  constructor(
    private readonly host: NodeId,
    private readonly receive: (envelope: Envelope) => void,
    private readonly isolation: Isolation = 'share',
  ) {
    this.#node = localEdgeOf(host);
  }

  connect(answered: Answered, name = `client-${++this.#clientsMade}`): LocalClient {
    const address = `${this.#node}/${name}`;
    this.#clients.set(address, answered);
    return {
      address,
      ask: (actorPath, message, lamport = 0) => {
        const questionId = ++this.#questions;
        const owned = this.isolation === 'share' ? message : copyUnchecked(message);
        this.receive(this.#envelope(address, `${this.host}/${actorPath}`, owned, questionId, lamport));
        return questionId;
      },
      close: () => void this.#clients.delete(address),
    };
  }

  /** Notifies a client that its message could not be delivered. */
  returnToSender({ from, to, correlation, reason, detail }: DeadLetter): void {
    const answered = correlation > 0 ? this.#clients.get(from) : undefined;
    if (answered === undefined) return;
    const notice: DeadLetterAnswer = { type: 'dead-letter', reason, to, detail };
    setImmediate(() => this.#clients.get(from) === answered && answered(correlation, notice));
  }

  /** Returns true if the envelope is for a local client, and schedules its delivery. */
  take(envelope: Envelope): boolean {
    if (nodeOf(envelope.to) !== this.#node) return false;
    // Never deliver synchronously, because `ask` has not returned the id to its caller yet.
    if (this.#arrived.push(envelope) === 1) setImmediate(() => this.#handOver(this.#arrived.splice(0).reverse()));
    return true;
  }

  /**
   * Delivers the envelopes in `left`, which is in reverse order. If a client's callback throws, the error becomes an
   * uncaught exception, but the other clients still get their replies.
   */
  #handOver(left: Envelope[]): void {
    try {
      for (let envelope = left.pop(); envelope !== undefined; envelope = left.pop()) {
        // Actors may share the message object with each other, so the client gets its own copy, which it may modify.
        this.#clients.get(envelope.to)?.(Math.max(0, -envelope.correlation), copyPlain(envelope.message));
      }
    } finally {
      if (left.length > 0) nextTick(() => this.#handOver(left));
    }
  }

  #envelope(from: AnyAddress, to: AnyAddress, message: Message, correlation: number, lamport: number): Envelope {
    return {
      from,
      to,
      incarnation: 1,
      toIncarnation: 0,
      sequence: ++this.#sequence,
      causeStep: 0,
      lamport,
      traceparent: '',
      schemaVersion: SCHEMA_VERSION,
      correlation,
      stamp: 0,
      message,
    };
  }
}

/** Copies a message whose validation is still to come. A Date must stay a Date, so that the validation rejects it. */
function copyUnchecked<T extends Message>(message: T): T {
  const copy = copyIfPlain(message);
  if (copy !== NOT_PLAIN) return copy;
  try {
    return structuredClone(message);
  } catch {
    return message;
  }
}

/** Whether a node can use this id. The id of its local clients, `NODE.local`, must be a valid node id too. */
export function isHostableNodeId(node: NodeId): boolean {
  return isNodeId(`${node}.local`);
}
