// The same three jobs on each actor runtime. Each runs in this process, with the runtime's default settings.
import { actor, messages, t, type ReplyTo } from '../../runtime/index.js';
import { startNode } from '../../runtime/node/index.js';
import { requirePeer } from './libraries.js';

export interface Jobs {
  /** Two actors exchange this many pairs of messages. */
  pingPong(rounds: number): Promise<unknown>;
  /** Async code asks an actor, and awaits the reply. */
  ask(n: number): Promise<unknown>;
  /** An actor spawns this many children. Each reports to it, and is stopped. */
  spawn(children: number): Promise<unknown>;
}

export const RUNTIMES = { orrery, nact, xstate } satisfies Record<string, (folder: string) => Jobs | Promise<Jobs>>;

async function orrery(dataDirectory: string): Promise<Jobs> {
  const count = { n: t.int };
  const Bench = messages('bench', { play: count, spawn: count, echo: count, done: count, ping: {}, pong: {}, up: {} });
  const child = actor(Bench, {
    init: () => ({}),
    start(context, _state, parent: string) {
      context.send(parent, { type: 'up' });
      context.stop(context.self);
    },
    on: {},
  });
  const definition = actor(Bench, {
    init: () => ({ left: 0, spawned: 0, caller: null as ReplyTo | null }),
    on: {
      echo: (context, _state, { n }) => context.reply({ type: 'done', n }),
      ping: (context) => context.reply({ type: 'pong' }),
      play(context, state, { n }) {
        Object.assign(state, { left: n, caller: context.replyTo() });
        context.send('n1/b', { type: 'ping' });
      },
      pong(context, state) {
        if (--state.left > 0) context.send('n1/b', { type: 'ping' });
        else if (state.caller) context.answer(state.caller, { type: 'done', n: 0 });
      },
      spawn(context, state, { n }) {
        Object.assign(state, { left: n, caller: context.replyTo() });
        for (let at = 0; at < n; at++) context.spawn(`child-${state.spawned++}`, child, context.self);
      },
      up(context, state) {
        if (--state.left === 0 && state.caller) context.answer(state.caller, { type: 'done', n: 0 });
      },
    },
  });
  const actors = ['a', 'b'].map((name) => ({ name, definition, params: null }));
  const listen = { host: '127.0.0.1', port: 0 };
  const node = await startNode({ node: 'n1', cluster: 'bench', listen, peers: {}, dataDirectory, actors });
  const asking = (type: string) => (n: number) => node.ask('a', { type, n }, { timeoutMs: 60_000 });
  return { pingPong: asking('play'), ask: asking('echo'), spawn: asking('spawn') };
}

interface Nact {
  start(): object;
  spawnStateless<Message>(parent: object, handle: (message: Message) => void): object;
  dispatch(to: object, message: object): void;
  query(to: object, message: (sender: object) => object, timeoutMs: number): Promise<unknown>;
  stop(actor: object): void;
}

function nact(): Jobs {
  const { start, spawnStateless, dispatch, query, stop } = requirePeer('nact') as Nact;
  const system = start();
  const countdown = new Countdown();
  const b = spawnStateless<{ sender: object; n?: number }>(system, ({ sender, n }) => dispatch(sender, { n }));
  const a: object = spawnStateless(system, () => countdown.step() && dispatch(b, { sender: a }));
  const parent: object = spawnStateless<{ n?: number }>(system, ({ n }) => {
    if (n === undefined) return void countdown.step();
    for (let at = 0; at < n; at++) {
      const child: object = spawnStateless(parent, () => (dispatch(parent, {}), stop(child)));
      dispatch(child, {});
    }
  });
  return {
    pingPong: (rounds) => countdown.run(rounds, () => dispatch(b, { sender: a })),
    ask: (n) => query(b, (sender) => ({ sender, n }), 60_000),
    spawn: (n) => countdown.run(n, () => dispatch(parent, { n })),
  };
}

type XEvent = { readonly type: string; readonly reply?: (n: number) => void; readonly n?: number };
type XActor = { send(event: XEvent): void; start(): XActor; stop(): void };

interface XState {
  createActor(logic: object): XActor;
  fromTransition(handle: (state: null, event: XEvent) => null, initial: null): object;
}

/** XState has no ask, so the event carries the function that resolves it. Its lightest actors are transition functions. */
function xstate(): Jobs {
  const { createActor, fromTransition } = requirePeer('xstate') as XState;
  const spawn = (handle: (event: XEvent) => unknown): XActor =>
    createActor(fromTransition((state, event) => (handle(event), state), null)).start();
  const countdown = new Countdown();
  const b: XActor = spawn(({ reply, n = 0 }) => (reply ? reply(n) : a.send({ type: 'pong' })));
  const a: XActor = spawn(() => countdown.step() && b.send({ type: 'ping' }));
  const parent: XActor = spawn(({ n }) => {
    if (n === undefined) return countdown.step();
    for (let at = 0; at < n; at++) {
      const child = spawn(() => parent.send({ type: 'up' }));
      child.send({ type: 'go' });
      child.stop();
    }
  });
  return {
    pingPong: (rounds) => countdown.run(rounds, () => a.send({ type: 'pong' })),
    ask: (n) => new Promise((reply) => b.send({ type: 'echo', n, reply })),
    spawn: (n) => countdown.run(n, () => parent.send({ type: 'spawn', n })),
  };
}

class Countdown {
  private left = 0;
  private done: (() => void) | undefined;

  /** Resolves after this many steps. */
  run(steps: number, start: () => void): Promise<void> {
    return new Promise((resolve) => {
      [this.left, this.done] = [steps, resolve];
      start();
    });
  }

  /** Returns whether steps are left. */
  step(): boolean {
    if (--this.left === 0) this.done?.();
    return this.left > 0;
  }
}
