import { EventEmitter } from 'node:events';
import type fs from 'node:fs';
import { isBuiltin } from 'node:module';
import hostProcess from 'node:process';
import { Readable } from 'node:stream';
import { parseEnv } from 'node:util';
import { toMode } from '../fs/arguments.js';
import { changeDirectory } from '../fs/fs-module.js';
import type { Process } from '../process.js';
import { outputStream } from './console.js';
import { createEnvironment } from './environment.js';
import { createReport } from './report.js';
import { requireFunction } from '../host/host-modules.js';
import { SIGNALS } from './os.js';
import { tripGuard } from '../../guard/guard.js';
import { QUEUE } from '../../guard/remedies.js';

type Handler = (...args: unknown[]) => void;

const hostNextTick = hostProcess.nextTick;
const hostQueueMicrotask = queueMicrotask;
const BINDING = { what: 'process.binding()', remedy: 'use the public module instead' };
const USER_ID = 1000;
const MEMORY_USAGE = { rss: 64e6, heapTotal: 32e6, heapUsed: 16e6, external: 2e6, arrayBuffers: 1e5 };
/** These describe the Node.js build, which the simulated process shares with the real one. */
const SHARED = ['version', 'versions', 'release', 'features', 'config', 'arch', 'platform', 'execPath'] as const;

export class ProcessObject extends EventEmitter {
  exitCode: number | string | undefined;
  /** Node has this field, and some packages read it. */
  _exiting = false;
  /** Set by `node:domain`. Returns true if a domain has handled the error. */
  emitInDomain: ((error: unknown) => boolean) | undefined;
  #capture: Handler | null = null;

