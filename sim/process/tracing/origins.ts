import { executionAsyncId, executionAsyncResource } from 'node:async_hooks';
import { types } from 'node:util';
import { promiseHooks } from 'node:v8';
import type { Sender } from '../../faults/aiming/activity.js';
import type { Attribution, Origin, PoolRecord, RequestRecord, SettledRecord } from '../../races/access/records.js';
import { runningProcess } from '../globals.js';
import { StackTraces } from '../stacks/stack-traces.js';
import type { Device, OriginTracker, Process } from '../process.js';
import { applicationFrames } from './application-frames.js';
import { isStartedBetween, type Context } from './context.js';
import { MemoryQueues } from './memory-queues.js';
import { defineProperty, onFirstAssignment } from './on-assignment.js';

/** Reading the stack is slow, so a step does it only this often. */
const STACKS_MAX = 500;
const DEPTH_MAX = 1000;
const REPLIES_MAX = 10_000;

/** The queues of `pg`, whose entries run from the callback of another caller, and the method that runs an entry. */
const QUEUES = [
  { file: /[\\/]pg-pool[\\/]index\.js$/, fields: ['_pendingQueue'], method: 'callback' },
  { file: /[\\/]pg[\\/]lib[\\/]client\.js$/, fields: ['_queryQueue', 'queryQueue'], method: 'submit' },
] as const;

/** The pool and the connection of mysql2, which have such queues too. */
const MYSQL_QUEUE = /[\\/]mysql2[\\/]lib[\\/](base[\\/])?(pool|connection)\.js$/;

type Method = (...args: unknown[]) => unknown;
type Entry = Record<(typeof QUEUES)[number]['method'], Method>;

/** Outlives the restarts of a node's process. */
class Ids implements Device {
  last = 0;
  crash(): void {}
}

/**
 * Knows on whose behalf the code of a process runs. Like `AsyncLocalStorage`, it passes an origin on to new promises and
 * timers. That is not enough for a driver, which sends queued statements from other callers' callbacks. So it also reports
 * which promises each reply settles.
 */
export class Origins implements OriginTracker {
  private readonly contexts = new WeakMap<object, Context>();
  private readonly root: Context = { id: 0, origin: {} };
  private readonly ids: Ids;
  /** Takes precedence over the current resource during a synchronous call. */
  private scope: Context | undefined;
  /** The request that each incoming connection, or stream of one, is receiving. */
  private readonly requests = new WeakMap<object, Origin>();
  /** By request id: where and when it arrived. */
  private readonly arrivals = new Map<number | undefined, Pick<Sender, 'connection' | 'startUs'>>();
  /** The incoming connection that was read last. An HTTP/2 stream does not know its own. */
  private connection = '';
  /** The `reply` of recent contexts, by their id. */
  private readonly replies = new Map<number, number>();
  private ownCode = { asyncId: -1, step: -1, stacks: 0 };
  private readonly queues: MemoryQueues;

  /** @param takeSite See `CallbackTracer.takeSite`. */
  constructor(
    private readonly process: Process,
    takeSite: () => number,
  ) {
    this.ids = process.system.device(Ids);
    this.queues = new MemoryQueues(process.system);
    const stop = promiseHooks.createHook({
      init: (promise, parent) =>
        runningProcess() === process &&
        this.add(promise, { awaited: this.contexts.get(parent), isPlain: parent === undefined, site: takeSite() }),
      before: takeSite,
      settled: (promise) => runningProcess() === process && this.settle(promise),
    });
    process.onDispose(stop as () => void);
  }

  /** Called when the application's own code runs in a narrated run. */
  noteOwnCode(): void {
    const step = this.process.system.host.step();
    this.ownCode = { asyncId: executionAsyncId(), step, stacks: step === this.ownCode.step ? this.ownCode.stacks : 0 };
  }

  created(resource: object): void {
    if (!types.isPromise(resource)) this.add(resource, { read: this.current().read });
  }

  /** Orders the creation of a resource, or else the present, among the node's events. */
  idOf(resource?: object): number {
    return (resource && this.contexts.get(resource)?.id) ?? ++this.ids.last;
  }

  ofWrite(): Attribution {
    const creator = this.current();
    const { isExact } = creator;
    const [id, origin] = [++this.ids.last, isExact ? creator.origin : this.withStack(creator.origin)];
    this.queues.created({ id, origin, creator, isReported: true });
    return { id, origin, ...(isExact && { isExact }) };
  }

  /** For a write of a request to another process. */
  ofCall(): { readonly forRequest?: number } {
    const { request } = this.current().origin;
    return request === undefined ? {} : { forRequest: request };
  }

