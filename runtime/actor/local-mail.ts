import type { ActorCell } from './actor-cell.js';
import type { AnyAddress } from './address.js';
import type { DeadLetter, DeadLetterReason } from './dead-letter.js';
import type { Dispatcher } from './run-queue.js';
import type { Envelope, Lsn } from './envelope.js';
import type { Delivery, Letter } from './mailbox.js';
import type { PendingTable } from './pending-table.js';

export interface LocalMailHost {
  readonly cells: ReadonlyMap<AnyAddress, ActorCell>;
  readonly dispatcher: Dispatcher;
  readonly pending: PendingTable;
  /** Called when a mailbox with the `fail` policy overflows. */
  overflowed(cell: ActorCell): void;
  reportDeadLetter(letter: DeadLetter): void;
}

type Mail = Pick<Envelope, 'from' | 'incarnation' | 'correlation' | 'traceparent' | 'message'>;

/** Delivers messages and signals to the mailboxes of a node's actors, and counts dead letters. */
export class LocalMail {
  readonly deadLetterCounts = new Map<DeadLetterReason, number>();
  /** The letters that were delivered since the node last stopped running turns, minus those that it has taken since. */
  backlogGrowth = 0;

  constructor(private readonly host: LocalMailHost) {}

  /**
   * Delivers a message to the actor at an address. If `mustCheck` is true, validates it against the actor's message set
   * first.
   */
  route(to: AnyAddress, mail: Mail, stamp: Lsn, mustCheck: boolean): void {
    const { correlation, message } = mail;
    const cell = this.host.cells.get(to);
    if (cell === undefined) return this.lose('no-such-actor', to, mail);
    const fault = mustCheck ? cell.definition.messages.check(message) : undefined;
    if (fault !== undefined) return this.lose('malformed', to, mail, fault);
    let tag: Delivery['tag'] = null;
    if (correlation < 0) {
      const question = this.host.pending.closeQuestion(cell, -correlation);
      if (question === undefined) return this.lose('late-answer', to, mail);
      tag = question.tag;
    }
    const { from, incarnation, traceparent } = mail;
    this.deliver(cell, {
      kind: 'message',
      from,
      message,
      incarnation,
      correlation,
      tag,
      traceparent,
      stamp,
      timer: '',
      timerToken: 0,
    });
  }

  deliver(cell: ActorCell, letter: Letter): void {
    if (!cell.isAlive) return;
    if (letter.kind === 'message' && cell.mailbox.isFull) {
      const { overflow } = cell.mailbox;
      const lost = overflow === 'drop-oldest' ? cell.mailbox.dropOldestMessage() : letter;
      this.lose('mailbox-full', cell.address, lost ?? letter);
      if (overflow === 'fail') return this.host.overflowed(cell);
      if (overflow === 'drop-newest') return;
    }
    cell.mailbox.push(letter);
    this.backlogGrowth++;
    this.host.dispatcher.markReady(cell);
  }

  stash(cell: ActorCell, delivery: Delivery): void {
    if (cell.stashed.length >= cell.mailbox.capacity) return this.lose('mailbox-full', cell.address, delivery);
    // Detach a stashed timer message from its timer. Otherwise setting or cancelling a timer with the same name would
    // discard the message.
    cell.stashed.push({ ...delivery, timer: '', timerToken: 0 });
  }

  unstash(cell: ActorCell): void {
    if (cell.stashed.length === 0) return;
    cell.mailbox.unshift(cell.stashed);
    this.backlogGrowth += cell.stashed.length;
    cell.stashed = [];
    this.host.dispatcher.markReady(cell);
  }

  /** Counts and reports a dead letter. */
  lose(
    reason: DeadLetterReason,
    to: AnyAddress,
    lost: Pick<Mail, 'from' | 'correlation' | 'message'>,
    detail = '',
  ): void {
    this.deadLetterCounts.set(reason, (this.deadLetterCounts.get(reason) ?? 0) + 1);
    const { from, correlation, message } = lost;
    this.host.reportDeadLetter({ reason, from, to, message, correlation, detail });
  }
}
