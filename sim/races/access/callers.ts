// Picks the application's line for a statement from the stack of its call.
import type { Caller } from './access.js';
import type { Stack } from './records.js';
import type { Owned } from './works.js';

const QUOTED_LENGTH = 12;

/** A wrapper sends different statements depending on who calls it. Each is given as the inner part of a stack. */
export function findWrappers(statements: readonly Owned[]): ReadonlySet<string> {
  const uses = new Map<string, Map<string, Set<string>>>();
  const calls = new Set<string>();
  for (const { call, shape, work } of statements) {
    const { frames = [], step } = call.origin.stack ?? {};
    const whole = keyOf(frames);
    // One call of an ORM can send several statements.
    if (calls.has(`${work.id} ${step} ${whole}`)) continue;
    calls.add(`${work.id} ${step} ${whole}`);
    for (let count = 1; count < frames.length; count++) {
      const inner = keyOf(frames.slice(0, count));
      const shapes = uses.get(inner) ?? new Map<string, Set<string>>();
      uses.set(inner, shapes.set(whole, (shapes.get(whole) ?? new Set<string>()).add(shape)));
    }
  }
  const differ = ([first, ...others]: Set<string>[]): boolean =>
    others.some((shapes) => ![...shapes].some((shape) => first!.has(shape)));
  return new Set([...uses].filter(([, shapes]) => differ([...shapes.values()])).map(([inner]) => inner));
}

/** Prefers the line that spells the statement out, and then the innermost line that is not a wrapper. */
export function callerOf(
  node: string,
  stack: Stack | undefined,
  text: string,
  wrappers: ReadonlySet<string>,
): { caller?: Caller } {
  const { frames = [], step } = stack ?? {};
  const start = text.slice(0, QUOTED_LENGTH);
  const frame =
    frames.find(({ source }) => start !== '' && source.includes(start)) ??
    frames.find((_, index) => !wrappers.has(keyOf(frames.slice(0, index + 1)))) ??
    frames.at(-1);
  return frame === undefined ? {} : { caller: { place: frame.place, step: `${node}:${step}` } };
}

function keyOf(frames: Stack['frames']): string {
  return frames.map(({ place }) => place).join();
}
