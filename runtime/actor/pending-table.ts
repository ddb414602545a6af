import type { ActorCell } from './actor-cell.js';
import type { AnyAddress } from './address.js';
import type { Message, Plain } from '../schema/data.js';
import type { Delivery, Letter } from './mailbox.js';
import type { NodePorts, WorkResult } from '../ports.js';
import { ShortLivedMap } from '../collections/short-lived-map.js';

interface PendingTimer {
  /** Always 0, which distinguishes an actor's own timer from the timeout of an ask. */
  readonly questionId: 0;
  readonly cell: ActorCell;
  readonly name: string;
  readonly message: Message;
}

interface PendingQuestion {
  readonly questionId: number;
  readonly cell: ActorCell;
  readonly to: AnyAddress;
  readonly tag: Plain;
  readonly timerToken: number;
}

/**
 * Longer delays are capped at this value, about 126 years. Adding it to any clock value still gives a safe integer of
 * microseconds.
 */
const LONGEST_DELAY_US = 4_000_000_000_000_000;

function isQuestion(pending: PendingTimer | PendingQuestion): pending is PendingQuestion {
  return pending.questionId !== 0;
}

/** Tracks what a node's actors are waiting for: named timers, replies to asks, and results of external operations. */
export class PendingTable {
  /** The actors' timers and `ask` timeouts. The key is the token that was passed to `Timers.set`. */
  private readonly timers = new ShortLivedMap<number, PendingTimer | PendingQuestion>();
  private readonly questions = new ShortLivedMap<number, PendingQuestion>();
  private readonly works = new ShortLivedMap<number, { readonly cell: ActorCell; readonly tag: Plain }>();
  private lastToken = 0;
  private lastQuestionId = 0;
  private lastWorkId = 0;

  constructor(
    private readonly ports: NodePorts,
    private readonly deliver: (cell: ActorCell, letter: Letter) => void,
  ) {}

  nextQuestionId(): number {
    return ++this.lastQuestionId;
  }
  nextWorkId(): number {
    return ++this.lastWorkId;
  }

  setTimer(cell: ActorCell, name: string, delayMs: number, message: Message): void {
    this.cancelTimer(cell, name);
    const token = this.startTimer(delayMs);
    cell.timers.set(name, token);
    this.timers.set(token, { questionId: 0, cell, name, message });
  }

  cancelTimer(cell: ActorCell, name: string): void {
    const token = cell.timers.get(name);
    if (token === undefined) return;
    cell.timers.delete(name);
    // If the timer has already fired, there is nothing to cancel on the host. Its message is still in the mailbox, and
    // `claimTimer` will discard it.
    if (this.timers.delete(token)) this.ports.timers.cancel(token);
  }

  /**
   * Checks whether a timer's message should still be handled. Returns false if the timer was cancelled or replaced
   * after it fired. Otherwise marks the timer as handled and returns true.
   */
  claimTimer(cell: ActorCell, delivery: Delivery): boolean {
    if (delivery.timerToken === 0) return true;
    if (cell.timers.get(delivery.timer) !== delivery.timerToken) return false;
    cell.timers.delete(delivery.timer);
    return true;
  }

  fire(token: number): void {
    const timer = this.timers.get(token);
    if (timer === undefined) return;
    if (isQuestion(timer)) return this.timeOut(timer);
    this.timers.delete(token);
    const { cell, name, message } = timer;
    this.deliver(cell, {
      kind: 'message',
      from: cell.address,
      message,
      incarnation: 0,
      correlation: 0,
      tag: null,
      traceparent: '',
      stamp: 0,
      timer: name,
      timerToken: token,
    });
  }

  addQuestion(cell: ActorCell, questionId: number, to: AnyAddress, timeoutMs: number, tag: Plain): void {
    const timerToken = this.startTimer(timeoutMs);
    const question = { questionId, cell, to, tag, timerToken };
    this.timers.set(timerToken, question);
    this.questions.set(questionId, question);
    cell.questions.add(questionId);
  }

  /**
   * Removes a pending `ask` when its reply arrives. Returns undefined if this actor has no pending `ask` with that id.
   */
  closeQuestion(cell: ActorCell, questionId: number): { readonly tag: Plain } | undefined {
    const question = this.questions.get(questionId);
    if (question === undefined || question.cell !== cell) return undefined;
    this.forgetQuestion(question);
    this.ports.timers.cancel(question.timerToken);
    return question;
  }

  addWork(cell: ActorCell, workId: number, tag: Plain): void {
    this.works.set(workId, { cell, tag });
    cell.works.add(workId);
  }

  finishWork(workId: number, result: WorkResult): void {
    const work = this.works.get(workId);
    if (work === undefined) return;
    this.forgetWork(workId);
    this.deliver(work.cell, { kind: 'work-done', workId, tag: work.tag, result });
  }

  forgetWork(workId: number): void {
    this.works.get(workId)?.cell.works.delete(workId);
    this.works.delete(workId);
  }

  /** Drops everything that an actor is waiting for. Returns the ids of the actor's unfinished external operations. */
  forgetAll(cell: ActorCell): readonly number[] {
    for (const name of cell.timers.keys()) this.cancelTimer(cell, name);
    for (const questionId of [...cell.questions]) this.closeQuestion(cell, questionId);
    const works = [...cell.works];
    for (const workId of works) this.forgetWork(workId);
    return works;
  }

  /** Returns one sentence for each pending `ask`, external operation and timer, except for the timers of one actor. */
  describe(exceptTimersOf?: string): readonly string[] {
    return [
      ...this.questions.values().map(({ cell, to }) => describeAsk(cell.path, to)),
      ...this.works.values().map(({ cell }) => `${cell.path} waits for work to end`),
      ...this.timers
        .values()
        .flatMap((timer) =>
          isQuestion(timer) || timer.cell.path === exceptTimersOf
            ? []
            : [`${timer.cell.path} waits for its timer ${timer.name}`],
        ),
    ];
  }

  private timeOut(question: PendingQuestion): void {
    this.forgetQuestion(question);
    const { questionId, cell, to, tag } = question;
    this.deliver(cell, { kind: 'ask-timed-out', question: { questionId, to, tag } });
  }

  private forgetQuestion({ questionId, cell, timerToken }: PendingQuestion): void {
    this.questions.delete(questionId);
    cell.questions.delete(questionId);
    this.timers.delete(timerToken);
  }

  private startTimer(delayMs: number): number {
    const token = ++this.lastToken;
    const delayUs = Math.min(Math.round(delayMs * 1000), LONGEST_DELAY_US);
    // Wait at least 1 µs for a positive delay. If 0.0004 ms were rounded to 0, the timer would fire before the actor's
    // deadline, and the actor would set the same timer again forever.
    this.ports.timers.set(token, delayMs > 0 ? Math.max(1, delayUs) : 0);
    return token;
  }
}

export function describeAsk(actorPath: string, to: string): string {
  return `${actorPath} waits for a reply from ${to}`;
}
