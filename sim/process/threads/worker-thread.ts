import { AsyncResource } from 'node:async_hooks';
import { Readable } from 'node:stream';
import { types } from 'node:util';
import { promiseHooks } from 'node:v8';
import { Globals, onHost } from '../globals.js';
import { Locale } from '../isolation/locale.js';
import { drainMicrotasks } from '../microtasks.js';
import type { Ending, Process, Thread } from '../process.js';
import { MessagePort, unpack, type Mailbox, type Parcel } from './ports.js';
import { iterateStream, PromiseQueue } from './promise-queue.js';
import { groupOf } from './thread-group.js';

/** What a `Worker` gives its thread. */
interface ThreadSetup {
  readonly id: number;
  readonly file: string;
  /** Set for `eval: true` and `data:` URLs. */
  readonly source: string | undefined;
  readonly env: Record<string, string>;
  readonly sharesEnv: boolean;
  readonly args: readonly string[];
  /** Holds `workerData` and the environment data. */
  readonly data: Parcel;
  readonly mailbox: Mailbox;
  readonly print: Thread['print'];
  readonly onStart: () => void;
  readonly onEnd: (ending: Ending) => void;
}

const SEARCHED_VALUES_MAX = 10_000;

/** The inside of a worker thread. It has its own modules, globals and event loop, like a process. */
export class WorkerThread implements Thread {
  readonly main: Process;
  readonly id: number;
  readonly process: Process;
  readonly print: Thread['print'];
  parentPort: MessagePort | undefined;
  data: { readonly workerData?: unknown; readonly environment?: Map<unknown, unknown> } = {};
  private promises: PromiseQueue | undefined;
  private readonly ticks: (() => void)[] = [];

  constructor(
    parent: Process,
    private readonly setup: ThreadSetup,
    startDelayUs: number,
  ) {
    const group = groupOf(parent);
    const params = { ...parent.params, env: setup.env, args: setup.args };
    const onEnd = (ending: Ending): void => {
      // V8 formats a stack when it is first read, and only this thread knows how its code was compiled.
      if (types.isNativeError(ending.error)) void ending.error.stack;
      setup.onEnd(ending);
    };
    this.main = group.main;
    this.id = setup.id;
    this.print = setup.print;
    this.process = onHost(() => parent.createThread(params, this, onEnd));
    this.process.cwd = parent.cwd;
    this.process.loop.after(startDelayUs, 'start', () => this.start());
    group.add(this.process);
  }

  get hasOwnPromiseQueue(): boolean {
    return this.promises !== undefined;
  }

  readonly nextTick = (callback: () => void): void => {
    const resource = new AsyncResource('TickObject');
    this.ticks.push(() => resource.runInAsyncScope(callback));
  };

  drain(): void {
    const { process, ticks, promises } = this;
    const mayUseV8 = !groupOf(process).isMainBlocked;
    const state = { hasRun: true };
    const stop = promises !== undefined && mayUseV8 ? promiseHooks.onBefore(() => (state.hasRun = true)) : undefined;
    // Each of the three queues can add to the others.
    while (state.hasRun || ticks.length > 0) {
      while (ticks.length > 0) for (const tick of ticks.splice(0)) tick();
      promises?.drain();
      state.hasRun = false;
      if (mayUseV8) drainMicrotasks();
    }
    stop?.();
  }

  private start(): void {
    const { process, setup } = this;
    const object = process.builtin<NodeJS.Process>('process');
    object.argv[1] = setup.file;
    if (setup.sharesEnv) object.env = setup.env;
    // Without shared memory no thread can wait for this one, so its code stays as it is.
    if (groupOf(process).isBlocked || hasSharedMemory([setup.data, ...setup.mailbox.parcels]))
      this.useOwnPromiseQueue();
    this.parentPort = setup.mailbox.attach(new MessagePort());
    this.data = unpack(setup.data) as WorkerThread['data'];
    setup.onStart();
    process.local(Locale).apply(this.main.builtin<NodeJS.Process>('process').env['TZ']);
    process.modules.runMain(setup.file, setup.source);
  }

  private useOwnPromiseQueue(): void {
    const globals = this.process.local(Globals);
    this.promises = onHost(() => new PromiseQueue());
    globals.assign(this.promises.replacements);
    globals.adopt(Readable.prototype, Symbol.asyncIterator);
    Readable.prototype[Symbol.asyncIterator] = iterateStream as never;
  }
}

function hasSharedMemory(parcels: readonly Parcel[]): boolean {
  const values = new Set(parcels.map(({ value }) => value));
  for (const value of values) {
    if (types.isSharedArrayBuffer(value)) return true;
    if (ArrayBuffer.isView(value)) values.add(value.buffer);
    else if (typeof value === 'object' && value !== null && values.size < SEARCHED_VALUES_MAX)
      for (const field of value instanceof Map ? value.values() : Object.values(value)) values.add(field);
  }
  return false;
}
