// Node runs compression, key derivation and WebAssembly compilation in real threads. Here the work is done
// synchronously, and its result is delivered after a virtual delay that the seed chooses.
import type { Transform } from 'node:stream';
import zlib from 'node:zlib';
import type { Callback } from '../event-loop.js';
import { currentProcess, type Replacement } from '../globals.js';
import type { Process } from '../process.js';
import { Durations } from '../durations.js';

const DELAY_US = { min: 50, max: 500 };
const OUTPUT_BYTES = 16_384;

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
  /** Reports to the stream that a chunk has been processed. */
  cb(): void;
  writeSync(flush: number, input: Buffer, from: number, count: number, output: Buffer, at: number, room: number): void;
}

type ZlibStream = Transform & {
  bytesWritten: number;
  readonly _handle: ZlibHandle;
  /** The room left in the output and the bytes left in the input, after a write. */
  readonly _writeState: Uint32Array;
};

let zlibReplacements: readonly Replacement[] | undefined;

/**
 * Replaces the one asynchronous method of zlib's native objects. That covers the streams, the callback functions,
 * `CompressionStream` and `fetch`.
 */
export function compressionReplacements(): readonly Replacement[] {
  const factories = [
    'createGzip',
    'createBrotliCompress',
    'createBrotliDecompress',
    'createZstdCompress',
    'createZstdDecompress',
  ];
  zlibReplacements ??= factories.flatMap((name): Replacement[] => {
    const stream = (zlib as unknown as Record<string, (() => ZlibStream) | undefined>)[name]?.();
    if (stream === undefined) return [];
    const prototype = Object.getPrototypeOf(stream._handle) as object;
    stream.destroy();
    return [[prototype, 'write', writeLater]];
  });
  return zlibReplacements;
}

function writeLater(this: ZlibHandle, flush: number, input: Buffer): void {
  const owner = Object.getOwnPropertySymbols(this).find(({ description }) => description === 'owner_symbol')!;
  const stream = Reflect.get(this, owner) as ZlibStream;
  afterPoolWork(currentProcess(), 'zlib', () => {
    let left = input.length;
    for (let room = 0; room === 0 && !stream.destroyed;) {
      const output = Buffer.allocUnsafe(OUTPUT_BYTES);
      this.writeSync(flush, input, input.length - left, left, output, 0, OUTPUT_BYTES);
      // Invalid input destroys the stream.
      if (stream.destroyed) return;
      room = stream._writeState[0]!;
      stream.bytesWritten += left - stream._writeState[1]!;
      left = stream._writeState[1]!;
      if (room < OUTPUT_BYTES) stream.push(output.subarray(0, OUTPUT_BYTES - room));
    }
    // Input that is left over follows the end of the compressed data.
    if (left > 0 && !stream.destroyed) stream.push(null);
    this.cb();
  });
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
