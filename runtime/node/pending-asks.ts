import { addressOf, isAddress, localEdgeOf, nodeOf, type AnyAddress, type NodeId } from '../actor/address.js';
import type { DeadLetter } from '../actor/dead-letter.js';
import { SCHEMA_VERSION, type Envelope } from '../actor/envelope.js';
import { ShortLivedMap } from '../collections/short-lived-map.js';
import { copyPlain, toPlain, type Message } from '../schema/data.js';
import type { ClientMessage } from './local-clients.js';
import { clearTimeout, setTimeout } from './real-time.js';
import { RequestError, timeoutMsOf, type RequestOptions } from './request-error.js';
import type { DropReason } from './transport/events.js';

export interface AskingNode {
  readonly node: NodeId;
  incarnation(): number;
  lamport(): number;
  /** Delivers a message to an actor on this node. */
  receive(envelope: Envelope): void;
  /** Sends a message to another node. Returns the reason if the message was dropped. */
  send(envelope: Envelope): DropReason | undefined;
}

/** The options of a request that a client sends for its caller. */
export interface NamedRequestOptions extends RequestOptions {
  /** Names the caller's call in errors. Default: the message's type and receiver. */
  readonly what?: string;
}

interface PendingAsk {
  /** Names the request in errors. */
  readonly description: string;
  settle(outcome: ClientMessage | RequestError): void;
}

/**
 * The addresses from which requests are sent. They have the incarnation, because an actor may store a request and reply
 * after a restart, when the request's id is in use again.
 */
interface Senders {
  readonly incarnation: number;
  /** For an actor on this node, which must send its reply through output commit. */
  readonly local: AnyAddress;
  /** For a peer, which accepts only senders on this node. */
  readonly remote: AnyAddress;
}

/** Node's timers fire immediately if their delay is longer than this. */
const LONGEST_DELAY_MS = 2 ** 31 - 1;

/** Implements `RunningNode.ask`: sends requests, and matches replies to the promises that wait for them. */
export class PendingAsks {
  readonly #pending = new ShortLivedMap<number, PendingAsk>();
  #lastId = 0;
  /** The highest Lamport clock of a reply, so that later requests are ordered after it. */
  #lamport = 0;
  #closedBecause: string | undefined;
  #knownSenders: Senders | undefined;

  constructor(private readonly host: AskingNode) {}

  ask(to: string, message: Message, options: NamedRequestOptions = {}): Promise<ClientMessage> {
    return new Promise((resolve, reject) => {
      const { signal } = options;
      const timeoutMs = timeoutMsOf(options);
      const envelope = this.#envelopeOf(to, message);
      const description = options.what ?? `${message.type} to ${envelope.to}`;
      const aborted = (wasSent: boolean): RequestError =>
        new RequestError('aborted', `${description} was aborted`, wasSent, { cause: signal?.reason });
      if (signal?.aborted === true) throw aborted(false);
      if (this.#closedBecause !== undefined)
        throw new RequestError('stopped', `${description} was not sent: ${this.#closedBecause}`, false);
      const abort = (): void => settle(aborted(true));
      const expire = (): void =>
        settle(new RequestError('timeout', `${description} got no reply within ${timeoutMs} ms`, true));
      const timer = timeoutMs > LONGEST_DELAY_MS ? undefined : setTimeout(expire, timeoutMs);
      const settle: PendingAsk['settle'] = (outcome) => {
        this.#pending.delete(envelope.correlation);
        clearTimeout(timer);
        signal?.removeEventListener('abort', abort);
        if (outcome instanceof RequestError) reject(outcome);
        else resolve(outcome);
      };
      signal?.addEventListener('abort', abort);
      this.#pending.set(envelope.correlation, { description, settle });
      if (nodeOf(envelope.to) === this.host.node) return this.host.receive(envelope);
      const dropped = this.host.send(envelope);
      if (dropped === undefined) return;
      const code = dropped === 'queue-full' ? 'unavailable' : 'invalid';
      settle(new RequestError(code, `${description} was not sent: ${DROPPED[dropped]}`, false));
    });
  }

  /** Returns true if the envelope is addressed to `ask`. Only the first reply to a pending request is used. */
  take({ to, correlation, lamport, message }: Envelope): boolean {
    if (!this.#isOwn(to)) return false;
    this.#lamport = Math.max(this.#lamport, lamport);
    this.#pending.get(-correlation)?.settle(copyPlain(message) as ClientMessage);
    return true;
  }

  /** Fails a request that an actor on this node did not get. */
  returnToSender({ from, correlation, reason, detail }: DeadLetter): void {
    const ask = this.#isOwn(from) ? this.#pending.get(correlation) : undefined;
    if (ask === undefined) return;
    const code = reason === 'malformed' || reason === 'unhandled' ? 'invalid' : 'unavailable';
    const why = detail === '' ? reason : `${reason}: ${detail}`;
    ask.settle(new RequestError(code, `${ask.description} was not delivered (${why})`, false));
  }

  /** Refuses new requests. Pending requests can still get their replies, until `failPending`. */
  close(reason: string): void {
    this.#closedBecause ??= reason;
  }

  failPending(): void {
    for (const { description, settle } of this.#pending.values()) {
      settle(new RequestError('stopped', `${description} got no reply: ${this.#closedBecause}`, true));
    }
  }

  #isOwn(address: AnyAddress): boolean {
    if (this.#lastId === 0) return false;
    const { local, remote } = this.#senders();
    return address === remote || address === local;
  }

  /** Builds the addresses once for each incarnation, because every message of the node is compared with them. */
  #senders(): Senders {
    const incarnation = this.host.incarnation();
    if (this.#knownSenders?.incarnation === incarnation) return this.#knownSenders;
    const [{ node }, path] = [this.host, `$ask-${incarnation}`];
    this.#knownSenders = { incarnation, local: addressOf(localEdgeOf(node), path), remote: addressOf(node, path) };
    return this.#knownSenders;
  }

  #envelopeOf(address: string, message: Message): Envelope {
    const { host } = this;
    const to = typeof address === 'string' && !address.includes('/') ? `${host.node}/${address}` : address;
    if (typeof to !== 'string' || !isAddress(to))
      throw new RequestError('invalid', `${JSON.stringify(address)} is not an address; use node/actor`, false);
    const copy = toPlain(message, 'message');
    if (!copy.ok || typeof message?.type !== 'string') {
      const reason = copy.ok ? 'message.type: expected a string' : copy.reason;
      throw new RequestError('invalid', `the message to ${to} was not sent: ${reason}`, false);
    }
    const { local, remote } = this.#senders();
    const id = ++this.#lastId;
    return {
      from: nodeOf(to) === host.node ? local : remote,
      to,
      incarnation: host.incarnation(),
      toIncarnation: 0,
      sequence: id,
      causeStep: 0,
      lamport: Math.max(this.#lamport, host.lamport()),
      traceparent: '',
      schemaVersion: SCHEMA_VERSION,
      correlation: id,
      stamp: 0,
      message: copy.value as unknown as Message,
    };
  }
}

const DROPPED: Readonly<Record<DropReason, string>> = {
  'too-old': 'it was queued for too long',
  'unknown-peer': 'its node is not in `peers`; add the node with setPeers()',
  'too-large': 'it is larger than limits.maxFrameBytes',
  'queue-full': "the queue for the receiver's node is full",
};
