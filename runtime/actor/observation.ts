import type { NodeId } from './address.js';
import { PLAIN_DEPTH_MAX, type Plain } from '../schema/data.js';

/** A small record of something that an actor did, emitted with `Context.observe`. */
export interface Observation {
  readonly type: string;
  readonly [field: string]: Plain;
}

/** An observation, together with its node, actor and time. `step` counts the node's handler calls. */
export interface ObservedRecord {
  /** The node that made the observation. */
  readonly node: NodeId;
  /** The node's incarnation number: 1 on its first start, and incremented on every restart. */
  readonly incarnation: number;
  readonly step: number;
  /** The time in microseconds: virtual time in the simulator, and the node's monotonic clock in production. */
  readonly atUs: number;
  /** The actor's path, or '' if the node itself made the observation. */
  readonly actor: string;
  /** The node's Lamport clock. Anything caused by this observation has a higher value. */
  readonly lamport: number;
  readonly observation: Observation;
}

/** Narrows a union of observations to the given `type` values. */
export type Declared<Union extends { readonly type: string }, Type extends Union['type']> = Union & {
  readonly type: Type;
};

/**
 * Creates a typed reader for a union of observation types. The reader returns a record's observation, narrowed to the
 * requested types, or undefined if the observation has another type.
 */
export function observationReader<Union extends { readonly type: string }>(): <const Type extends Union['type']>(
  record: ObservedRecord,
  ...types: readonly Type[]
) => Declared<Union, Type> | undefined {
  return ({ observation }, ...types) =>
    (types as readonly string[]).includes(observation.type) ? (observation as never) : undefined;
}

/**
 * Finds the first value in an observation that a journal or trace cannot store. Returns `path: reason`, or undefined.
 * Other non-plain values, such as undefined fields, are tolerated because they are simply omitted.
 */
export function findUnrecordable(
  value: unknown,
  path = 'observation',
  depthLeft = PLAIN_DEPTH_MAX,
): string | undefined {
  if (typeof value === 'bigint') return `${path}: bigint is not plain data`;
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return undefined;
  if (depthLeft === 0) return `${path}: nested too deeply; the limit is ${PLAIN_DEPTH_MAX} levels`;
  for (const [key, field] of Object.entries(value)) {
    const fault = findUnrecordable(field, `${path}.${key}`, depthLeft - 1);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

/** A command of a user's state machine that a replica has applied. Explanations show it instead of the replica's protocol. */
export interface AppliedCommand {
  readonly index: number;
  /** The messages that have asked for the command have this `requestId` too. */
  readonly requestId: string;
  readonly name: string;
  /** The source text of the command's function. */
  readonly code: string;
  readonly input: unknown;
  readonly outcome: { readonly returned: unknown } | { readonly thrown: string };
  /** The path of the user's state within the actor's state. */
  readonly statePath: string;
}

/** The key of a context's method that takes an `AppliedCommand`. It exists only while a tool watches the actor. */
export const COMMAND_APPLIED = Symbol.for('orrery.commandApplied');

export interface CommandWatcher {
  [COMMAND_APPLIED]?(command: AppliedCommand): void;
}

/**
 * The field that Raft adds to the observations of a command. Every member reports them, and again when it replays its log.
 * All those copies have the same value in this field.
 */
export const RAFT_ENTRY = 'raftEntry';
