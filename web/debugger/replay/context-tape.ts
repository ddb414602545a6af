import { COMMAND_APPLIED, type AppliedCommand } from '../../../runtime/actor/observation.js';
import { OBSERVE, WARN } from '../../../runtime/actor/turn.js';
import { snapshotOf } from './snapshot.js';

type Method = (...args: unknown[]) => unknown;

/**
 * During a replay, this listener is notified whenever the handler calls a context method. The listener runs
 * synchronously, so it can capture a stack trace that points into the handler. `name` is, for example, `send` or
 * `storage.put`.
 */
export type CallListener = (name: string, args: readonly unknown[], result: unknown) => void;

export interface Listeners {
  readonly onCall?: CallListener;
  readonly onCommand?: (command: AppliedCommand) => void;
}

/** The context properties that are objects with their own methods. */
const PORTS: ReadonlySet<string> = new Set(['storage', 'calendar', 'random']);

/** The methods that Orrery's own actors call by a symbol, and that can change a run's verdict. */
const RUNTIME_METHODS: ReadonlyMap<symbol, string> = new Map([
  [OBSERVE, 'observe'],
  [WARN, 'warn'],
]);

class Thrown {
  constructor(readonly error: unknown) {}
}

/**
 * Records the values that a handler gets from its context, such as the results of `nowMs()` and `uniqueId()`. When the
 * debugger runs the handler again, the context returns the recorded values and has no side effects.
 */
export class ContextTape {
  private readonly results: unknown[] = [];
  /**
   * Caches the recording proxies, separately for the context ('') and for each name in `PORTS`. One cache would not do:
   * `context.storage` returns the context object itself, but needs its own proxy that reports names such as
   * `storage.put`.
   */
  private readonly proxies = new Map(['', ...PORTS].map((port) => [port, new WeakMap<object, object>()]));
  private playback: ({ position: number } & Listeners) | undefined;
  /**
   * True while a context method is running and being recorded. If that method calls back into actor code that uses the
   * context, the nested calls are not recorded, because they will not happen during playback.
   */
  private isRecording = false;

  /**
   * @param adopt Wraps the definition that a handler passes to `spawn`, so that the child's handler calls are recorded
   * too.
   */
  constructor(private readonly adopt: (definition: unknown, name: string) => unknown) {}

  get length(): number {
    return this.results.length;
  }

  /**
   * Replays one handler call by running `turn`. The context returns the recorded values, starting at `position`.
   * Returns the position of the first unused value.
   */
  play(position: number, turn: () => void, listeners?: Listeners): number {
    const playback = { position, ...listeners };
    this.playback = playback;
    try {
      turn();
    } finally {
      this.playback = undefined;
    }
    return playback.position;
  }

  /** Returns the recording proxy that a handler gets instead of its context. */
  taped(context: object, port = ''): object {
    const proxies = this.proxies.get(port)!;
    const known = proxies.get(context);
    if (known !== undefined) return known;
    const members = new Map<string | symbol, () => unknown>();
    const get = (_target: object, key: string | symbol): unknown => {
      if (key === COMMAND_APPLIED) return this.playback?.onCommand;
      const name = typeof key === 'symbol' ? RUNTIME_METHODS.get(key) : key;
      if (name === undefined) return undefined;
      let member = members.get(key);
      if (member === undefined)
        members.set(key, (member = this.member(context, key, port === '' ? name : `${port}.${name}`)));
      return member();
    };
    const proxy = new Proxy({}, { get });
    proxies.set(context, proxy);
    return proxy;
  }

  private member(context: object, key: string | symbol, name: string): () => unknown {
    const read = (): unknown => Reflect.get(context, key);
    const own = read();
    if (typeof own !== 'function') return () => this.resultOf(name, read);
    const method: Method = (...args) => {
      const given = name === 'spawn' ? args.with(1, this.adopt(args[1], String(args[0]))) : args;
      const result = this.resultOf(name, () => (own as Method).apply(context, given));
      this.playback?.onCall?.(name, args, result);
      return result;
    };
    return () => method;
  }

  private resultOf(name: string, ask: () => unknown): unknown {
    const isPort = PORTS.has(name);
    if (this.playback !== undefined) {
      const resultOf = this.results[this.playback.position++];
      if (resultOf instanceof Thrown) throw resultOf.error;
      return isPort ? resultOf : snapshotOf(resultOf);
    }
    if (this.isRecording) return ask();
    this.isRecording = true;
    try {
      const resultOf = isPort ? this.taped(ask() as object, name) : ask();
      this.results.push(isPort ? resultOf : snapshotOf(resultOf));
      return resultOf;
    } catch (error) {
      this.results.push(new Thrown(error));
      throw error;
    } finally {
      this.isRecording = false;
    }
  }
}