  /** Returns undefined if the running code works for no request. */
  sender(): Sender | undefined {
    const { origin } = this.current();
    const arrival = this.arrivals.get(origin.request);
    if (arrival === undefined) return undefined;
    const { step = this.process.system.host.step(), frames = [] } = this.withStack(origin).stack ?? {};
    return { ...arrival, step, frames };
  }

  /** Call this before a driver gets bytes from its database, and `leave` afterwards. */
  enterReply(connection: string): Attribution {
    const id = ++this.ids.last;
    this.scope = { id, origin: { after: id }, read: { id, connection, step: this.process.system.host.step() } };
    return { id };
  }

  /** Call this before a server gets bytes. Unless they are HTTP, each read counts as a request. */
  enterRequest(handle: object, connection: string): void {
    this.connection = connection;
    this.scope = { id: ++this.ids.last, origin: this.requests.get(handle) ?? this.newRequest(connection) };
  }

  /** Makes the rest of the current callback part of the HTTP request on a connection or stream. A label starts a new one. */
  enterHttp(channel: object, label?: string, connection?: string): void {
    if (label !== undefined) this.requests.set(channel, this.newRequest(connection, label));
    const origin = this.requests.get(channel);
    if (origin === undefined) return;
    const context = { id: ++this.ids.last, origin };
    if (this.scope === undefined) this.contexts.set(executionAsyncResource(), context);
    else this.scope = context;
  }

  /** Called when an HTTP/2 stream has sent its last frame. */
  endStream(channel: object): void {
    const id = this.requests.get(channel)?.request;
    if (id !== undefined) this.process.system.narrate({ type: 'process-response', id });
  }

  /** After an upgrade, such as to WebSocket, each message is a request of its own. */
  endHttp(handle: object): void {
    this.requests.delete(handle);
  }

  /** Call this before an attempt of one of Orrery's own tasks starts, and `leave` afterwards. */
  enterJob(label: string): void {
    const id = ++this.ids.last;
    this.process.system.narrate({ type: 'process-request', id, label } satisfies RequestRecord);
    this.scope = { id, origin: { request: id } };
  }

  leave(): void {
    this.scope = undefined;
  }

  /** Called for each CommonJS module. */
  loaded(file: string, module: { readonly exports: unknown }): void {
    if (MYSQL_QUEUE.test(file)) return this.watchMysql(module.exports);
    const queue = QUEUES.find((each) => each.file.test(file));
    const exports = queue && module.exports;
    if (queue === undefined || typeof exports !== 'function') return;
    for (const field of queue.fields.filter((name) => !(name in exports.prototype)))
      onFirstAssignment(exports.prototype, field, (_, entries: Entry[]) => this.watchQueue(entries, queue.method));
  }

  private watchQueue(entries: Entry[], method: keyof Entry): Entry[] {
    const waits = new WeakMap<Entry, number>();
    const isPool = method === 'callback';
    const push = (entry: Entry): number => {
      const context = this.enqueue(isPool);
      this.bind(entry, method, context);
      waits.set(entry, context.id);
      return Array.prototype.push.call(entries, entry);
    };
    const shift = (): Entry => {
      const id = waits.get(entries[0]!);
      if (isPool && id !== undefined) this.reportPoolWait(id);
      return Array.prototype.shift.call(entries) as Entry;
    };
    for (const [name, value] of Object.entries({ push, shift })) defineProperty(entries, name, { value });
    return entries;
  }

  private watchMysql(exports: unknown): void {
    const { prototype = {} } = exports as { prototype?: Record<string, Method> };
    const traces = this.process.local(StackTraces);
    const wrap = <T>(name: string, follow: (argument: T) => T): void => {
      const original = Object.getOwnPropertyDescriptor(prototype, name)?.value as Method | undefined;
      if (original === undefined) return;
      defineProperty(prototype, name, {
        value(this: unknown, argument: T): unknown {
          traces.addHiddenFrames(1);
          try {
            return original.call(this, follow(argument));
          } finally {
            traces.addHiddenFrames(-1);
          }
        },
      });
    };
    wrap<Record<'start', Method>>(
      'addCommand',
      (command) => (this.bind(command, 'start', this.enqueue(false)), command),
    );
    wrap<Method>('getConnection', (callback) => {
      const context = this.enqueue(true);
      return (...args) => {
        this.reportPoolWait(context.id);
        return this.callFor(context, callback, undefined, args);
      };
    });
  }

  private bind<Name extends string>(entry: Record<Name, Method>, method: Name, context: Context): void {
    const original = entry[method];
    const value = (...args: unknown[]): unknown => {
      // A stack trace names a function after the property that holds it.
      entry[method] = original;
      return this.callFor(context, original, entry, args);
    };
    defineProperty(entry, method, { value, writable: true, configurable: true });
  }

