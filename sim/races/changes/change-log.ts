// A test with `operations` runs many trials on the same servers. A change log tells it what each trial changed in a database,
// and undoes that before the next one.
import type { Buffer } from 'node:buffer';

/** A row that was added or removed. An update is one of each. */
export interface Row {
  /**
   * A Redis key has one row for each member of a collection. A `request` went to a sink, and a `result` is an operation's.
   * An `uncompared` row only names something that was written and whose contents are unknown.
   */
  readonly kind: 'table' | 'key' | 'request' | 'result' | 'uncompared';
  readonly name: string;
  /** JSON. */
  readonly value: unknown;
  /** Negative if it was removed. */
  readonly count: number;
  /** When it was last written, on the wall clock. */
  readonly writtenMs?: number;
  readonly ttlMs?: number;
}

/** Bytes for one of the simulator's own sessions. `parse` returns undefined until the reply is complete. */
export interface Call {
  readonly session: string;
  readonly bytes: Buffer;
  parse(received: Buffer): { readonly value: unknown } | undefined;
}

/** Work that takes simulated time, because a server may wait for its disk or a lock. It throws `ServerError`. */
export type Calls<T = void> = Generator<Call, T, unknown>;

/** Follows the changes to a server's data. Reading and undoing them costs nothing for the data that has not changed. */
export interface ChangeLog {
  /** @param skippedIds How many values each sequence skips, so that new ids differ from one start to the next. */
  start(skippedIds: number): Calls;
  read(): Calls<readonly Row[]>;
  /** Restores the data as of `start`. */
  undo(): Calls;
  /** Takes output that no call has asked for. Returns the number of bytes that it has used. */
  notify?(received: Buffer): number;
}

/** Like `JSON.parse`, but a number with so many digits that JavaScript would round it stays a string. */
export function parseJson(text: string): unknown {
  if (!/[\d.]{16}/.test(text)) return JSON.parse(text);
  const quoted = (token: string): string => (token.length < 16 || token.startsWith('"') ? token : `"${token}"`);
  return JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi, quoted));
}
