import { basename } from 'node:path';
import { packageTypeOf } from '../modules/packages.js';
import type { Process } from '../process.js';
import { Durations } from '../durations.js';

/** Node opens, measures, reads and closes the file, each in its own iteration of the event loop. */
const SYSTEM_CALLS = 4;
const CALL_US = { min: 20, max: 200 };

/**
 * Makes the first `import()` of a file wait for the disk, so that other callbacks can run meanwhile. Node reads a module
 * synchronously unless the program is started with an asynchronous import hook, so the seed picks either behaviour.
 */
export class ModuleReads {
  private readonly reads = new Map<string, Promise<void>>();
  private isSynchronous: boolean | undefined;

  constructor(private readonly process: Process) {}

  /** Returns undefined if Node needs no asynchronous read, as for a built-in module or a `.cjs` file. */
  read(file: string): Promise<void> | undefined {
    const { system, loop } = this.process;
    if (/^node:|\.c[jt]s$/.test(file)) return undefined;
    if (/\.[jt]s$/.test(file) && packageTypeOf(file) === 'commonjs') return undefined;
    this.isSynchronous ??= system.random('synchronous-imports').between(0, 1) === 0;
    if (this.isSynchronous) return undefined;
    const cause = `import(${basename(file)})`;
    const call = (left: number, done: () => void): void => {
      const extraUs = left === 1 ? system.device(Durations).extraUs('imports', cause) : 0;
      loop.after(
        extraUs + system.random('imports').between(CALL_US.min, CALL_US.max),
        cause,
        left === 1 ? done : () => call(left - 1, done),
      );
    };
    if (!this.reads.has(file)) this.reads.set(file, new Promise((resolve) => call(SYSTEM_CALLS, resolve)));
    return this.reads.get(file);
  }
}