  /** Returns the context of a caller that starts to wait in a driver's queue. */
  private enqueue(isPool: boolean): Context {
    const creator = this.current();
    const [id, origin] = [++this.ids.last, this.withStack(creator.origin)];
    const context = { id, origin, creator, isExact: !isPool, isReported: isPool };
    this.queues.created(context);
    if (isPool) this.reportPoolWait(id, origin);
    return context;
  }

  /** Without an origin, the wait has ended. */
  private reportPoolWait(id: number, origin?: Origin): void {
    this.process.system.narrate({ type: 'process-pool', id, ...(origin && { origin }) } satisfies PoolRecord);
  }

  /** Call this from a wrapper. Stack traces hide its frame and this one. */
  private callFor(context: Context, original: Method, receiver: unknown, args: unknown[]): unknown {
    const traces = this.process.local(StackTraces);
    const [outer, ownCode] = [this.scope, this.ownCode];
    // The application's lines on the stack are those of the other caller.
    [this.scope, this.ownCode] = [context, { ...ownCode, asyncId: -1 }];
    traces.addHiddenFrames(2);
    try {
      return Reflect.apply(original, receiver, args);
    } finally {
      traces.addHiddenFrames(-2);
      [this.scope, this.ownCode] = [outer, ownCode];
    }
  }

  private newRequest(connection: string | undefined, label?: string): Origin {
    const id = ++this.ids.last;
    const place = { connection: connection ?? this.connection, isStream: connection === undefined };
    const record: RequestRecord = { type: 'process-request', id, ...place, ...(label !== undefined && { label }) };
    const { system } = this.process;
    system.narrate(record);
    this.arrivals.set(id, { connection: place.connection, startUs: system.host.timeAfterUs(0) });
    return { request: id };
  }

  private add(resource: object, details: Pick<Context, 'awaited' | 'isPlain' | 'read' | 'site'>): void {
    const creator = this.current();
    const [id, origin] = [++this.ids.last, this.withStack(creator.origin)];
    const depth = ((creator.depth ?? 0) + 1) % DEPTH_MAX;
    const context = { id, origin, creator: depth === 0 ? undefined : creator, depth, ...details };
    this.contexts.set(resource, context);
    this.queues.created(context);
  }

  private settle(promise: object): void {
    const context = this.contexts.get(promise);
    if (context === undefined) return;
    const { system } = this.process;
    const { read } = (context.settler = this.current());
    if (read?.step !== system.host.step() || context.id > read.id) {
      if (context === context.settler) return;
      // If an async function returns a query builder, the query starts in the context of the function's promise.
      context.origin = this.returned(context);
      return this.queues.settled(context, context.settler);
    }
    const id = (context.reply = ++this.ids.last);
    if (this.replies.size === REPLIES_MAX) this.replies.clear();
    this.replies.set(context.id, id);
    const record = { id, connection: read.connection, promise: context.id, origin: context.origin };
    system.narrate({ type: 'process-settled', ...record } satisfies SettledRecord);
  }

  private returned({ origin, settler }: Context): Origin {
    return settler!.origin.request === origin.request ? this.withStack(settler!.origin) : origin;
  }

  private current(): Context {
    const context = this.scope ?? this.contexts.get(executionAsyncResource()) ?? this.root;
    const { awaited } = context;
    if (awaited?.settler === undefined) return context;
    context.awaited = undefined;
    // In `run().then(resolve).finally(next)`, a queue goes on in the next callback of the chain.
    const { delivered, request } = awaited.origin;
    if (delivered !== undefined && awaited.settler === awaited && request === context.origin.request)
      context.origin = { ...context.origin, delivered };
    const { origin } = context;
    const isOwn = isStartedBetween(awaited.settler, awaited.id, context.id);
    // An automatic pipeline wraps the promise of each command in one that it settles when all replies have come.
    const reply = awaited.reply ?? (isOwn ? undefined : this.replies.get(awaited.id + 1));
    const { after = 0, wokenBy = 0 } = reply === undefined ? awaited.settler.origin : { after: reply };
    if (Math.max(after, wokenBy) <= (origin.after ?? 0)) return context;
    context.origin =
      reply !== undefined || isOwn
        ? { ...origin, after: Math.max(after, origin.after ?? 0), wokenBy }
        : { ...origin, wokenBy: Math.max(after, wokenBy) };
    return context;
  }

  private withStack(origin: Origin): Origin {
    const { ownCode, process } = this;
    const { asyncId, step } = ownCode;
    if (asyncId !== executionAsyncId() || step !== process.system.host.step()) return origin;
    const frames = ownCode.stacks++ < STACKS_MAX ? applicationFrames(process) : undefined;
    return frames?.length === 0 ? origin : { ...origin, stack: { step, frames: frames ?? [] } };
  }
}
