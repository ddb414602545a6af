// What a process gets for each built-in module and global. A module that is not listed here is refused.
import { createRequire, isBuiltin } from 'node:module';
import hostProcess from 'node:process';
import { cryptoModule } from './crypto/crypto-module.js';
import { WebCrypto } from './crypto/web-crypto.js';
import { fsModule, fsPromisesModule } from './fs/fs-module.js';
import { onHost, type Replacement } from './globals.js';
import { isolate } from './isolation/index.js';
import { Locale } from './isolation/locale.js';
import { markMembers, markShared, SharedObjects } from './isolation/shared-objects.js';
import { dnsModule, dnsPromisesModule, dnsReplacements } from './net/dns-module.js';
import { netModule, netReplacements } from './net/net-module.js';
import { tlsModule, tlsReplacements } from './net/tls-module.js';
import { HTTP_MODULES, httpReplacements } from './http/index.js';
import type { Process } from './process.js';
import type * as Http2 from './http2/index.js';
import { ATOMICS } from './threads/atomics.js';
import { BroadcastChannel, MessageChannel, MessagePort } from './threads/ports.js';
import { workerThreadsModule } from './threads/worker.js';
import { isTypeScriptLoader } from './loader/typescript-loaders.js';
import { warnOnce } from './modules/warnings.js';
import { asyncHooksModule, diagnosticsChannelModule } from './builtins/async-context.js';
import { childProcessModule, clusterModule } from './builtins/child-processes.js';
import { createDate, createTemporal, perfHooksModule, Performance, PerformanceObserver } from './builtins/clocks.js';
import { ProcessConsole } from './builtins/console.js';
import { domainModule } from './builtins/domain.js';
import { acceptingEnvironment } from './builtins/environment.js';
import { hostModule, refusedFunction, refusedModule, type Exports } from './host/host-modules.js';
import { createNavigator, osModule } from './builtins/os.js';
import { microtaskQueue, ProcessObject } from './builtins/process-object.js';
import { Randomness } from './randomness.js';
import { compressionReplacements, simulatedWebAssembly } from './builtins/thread-pool.js';
import { Timers } from './builtins/timers.js';
import { vmModule } from './builtins/vm.js';

/** These modules do no I/O of their own, so all processes use the real ones. */
const SHARED =
  /^(assert|buffer|constants|events|path|punycode|querystring|readline|stream|_stream_\w+|string_decoder|url|util|zlib)(\/|$)/;

const NOT_NEEDED = 'turn this feature off in the simulation';

/** These hooks only add tracing, so a program also works without them. */
const OPTIONAL_IMPORT_HOOK =
  /(?:^|\/node_modules\/)(import-in-the-middle|@opentelemetry|@sentry|@apm-js-collab|dd-trace)(\/|$)/;

const clone = acceptingEnvironment(structuredClone<unknown>);

const MODULES: Readonly<Record<string, (process: Process) => unknown>> = {
  async_hooks: asyncHooksModule,
  console: (process) => process.local(ProcessConsole).object,
  crypto: cryptoModule,
  diagnostics_channel: diagnosticsChannelModule,
  dns: dnsModule,
  'dns/promises': dnsPromisesModule,
  domain: domainModule,
  fs: fsModule,
  'fs/promises': fsPromisesModule,
  ...HTTP_MODULES,
  http2: (process) =>
    (onHost(() => createRequire(import.meta.url)('./http2/index.js')) as typeof Http2).http2Module(process),
  module: moduleModule,
  net: netModule,
  os: osModule,
  perf_hooks: perfHooksModule,
  process: (process) => process.local(ProcessObject),
  timers: (process) => ({ ...process.local(Timers).functions, promises: process.local(Timers).promises }),
  'timers/promises': (process) => process.local(Timers).promises,
  tls: tlsModule,
  vm: vmModule,
  worker_threads: workerThreadsModule,

  child_process: childProcessModule,
  cluster: clusterModule,
  dgram: (process) => refusedModule(process, 'dgram', 'UDP is not supported, so use TCP'),
  inspector: (process) => refusedModule(process, 'inspector', NOT_NEEDED, { url: () => undefined }),
  'inspector/promises': (process) => refusedModule(process, 'inspector/promises', NOT_NEEDED, { url: () => undefined }),
  repl: (process) => refusedExports(process, 'repl', ['start', 'writer', 'REPLServer', 'Recoverable']),
  sys: (process) => process.builtin('util'),
  trace_events: (process) => refusedExports(process, 'trace_events', ['createTracing', 'getEnabledCategories']),
  wasi: (process) => refusedExports(process, 'wasi', ['WASI']),
  tty: (process) => refusedModule(process, 'tty', NOT_NEEDED, { isatty: () => false }),
  v8: v8Module,
};

