import { copyPlain, isFieldName, isPlain, messageOfThrown, toPlain, type Plain } from '../../../runtime/schema/data.js';
import { isInstance } from '../../../runtime/schema/lost-contents.js';
import { canonicalGraph } from './canonical-graph.js';
import { fromGraph, toGraph, type Graph } from './graph.js';

/*
 * What a `stateMachine` puts into the `command`, `query`, `result` and `notices` fields of Raft's messages.
 */

/** An input, result or notice. Plain data stays readable in traces, and undefined has neither field. */
export type Encoded = { readonly value?: Plain; readonly graph?: Graph };

/**
 * A call of a command or query. `after` is a log index that was applied before the command was first sent. The leader
 * uses it to refuse a retry that comes too late to be recognised as a duplicate. `hasCallerId` asks the group to keep the
 * request id by time, and the leader then adds the group's clock as `atMs`.
 */
export type Call = Encoded & {
  readonly name: string;
  readonly after?: number;
  readonly hasCallerId?: true;
  readonly atMs?: number;
};

/** What a command or query threw. `fields` are the error's own fields that are plain data, such as `code`. */
export type Thrown = { readonly message: string; readonly fields: { readonly [name: string]: Plain } };

/**
 * The outcome of a call. `isUndone` says that a command that threw has changed nothing, `notReady` says why a query cannot
 * run yet, and `isDropped` marks an old, large result.
 */
export type Outcome = Encoded & {
  readonly thrown?: Thrown;
  readonly isUndone?: true;
  readonly notReady?: string;
  readonly isDropped?: true;
};

/** What is kept of a large outcome. */
export function withoutContents({ isUndone }: Outcome): Outcome {
  return isUndone === true ? { isDropped: true, isUndone } : { isDropped: true };
}

/** Leaves room for the levels that messages and snapshots add around a value. */
const READABLE_DEPTH_MAX = 32;

/** Copies a value. Throws TypeError, with the path from `root`, if it cannot be stored. */
export function encode(value: unknown, root: string): Encoded {
  if (value === undefined) return {};
  if (typeof value !== 'object' && isPlain(value)) return { value };
  return isReadable(value, new Set(), READABLE_DEPTH_MAX)
    ? { value: copyPlain(value as Plain) }
    : { graph: toGraph(value, root) };
}

/** The result may share `encoded.value`. */
export function decode({ value, graph }: Encoded): unknown {
  return graph === undefined ? value : fromGraph(graph);
}

/** Whether the value is a tree of plain data without bytes, so that a plain copy is equal to it in every way. */
function isReadable(value: unknown, seen: Set<object>, depthLeft: number): boolean {
  if (typeof value !== 'object' || value === null) return isPlain(value);
  if (depthLeft === 0 || seen.has(value) || isInstance(value) || Object.getPrototypeOf(value) === null) return false;
  seen.add(value);
  // Unlike `every`, `findIndex` visits the holes of a sparse array.
  if (Array.isArray(value)) return value.findIndex((item) => !isReadable(item, seen, depthLeft - 1)) < 0;
  return Object.entries(value).every(([name, field]) => isFieldName(name) && isReadable(field, seen, depthLeft - 1));
}

export function thrownOf(error: unknown): Thrown {
  const own = typeof error === 'object' && error !== null ? { name: (error as Error).name, ...error } : {};
  const fields = Object.entries(own).flatMap(([name, field]) => {
    const copy = toPlain(field, name);
    const isKept = copy.ok && field !== undefined && isFieldName(name) && isPlain(copy.value, READABLE_DEPTH_MAX);
    return isKept ? [[name, copy.value] as const] : [];
  });
  return { message: messageOfThrown(error), fields: Object.fromEntries(fields) };
}

export function isCall(value: Plain): value is Call {
  return typeof (value as Partial<Call> | null)?.name === 'string';
}

/** The part of a log entry that is the same in every retry of a call. */
export function inputOf(command: Plain): Plain {
  if (!isCall(command)) return null;
  const { after: _after, hasCallerId: _hasCallerId, atMs: _atMs, graph, ...call } = command;
  return graph === undefined ? call : { ...call, graph: canonicalGraph(graph) };
}
