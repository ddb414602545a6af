import { StringDecoder } from 'node:string_decoder';
import type { AttemptOutput } from '../run-logger.js';

/** Decodes one output stream of a command, and writes it to the attempt's log. */
export class LoggedOutput {
  readonly #decoder = new StringDecoder('utf8');
  #isInLine = false;

  constructor(
    private readonly stream: 'stdout' | 'stderr',
    private readonly output: AttemptOutput | undefined,
  ) {}

  push(chunk: Buffer): void {
    this.#isInLine = chunk.at(-1) !== 0x0a;
    this.output?.write(this.stream, this.#decoder.write(chunk));
  }

  /** Completes the last line, if it has no newline. */
  end(): void {
    if (this.#isInLine) this.output?.write(this.stream, `${this.#decoder.end()}\n`);
  }
}
