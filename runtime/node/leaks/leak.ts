/** Something that is still there when all should have been stopped. */
export interface Leak {
  readonly kind: 'actor' | 'timer' | 'handle';
  /** Such as `n1/counter`, `"tick" of n1/counter`, `interval of 500 ms` or `TCP server`. */
  readonly what: string;
  /** The calls that made it, the innermost first, without those of Node itself. */
  readonly madeAt: readonly string[];
  /** False where it was told to `unref`: it stays, but the process can end. */
  readonly holdsProcess: boolean;
}

const FRAMES_MAX = 40;
const NOT_A_MAKER = /node:|<anonymous>\)?$|\/runtime\/turn\.|\/runtime\/node\/leaks\/[a-z-]+\.[jt]s/;

/** The calls that led here. */
export function callsHere(): readonly string[] {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = FRAMES_MAX;
  const { stack = '' } = new Error();
  Error.stackTraceLimit = limit;
  const frames = stack.split('\n').slice(1);
  return frames.filter((frame) => !NOT_A_MAKER.test(frame)).map((frame) => frame.replace(/^\s*at |file:\/\//g, ''));
}
