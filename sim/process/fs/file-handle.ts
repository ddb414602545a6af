import { Buffer } from 'node:buffer';
import { EventEmitter } from 'node:events';
import type { createReadStream, createWriteStream, ReadStream, WriteStream } from 'node:fs';
import { createInterface, type Interface } from 'node:readline';
import type { Process } from '../process.js';
import { throwIfAborted, toOptions } from './arguments.js';
import { DESCRIPTOR_OPERATIONS, PATH_OPERATIONS, type Operation } from './operations.js';
import { runPromise } from './steps.js';
import { SystemCalls } from './system-calls.js';

const WEB_CHUNK_BYTES = 16_384;
const { close, fchmod, fchown, fdatasync, fstat, fsync, ftruncate, futimes, ...transfers } = DESCRIPTOR_OPERATIONS;

/** The result of `fs.promises.open`. */
export class FileHandle extends EventEmitter {
  readonly #process: Process;
  readonly #inFlight = new Set<Promise<unknown>>();
  #fd: number;
  #closing: Promise<void> | undefined;

  constructor(process: Process, fd: number) {
    super();
    this.#process = process;
    this.#fd = fd;
  }

  get fd(): number {
    return this.#fd;
  }

  read(...args: unknown[]): Promise<unknown> {
    return this.#run('read', transfers.read, args);
  }

  readv(...args: unknown[]): Promise<unknown> {
    return this.#run('readv', transfers.readv, args);
  }

  write(...args: unknown[]): Promise<unknown> {
    return this.#run('write', transfers.write, args);
  }

  writev(...args: unknown[]): Promise<unknown> {
    return this.#run('writev', transfers.writev, args);
  }

  readFile(options?: unknown): Promise<unknown> {
    return this.#run('readFile', PATH_OPERATIONS.readFile, [options]);
  }

  /** The data can also be a stream or another iterable. */
  async writeFile(data: unknown, given?: unknown): Promise<void> {
    const options = { ...toOptions(given), flush: false };
    if (!isIterableData(data)) await this.#run('writeFile', PATH_OPERATIONS.writeFile, [data, options]);
    else for await (const chunk of data) await this.#run('writeFile', PATH_OPERATIONS.writeFile, [chunk, options]);
    throwIfAborted(options);
  }

  appendFile(data: unknown, options?: unknown): Promise<void> {
    return this.writeFile(data, options);
  }

  chmod(mode: unknown): Promise<unknown> {
    return this.#run('fchmod', fchmod, [mode]);
  }

  chown(uid: unknown, gid: unknown): Promise<unknown> {
    return this.#run('fchown', fchown, [uid, gid]);
  }

  utimes(atime: unknown, mtime: unknown): Promise<unknown> {
    return this.#run('futimes', futimes, [atime, mtime]);
  }

  stat(options?: unknown): Promise<unknown> {
    return this.#run('fstat', fstat, [options]);
  }

  truncate(length?: unknown): Promise<unknown> {
    return this.#run('ftruncate', ftruncate, [length]);
  }

  sync(): Promise<unknown> {
    return this.#run('fsync', fsync, []);
  }

  datasync(): Promise<unknown> {
    return this.#run('fdatasync', fdatasync, []);
  }

  /** Waits for the operations in flight. Node binds this method, and programs rely on that. */
  close = (): Promise<void> => {
    if (this.#closing !== undefined) return this.#closing;
    const closeNow = (): Promise<void> => {
      const fd = this.#fd;
      this.#fd = -1;
      return runPromise(this.#process, 'fileHandle.close', close(this.#process.local(SystemCalls), fd));
    };
    this.#closing = this.#inFlight.size === 0 ? closeNow() : Promise.allSettled(this.#inFlight).then(closeNow);
    this.emit('close');
    return this.#closing;
  };

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  createReadStream(options?: unknown): ReadStream {
    const fs = this.#process.builtin<{ createReadStream: typeof createReadStream }>('fs');
    return fs.createReadStream('', { ...(toOptions(options) as object), fd: this as never });
  }

  createWriteStream(options?: unknown): WriteStream {
    const fs = this.#process.builtin<{ createWriteStream: typeof createWriteStream }>('fs');
    return fs.createWriteStream('', { ...(toOptions(options) as object), fd: this as never });
  }

  readLines(options?: unknown): Interface {
    return createInterface({ input: this.createReadStream(options), crlfDelay: Infinity });
  }

  readableWebStream(): ReadableStream<Uint8Array> {
    return new ReadableStream({
      pull: async (controller) => {
        const buffer = Buffer.alloc(WEB_CHUNK_BYTES);
        const { bytesRead } = (await this.read(buffer)) as { bytesRead: number };
        if (bytesRead === 0) controller.close();
        else controller.enqueue(new Uint8Array(buffer.buffer, 0, bytesRead));
      },
    });
  }

  async #run(syscall: string, operation: Operation, args: readonly unknown[]): Promise<unknown> {
    if (this.#fd === -1) throw Object.assign(new Error('file closed'), { code: 'EBADF', syscall });
    const steps = operation(this.#process.local(SystemCalls), this.#fd, ...args);
    const result = runPromise(this.#process, `fileHandle.${syscall}`, steps);
    this.#inFlight.add(result);
    try {
      return await result;
    } finally {
      this.#inFlight.delete(result);
    }
  }
}

export function isIterableData(data: unknown): data is AsyncIterable<unknown> {
  if (typeof data !== 'object' || data === null || ArrayBuffer.isView(data)) return false;
  return Symbol.iterator in data || Symbol.asyncIterator in data;
}
