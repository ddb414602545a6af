import type { Observation } from '../../../runtime/actor/observation.js';

/** The third argument of a command. Annotate it, as in `{ notify }: CommandContext<Booked>`, to type the notices. */
export interface CommandContext<Notice = unknown> {
  /** The command's position in the log. It is the same on every member and grows, so it can serve as an id. */
  readonly index: number;
  /** Sends a copy of `notice` to `notices()` on every member, in log order. */
  readonly notify: (notice: Notice) => void;
  /**
   * Reports an observation, unless the command throws. A scenario's properties see it once, however many members apply
   * the command. Throws TypeError if it is not plain data with a `type`.
   */
  readonly observe: (observation: Observation) => void;
}

/* oxlint-disable typescript/no-explicit-any -- each function declares the type of its own input */
/** Commands by name. A command changes the state in place, and its result goes to the caller. */
export type Commands<State> = Readonly<Record<string, (state: State, input: any, context: CommandContext) => unknown>>;
/** Queries by name. A query must not change the state. */
export type Queries<State> = Readonly<Record<string, (state: State, input: any) => unknown>>;

/**
 * The argument of `stateMachine`. Every member runs every command, so a command must be synchronous and depend only on
 * the state and its input. Pass times and random values in the input.
 */
export interface MachineDefinition<State extends object, C = Commands<State>, Q = Queries<State>> {
  /** The version of the state's shape, an integer. Raise it whenever the shape changes. Default 1. */
  readonly version?: number;
  /** Returns the state of a new group. The first leader's result is replicated to all members. */
  readonly init: () => State;
  /** Converts a state of the earlier version `from` to this version. */
  readonly migrate?: (old: any, from: number) => NoInfer<State>;
  readonly commands: C;
  readonly queries?: Q;
  /** The group keeps a caller's `requestId` for at least this many milliseconds. Default: 24 hours. */
  readonly keepRequestIdsMs?: number;
  /**
   * When the kept ids have this size, the group refuses commands with a new `requestId`. Default: 128 MiB, which is
   * enough for over a million UUIDs. At most 1 GiB.
   */
  readonly maxRequestIdBytes?: number;
}

export type AnyDefinition = MachineDefinition<any>;
/* oxlint-enable typescript/no-explicit-any */

/** What all members must have in common to apply the same log in the same way. */
export type Signature = {
  readonly version: number;
  readonly commands: readonly string[];
  readonly queries: readonly string[];
};

export function signatureOf({ version = 1, commands, queries = {} }: AnyDefinition): Signature {
  return { version, commands: Object.keys(commands).sort(), queries: Object.keys(queries).sort() };
}

/** The methods that `raftClient` has for every machine. `then` would make the client look like a promise. */
const RESERVED_NAMES = Object.freeze(['addMember', 'removeMember', 'notices', 'status', 'then']);

export function validateDefinition(definition: AnyDefinition): string | undefined {
  const { version, init, commands, queries = {}, migrate: _migrate, ...rest } = definition;
  const { keepRequestIdsMs, maxRequestIdBytes, ...unknown } = rest;
  const [stray] = Object.keys(unknown);
  if (stray !== undefined)
    return `${stray} is not a field; use version, init, migrate, commands, queries, keepRequestIdsMs and maxRequestIdBytes`;
  for (const [name, value = 1] of Object.entries({ version, keepRequestIdsMs, maxRequestIdBytes }))
    if (!Number.isSafeInteger(value) || value < 1) return `${name} must be an integer of at least 1, got ${value}`;
  if ((maxRequestIdBytes ?? 0) > 1024 * 1024 * 1024)
    return `maxRequestIdBytes must be at most 1 GiB, because the ids are part of each snapshot, got ${maxRequestIdBytes}; lower keepRequestIdsMs instead`;
  if (typeof init !== 'function') return 'init must be a function that returns the first state';
  if (typeof commands !== 'object' || commands === null) return 'commands must be an object of functions';
  const both = Object.keys(commands).find((name) => Object.hasOwn(queries, name));
  if (both !== undefined) return `${both} is both a command and a query; rename one of them`;
  for (const [name, run] of Object.entries({ ...commands, ...queries })) {
    if (RESERVED_NAMES.includes(name)) return `${name} is a method of raftClient; choose another name`;
    if (typeof run !== 'function') return `${name} must be a function`;
    if (run.constructor.name !== 'Function')
      return `${name} must be synchronous; do the async work first, and pass its result in the input`;
  }
  return undefined;
}

const NONDETERMINISTIC = /\b(Math\.random|Date\.now|performance\.now|randomUUID|new Date)\(\)/;

/** Looks for the usual calls that give each member another result. It does not see into the functions that a command calls. */
export function findNondeterminism({ commands }: AnyDefinition): string | undefined {
  for (const [name, run] of Object.entries(commands)) {
    const [call] = NONDETERMINISTIC.exec(String(run)) ?? [];
    if (call !== undefined)
      return `the command ${name} seems to call ${call}, so the members' states would differ; pass the value in the input`;
  }
  return undefined;
}
