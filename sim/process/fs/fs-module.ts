// Builds `node:fs` and `node:fs/promises`. Each process has its own copies, which packages are free to patch.
import { Blob, type Buffer } from 'node:buffer';
import hostFs from 'node:fs';
import { promisify } from 'node:util';
import { refusedFunction, requireFunction, type Exports } from '../host/host-modules.js';
import { tripGuard } from '../../guard/guard.js';
import { IO } from '../../guard/remedies.js';
import type { Process } from '../process.js';
import { toOptions, toPath } from './arguments.js';
import { Dir } from './dir.js';
import { FileHandle, isIterableData } from './file-handle.js';
import { requireAccess } from './file-tree.js';
import { DESCRIPTOR_OPERATIONS, PATH_OPERATIONS, type Operation } from './operations.js';
import { exists, nativeRealpath } from './path-operations.js';
import { Stats } from './stats.js';
import { callNow, runAsync, runPromise, runSync } from './steps.js';
import { streamExports } from './streams.js';
import { SystemCalls } from './system-calls.js';
import { rmSync } from './tree-operations.js';
import { FilePollers, watch, watchAsIterator } from './watchers.js';
import { constants } from './host-paths.js';

type Callback = (...results: unknown[]) => void;
type Promised = (...args: unknown[]) => Promise<unknown>;

const { Dirent } = hostFs;
const OPERATIONS = Object.entries<Operation>({ ...PATH_OPERATIONS, ...DESCRIPTOR_OPERATIONS });
/** These return a count and the caller's buffers. A callback gets both, and a synchronous call gets the count. */
const TRANSFERS = new Set(['read', 'readv', 'write', 'writev']);
const HOST_FUNCTIONS = { fs: functionNames(hostFs), 'fs.promises': functionNames(hostFs.promises) };

export function fsModule(process: Process): Exports {
  const { F_OK, R_OK, W_OK, X_OK } = constants;
  const fs: Exports = {
    constants,
    F_OK,
    R_OK,
    W_OK,
    X_OK,
    Dir,
    Dirent,
    Stats,
    lchmod: undefined,
    lchmodSync: undefined,
  };
  for (const [name, operation] of OPERATIONS) {
    fs[name] = withCallback(process, name, operation);
    fs[`${name}Sync`] = synchronous(process, name, operation);
  }
  Object.assign(fs['realpath'] as object, { native: withCallback(process, 'realpath', nativeRealpath) });
  Object.assign(fs['realpathSync'] as object, { native: synchronous(process, 'realpath', nativeRealpath) });
  const existsWithCallback = withCallback(process, 'exists', exists);
  const close = fs['close'] as Callback;
  Object.assign(fs, streamExports(fs), {
    close: (fd: unknown, done: unknown = throwIfFailed) => close(fd, done),
    rmSync: synchronous(process, 'rm', rmSync),
    existsSync: synchronous(process, 'exists', exists),
    exists: Object.assign(
      (path: unknown, done: Callback) => {
        requireFunction('cb', done);
        existsWithCallback(path, (_error: unknown, isPresent: boolean) => done(isPresent));
      },
      { [promisify.custom]: promised(process, 'exists', exists) },
    ),
    openAsBlob: async (path: unknown, options?: { type?: string }) =>
      new Blob(
        [runSync(process, PATH_OPERATIONS.readFile(process.local(SystemCalls), path)) as Buffer<ArrayBuffer>],
        options,
      ),
    watch: watch.bind(null, process),
    watchFile: (path: unknown, options: unknown, listener: unknown) =>
      process.local(FilePollers).watch(path, options, listener),
    unwatchFile: (path: unknown, listener: unknown) => process.local(FilePollers).unwatch(path, listener),
  });
  Object.defineProperty(fs, 'promises', {
    get: () => process.builtin('fs/promises'),
    enumerable: true,
    configurable: true,
  });
  return refuseOthers(process, 'fs', fs);
}

