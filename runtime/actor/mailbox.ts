import type { OverflowPolicy, Question, StopReason } from './actor.js';
import type { AnyAddress } from './address.js';
import type { Message, Plain } from '../schema/data.js';
import type { Lsn } from './envelope.js';
import type { WorkResult } from '../ports.js';

export interface Delivery {
  readonly kind: 'message';
  readonly from: AnyAddress;
  readonly message: Message;
  /** The sending node's incarnation number, which increases at every restart. */
  readonly incarnation: number;
  /** The envelope's `correlation`. */
  readonly correlation: number;
  /** The tag of the ask that this message replies to. */
  readonly tag: Plain;
  readonly traceparent: string;
  readonly stamp: Lsn;
  /**
   * The name of the timer that sent the message, or ''. If the actor cancels the timer while the message is queued, the
   * message is discarded.
   */
  readonly timer: string;
  readonly timerToken: number;
}

/** A notification from the runtime to an actor. */
export type Signal =
  | { readonly kind: 'start' }
  /**
   * A watched actor has terminated. The watcher's later outputs wait until the write-ahead log is durable up to
   * `stamp`. Otherwise other nodes could learn of the termination, and a crash could then undo it.
   */
  | { readonly kind: 'terminated'; readonly ended: AnyAddress; readonly reason: StopReason; readonly stamp: Lsn }
  | { readonly kind: 'ask-timed-out'; readonly question: Question }
  | { readonly kind: 'work-done'; readonly workId: number; readonly tag: Plain; readonly result: WorkResult }
  | { readonly kind: 'durable' }
  | { readonly kind: 'stopping' };

export type Letter = Delivery | Signal;

/** A bounded FIFO queue. Signals do not count towards the capacity, because the runtime already limits their number. */
export class Mailbox {
  private letters: Letter[] = [];
  private head = 0;
  private messageCount = 0;

  constructor(
    readonly capacity: number,
    readonly overflow: OverflowPolicy,
  ) {}

  get length(): number {
    return this.letters.length - this.head;
  }

  get isFull(): boolean {
    return this.messageCount >= this.capacity;
  }

  /** The next message or signal. */
  get first(): Letter | undefined {
    return this.letters[this.head];
  }

  push(letter: Letter): void {
    if (letter.kind === 'message') this.messageCount++;
    this.letters.push(letter);
  }

  /** Puts the given messages and signals at the front of the queue, in order. */
  unshift(letters: readonly Letter[]): void {
    for (const letter of letters) if (letter.kind === 'message') this.messageCount++;
    this.letters = [...letters, ...this.letters.slice(this.head)];
    this.head = 0;
  }

  shift(): Letter | undefined {
    // Usually the mailbox holds a single message. Removing it with `pop` is much cheaper than resetting the array.
    const isLast = this.head === 0 && this.letters.length === 1;
    const letter = isLast ? this.letters.pop() : this.letters[this.head];
    if (letter === undefined) return undefined;
    if (!isLast) this.head++;
    if (letter.kind === 'message') this.messageCount--;
    if (this.letters.length === 0) return letter;
    if (this.head === this.letters.length) {
      this.letters = [];
      this.head = 0;
    } else if (this.head >= 1024 && this.head * 2 > this.letters.length) {
      this.letters = this.letters.slice(this.head);
      this.head = 0;
    }
    return letter;
  }

  /** Removes the oldest message, skipping signals. Implements the `drop-oldest` policy. */
  dropOldestMessage(): Delivery | undefined {
    for (let i = this.head; i < this.letters.length; i++) {
      const letter = this.letters[i];
      if (letter?.kind !== 'message') continue;
      this.letters.splice(i, 1);
      this.messageCount--;
      return letter;
    }
    return undefined;
  }
}
