import type { ActorSpec, AnyActorDefinition, Signals } from '../../../runtime/actor/actor.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { Message } from '../../../runtime/schema/data.js';
import type { Scenario } from '../../scenario.js';
import { needsMachine, type MachineActorDefinition, type MachineHost } from '../../world/host/machine.js';

export type AnyContext = Context<Message>;

/** The input of an actor's handler: a message, or a signal from the runtime. */
export type Handled =
  | { readonly kind: 'message'; readonly message: Message }
  | { readonly kind: 'start' }
  | { readonly kind: keyof Signals<unknown, Message>; readonly args: readonly unknown[] };

/** Receives callbacks whenever an actor's handler runs. A watcher must not do anything that actors could detect. */
export interface TurnWatcher {
  /** Returns replacements for an actor's context methods. The replacements are used until the actor restarts. */
  methods(context: AnyContext): Partial<AnyContext>;
  startTurn(context: AnyContext, state: unknown, handled: Handled): void;
  /** Called with the actor's handler just before it runs. */
  enter?(handler: unknown): void;
  /** Called after the handler returns. Not called if the handler throws. */
  end(context: AnyContext, state: unknown): void;
}

/**
 * Wraps programs so that their actors, including spawned children, report to the watcher. This does not affect the run.
 */
export function watchedPrograms(programs: Scenario['programs'], watcher: TurnWatcher): Scenario['programs'] {
  const watched = new WatchedActors(watcher);
  return Object.fromEntries(
    Object.entries(programs).map(([name, program]) => [
      name,
      (node, params) => program(node, params).map(watched.spec),
    ]),
  );
}

// oxlint-disable-next-line typescript/no-explicit-any -- what handlers take is private to the definition
type AnyHandler = (context: any, state: any, ...rest: any[]) => void;

class WatchedActors {
  private readonly known = new WeakMap<AnyActorDefinition, AnyActorDefinition>();
  private readonly contexts = new WeakMap<AnyContext, AnyContext>();

  constructor(private readonly watcher: TurnWatcher) {}

  readonly spec = (original: ActorSpec): ActorSpec => ({
    ...original,
    definition: this.definition(original.definition),
  });

  private definition(original: AnyActorDefinition): AnyActorDefinition {
    const known = this.known.get(original);
    if (known !== undefined) return known;
    const { on, signals, start } = original;
    const handlers: Record<string, AnyHandler> = {};
    for (const type in on) {
      const handler = on[type] as AnyHandler | undefined;
      if (handler === undefined) continue;
      handlers[type] = this.handler(on, handler, (message) => ({ kind: 'message', message: message as Message }));
    }
    const signalHandlers: Record<string, AnyHandler> = {};
    for (const kind in signals) {
      const name = kind as keyof typeof signals;
      const signal = signals[name] as AnyHandler | undefined;
      if (signal !== undefined)
        signalHandlers[kind] = this.handler(signals, signal, (...args) => ({
          kind: name,
          args,
        }));
    }
    const watched: AnyActorDefinition = {
      ...original,
      on: handlers,
      ...(signals === undefined ? {} : { signals: signalHandlers }),
      // If the actor has no `start` handler, do not add one, because calling it would add a step to the run.
      ...(start === undefined ? {} : { start: this.handler(original, start, () => ({ kind: 'start' })) }),
      ...(needsMachine(original) ? { bindTo: (host: MachineHost) => this.bind(original, host) } : {}),
    };
    this.known.set(original, watched);
    return watched;
  }

  private bind(original: MachineActorDefinition, host: MachineHost): AnyActorDefinition {
    host.watchActor = this.spec;
    return this.definition(original.bindTo(host));
  }

  private handler(owner: object, handler: AnyHandler, handled: (...rest: unknown[]) => Handled): AnyHandler {
    return (context: AnyContext, state: unknown, ...rest: unknown[]) => {
      this.watcher.startTurn(context, state, handled(...rest));
      this.watcher.enter?.(handler);
      handler.call(owner, this.contextOf(context), state, ...rest);
      this.watcher.end(context, state);
    };
  }

  private contextOf(context: AnyContext): AnyContext {
    const known = this.contexts.get(context);
    if (known !== undefined) return known;
    const own: Partial<AnyContext> = {
      ...this.watcher.methods(context),
      spawn: (name, spawnable, params) =>
        context.spawn(name, this.definition(spawnable as AnyActorDefinition) as never, params as never),
    };
    // Context methods write to `this`, so they are bound to the original context.
    const watched = new Proxy(context, {
      get(target, key) {
        const mine = (own as Readonly<Record<PropertyKey, unknown>>)[key];
        if (mine !== undefined) return mine;
        const value: unknown = Reflect.get(target, key, target);
        return typeof value === 'function' ? (value.bind(target) as unknown) : value;
      },
    });
    this.contexts.set(context, watched);
    return watched;
  }
}