export function fsPromisesModule(process: Process): Exports {
  const functions = Object.fromEntries(
    Object.entries<Operation>(PATH_OPERATIONS).map(([name, operation]) => [name, promised(process, name, operation)]),
  ) as Record<keyof typeof PATH_OPERATIONS, Promised>;
  const open = (...args: unknown[]): Promise<FileHandle> =>
    functions.open(...args).then((fd) => new FileHandle(process, fd as number));
  const writer =
    (flag: string, writePath: Promised): Promised =>
    async (file, data, given) => {
      if (file instanceof FileHandle) return file.writeFile(data, given);
      if (!isIterableData(data)) return writePath(toPath(file), data, given);
      const options = toOptions(given);
      const handle = await open(file, options['flag'] || flag, options['mode']);
      try {
        await handle.writeFile(data, options);
        if (options['flush'] === true) await handle.sync();
      } finally {
        await handle.close();
      }
      return undefined;
    };
  return refuseOthers(process, 'fs.promises', {
    ...functions,
    constants,
    open,
    readFile: async (file: unknown, options: unknown) =>
      file instanceof FileHandle ? file.readFile(options) : functions.readFile(toPath(file), options),
    writeFile: writer('w', functions.writeFile),
    appendFile: writer('a', functions.appendFile),
    realpath: promised(process, 'realpath', nativeRealpath),
    watch: watchAsIterator.bind(null, process),
  });
}

/** `process.chdir`. */
export function changeDirectory(process: Process, folder: unknown): void {
  const path = toPath(folder, 'directory');
  process.cwd = callNow('chdir', [process.cwd, path], () => {
    const directory = process.local(SystemCalls).findDirectory(path);
    requireAccess(directory, constants.X_OK);
    return directory.path;
  });
}

function synchronous(process: Process, name: string, operation: Operation): (...args: unknown[]) => unknown {
  return (...args) => {
    tripGuard('using a file', IO);
    const result = runSync(process, operation(process.local(SystemCalls), ...args));
    return TRANSFERS.has(name) ? Object.values(result as object)[0] : result;
  };
}

function withCallback(process: Process, name: string, operation: Operation): Callback {
  const isTransfer = TRANSFERS.has(name);
  const run = (...args: unknown[]): void => {
    const index = args.findLastIndex((each) => each !== undefined);
    const done = args[index] as Callback;
    requireFunction('cb', done);
    const succeed = (result: unknown): void =>
      done(null, ...(isTransfer ? Object.values(result as object) : result === undefined ? [] : [result]));
    const failWith = (error: unknown): void => (isTransfer ? done(error, 0, args[1]) : done(error));
    runAsync(process, `fs.${name}`, operation(process.local(SystemCalls), ...args.slice(0, index)), succeed, failWith);
  };
  return isTransfer ? Object.assign(run, { [promisify.custom]: promised(process, name, operation) }) : run;
}

function promised(process: Process, name: string, operation: Operation): Promised {
  return (...args) => {
    try {
      return runPromise(process, `fs.${name}`, operation(process.local(SystemCalls), ...args));
    } catch (error) {
      return Promise.reject(error as Error);
    }
  };
}

function throwIfFailed(error: Error | null): void {
  if (error !== null) throw error;
}

/** Getters are left alone, because they load code. */
function functionNames(module: object): readonly string[] {
  return Object.entries(Object.getOwnPropertyDescriptors(module))
    .filter(([, { value, get }]) => typeof value === 'function' || get !== undefined)
    .map(([name]) => name);
}

/** Adds the functions of this version of Node that are not simulated, such as `glob`. */
function refuseOthers(process: Process, module: keyof typeof HOST_FUNCTIONS, exports: Exports): Exports {
  for (const name of HOST_FUNCTIONS[module]) {
    if (!(name in exports))
      exports[name] = refusedFunction(process, `${module}.${name}()`, 'use other functions of node:fs, or a package');
  }
  return exports;
}
