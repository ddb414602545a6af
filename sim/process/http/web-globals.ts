// `fetch`, `Response`, `WebSocket` and their relatives come from the copy of undici that is built into Node. That copy
// has a connection pool, timers and finalizers, and needs only public modules. So each process evaluates it afresh, on
// top of the simulated modules.
import buffer from 'node:buffer';
import hostProcess from 'node:process';
import { compileFunction } from 'node:vm';
import type { Exports } from '../host/host-modules.js';
import { currentProcess, onHost, runningProcess, type Replacement } from '../globals.js';
import type { Process } from '../process.js';

const BUNDLE = 'internal/deps/undici/undici';
const CLASS_NAMES = 'Headers Request Response FormData WebSocket EventSource MessageEvent CloseEvent ErrorEvent';
const BLOB_CHUNK_BYTES = 65_536;

const hostGlobal = globalThis;

let evaluateBundle: ReturnType<typeof compileFunction> | undefined;

function compileBundle(): typeof evaluateBundle {
  const { binding } = hostProcess as unknown as { binding(this: void, name: 'natives'): Record<string, unknown> };
  try {
    return compileFunction(binding('natives')[BUNDLE] as string, ['require', 'module', 'exports'], {
      filename: `node:${BUNDLE}`,
    });
  } catch {
    return undefined;
  }
}

/** The web APIs of one process. They load on first use, because most servers never need them. */
export class WebApis {
  /** The globals that the program has replaced. */
  readonly assigned = new Map<string, unknown>();
  private module: { exports: Exports } | undefined;

  constructor(private readonly process: Process) {}

  get exports(): Exports {
    if (this.module !== undefined) return this.module.exports;
    const { process } = this;
    evaluateBundle ??= onHost(compileBundle);
    if (evaluateBundle === undefined) {
      const remedy =
        'this Node.js does not expose the source of its fetch(); run it without --permission, or use undici';
      return process.refuse('fetch() and its classes', remedy);
    }
    this.module = { exports: {} };
    evaluateBundle((name: string) => process.builtin(name.replace(/^node:/, '')), this.module, this.module.exports);
    return this.module.exports;
  }
}

let users = 0;
let restorers: readonly (() => void)[] = [];

/**
 * Turns a global class into an accessor that serves the running process. Swapping it for each callback, like other
 * globals, would need the class before the program has asked for it.
 * @returns A function that undoes the change.
 */
function redirect(name: string): () => void {
  let hostValue: unknown = Reflect.get(hostGlobal, name);
  Object.defineProperty(hostGlobal, name, {
    get() {
      const apis = runningProcess()?.local(WebApis);
      if (apis === undefined) return hostValue;
      return apis.assigned.has(name) ? apis.assigned.get(name) : (apis.exports[name] ?? hostValue);
    },
    set(value: unknown) {
      const apis = runningProcess()?.local(WebApis);
      if (apis === undefined) hostValue = value;
      else apis.assigned.set(name, value);
    },
  });
  return () => Object.defineProperty(hostGlobal, name, { value: hostValue, writable: true });
}

/** An event records the real time when it is created. A process instead gets the virtual time at which it first asks. */
function redirectTimeStamp(): () => void {
  const original = Object.getOwnPropertyDescriptor(Event.prototype, 'timeStamp')!;
  const timesMs = new WeakMap<Event, number>();
  Object.defineProperty(Event.prototype, 'timeStamp', {
    get(this: Event): unknown {
      const process = runningProcess();
      if (process === undefined) return original.get!.call(this);
      if (!timesMs.has(this)) timesMs.set(this, process.uptimeUs() / 1000);
      return timesMs.get(this);
    },
  });
  return () => Object.defineProperty(Event.prototype, 'timeStamp', original);
}

/** `File`, whose `lastModified` defaults to the node's wall clock. */
const SimulatedFile = new Proxy(buffer.File, {
  construct(type, [parts, name, options]: [unknown, unknown, buffer.FilePropertyBag | undefined], target) {
    const lastModified = options?.lastModified ?? Math.floor(currentProcess().wallUs() / 1000);
    const given = [parts, name, { type: options?.type, endings: options?.endings, lastModified }];
    return Reflect.construct(type, given, target) as object;
  },
});

/** Gives a process its own web APIs until it ends. Returns those that are swapped in for each callback. */
export function installWebApis(process: Process): readonly Replacement[] {
  if (users++ === 0) {
    const names = CLASS_NAMES.split(' ').filter((name) => name in hostGlobal);
    restorers = [...names.map(redirect), redirectTimeStamp()];
  }
  process.onDispose(() => {
    if (--users === 0) for (const restore of restorers) restore();
  });
  const fetch = (input: unknown, init: unknown = undefined): unknown => {
    const response = (process.local(WebApis).exports['fetch'] as (...args: unknown[]) => object)(input, init);
    process.leftover?.noteRequest(response);
    return response;
  };
  return [
    [hostGlobal, 'fetch', fetch],
    [hostGlobal, 'File', SimulatedFile],
    [buffer, 'File', SimulatedFile],
    [Blob.prototype, 'stream', streamBlob],
  ];
}

/** Node's own method waits for a real `setImmediate` callback between chunks. */
function streamBlob(this: Blob): ReadableStream {
  let offset = 0;
  return new ReadableStream({
    type: 'bytes',
    pull: async (controller) => {
      const chunk = await this.slice(offset, (offset += BLOB_CHUNK_BYTES)).arrayBuffer();
      if (chunk.byteLength > 0) return controller.enqueue(new Uint8Array(chunk));
      controller.close();
      controller.byobRequest?.respond(0);
    },
  });
}
