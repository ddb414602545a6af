// What a process gets for each built-in module and global. A module that is not listed here is refused.
import { builtinModules, isBuiltin } from 'node:module';
import hostProcess from 'node:process';
import { fileURLToPath } from 'node:url';
import { fsModule, fsPromisesModule } from '../fs/fs-module.js';
import type { Replacement } from '../globals.js';
import { dnsModule, dnsPromisesModule, dnsReplacements } from '../net/dns-module.js';
import { netModule, netReplacements } from '../net/net-module.js';
import { tlsModule, tlsReplacements } from '../net/tls-module.js';
import { HTTP_MODULES, httpReplacements } from '../http/index.js';
import type { Process } from '../process.js';
import { asyncHooksModule, diagnosticsChannelModule } from './async-context.js';
import {
  createDate,
  perfHooksModule,
  Performance,
  PerformanceObserver,
  SIMULATED_INTL,
  waitSynchronously,
} from './clocks.js';
import { ProcessConsole } from './console.js';
import { cryptoModule } from './crypto.js';
import { hostModule, refusedFunction, refusedModule, type Exports } from './host-modules.js';
import { osModule } from './os.js';
import { microtaskQueue, ProcessObject } from './process-object.js';
import { Randomness } from './randomness.js';
import { compressionReplacements, simulatedWebAssembly } from './thread-pool.js';
import { Timers } from './timers.js';
import { WebCrypto } from './web-crypto.js';

/** These modules do no I/O of their own, so all processes use the real ones. */
const SHARED =
  /^(assert|buffer|constants|events|path|punycode|querystring|readline|stream|_stream_\w+|string_decoder|url|util|vm|zlib)(\/|$)/;

const ONE_NODE_EACH = 'run each program as a node of its own with nodeProcess()';
const ONE_THREAD = 'call the code directly in the simulation';
const NOT_NEEDED = 'turn this feature off in the simulation';

const MODULES: Readonly<Record<string, (process: Process) => unknown>> = {
  async_hooks: asyncHooksModule,
  console: (process) => process.local(ProcessConsole).object,
  crypto: cryptoModule,
  diagnostics_channel: diagnosticsChannelModule,
  dns: dnsModule,
  'dns/promises': dnsPromisesModule,
  fs: fsModule,
  'fs/promises': fsPromisesModule,
  ...HTTP_MODULES,
  module: moduleModule,
  net: netModule,
  os: osModule,
  perf_hooks: perfHooksModule,
  process: (process) => process.local(ProcessObject),
  timers: (process) => ({ ...process.local(Timers).functions, promises: process.local(Timers).promises }),
  'timers/promises': (process) => process.local(Timers).promises,
  tls: tlsModule,

  child_process: (process) => refusedModule(process, 'child_process', ONE_NODE_EACH),
  cluster: (process) => refusedModule(process, 'cluster', ONE_NODE_EACH),
  dgram: (process) => refusedModule(process, 'dgram', 'UDP is not supported, so use TCP'),
  http2: (process) => refusedModule(process, 'http2', 'HTTP/2 is not supported, so use HTTP/1.1'),
  inspector: (process) => refusedModule(process, 'inspector', NOT_NEEDED, { url: () => undefined }),
  tty: (process) => refusedModule(process, 'tty', NOT_NEEDED, { isatty: () => false }),
  v8: v8Module,
  worker_threads: workerThreadsModule,
};

export function createBuiltin(name: string, process: Process): unknown {
  if (Object.hasOwn(MODULES, name)) return MODULES[name]!(process);
  const provided = process.system.host.embedding?.packages.get(name);
  if (provided !== undefined) return provided();
  if (SHARED.test(name)) return hostModule(name);
  const error = Object.assign(new Error(`node:${name} cannot be simulated`), { code: 'ERR_UNKNOWN_BUILTIN_MODULE' });
  // Packages probe for modules that only newer versions of Node have.
  if (!isBuiltin(name)) throw error;
  return process.refuse(`the module node:${name}`, NOT_NEEDED);
}

