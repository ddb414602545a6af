import { snapshotOf } from './snapshot.js';

type Method = (...args: unknown[]) => unknown;

/** Told of a call while it is played back, so that a stack trace shows who makes it. `name` is such as `send` or `storage.put`. */
export type CallListener = (name: string, args: readonly unknown[], result: unknown) => void;

/** The parts of a context that have methods of their own. */
const PORTS: ReadonlySet<string> = new Set(['storage', 'calendar', 'random']);

class Thrown {
  constructor(readonly error: unknown) {}
}

/** Records every answer that contexts give to handlers. Played back, the same answers come again and nothing reaches the world. */
export class ContextTape {
  private readonly answers: unknown[] = [];
  /** By port, since the runtime's context and its storage are one object. */
  private readonly proxies = new Map(['', ...PORTS].map((port) => [port, new WeakMap<object, object>()]));
  private playback: { position: number; readonly listener: CallListener | undefined } | undefined;
  /** A context may call back into the actor's code. Playback will not, so what is asked meanwhile stays off the tape. */
  private isAnswering = false;

  /** @param adopt gives the definition that is spawned in place of the one that an actor names. */
  constructor(private readonly adopt: (definition: unknown) => unknown) {}

  get length(): number {
    return this.answers.length;
  }

  /** Plays the answers from a position on to `turn`; returns the position after the last one that it took. */
  play(position: number, turn: () => void, listener?: CallListener): number {
    const playback = { position, listener };
    this.playback = playback;
    try {
      turn();
    } finally {
      this.playback = undefined;
    }
    return playback.position;
  }

  /** What a handler is given in place of its context. */
  taped(context: object, port = ''): object {
    const proxies = this.proxies.get(port)!;
    const known = proxies.get(context);
    if (known !== undefined) return known;
    const members = new Map<string, () => unknown>();
    const get = (_target: object, key: string | symbol): unknown => {
      if (typeof key === 'symbol') return undefined;
      let member = members.get(key);
      if (member === undefined)
        members.set(key, (member = this.member(context, key, port === '' ? key : `${port}.${key}`)));
      return member();
    };
    const proxy = new Proxy({}, { get });
    proxies.set(context, proxy);
    return proxy;
  }

  private member(context: object, key: string, name: string): () => unknown {
    const read = (): unknown => Reflect.get(context, key);
    const own = read();
    if (typeof own !== 'function') return () => this.answer(name, read);
    const method: Method = (...args) => {
      const given = name === 'spawn' ? args.with(1, this.adopt(args[1])) : args;
      const result = this.answer(name, () => (own as Method).apply(context, given));
      this.playback?.listener?.(name, args, result);
      return result;
    };
    return () => method;
  }

  private answer(name: string, ask: () => unknown): unknown {
    const isPort = PORTS.has(name);
    if (this.playback !== undefined) {
      const answer = this.answers[this.playback.position++];
      if (answer instanceof Thrown) throw answer.error;
      return isPort ? answer : snapshotOf(answer);
    }
    if (this.isAnswering) return ask();
    this.isAnswering = true;
    try {
      const answer = isPort ? this.taped(ask() as object, name) : ask();
      this.answers.push(isPort ? answer : snapshotOf(answer));
      return answer;
    } catch (error) {
      this.answers.push(new Thrown(error));
      throw error;
    } finally {
      this.isAnswering = false;
    }
  }
}