/** The classes of these simulated modules are the same for all processes. */
const SHARED_CLASSES = /^(crypto|http2|net|tls|worker_threads)$/;
const markedModules = new Set<string>();

export function createBuiltin(name: string, process: Process): unknown {
  const exports = exportsOf(name, process) as object;
  if (markedModules.has(name)) return exports;
  markedModules.add(name);
  onHost(() => {
    if (SHARED.test(name)) markShared(exports);
    if (SHARED.test(name) || SHARED_CLASSES.test(name)) markMembers(exports);
    if (name === 'http') markMembers(hostModule(name));
    if (name === 'fs') for (const key of ['Stats', 'Dir', 'Dirent']) markShared(Reflect.get(exports, key));
  });
  process.local(SharedObjects).noticeNewObjects();
  return exports;
}

function exportsOf(name: string, process: Process): unknown {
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
  const date = createDate(process.local(Locale));
  const globals = {
    ...timers.functions,
    queueMicrotask: microtaskQueue(process),
    process: object,
    console: process.local(ProcessConsole).object,
    Date: date,
    Temporal: createTemporal(process.local(Locale), globalThis.Temporal),
    navigator: createNavigator(process),
    Intl: process.local(Locale).createIntl(),
    structuredClone: clone,
    performance: process.local(Performance),
    PerformanceObserver,
    crypto: process.local(WebCrypto),
    WebAssembly: simulatedWebAssembly(process),
    WeakRef: StrongRef,
    FinalizationRegistry: SilentRegistry,
    ...{ MessageChannel, MessagePort, BroadcastChannel },
  };
  return [
    ...Object.entries(globals).map(([name, value]): Replacement => [globalThis, name, value]),
    ...isolate(process),
    [Math, 'random', process.local(Randomness).fraction],
    [Date.prototype, 'constructor', date],
    [AbortSignal, 'timeout', timers.timeoutSignal],
    ...ATOMICS,
    // Node's own modules, such as streams and `path`, call these on the real object.
    [hostProcess, 'nextTick', object.nextTick],
    [hostProcess, 'cwd', object.cwd],
    [hostProcess, 'argv', object.argv],
    [hostProcess, 'execArgv', object.execArgv],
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

function moduleModule(process: Process): object {
  const { Module } = process.modules.commonJs;
  const remedy = 'hooks for import are not supported, but hooks for require() and the option replaceModules are';
  for (const [name, value] of Object.entries(hostModule('module'))) {
    // A package that finds `registerHooks` prefers it to the hooks that work here.
    if (name in Module || name === 'registerHooks') continue;
    Reflect.set(
      Module,
      name,
      typeof value === 'function' ? refusedFunction(process, `module.${name}()`, remedy) : value,
    );
  }
  const register = (specifier: unknown): void => {
    if (isTypeScriptLoader(String(specifier))) return process.modules.registerTypeScript();
    const name = OPTIONAL_IMPORT_HOOK.exec(String(specifier))?.[1] ?? process.refuse('module.register()', remedy);
    warnOnce(`the import hook of ${name} does not run in simulated processes; only hooks for require() do`);
  };
  return Object.assign(Module, { register });
}

/** Like `refusedModule`, for a module that would change the host or print a warning if it were loaded. */
function refusedExports(process: Process, module: string, names: readonly string[]): Exports {
  return Object.fromEntries(names.map((name) => [name, refusedFunction(process, `${module}.${name}()`, NOT_NEEDED)]));
}

function v8Module(process: Process): Exports {
  const { serialize, deserialize, Serializer, Deserializer, DefaultSerializer, DefaultDeserializer } = hostModule('v8');
  return refusedModule(process, 'v8', NOT_NEEDED, {
    serialize: acceptingEnvironment(serialize as (value: unknown) => Buffer),
    ...{ deserialize, Serializer, Deserializer, DefaultSerializer, DefaultDeserializer },
    getHeapStatistics: () => ({ total_heap_size: 32e6, used_heap_size: 16e6, heap_size_limit: 4e9 }),
    getHeapSpaceStatistics: () => [],
  });
}
