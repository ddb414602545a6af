import { Console } from 'node:console';
import { Writable } from 'node:stream';
import type { Process } from '../process.js';

const METHODS = Object.keys(Console.prototype) as readonly ('log' | 'error')[];

/** A process's `stdout` or `stderr`. It behaves like a pipe that is never full. */
export function outputStream(process: Process, name: 'stdout' | 'stderr'): Writable {
  const stream = new Writable({
    decodeStrings: false,
    write(chunk: string | Buffer, _encoding, done) {
      process.print(name, chunk.toString());
      done();
    },
  });
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean;
  return Object.assign(stream, {
    fd: name === 'stdout' ? 1 : 2,
    write(chunk: string | Buffer, ...rest: unknown[]): boolean {
      if (!process.isLent) return write(chunk, ...rest);
      // A stream schedules a tick after each write, which an actor's handler must not do.
      process.print(name, chunk.toString());
      return true;
    },
  });
}

/** The process's `console`. The real console behind it is created on first use, because that is slow. */
export class ProcessConsole {
  readonly object: Record<string, unknown> = { Console };

  constructor(process: Process) {
    let real: Console | undefined;
    const create = (): Console => {
      const { stdout, stderr } = process.builtin<NodeJS.Process>('process');
      return new Console({ stdout, stderr, colorMode: false });
    };
    for (const method of METHODS) this.object[method] = (...args: unknown[]) => (real ??= create())[method](...args);
    const startsUs = new Map<string, number>();
    const timeLog = (label = 'default', ...args: unknown[]): void => {
      const elapsedMs = (process.uptimeUs() - (startsUs.get(label) ?? NaN)) / 1000;
      (real ??= create()).log('%s: %sms', label, elapsedMs, ...args);
    };
    const time = (label = 'default'): void => void startsUs.set(label, process.uptimeUs());
    Object.assign(this.object, { time, timeLog, timeEnd: (label?: string) => timeLog(label) });
  }
}
