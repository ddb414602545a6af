import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { copyState } from '../../properties/copy-state.js';
import { watchedInputs } from './context-inputs.js';
import { changesBetween } from '../state/state-changes.js';
import { ReadTracer, type KeyedRead } from '../state/state-reads.js';
import type { ContextCall, ContextInput, TurnEvent } from '../story/story-event.js';
import type { AnyContext, Handled } from './watched-programs.js';
import { StateCapture, watchedStorage } from './state-capture.js';

interface Details {
  readonly calls: ContextCall[];
  readonly inputs: ContextInput[];
  readonly sentEarly: string[];
  readonly signalled: readonly unknown[];
  readonly tracer: ReadTracer | undefined;
  /** The actor's last state before it restarted. */
  readonly previousState: unknown;
}

type Method = (...args: unknown[]) => unknown;

const CALLS = Object.freeze([
  'setTimer',
  'cancelTimer',
  'startWork',
  'cancelWork',
  'abortWork',
  'stash',
  'unstashAll',
  'stop',
  'save',
]);
const INPUTS_MAX = 20;
const SENDS = Object.freeze(['send', 'reply', 'answer']);

/**
 * Records the details of the handler calls that will be printed to explain a violation. The details are state changes,
 * storage writes, timers and `startWork` calls. For events marked `isKey`, it also records which state fields the
 * handler read.
 */
export class DetailCapture extends StateCapture {
  private readonly details = new Map<StepAddress, Details>();
  private present: Details | undefined;

  constructor(private readonly events: readonly TurnEvent[]) {
    super(new Set(events.map(({ turn }) => turn.step)));
  }

  readsOf(step: StepAddress): readonly KeyedRead[] {
    return this.details.get(step)?.tracer?.stop() ?? [];
  }

  /** Returns the event with the details that were recorded for its actor turn. */
  detailed(event: TurnEvent): TurnEvent {
    const { step } = event.turn;
    const [details, state] = [this.details.get(step), this.states.get(step)];
    if (details === undefined || state === undefined) return event;
    const { calls, inputs, sentEarly, signalled, previousState } = details;
    const { before, after = before } = state;
    const reads = this.readsOf(step).map(({ path, value }) => ({ path, value }));
    const restart = previousState === undefined ? {} : { sinceLastIncarnation: changesBetween(previousState, after) };
    return { ...event, changes: changesBetween(before, after), reads, inputs, calls, sentEarly, signalled, ...restart };
  }

  override startTurn(context: AnyContext, state: unknown, handled: Handled): void {
    // Clean up after the previous handler, in case it threw.
    this.leave();
    const previousState = handled.kind === 'start' ? this.lastStates.get(context.self) : undefined;
    super.startTurn(context, state, handled);
    const event = this.events.find(({ turn }) => turn.step === this.place?.step);
    if (event === undefined) return;
    const signalled = 'args' in handled ? this.copyOf(handled.args) : [];
    const tracer = event.isKey === true ? new ReadTracer(state) : undefined;
    this.present = { calls: [], inputs: [], sentEarly: [], signalled, tracer, previousState };
    this.details.set(event.turn.step, this.present);
  }

  override end(context: AnyContext, state: unknown): void {
    this.leave();
    super.end(context, state);
  }

  override methods(context: AnyContext): Partial<AnyContext> {
    const noted = [...CALLS, ...SENDS].map((name) => [name, this.noting(context, name)]);
    return {
      storage: watchedStorage(context, (method, args) => this.wrote(method, args)),
      ...watchedInputs(context, (input) => this.noteInput(input)),
      ...(Object.fromEntries(noted) as Partial<AnyContext>),
    };
  }

  private wrote(method: string, args: readonly unknown[]): void {
    if (this.present !== undefined) this.note(this.present, `storage.${method}`, args);
  }

  /**
   * Records a value that a handler got from its context. Clocks do not advance while a handler runs, so repeated clock
   * readings are skipped.
   */
  private noteInput(input: ContextInput): void {
    const inputs = this.present?.inputs;
    if (inputs === undefined || inputs.length >= INPUTS_MAX) return;
    if (!inputs.some(({ call, value }) => call === input.call && value === input.value)) inputs.push(input);
  }

  private noting(owner: object, method: string): Method {
    return (...args) => {
      const response = (Reflect.get(owner, method) as Method).apply(owner, args);
      if (this.present !== undefined) this.note(this.present, method, args);
      return response;
    };
  }

  private note({ calls, sentEarly }: Details, method: string, args: readonly unknown[]): void {
    if (!SENDS.includes(method)) return void calls.push({ method, args: this.copyOf(args) });
    const [message, options] = args.slice(method === 'reply' ? 0 : 1) as [{ type: string }, { beforeDurable?: true }?];
    if (options?.beforeDurable === true) sentEarly.push(message.type);
  }

  private copyOf(values: readonly unknown[]): readonly unknown[] {
    const { node = '', actor = '' } = this.place ?? {};
    return values.filter((value) => value !== undefined).map((value) => copyState(value, node, actor));
  }

  private leave(): void {
    this.present?.tracer?.stop();
    this.present = undefined;
  }
}