export function globalReplacements(process: Process): readonly Replacement[] {
  const object = process.local(ProcessObject) as unknown as NodeJS.Process;
  const timers = process.local(Timers);
  const date = createDate();
  const globals = {
    ...timers.functions,
    queueMicrotask: microtaskQueue(process),
    process: object,
    console: process.local(ProcessConsole).object,
    Date: date,
    Intl: SIMULATED_INTL,
    performance: process.local(Performance),
    PerformanceObserver,
    crypto: process.local(WebCrypto),
    WebAssembly: simulatedWebAssembly(process),
    WeakRef: StrongRef,
    FinalizationRegistry: SilentRegistry,
    MessageChannel: refusedFunction(process, 'MessageChannel', ONE_THREAD),
    BroadcastChannel: refusedFunction(process, 'BroadcastChannel', ONE_THREAD),
  };
  return [
    ...Object.entries(globals).map(([name, value]): Replacement => [globalThis, name, value]),
    [Math, 'random', process.local(Randomness).fraction],
    [Date.prototype, 'constructor', date],
    [AbortSignal, 'timeout', timers.timeoutSignal],
    [Atomics, 'wait', waitSynchronously],
    // Node's own modules, such as streams and `path`, call these on the real object.
    [hostProcess, 'nextTick', object.nextTick],
    [hostProcess, 'cwd', object.cwd],
    ...compressionReplacements(),
    ...netReplacements(),
    ...dnsReplacements(),
    ...tlsReplacements(),
    ...httpReplacements(process),
  ];
}

let isPrepared = false;

/** Loads the parts of Node that load on first use, so that they do not keep the globals of the first process. */
export function prepareThread(): void {
  if (isPrepared) return;
  isPrepared = true;
  for (const name of Object.getOwnPropertyNames(globalThis)) {
    if (/^[A-Z]/.test(name)) Reflect.get(globalThis, name);
  }
  structuredClone(null);
}

/** The garbage collector is not deterministic, so a process never sees an object being collected. */
class StrongRef<T> {
  readonly #target: T;

  constructor(target: T) {
    this.#target = target;
  }

  deref(): T {
    return this.#target;
  }
}

class SilentRegistry {
  register(): void {}

  unregister(): boolean {
    return false;
  }
}

function moduleModule(process: Process): Exports {
  const exports = refusedModule(process, 'module', 'the simulator loads modules itself, including TypeScript', {
    builtinModules,
    isBuiltin,
    createRequire: (file: string | URL) =>
      process.createRequire(String(file).startsWith('file:') ? fileURLToPath(file) : String(file)),
    syncBuiltinESMExports: () => undefined,
    findSourceMap: () => undefined,
    enableCompileCache: () => ({ status: 3 }),
    _cache: {},
    _extensions: {},
    _pathCache: {},
  });
  return Object.assign(exports, { Module: exports, prototype: {} });
}

function v8Module(process: Process): Exports {
  const { serialize, deserialize, Serializer, Deserializer, DefaultSerializer, DefaultDeserializer } = hostModule('v8');
  return refusedModule(process, 'v8', NOT_NEEDED, {
    ...{ serialize, deserialize, Serializer, Deserializer, DefaultSerializer, DefaultDeserializer },
    getHeapStatistics: () => ({ total_heap_size: 32e6, used_heap_size: 16e6, heap_size_limit: 4e9 }),
    getHeapSpaceStatistics: () => [],
  });
}

function workerThreadsModule(process: Process): Exports {
  const { MessagePort, markAsUncloneable, markAsUntransferable } = hostModule('worker_threads');
  return refusedModule(process, 'worker_threads', ONE_THREAD, {
    ...{ MessagePort, markAsUncloneable, markAsUntransferable },
    isMainThread: true,
    threadId: 0,
    parentPort: null,
    workerData: null,
    resourceLimits: {},
    getEnvironmentData: () => undefined,
  });
}
