import { format } from 'node:util';
import type { LogLevel, LogStream } from '../run-logs/lines.js';
import { printable } from '../process/error-secrets.js';

/** Receives the output of one attempt. `text` may hold any number of lines, and may end in the middle of one. */
export interface AttemptOutput {
  write(stream: LogStream, text: string): void;
}

/**
 * Writes lines to the log of a run, which `Run.logs` and `orrery task logs` read. Each method formats its arguments as
 * `console.log` does, but without the credentials of errors. An attempt keeps the first 250,000 and the last 750,000 characters.
 */
export interface RunLogger {
  debug(this: void, ...values: unknown[]): void;
  info(this: void, ...values: unknown[]): void;
  warn(this: void, ...values: unknown[]): void;
  error(this: void, ...values: unknown[]): void;
}

/** The methods are getters, so that they can be passed as callbacks and cost nothing until they are used. */
export class AttemptLogger implements RunLogger {
  readonly #output: AttemptOutput | undefined;

  constructor(output: AttemptOutput | undefined) {
    this.#output = output;
  }

  get debug(): RunLogger['debug'] {
    return this.#method('debug');
  }

  get info(): RunLogger['info'] {
    return this.#method('info');
  }

  get warn(): RunLogger['warn'] {
    return this.#method('warn');
  }

  get error(): RunLogger['error'] {
    return this.#method('error');
  }

  #method(level: LogLevel): RunLogger[LogLevel] {
    return (...values) =>
      this.#output?.write(level, `${format(...values.map((value) => printable(value, values[0])))}\n`);
  }
}
