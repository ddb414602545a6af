// Picks the application's line for a statement from the stack of its call.
//
// The rule: show the line that decides which statement is sent. If `orders.js:12` calls a `query(sql)` in `db.js:5` that every
// route uses, then `db.js:5` is a *wrapper*, and the line is `orders.js:12`.
import { append, getOrInsert } from '../../../runtime/collections/lists.js';
import type { Caller, Work } from './access.js';
import type { Origin, Stack } from './records.js';

/** A line of code *spells out* a statement if it contains this many of the statement's first characters. */
const QUOTED_LENGTH = 12;

/** The application's query helpers. Each is the *inner part* of a stack: its first few frames, joined by `keyOf`. */
export type Wrappers = ReadonlySet<string>;

/** A statement, or an I/O call. */
interface Sent {
  readonly call: { readonly origin: Origin };
  readonly shape: string;
  readonly work: Work;
}

/** Finds the wrappers: the inner parts of stacks that send different statements depending on who calls them. */
export function findWrappers(statements: readonly Sent[]): Wrappers {
  /** For each inner part of a stack: the whole stacks that end in it, and the shapes that each of them sent. */
  const uses = new Map<string, Map<string, string[]>>();
  const seenCalls = new Set<string>();
  for (const { call, shape, work } of statements) {
    const { frames = [], step } = call.origin.stack ?? {};
    const wholeStack = keyOf(frames);
    // One call of an ORM can send several statements. Only the first counts.
    const callKey = `${work.id} ${step} ${wholeStack}`;
    if (seenCalls.has(callKey)) continue;
    seenCalls.add(callKey);
    for (let count = 1; count < frames.length; count++) {
      const shapesByCaller = getOrInsert(uses, keyOf(frames.slice(0, count)), () => new Map());
      append(shapesByCaller, wholeStack, shape);
    }
  }
  const wrappers = [...uses].filter(([, shapesByCaller]) => dependsOnCaller([...shapesByCaller.values()]));
  return new Set(wrappers.map(([innerStack]) => innerStack));
}

/** Whether some caller sent none of the shapes that the first caller sent. */
function dependsOnCaller([first, ...others]: readonly (readonly string[])[]): boolean {
  const firstShapes = new Set(first);
  return others.some((shapes) => firstShapes.isDisjointFrom(new Set(shapes)));
}

/** Prefers the line that spells out the statement's `text`, and then the innermost line that is not a wrapper. */
export function callerOf(node: string, { stack }: Origin, wrappers: Wrappers, text?: string): { caller?: Caller } {
  const { frames = [], step } = stack ?? {};
  const start = text?.slice(0, QUOTED_LENGTH);
  const frame = frames.find(({ source }) => start && source.includes(start)) ?? withoutWrappers(frames, wrappers)[0];
  return frame === undefined ? {} : { caller: { place: frame.place, step: `${node}:${step}` } };
}

/** The frames from the innermost one that is not a wrapper. If all are, only the outermost one is left. */
export function withoutWrappers(frames: Stack['frames'], wrappers: Wrappers): Stack['frames'] {
  return frames.slice(frames.findIndex((_, index) => !wrappers.has(keyOf(frames.slice(0, index + 1)))));
}

function keyOf(frames: Stack['frames']): string {
  return frames.map(({ place }) => place).join();
}
