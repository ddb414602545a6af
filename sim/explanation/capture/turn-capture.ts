import { nodeOf, type AnyAddress } from '../../../runtime/actor/address.js';
import { copyPlain, type Message } from '../../../runtime/schema/data.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { COMMAND_APPLIED, type CommandWatcher } from '../../../runtime/actor/observation.js';
import type { RunResult, TraceRecord } from '../../run.js';
import { shownAddress } from '../../process-nodes.js';
import { copyState } from '../../properties/copy-state.js';
import type { Scenario } from '../../scenario.js';
import type { Effect } from '../../world/host/effects.js';
import type { RunHooks } from '../../world/run-hooks.js';
import { changesBetween } from '../state/state-changes.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { StateAt, Turn } from './turn.js';
import { watchedPrograms, type AnyContext, type Handled, type TurnWatcher } from './watched-programs.js';

type Place = Pick<Turn, 'node' | 'step' | 'atUs' | 'actor'>;

const WRITES = Object.freeze(['put', 'delete', 'append', 'truncate', 'compact', 'snapshot']);

/** Records every actor turn (handler call) of a run: its input, the messages it sent, and the step that caused it. */
export class TurnCapture implements TurnWatcher {
  readonly turns = new Map<StepAddress, Turn>();
  /** The actor's state before and after each step in `stepsOfInterest`. */
  readonly states = new Map<StepAddress, StateAt>();
  /** Each actor's most recent state. The states are not copies, so read them only after the run has ended. */
  readonly lastStates = new Map<AnyAddress, unknown>();
  private place: Place | undefined;
  protected turn: Turn | undefined;
  private readonly causes = new LocalCauses();

  /** @param stepsOfInterest The steps for which states are recorded. */
  constructor(private readonly stepsOfInterest: ReadonlySet<StepAddress> = new Set()) {}

  /** The hooks to pass to the run. */
  hooks({ programs }: Scenario): Pick<RunHooks, 'effects' | 'programsOf'> {
    const watched = watchedPrograms(programs, this);
    return { effects: (effect) => this.hear(effect), programsOf: () => watched };
  }

  /**
   * Returns all recorded actor turns. For a turn that handled a message from another node, the sending step is first
   * looked up in the trace.
   */
  finish({ trace }: RunResult): ReadonlyMap<StepAddress, Turn> {
    for (const record of trace ?? []) if (record.kind === 'delivery') this.connect(record);
    return this.turns;
  }

  startTurn(context: AnyContext, state: unknown, handled: Handled): void {
    const { place } = this;
    if (place === undefined) return;
    this.lastStates.set(context.self, state);
    if (this.stepsOfInterest.has(place.step)) {
      const before = copyState(state, place.node, place.actor);
      this.states.set(place.step, { actor: place.actor, before, after: undefined });
    }
    const message = handled.kind === 'message' ? copyPlain(handled.message) : undefined;
    const { kind, cause } = this.causes.of(context, handled);
    const type = message?.type ?? handled.kind;
    this.turn = {
      ...place,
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

  end(_context: AnyContext, state: unknown): void {
    const { turn } = this;
    const kept = this.states.get(turn?.step ?? '');
    if (turn !== undefined) turn.isDone = true;
    if (turn !== undefined && kept !== undefined) kept.after = copyState(state, turn.node, turn.actor);
    this.turn = undefined;
  }

  methods(context: AnyContext): Partial<AnyContext> & CommandWatcher {
    const sends = (to: AnyAddress, message: Message): void => {
      const copy = copyPlain(message);
      this.turn?.sent.push({ to: shownAddress(context.node, to), message: copy });
      if (nodeOf(to) === context.node) this.causes.sent(context.self, to, copy, this.stepNow());
    };
    return {
      [COMMAND_APPLIED]: (command) => void (this.turn && (this.turn.commands ??= []).push(command)),
      storage: new Proxy(context.storage, {
        get:
          (_, method: string) =>
          (...args: unknown[]): unknown => {
            const response: unknown = Reflect.apply(Reflect.get(context.storage, method), context.storage, args);
            if (WRITES.includes(method)) this.wrote(method, args);
            return response;
          },
      }),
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

  protected wrote(method: string, _args: readonly unknown[]): void {
    if (this.turn !== undefined) (this.turn.writes ??= []).push(method);
  }

  private hear({ kind, node, step, atUs, subject }: Effect): void {
    if (kind !== 'turn') return;
    const actor = subject.slice(0, subject.indexOf(': '));
    this.turn = undefined;
    this.place = { node, step: `${node}:${step}`, atUs, actor };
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
