// Node runs compression, key derivation and WebAssembly compilation in real threads. Here the work is done
// synchronously, and its result is delivered after a virtual delay that the seed chooses.
import type { Transform } from 'node:stream';
import zlib from 'node:zlib';
import type { Callback } from '../event-loop.js';
import { currentProcess, type Replacement } from '../globals.js';
import type { Process } from '../process.js';
import { Durations } from '../durations.js';

const DELAY_US = { min: 50, max: 500 };

/** Calls a function as if a thread of Node's pool had finished its work. */
export function afterPoolWork(process: Process, cause: string, done: () => void): Callback {
  const { system, loop } = process;
  const usualUs = system.random('thread pool').between(DELAY_US.min, DELAY_US.max);
  return loop.after(usualUs + system.device(Durations).extraUs('thread-pool', cause), cause, done);
}

/** Does synchronous work now, and settles the promise later. */
export function poolPromise<T>(process: Process, cause: string, work: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    let settle: () => void;
    try {
      const result = work();
      settle = () => resolve(result);
    } catch (error) {
      settle = () => reject(error);
    }
    afterPoolWork(process, cause, settle);
  });
}

/** The native object behind a zlib stream. */
interface ZlibHandle {
  /** The one function among the arguments continues the stream after each asynchronous write. */
  init: (this: ZlibHandle, ...args: unknown[]) => unknown;
  writeSync(...args: unknown[]): void;
}

type ZlibStream = Transform & { readonly _handle: ZlibHandle };
type AfterWrite = (this: ZlibHandle) => void;

/** Each of these has a native class of its own. */
const ZLIB_FACTORIES = [
  zlib.createGzip,
  zlib.createBrotliCompress,
  zlib.createBrotliDecompress,
  zlib.createZstdCompress,
  zlib.createZstdDecompress,
] as unknown as readonly (() => ZlibStream)[];

let zlibReplacements: readonly Replacement[] | undefined;

/**
 * Replaces the one asynchronous method of zlib's native objects. That covers the streams, the callback functions,
 * `CompressionStream` and `fetch`.
 */
export function compressionReplacements(): readonly Replacement[] {
  return (zlibReplacements ??= ZLIB_FACTORIES.map((create) => {
    const stream = create();
    const prototype = Object.getPrototypeOf(stream._handle) as ZlibHandle;
    stream.destroy();
    return [prototype, 'write', delayedWrite(findAfterWrite(prototype, create))];
  }));
}

/** Node does not export this function, but gives it to each new native object. */
function findAfterWrite(prototype: ZlibHandle, create: () => ZlibStream): AfterWrite {
  const { init } = prototype;
  let found: unknown;
  prototype.init = function (...args) {
    found = args.find((argument) => typeof argument === 'function');
    return init.apply(this, args);
  };
  create().destroy();
  prototype.init = init;
  return found as AfterWrite;
}

function delayedWrite(afterWrite: AfterWrite): (this: ZlibHandle, ...args: unknown[]) => void {
  return function (...args) {
    const owner = Object.getOwnPropertySymbols(this).find(({ description }) => description === 'owner_symbol');
    const stream = Reflect.get(this, owner!) as ZlibStream;
    afterPoolWork(currentProcess(), 'zlib', () => {
      const wasDestroyed = stream.destroyed;
      if (!wasDestroyed) this.writeSync(...args);
      // Invalid input destroys the stream, and then Node does not continue it.
      if (stream.destroyed === wasDestroyed) afterWrite.call(this);
    });
  };
}

interface WebAssemblyApi {
  readonly Module: new (bytes: unknown) => object;
  readonly Instance: new (module: object, imports: unknown) => object;
}

const hostWebAssembly = Reflect.get(globalThis, 'WebAssembly') as WebAssemblyApi;

const WASM_MODULES_MAX = 8;
/** A compiled module has no state, so processes share it. Each process that calls `fetch` compiles an HTTP parser. */
const wasmModules: { readonly bytes: Buffer; readonly module: object }[] = [];

function compileOnce(source: unknown): object {
  if (!(source instanceof Uint8Array)) return new hostWebAssembly.Module(source);
  const known = wasmModules.find(({ bytes }) => bytes.equals(source));
  if (known !== undefined) return known.module;
  const module = new hostWebAssembly.Module(source);
  if (wasmModules.push({ bytes: Buffer.from(source), module }) > WASM_MODULES_MAX) wasmModules.shift();
  return module;
}

export function simulatedWebAssembly(process: Process): object {
  const { Module, Instance } = hostWebAssembly;
  const compile = (bytes: unknown): Promise<object> =>
    poolPromise(process, 'WebAssembly.compile', () => compileOnce(bytes));
  const instantiate = (source: object, imports: unknown): Promise<object> =>
    poolPromise(process, 'WebAssembly.instantiate', () => {
      if (source instanceof Module) return new Instance(source, imports);
      const module = compileOnce(source);
      return { module, instance: new Instance(module, imports) };
    });
  const bytesOf = async (response: Promise<Response>): Promise<ArrayBuffer> => (await response).arrayBuffer();
  return Object.assign(Object.create(hostWebAssembly) as object, {
    compile,
    instantiate,
    compileStreaming: (response: Promise<Response>) => bytesOf(response).then(compile),
    instantiateStreaming: async (response: Promise<Response>, imports: unknown) =>
      instantiate(await bytesOf(response), imports),
  });
}
