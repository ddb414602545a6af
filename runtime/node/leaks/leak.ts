/** A resource that is still open when everything should have stopped. See `findLeaks`. */
export interface Leak {
  readonly kind: 'actor' | 'timer' | 'handle';
  /** A description, such as `n1/counter`, `"tick" of n1/counter`, `interval of 500 ms` or `TCP server`. */
  readonly what: string;
  /** The stack frames that created the resource, innermost first, without Node's own frames. */
  readonly madeAt: readonly string[];
  /** Whether the resource keeps the process alive. False after `unref`. */
  readonly holdsProcess: boolean;
}

const FRAMES_MAX = 40;
const NOT_A_MAKER = /node:|<anonymous>\)?$|\/runtime\/actor\/turn\.|\/runtime\/node\/leaks\/[a-z-]+\.[jt]s/;

export function callsHere(): readonly string[] {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = FRAMES_MAX;
  const { stack = '' } = new Error();
  Error.stackTraceLimit = limit;
  const frames = stack.split('\n').slice(1);
  return frames
    .filter((frame) => !NOT_A_MAKER.test(frame.replaceAll('\\', '/')))
    .map((frame) => frame.replace(/^\s*at |file:\/\//g, ''));
}
