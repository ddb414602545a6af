import { nodeOf, type AnyAddress } from '../../../runtime/actor/address.js';
import { copyPlain, type Message } from '../../../runtime/schema/data.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { COMMAND_APPLIED, type CommandWatcher } from '../../../runtime/actor/observation.js';
import type { RunResult, TraceRecord } from '../../run.js';
import { shownAddress } from '../../process-nodes.js';
import { changesBetween } from '../state/state-changes.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { StateCapture, watchedStorage } from './state-capture.js';
import type { Turn } from './turn.js';
import type { AnyContext, Handled } from './watched-programs.js';

/** Records every actor turn (handler call) of a run: its input, the messages it sent, and the step that caused it. */
export class TurnCapture extends StateCapture {
  readonly turns = new Map<StepAddress, Turn>();
  private turn: Turn | undefined;
  private readonly causes = new LocalCauses();

  /**
   * Returns all recorded actor turns. For a turn that handled a message from another node, the sending step is first
   * looked up in the trace.
   */
  finish({ trace }: RunResult): ReadonlyMap<StepAddress, Turn> {
    for (const record of trace ?? []) if (record.kind === 'delivery') this.connect(record);
    return this.turns;
  }

  override startTurn(context: AnyContext, state: unknown, handled: Handled): void {
    super.startTurn(context, state, handled);
    const { place } = this;
    if (place === undefined) return;
    const message = handled.kind === 'message' ? copyPlain(handled.message) : undefined;
    const { kind, cause } = this.causes.of(context, handled);
    const type = message?.type ?? handled.kind;
    this.turn = {
      node: place.node,
      step: place.step,
      atUs: place.atUs,
      actor: place.actor,
      kind,
      type,
      from: shownAddress(place.node, context.sender),
      message,
      cause,
      sent: [],
      isDone: false,
    };
    this.turns.set(place.step, this.turn);
  }

  override end(context: AnyContext, state: unknown): void {
    super.end(context, state);
    if (this.turn !== undefined) this.turn.isDone = true;
    this.turn = undefined;
  }

  override methods(context: AnyContext): Partial<AnyContext> & CommandWatcher {
    const sends = (to: AnyAddress, message: Message): void => {
      const copy = copyPlain(message);
      this.turn?.sent.push({ to: shownAddress(context.node, to), message: copy });
      if (nodeOf(to) === context.node) this.causes.sent(context.self, to, copy, this.stepNow());
    };
    return {
      [COMMAND_APPLIED]: (command) => void (this.turn && (this.turn.commands ??= []).push(command)),
      storage: watchedStorage(context, (method) => void (this.turn && (this.turn.writes ??= []).push(method))),
      send: (to: AnyAddress, message: Message, options?: object) => {
        context.send(to, message, options);
        sends(to, message);
      },
      reply: (message, options) => {
        context.reply(message, options);
        sends(context.sender, message);
      },
      answer: (replyTo, message, options) => {
        context.answer(replyTo, message, options);
        sends(replyTo.to, message);
      },
      ask: (to: AnyAddress, question: Message, options: { readonly timeoutMs: number }) => {
        const id = context.ask(to, question, options);
        sends(to, question);
        this.causes.started(context, 'askTimedOut', id, this.stepNow());
        return id;
      },
      setTimer: (name, delayMs, message) => {
        context.setTimer(name, delayMs, message);
        this.causes.timerSet(context.self, name, message.type, this.stepNow());
      },
      startWork: (kind, input, tag) => {
        const id = context.startWork(kind, input, tag);
        this.causes.started(context, 'workDone', id, this.stepNow());
        return id;
      },
    };
  }

  private connect({ node, step, from, type, causeStep }: TraceRecord & { readonly kind: 'delivery' }): void {
    const turn = this.turns.get(`${node}:${step}`);
    if (turn?.type === type && turn.from === from && causeStep > 0) turn.cause = `${nodeOf(from)}:${causeStep}`;
  }

  private stepNow(): StepAddress {
    return this.place?.step ?? '';
  }
}

const PENDING_MAX = 1000;

/**
 * Tracks which step caused each actor turn within one node. The trace does not show the cause for local messages,
 * timers, `startWork` results and asks.
 */
class LocalCauses {
  /** Pending messages by receiver, in send order. */
  private readonly mail = new Map<AnyAddress, { from: AnyAddress; message: Message; step: StepAddress }[]>();
  /** The step that set each timer, by actor and timer name. */
  private readonly timers = new Map<AnyAddress, Map<string, { type: string; step: StepAddress }>>();
  private readonly startedAt = new Map<string, StepAddress>();

  sent(from: AnyAddress, to: AnyAddress, message: Message, step: StepAddress): void {
    const waiting = getOrInsert(this.mail, to, () => []);
    waiting.push({ from, message, step });
    if (waiting.length > PENDING_MAX) waiting.shift();
  }

  timerSet(actor: AnyAddress, name: string, type: string, step: StepAddress): void {
    getOrInsert(this.timers, actor, () => new Map()).set(name, { type, step });
  }

  started(context: AnyContext, kind: Handled['kind'], id: number, step: StepAddress): void {
    this.startedAt.set(`${context.node} ${context.incarnation} ${kind} ${id}`, step);
  }

  of(context: AnyContext, handled: Handled): Pick<Turn, 'kind' | 'cause'> {
    const { self, sender } = context;
    if (handled.kind === 'start') return { kind: 'signal', cause: '' };
    if (handled.kind !== 'message') return { kind: 'signal', cause: this.causeOfSignal(context, handled) };
    const { type } = handled.message;
    const waiting = this.mail.get(self) ?? [];
    const alike = waiting.filter(({ from, message }) => from === sender && message.type === type);
    // Several pending messages can have the same sender and type, because some are never handled (late replies, for
    // example). Identify the one being handled by its contents.
    const mail =
      alike.length > 1 ? alike.find(({ message }) => changesBetween(message, handled.message).length === 0) : alike[0];
    if (mail !== undefined) {
      const gone = new Set(alike.slice(0, alike.indexOf(mail) + 1));
      this.mail.set(
        self,
        waiting.filter((other) => !gone.has(other)),
      );
      return { kind: 'message', cause: mail.step };
    }
    if (sender !== self) return { kind: 'message', cause: '' };
    const timer = [...(this.timers.get(self)?.values() ?? [])].find((set) => set.type === type);
    return { kind: 'timer', cause: timer?.step ?? '' };
  }

  private causeOfSignal(context: AnyContext, handled: Exclude<Handled, { kind: 'message' | 'start' }>): StepAddress {
    const [about] = handled.args as readonly { readonly workId?: number; readonly questionId?: number }[];
    const id = typeof about === 'object' ? (about.workId ?? about.questionId) : undefined;
    return this.startedAt.get(`${context.node} ${context.incarnation} ${handled.kind} ${id}`) ?? '';
  }
}