  constructor(process: Process) {
    super();
    const queueTick = process.thread?.nextTick ?? hostNextTick;
    // All members are own properties that ignore `this`, because programs import them by name.
    Object.assign(this, describe(process), clocks(process), lifecycle(process, this), {
      nextTick: (callback: Handler, ...args: unknown[]): void => {
        requireFunction('callback', callback);
        tripGuard('process.nextTick()', QUEUE);
        // An error that escaped from a tick would corrupt Node's record of the current async context.
        queueTick(() => process.attempt(() => callback(...args)));
      },
      emitWarning: (warning: string | Error, type?: string | { type?: string }): void => {
        const name = (typeof type === 'object' ? type.type : type) ?? 'Warning';
        const error = typeof warning === 'string' ? Object.assign(new Error(warning), { name }) : warning;
        process.print('stderr', `${error.name}: ${error.message}\n`);
        queueTick(() => process.attempt(() => this.emit('warning', error)));
      },
      getBuiltinModule: (name: string) => (isBuiltin(name) ? process.builtin(name.replace(/^node:/, '')) : undefined),
      // Copies of lodash ask for `util` from inside bundles, which evaluate their modules at any time.
      binding: (name: string) => process.obstacles.meet({ ...BINDING, isHarmless: name === 'util' }),
      dlopen: (module: { exports: unknown }, file: string) => void (module.exports = process.modules.loadAddon(file)),
      setUncaughtExceptionCaptureCallback: (callback: Handler | null) => void (this.#capture = callback),
      hasUncaughtExceptionCaptureCallback: () => this.#capture !== null,
    });
    defineLazily(this, 'stdout', () => outputStream(process, 'stdout'));
    defineLazily(this, 'stderr', () => outputStream(process, 'stderr'));
    defineLazily(this, 'stdin', () => Object.assign(Readable.from([]), { fd: 0 }));
    defineLazily(this, 'report', () => createReport(process));
    defineLazily(this, 'mainModule', () => process.modules.commonJs.main);
    defineLazily(this, 'allowedNodeEnvironmentFlags', () => new Set());
  }

  get [Symbol.toStringTag](): string {
    return 'process';
  }

  /** Passes an uncaught error to the program. Returns false if it has no handler. */
  emitUncaught(error: unknown, origin: string): boolean {
    this.emit('uncaughtExceptionMonitor', error, origin);
    if (this.emitInDomain?.(error) === true) return true;
    if (this.#capture === null) return this.emit('uncaughtException', error, origin);
    this.#capture(error);
    return true;
  }

  emitExit(): void {
    if (this._exiting) return;
    this._exiting = true;
    this.emit('exit', this.exitCode ?? 0);
  }
}

export function microtaskQueue(process: Process): (callback: () => void) => void {
  return (callback) => {
    requireFunction('callback', callback);
    tripGuard('queueMicrotask()', QUEUE);
    if (process.thread?.hasOwnPromiseQueue === true) void Promise.resolve().then(() => process.attempt(callback));
    else hostQueueMicrotask(() => process.attempt(callback));
  };
}

function describe(process: Process): object {
  let mask = 0o022;
  return {
    ...Object.fromEntries(SHARED.map((key) => [key, hostProcess[key]])),
    title: 'node',
    pid: process.pid,
    ppid: 1,
    argv: [hostProcess.execPath, process.mainFile, ...process.params.args],
    argv0: 'node',
    execArgv: [],
    env: createEnvironment(process),
    cwd: () => process.cwd,
    chdir: (folder: string) => changeDirectory(process, folder),
    loadEnvFile(path = '.env'): void {
      const text = process.builtin<typeof fs>('fs').readFileSync(path, 'utf8');
      const { env } = process.builtin<NodeJS.Process>('process');
      for (const [name, value] of Object.entries(parseEnv(text))) env[name] ??= value;
    },
    umask(next?: number | string): number {
      const previous = mask;
      mask = toMode(next ?? mask);
      return previous;
    },
    ...Object.fromEntries(['getuid', 'geteuid', 'getgid', 'getegid'].map((name) => [name, () => USER_ID])),
    constrainedMemory: () => 0,
    memoryUsage: Object.assign(() => ({ ...MEMORY_USAGE }), { rss: () => MEMORY_USAGE.rss }),
    cpuUsage: () => ({ user: 0, system: 0 }),
    resourceUsage: () => ({ userCPUTime: 0, systemCPUTime: 0, maxRSS: MEMORY_USAGE.rss / 1024 }),
    getActiveResourcesInfo: () => [],
    setSourceMapsEnabled: () => undefined,
  };
}

function clocks(process: Process): object {
  const bigint = (): bigint => BigInt(process.uptimeUs()) * 1000n;
  const hrtime = ([seconds, nanoseconds]: readonly [number, number] = [0, 0]): [number, number] => {
    const elapsedNs = bigint() - BigInt(seconds) * 1_000_000_000n - BigInt(nanoseconds);
    return [Number(elapsedNs / 1_000_000_000n), Number(elapsedNs % 1_000_000_000n)];
  };
  return { hrtime: Object.assign(hrtime, { bigint }), uptime: () => process.uptimeUs() / 1e6 };
}

function lifecycle(process: Process, object: ProcessObject): object {
  return {
    exit(code = object.exitCode): void {
      object.exitCode = code;
      object.emitExit();
      // Packages that run code at exit replace `reallyExit`.
      (object as unknown as { reallyExit(code: unknown): void }).reallyExit(object.exitCode ?? 0);
    },
    reallyExit: (code: unknown) => process.exit(Number(code)),
    abort: () => process.exit(134),
    kill(pid: number, signal: string | number = 'SIGTERM'): true {
      if (Number(pid) !== process.pid)
        throw Object.assign(new Error('kill ESRCH'), { code: 'ESRCH', errno: -3, syscall: 'kill' });
      const named = Object.entries(SIGNALS).find(([, number]) => number === signal)?.[0];
      if (signal !== 0) process.signal(named ?? String(signal));
      return true;
    },
  };
}

function defineLazily(object: object, key: string, create: () => unknown): void {
  let value: unknown;
  Object.defineProperty(object, key, {
    get: () => (value ??= create()),
    set: (given) => (value = given),
    configurable: true,
    enumerable: true,
  });
}
